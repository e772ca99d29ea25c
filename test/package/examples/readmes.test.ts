/**
 * Follows each example's README in an empty folder, with the packed package. The files, edits, packages and commands
 * are read from the README. Commands that need an account are left out, or replaced by a local build.
 */

import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { ROOT } from "../../../scripts/step.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { freePort } from "../../support/cluster/place.ts";
import type { Ended, Environment } from "../../adapters/apps/command/process.ts";
import { blocksIn } from "../docs/blocks.ts";
import { commandsIn, responseOf, shell, whyNoProgram } from "../docs/shell.ts";
import { installPacked, linkPackages, type PackedProject } from "../packed.ts";
import {
  type RedisServer,
  startRedis,
  whyNoRedis,
} from "../../adapters/stores/redis/redis-server.ts";
import { journey, TOKEN } from "./journey.ts";
import { startRegistry } from "./npm-registry.ts";

const missing = whyNoCluster() ?? whyNoRedis() ?? whyNoProgram("psql", "curl", "openssl");
if (missing) console.error(missing);

const SUCCESS = { code: 0, stdout: expect.any(String), stderr: "" };

/** Installed once and copied for each test, because an install takes seconds. */
let packed: PackedProject;

const pageOf = (example: string): string => `examples/${example}/README.md`;

/** Installs the packages, and follows "Copy … into", "in `file`, `a` becomes `b`" and "this `file`". Returns the folder. */
function createProject(example: string): string {
  const page = pageOf(example);
  const text = readFileSync(join(ROOT, page), "utf8").replaceAll(/\s+/g, " ");
  const folder = mkdtempSync(join(tmpdir(), "holdfast-example-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  cpSync(packed.folder, folder, { recursive: true });
  linkPackages(folder, /`npm install (.*?)`/.exec(text)?.[1]?.split(" ") ?? []);
  // An install in an empty folder sets no `type`.
  writeFileSync(join(folder, "package.json"), `{ "dependencies": { "holdfast": "*" } }`);

  const [, copied = ""] = /Copy (.*?) into/.exec(text) ?? [];
  for (const [, file = ""] of copied.matchAll(/`(.*?)`/g)) {
    cpSync(join(ROOT, "examples", example, file), join(folder, basename(file)), {
      recursive: true,
    });
  }
  for (
    const [, file = "", from = "", to = ""] of text.matchAll(
      /in `(\S+)`, `(\S+)` becomes `(\S+)`/gi,
    )
  ) {
    const path = join(folder, file);
    writeFileSync(path, readFileSync(path, "utf8").replaceAll(from, to));
  }
  const [, added] = /this `(\w+\.json)`/.exec(text) ?? [];
  if (added !== undefined) writeFileSync(join(folder, added), blocksIn(page)[0]?.text ?? "");
  return folder;
}

describe.skipIf(missing)(`the examples' READMEs ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let redis: RedisServer;
  let port = 0;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, user: "app", database: "shop" });
    redis = await startRedis();
    packed = await installPacked([]);
  }, 300_000);
  beforeEach(async () => {
    await cluster.primary.query("drop table if exists orders, stock");
    port = await freePort();
  });
  afterAll(async () => {
    packed?.[Symbol.dispose]();
    await redis?.stop();
    await cluster?.stop();
  });

  /** The README's matching commands, with this test's addresses and token. */
  function scriptOf(example: string, pattern: RegExp): string {
    return commandsIn(pageOf(example), pattern).join("\n")
      .replaceAll(/\b[38]000\b/g, `${port}`)
      .replaceAll("@db-a/", `@127.0.0.1:${cluster.primary.port}/`)
      .replaceAll("@db-b/", `@127.0.0.1:${cluster.replicas[0]?.port}/`)
      .replace(/redis:[^"]+/, redis.url)
      .replace("a long random text", TOKEN);
  }

  /** Starts the server, calls `visit` with the output of the `curl` commands, and expects no warning. */
  async function serve(
    example: string,
    folder: string,
    visit: (output: string) => unknown,
    env: Environment = {},
  ): Promise<void> {
    const script = scriptOf(example, /^(npm pkg|export|psql|node|deno run|PORT=\d+) /);
    await using server = shell(script, folder, { PORT: `${port}`, ...env });
    await responseOf(server, `http://localhost:${port}`);
    await visit((await shell(scriptOf(example, /^(export|curl) /), folder).ended).stdout);
    await server[Symbol.asyncDispose]();
    expect((await server.ended).stderr).not.toMatch(/error|warning/i);
  }

  async function placeOrders(health: string): Promise<void> {
    expect(health).toContain('"status":"ok"');
    await journey((path, init) => fetch(`http://localhost:${port}${path}`, init));
  }

  /** Runs the steps before the deployment, and then `command`. */
  async function build(example: string, command: string): Promise<Ended> {
    const script = `${scriptOf(example, /^(npm pkg|psql) /)}\n${command}`;
    const url = cluster.primary.url();
    const env = { DATABASE_URL: url, DATABASE_URLS: url, HOLDFAST_TOKEN: TOKEN };
    await using building = shell(script, createProject(example), env);
    return await building.ended;
  }

  test("better-auth: both curl commands return the user", async () => {
    await serve("better-auth", createProject("better-auth"), (output) => {
      expect(output.match(/"name":"Ada"/g)).toHaveLength(2);
    });
  });

  test.each(["bun", "deno"])("%s: serves orders", async (example) => {
    const folder = createProject(example);
    await serve(example, folder, placeOrders, { DENO_DIR: join(folder, ".deno") });
  });

  test("deno: serves orders with the package from a registry", async () => {
    const folder = createProject("deno");
    await using registry = await startRegistry([join(folder, "node_modules/holdfast")], folder);
    for (const name of ["node_modules", "package.json", "package-lock.json"]) {
      rmSync(join(folder, name), { recursive: true });
    }
    writeFileSync(join(folder, "deno.json"), `{ "imports": { "holdfast": "npm:holdfast" } }`);
    const env = { NPM_CONFIG_REGISTRY: registry.url, DENO_DIR: join(folder, ".deno") };
    await serve("deno", folder, placeOrders, env);
  });

  test("workers: wrangler builds it without a warning", async () => {
    expect(await build("workers", "wrangler deploy --dry-run")).toEqual(SUCCESS);
  });

  // Vercel compiles each file with the project's tsconfig.json, and deploys only the JavaScript.
  test.each([
    ["vercel", "node"],
    ["vercel-edge", "esbuild --bundle --log-level=warning --outdir=bundled"],
  ])("%s: the imports of the compiled functions resolve", async (example, load) => {
    expect(await build(example, `tsc -p . --outDir built\n${load} built/api/health.js`)).toEqual(
      SUCCESS,
    );
  });
});
