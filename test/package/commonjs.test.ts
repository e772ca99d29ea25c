/** The packed package in a CommonJS project: Jest as NestJS sets it up, TypeScript 5, and `require` beside `import`. */

import { cpSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build, type BuildOptions } from "esbuild";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { entries } from "../../scripts/api.ts";
import { run } from "../../scripts/step.ts";
import { type Cluster, startCluster, whyNoCluster } from "../support/cluster/mod.ts";
import { freePort } from "../support/cluster/place.ts";
import { COMPAT_PROGRAM, PLANETSCALE_PROGRAM } from "./compat-program.ts";
import { installPacked, type PackedProject, PEERS } from "./packed.ts";

const TOOLS = join(import.meta.dirname, "jest/node_modules");
const missing = whyNoCluster() ??
  (existsSync(TOOLS) ? undefined : "NO JEST HERE: run `npm ci --prefix test/package/jest`");
if (missing) console.error(missing);

const NAMES = Object.keys(entries()).map((name) => name.replace(/^\./, "holdfast"));
/** Hono 5 and Kysely 0.29 have no CommonJS themselves, so such a project has the versions before. */
const OLDER = ["hono", "@hono/zod-openapi", "zod", "kysely"];

let project: PackedProject;
const write = (file: string, text: string): void => writeFileSync(join(project.folder, file), text);
beforeAll(async () => {
  project = await installPacked([
    ...PEERS.filter((name) => !OLDER.includes(name)),
    "@types/node",
    "@types/pg",
  ]);
  write("package.json", `{ "private": true }`);
});
afterAll(() => project?.[Symbol.dispose]());

describe("a program that uses both require and import", () => {
  const PROGRAM = `const { HoldfastError } = require("holdfast");
import("holdfast").then((imported) => console.log(imported.HoldfastError === HoldfastError));`;

  test.each(["node", "bun", "deno"])("loads one copy of the package in %s", async (runtime) => {
    write("both.cjs", PROGRAM);
    const args = runtime === "deno" ? ["run", "--allow-read", "both.cjs"] : ["both.cjs"];
    expect(await run(runtime, args, project.folder)).toMatchObject({ code: 0, stdout: "true\n" });
  });

  test.each<[string, BuildOptions]>([
    ["Node", { platform: "node" }],
    ["a browser", { platform: "browser" }],
    ["a Worker", { conditions: ["workerd", "worker", "browser"] }],
  ])("has one copy of the package in a bundle for %s", async (_place, options) => {
    const { metafile } = await build({
      ...options,
      stdin: { contents: PROGRAM, resolveDir: project.folder },
      external: ["node:*", "cloudflare:*"],
      bundle: true,
      write: false,
      metafile: true,
    });
    expect(Object.keys(metafile.inputs).filter((file) => /chunks\/core\./.test(file)))
      .toEqual([expect.stringMatching(/bundled/)]);
  });
});

test.each(["node", "bun", "deno"])(
  "in %s, a required Drizzle takes the Client of a required holdfast/compat/planetscale",
  async (runtime) => {
    write(
      "planetscale.cjs",
      `const { Client } = require("holdfast/compat/planetscale");
      require("drizzle-orm/planetscale-serverless").drizzle(new Client({ host: "localhost" }));`,
    );
    const args = runtime === "deno" ? ["run", "--allow-read", "--allow-env"] : [];
    expect(await run(runtime, [...args, "planetscale.cjs"], project.folder))
      .toMatchObject({ code: 0, stderr: "" });
  },
);

describe('require("holdfast/compat/postgres") returns the function', () => {
  const PROGRAM = `const postgres = require("holdfast/compat/postgres");
const { PostgresError, camel, default: same } = postgres;
const sql = postgres("postgres://app@localhost/app", { transform: camel });
import("holdfast/compat/postgres").then((imported) => console.log(JSON.stringify({
  hasMembers: typeof sql.begin === "function" && sql.PostgresError === PostgresError && "column" in camel,
  isDefault: same === postgres,
  isImported: imported.default === postgres,
})));`;

  async function outputOf(runtime: string, ...args: string[]): Promise<unknown> {
    const { code, stdout, stderr } = await run(runtime, args, project.folder);
    return code === 0 ? JSON.parse(stdout) : stderr;
  }

  test.each([
    ["Node", "node", [], true],
    ["Node without require(esm)", "node", ["--no-experimental-require-module"], false],
    ["Bun", "bun", [], true],
    ["Deno", "deno", ["run", "--allow-read", "--allow-env"], true],
  ])("in %s", async (_, runtime, args, isImported) => {
    write("function.cjs", PROGRAM);
    expect(await outputOf(runtime, ...args, "function.cjs"))
      .toEqual({ hasMembers: true, isDefault: true, isImported });
  });

  test("in a bundle", async () => {
    await build({
      stdin: { contents: PROGRAM, resolveDir: project.folder },
      platform: "node",
      bundle: true,
      outfile: join(project.folder, "bundle.cjs"),
    });
    expect(await outputOf("node", "bundle.cjs"))
      .toEqual({ hasMembers: true, isDefault: true, isImported: true });
  });
});

