/**
 * The packed package, installed alone and beside each version of `postgres`, from a registry of this machine: the README's
 * example, `doctor` and `holdfast/postgres-js` run. `PNPM` names pnpm's program, which is no dependency of the project.
 */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ROOT, run } from "../../scripts/step.ts";
import { type Cluster, startCluster, whyNoCluster } from "../support/cluster/mod.ts";
import { type Registry, startRegistry } from "./examples/npm-registry.ts";
import { installPacked, type PackedProject } from "./packed.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const { PNPM } = process.env;
/** Each with a cache of its own: the package's version is the same in every run. */
const INSTALLERS = [
  { command: "npm", words: ["install", "--no-audit"], cache: "--cache", runtime: "node" },
  { command: "bun", words: ["add"], cache: "--cache-dir", runtime: "bun" },
  ...PNPM === undefined
    ? []
    : [{ command: PNPM, words: ["add"], cache: "--store-dir", runtime: "node" }],
];

/** With the folder in the project's own `node_modules` that is served as `postgres`. */
const BESIDE = [
  ["alone", undefined],
  ["beside postgres 3", "postgres"],
  ["beside postgres 4", "postgres-4"],
] as const;

const OVER_POSTGRES_JS = `import { createHoldfast } from "holdfast";
import { postgresJs } from "holdfast/postgres-js";
const db = createHoldfast({ endpoints: [{ id: "a", connector: postgresJs(process.argv[2]) }] });
console.log((await db.query("select name from users where active = ?", [true])).rows[0].name);
await db.close();
`;

describe.skipIf(missing)(`the packed package ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let packed: PackedProject;
  let example = "";
  const registries = new Map<string | undefined, Registry>();

  beforeAll(async () => {
    packed = await installPacked([]);
    for (const [, beside] of BESIDE) {
      const folders = [join(packed.folder, "node_modules/holdfast")];
      if (beside !== undefined) folders.push(join(ROOT, "node_modules", beside));
      registries.set(beside, await startRegistry(folders, packed.folder));
    }
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query("create table users as select 'Ann' as name, true as active");
    const [, block = ""] = /```ts\n(.*?)```/s.exec(readFileSync(join(ROOT, "README.md"), "utf8")) ??
      [];
    example = block.replace("process.env.DATABASE_URL", JSON.stringify(cluster.primary.url()));
  }, 300_000);
  afterAll(async () => {
    for (const registry of registries.values()) await registry[Symbol.asyncDispose]();
    packed?.[Symbol.dispose]();
    await cluster?.stop();
  });

  describe.each(INSTALLERS)("installed by $command", ({ command, words, cache, runtime }) => {
    test.each(BESIDE)("%s", async (_name, beside) => {
      // Not below the first project, whose packages it would find.
      using project = emptyProject();
      const registry = registries.get(beside);
      const terms = [`--registry=${registry?.url}`, `${cache}=${join(project.folder, ".cache")}`];
      const names = beside === undefined ? ["holdfast"] : ["holdfast", "postgres"];
      const start = (program: string, ...args: string[]) => run(program, args, project.folder);
      expect(await start(command, ...words, ...terms, ...names)).toMatchObject({ code: 0 });

      writeFileSync(join(project.folder, "example.js"), example);
      expect(await start(runtime, "example.js"))
        .toMatchObject({ code: 0, stdout: expect.stringMatching(/greeting: .HELLO./) });

      const url = cluster.primary.url();
      const holdfast = join(project.folder, "node_modules/.bin/holdfast");
      const doctor = runtime === "bun"
        ? await start("bun", holdfast, "doctor", url)
        : await start(holdfast, "doctor", url);
      expect(doctor).toMatchObject({ code: 0, stdout: expect.stringContaining("primary") });

      writeFileSync(join(project.folder, "over.js"), OVER_POSTGRES_JS);
      expect(await start(runtime, "over.js", url)).toMatchObject(
        beside === undefined
          ? { code: 1, stderr: expect.stringMatching(/Cannot find package .postgres./) }
          : { code: 0, stdout: "Ann\n" },
      );
    });
  });
});

function emptyProject(): Disposable & { readonly folder: string } {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-install-"));
  writeFileSync(join(folder, "package.json"), `{ "private": true, "type": "module" }`);
  return { folder, [Symbol.dispose]: () => rmSync(folder, { recursive: true, force: true }) };
}
