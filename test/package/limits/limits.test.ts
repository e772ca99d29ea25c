/** The limits on the README's Worker and on the work of an operation. The lines of code are only printed. */

import { copyFileSync, globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ROOT, run } from "../../../scripts/step.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { blocksIn, isWorker } from "../docs/blocks.ts";
import { installPacked, type PackedProject } from "../packed.ts";
import { codeLines } from "./code-lines.ts";
import { MAX_WORKER_BYTES, ROOM_RATIOS, WORK } from "./figures.ts";

let project: PackedProject;
beforeAll(async () => {
  project = await installPacked(["pg", "kysely", "drizzle-orm-1"]);
}, 600_000);
afterAll(() => project?.[Symbol.dispose]());

test("comments, types and imports are no lines of code", () => {
  expect(codeLines(`import {
      a,
    } from "./a.ts";
    export * from "./b.ts";
    /** Of „é“,
     * in two lines. */
    export interface B {
      b: string;
    }
    export const c: B = { // counted
      b: "/* counted too */",
    };`)).toBe(3);
});

test("the lines of code in src/ and adapters/ are counted", () => {
  const lines = globSync("{src,adapters}/**/*.ts", { cwd: ROOT })
    .reduce((sum, file) => sum + codeLines(readFileSync(join(ROOT, file), "utf8")), 0);
  console.log(`${lines} lines of code`);
  expect(lines).toBeGreaterThan(0);
});

test("the README's Worker stays within its bytes", async () => {
  const contents = blocksIn("README.md").find(isWorker)?.text ?? "";
  const { outputFiles: [file] } = await build({
    stdin: { contents, resolveDir: project.folder, loader: "ts" },
    conditions: ["workerd", "worker", "browser"],
    external: ["node:*", "cloudflare:*"],
    format: "esm",
    bundle: true,
    minify: true,
    write: false,
  });
  console.log(`${file?.contents.length} bytes`);
  expect(file?.text).toContain("HoldfastCoordinator");
  expect(file?.contents.length).toBeLessThanOrEqual(MAX_WORKER_BYTES);
});

describe.skipIf(whyNoCluster())("the calls, promises and statements of an operation", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, settings: { autovacuum: "off" } });
    await cluster.primary.migrate(`create table log (id int, name text);
      create table item (id int primary key, name text, n int);
      insert into item select n, 'name ' || n, n from generate_series(1, 10000) n`);
    await cluster.waitCaughtUp();
    for (const file of ["count-work.ts", "operations.ts"]) {
      copyFileSync(join(import.meta.dirname, file), join(project.folder, file));
    }
  });
  afterAll(() => cluster?.stop());

  test.each(Object.entries(WORK))("stay within their figures with %s", async (client, limits) => {
    const flags = ["--no-opt", "--no-maglev", "--no-flush-bytecode"];
    const args = [...flags, "count-work.ts", client, ...cluster.nodes.map((node) => node.url())];
    const { code, stdout, stderr } = await run("node", args, project.folder);
    if (code !== 0) throw new Error(stderr);
    console.log(`"${client}": ${stdout},`);
    const work: Record<string, number[]> = JSON.parse(stdout);
    expect(Object.keys(work)).toEqual(Object.keys(limits));
    const grown = Object.entries(work).flatMap(([operation, counts]) =>
      Object.entries(ROOM_RATIOS).flatMap(([what, roomRatio], at) => {
        const [count = 0, limit = 0] = [counts[at], limits[operation]?.[at]];
        const isWithin = count > 0 && count <= limit * (1 + roomRatio);
        return isWithin ? [] : [`${operation}: ${count} ${what}, and its figure is ${limit}`];
      })
    );
    expect(grown).toEqual([]);
  }, 300_000);
});