describe('the Pool of require("holdfast/compat/neon-serverless")', () => {
  const PROGRAM = `const { Pool, types } = require("holdfast/compat/neon-serverless");
const driver = require("@neondatabase/serverless");
types.setTypeParser(20, BigInt);
console.log(new Pool() instanceof driver.Pool, {} instanceof driver.Pool, driver.types.getTypeParser(20) === BigInt);`;

  test.each([
    ["Node", "node", []],
    ["Node without require(esm)", "node", ["--no-experimental-require-module"]],
    ["Bun", "bun", []],
  ])("is one of the driver that a required Drizzle has, in %s", async (_, runtime, args) => {
    write("pool.cjs", PROGRAM);
    expect(await run(runtime, [...args, "pool.cjs"], project.folder))
      .toMatchObject({ code: 0, stdout: "true false true\n" });
  });
});

describe.skipIf(missing)(`with the tools of a NestJS project ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    mkdirSync(join(project.folder, "node_modules/@hono"), { recursive: true });
    for (const name of ["jest", "ts-jest", "typescript", ...OLDER]) {
      symlinkSync(join(TOOLS, name), join(project.folder, "node_modules", name), "junction");
    }
    cluster = await startCluster({ replicas: 0 });
  });
  afterAll(() => cluster?.stop());

  test("on a Node without require(esm), require and import give the same exports for each entry", async () => {
    write(
      "names.cjs",
      `(async () => {
        for (const name of ${JSON.stringify(NAMES)}) {
          const imported = await import(name);
          // Where require returns the default export, that has members of its own.
          const own = typeof require(name) === "function" ? Object.keys(imported.default) : [];
          const expected = [...new Set([...Object.keys(imported), ...own])].sort();
          require("node:assert").deepEqual(Object.keys(require(name)).sort(), expected);
        }
        console.log(require.resolve("holdfast").split(/[\\\\/]/).at(-2));
      })();`,
    );
    expect(await run("node", ["--no-experimental-require-module", "names.cjs"], project.folder))
      .toMatchObject({ code: 0, stdout: "commonjs\n" });
  });

  const TYPED = `${NAMES.map((name, i) => `export * as e${i} from "${name}";`).join("\n")}
import { eq } from "drizzle-orm";
import { integer, pgTable } from "drizzle-orm/pg-core";
import { drizzle } from "holdfast/drizzle";
import { connect } from "holdfast/postgres";
export const db = connect("postgres://localhost/app");
const users = pgTable("users", { id: integer() });
export const found: Promise<{ id: number | null }[]> = drizzle(db).select().from(users).where(eq(users.id, 1));
// @ts-expect-error: the types are there, and not \`any\`.
db.query(1);
import pg, { type PoolClient, type PoolConfig, types } from "holdfast/pg";
const config: pg.PoolConfig & PoolConfig = { ssl: true, types, holdfast: { replicas: [] } };
export const pool: pg.Pool = new pg.Pool(config);
export const client: Promise<pg.PoolClient & PoolClient> = pool.connect();
export const result: Promise<pg.QueryResult<{ id: number }>> = pool.query("");
// @ts-expect-error: so are those of the default export.
new pg.Pool({ holdfast: 1 });
`;
  const OF_ESM = `import type { Holdfast } from "holdfast";
import { db } from "./typed.js";
export const same: Holdfast = db;
`;

  test.each([
    ["commonjs", ["typed.ts", "compat.ts"]],
    ["node16", ["typed.ts", "of-esm.mts", "compat.ts", "compat.mts"]],
  ])("TypeScript 5 with module: %s finds the types of every entry", async (module, files) => {
    write("typed.ts", TYPED);
    write("of-esm.mts", OF_ESM);
    for (const file of ["compat.ts", "compat.mts"]) {
      write(file, COMPAT_PROGRAM + PLANETSCALE_PROGRAM);
    }
    const terms = ["--noEmit", "--strict", "--esModuleInterop", "--target", "es2022"];
    const tsc = [join(TOOLS, "typescript/bin/tsc"), ...terms, "--types", "node", "--skipLibCheck"];
    expect(await run("node", [...tsc, "--module", module, ...files], project.folder))
      .toMatchObject({ code: 0, stdout: "" });
  });

  test("Jest loads every entry, and runs queries", async () => {
    cpSync(
      join(import.meta.dirname, "jest/queries.spec.ts.txt"),
      join(project.folder, "queries.spec.ts"),
    );
    write(
      "given.json",
      JSON.stringify({
        url: cluster.primary.url(),
        closedPort: await freePort(),
        names: NAMES,
      }),
    );
    const compilerOptions = { module: "commonjs", target: "es2023", isolatedModules: true };
    write("tsconfig.json", JSON.stringify({ compilerOptions }));
    const config = JSON.stringify({
      moduleFileExtensions: ["js", "json", "ts"],
      testRegex: String.raw`.*\.spec\.ts$`,
      transform: { [String.raw`^.+\.(t|j)s$`]: "ts-jest" },
      testEnvironment: "node",
      testTimeout: 30_000,
      cacheDirectory: join(project.folder, ".cache"),
    });
    const jest = [join(TOOLS, "jest/bin/jest.js"), "--runInBand", "--config", config];
    expect(await run("node", jest, project.folder))
      .toMatchObject({ code: 0, stderr: expect.stringMatching(/^Tests: +\d+ passed/m) });
  });
});
