/** workerd takes a start-up snapshot only of a Worker whose module scope holds nothing that it cannot copy. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { build } from "esbuild";
import { afterAll, beforeAll, expect, test } from "vitest";
import { hashToken, newToken } from "../../../adapters/apps/http/mod.ts";
import { entries } from "../../../scripts/api.ts";
import { NODE_MODULES } from "../../system/workerd/node-modules.ts";
import { COMPATIBILITY_DATE } from "../../system/workerd/workerd.ts";
import { blocksIn, isWorker } from "../docs/blocks.ts";
import { installPacked, type PackedProject, PEERS } from "../packed.ts";

const WORKERD = createRequire(import.meta.url)("workerd").default as string;
const URL = "postgres://app:secret@db.example/app";
const NEON = "postgres://app:secret@ep-a.eu-central-1.aws.neon.tech/app";
const PLANETSCALE = "mysql://app:secret@aws.connect.psdb.cloud/app";

const CONFIG = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  autogates = ["workerd-autogate-startup-snapshot"],
  sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "main")],
  services = [(name = "main", worker = (
    modules = [(name = "worker.js", esModule = embed "worker.js")],
    compatibilityDate = "${COMPATIBILITY_DATE}",
    durableObjectNamespaces = [(className = "HoldfastCoordinator", uniqueKey = "a", enableSql = true)],
    durableObjectStorage = (inMemory = void),
    bindings = [
      (name = "DATABASE_URL", text = "${URL}"),
      (name = "REPLICA_URL", text = "${URL.replace("db.", "replica.")}"),
      (name = "HOLDFAST", durableObjectNamespace = "HoldfastCoordinator"),
    ],
  ))],
);`;

/** What an application makes of an entry at module scope. */
const CLIENTS: Readonly<Record<string, string>> = {
  "./postgres": `entry.connect("${URL}")`,
  "./postgres-js": `entry.postgresJs("${URL}")`,
  "./neon": `entry.connect("${NEON}")`,
  "./planetscale": `entry.connect("${PLANETSCALE}")`,
  "./pg": `new entry.Pool({ connectionString: "${URL}" })`,
  "./compat/postgres": `entry.default("${URL}")`,
  "./compat/neon": `entry.neon("${NEON}")`,
  "./compat/neon-serverless": `new entry.Pool({ connectionString: "${NEON}" })`,
  "./compat/planetscale": `new entry.Client({ url: "${PLANETSCALE}" })`,
  "./hono": `entry.holdfastApp(connect("${URL}"), { tokens: [{ name: "a", hash: "${await hashToken(
    newToken(),
  )}", scopes: ["read"] }] })`,
  "./drizzle": `entry.drizzle(connect("${URL}"))`,
  "./kysely": `new entry.HoldfastDialect(connect("${URL}"))`,
};

let project: PackedProject;
beforeAll(async () => void (project = await installPacked(PEERS)));
afterAll(() => project?.[Symbol.dispose]());

/** Why workerd starts the Worker without a snapshot; `undefined` if it takes one. */
async function refusalOf(contents: string): Promise<string | undefined> {
  const cwd = mkdtempSync(join(project.folder, "worker-"));
  await build({
    stdin: { contents, resolveDir: project.folder, loader: "ts" },
    outfile: join(cwd, "worker.js"),
    conditions: ["workerd", "worker", "browser"],
    external: ["node:*", "cloudflare:*"],
    plugins: [NODE_MODULES],
    format: "esm",
    bundle: true,
  });
  writeFileSync(join(cwd, "config.capnp"), CONFIG);
  const child = spawn(WORKERD, ["serve", "--verbose", "--control-fd=3", "config.capnp"], {
    cwd,
    stdio: ["ignore", "ignore", "pipe", "pipe"],
  });
  const log = text(child.stderr!);
  const hasStarted = await Promise.race([
    once(child.stdio[3]!, "data").then(() => true),
    log.then(() => false),
  ]);
  child.kill("SIGKILL");
  if (!hasStarted) throw new Error(await log);
  return /startup snapshot skipped.*/.exec(await log)?.[0];
}

function workerWith(moduleScope: string): string {
  return `${moduleScope}
    export class HoldfastCoordinator {}
    export default { fetch: () => new Response(String(kept)) };`;
}

test("a Worker that keeps a function of AsyncLocalStorage.snapshot() gets no snapshot", async () => {
  const kept =
    `import { AsyncLocalStorage } from "node:async_hooks"; const kept = AsyncLocalStorage.snapshot();`;
  expect(await refusalOf(workerWith(kept))).toContain("WrappableFunction");
});

test("the README's Worker gets a snapshot", async () => {
  expect(await refusalOf(blocksIn("README.md").find(isWorker)!.text)).toBeUndefined();
});

test.each(Object.keys(entries()))("a Worker with the entry %s gets a snapshot", async (name) => {
  const worker = workerWith(`import * as entry from "holdfast${name.slice(1)}";
    import { connect } from "holdfast/postgres";
    const kept = [entry, ${CLIENTS[name] ?? ""}];`);
  expect(await refusalOf(worker)).toBeUndefined();
});
