/** Every entry of the packed package is imported by its name, in each place that it is for. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { entries } from "../../scripts/api.ts";
import { ROOT, run } from "../../scripts/step.ts";
import { migrationsOf } from "../adapters/integrations/drizzle/migrations.ts";
import { bundleForEdge, startEdge } from "../support/edge-runtime.ts";
import { NODE_MODULES } from "../system/workerd/node-modules.ts";
import { startWorkerd } from "../system/workerd/workerd.ts";
import { installPacked, type PackedProject, PEERS } from "./packed.ts";

const NAMES = Object.keys(entries()).map((name) => name.replace(/^\./, "holdfast"));
/** Neither TCP nor Node's modules are there, so nobody imports them. */
const OF_NODE = [
  "holdfast/compat/postgres",
  "holdfast/copy",
  "holdfast/pg",
  "holdfast/postgres",
  "holdfast/postgres-js",
];
const WITHOUT_NODE = NAMES.filter((name) => !OF_NODE.includes(name));

/** Counts the names of each entry. */
function program(names: readonly string[]): string {
  const counts = names.map((name, i) => `${JSON.stringify(name)}: Object.keys(e${i}).length`);
  return [
    ...names.map((name, i) => `import * as e${i} from ${JSON.stringify(name)};`),
    `const told = { ${counts.join(", ")} };`,
  ].join("\n");
}

describe("every entry of the packed package", () => {
  let project: PackedProject;
  let expected: Readonly<Record<string, number>>;
  beforeAll(async () => {
    project = await installPacked(PEERS);
    const modules = await Promise.all(
      Object.entries(entries()).map(async ([name, file]) => {
        const source = pathToFileURL(join(ROOT, file)).href;
        const module = await import(/* @vite-ignore */ source) as object;
        return [name.replace(/^\./, "holdfast"), Object.keys(module).length] as const;
      }),
    );
    expected = Object.fromEntries(modules);
  });
  afterAll(() => project?.[Symbol.dispose]());

  test("is in the package's exports", () => {
    const file = join(project.folder, "node_modules/holdfast/package.json");
    const { exports } = JSON.parse(readFileSync(file, "utf8")) as { exports: object }; // npm's own
    expect(Object.keys(exports).filter((name) => name !== "./package.json").sort())
      .toEqual(Object.keys(entries()).sort());
  });

  const DENO = ["run", "--node-modules-dir=manual", "--no-remote", "--cached-only"];
  test.each([
    ["Node", "node", [], NAMES],
    ["Deno", "deno", [...DENO, "--allow-env"], NAMES],
    // Neon's package reads the environment when it is loaded.
    [
      "Deno without permissions",
      "deno",
      DENO,
      NAMES.filter((name) => !name.endsWith("neon-serverless")),
    ],
    ["Bun", "bun", ["run"], NAMES],
  ])("can be imported in %s", async (place, command, args, names) => {
    const file = join(project.folder, `${place.toLowerCase()}.mjs`);
    writeFileSync(file, `${program(names)}\nconsole.log(JSON.stringify(told));\n`);
    const ended = await run(command, [...args, file], project.folder);
    expect([ended.code, ended.stderr]).toEqual([0, ""]);
    expect(JSON.parse(ended.stdout)).toEqual(
      Object.fromEntries(names.map((name) => [name, expected[name]])),
    );
  });

  /** One module, as the place's bundler makes it. */
  async function bundled(text: string, more: object): Promise<string> {
    const { outputFiles } = await build({
      stdin: { contents: text, resolveDir: project.folder },
      bundle: true,
      write: false,
      target: "es2022",
      logLevel: "silent",
      external: ["node:*", "cloudflare:*"],
      ...more,
    });
    return outputFiles[0]?.text ?? "";
  }

  test("can be imported in a Worker", async () => {
    const contents = await bundled(
      `${program(NAMES)}\nexport default { fetch: () => Response.json(told) };`,
      {
        format: "esm",
        conditions: ["workerd", "worker", "browser"],
        plugins: [NODE_MODULES],
      },
    );
    await using workerd = await startWorkerd({ entry: { text: contents } });
    expect(await (await workerd.fetch("/")).json()).toEqual(expected);
  });

  test.each([
    ...WITHOUT_NODE.map((name) => [name, "", {}] as const),
    ["holdfast/drizzle", " with Drizzle 1", { "drizzle-orm": "drizzle-orm-1" }] as const,
  ])(
    "%s%s bundles without Node's modules, and loads in Vercel's edge runtime",
    async (name, _, alias) => {
      const code = await bundleForEdge(
        `${program([name])}\nglobalThis.told = told;`,
        project.folder,
        { alias },
      );
      expect(startEdge(code).evaluate("Object.values(told)[0]")).toBe(expected[name]);
    },
  );

  test("migrate() of holdfast/drizzle reads its files in Node, Deno and Bun, also from a bundle", async () => {
    using config = migrationsOf(["create table migrated ()"]);
    const text = `
      import { createHoldfast } from "holdfast";
      import { drizzle, migrate } from "holdfast/drizzle";
      import { rows, scripted } from "holdfast/scripted";
      const db = createHoldfast({ endpoints: [{ id: "a", role: "primary", connector: scripted({ answer: () => rows() }) }] });
      globalThis.done = migrate(drizzle(db, { logger: true }), ${
      JSON.stringify(config)
    }).finally(() => db.close());`;
    const code = await bundleForEdge(text, project.folder);
    writeFileSync(join(project.folder, "migrate.mjs"), text);
    // No package can be found from this folder.
    const alone = join(config.migrationsFolder, "bundle.mjs");
    writeFileSync(alone, code);
    for (
      const [command = "", ...args] of [
        ["node", "migrate.mjs"],
        ["deno", "run", "--node-modules-dir=manual", "--allow-read", "--allow-env", "migrate.mjs"],
        ["bun", "migrate.mjs"],
        ["node", alone],
      ]
    ) {
      expect(await run(command, args, project.folder)).toMatchObject({
        code: 0,
        stdout: expect.stringContaining("create table migrated"),
      });
    }
    await expect(startEdge(code).evaluate("done")).rejects.toThrow("no file system");
  });
});
