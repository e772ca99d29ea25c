/**
 * Installs the packed package beside the newest release of every peer, and of the tools that the docs
 * name, and runs a short program for each against real servers; then beside old releases of the peers.
 */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { copyFileSync, cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { ROOT, run } from "../../../scripts/step.ts";
import { startCluster, startPooler } from "../../support/cluster/mod.ts";
import { installPacked, tarball } from "../packed.ts";
import { startDouble as startNeon } from "../../adapters/connectors/neon/double.ts";
import { startDouble as startPlanetscale } from "../../adapters/connectors/planetscale/double.ts";
import { startMysql } from "../../adapters/connectors/planetscale/mysql.ts";
import { COMPATIBILITY_DATE, startWorkerd } from "../../system/workerd/workerd.ts";
import { newestDrizzle1, OLD_RELEASES, ON_DRIZZLE_1, PROGRAMS, TOOLS } from "./packages.ts";
import { MAX_STEP_MS, stepIn, versionsIn } from "./steps.ts";

using project = await installPacked([]);
const { folder } = project;
await using servers = new AsyncDisposableStack();
const cluster = servers.adopt(await startCluster({ replicas: 1 }), (started) => started.stop());
const neon = servers.use(await startNeon(cluster.primary.port));
const mysql = servers.adopt(await startMysql(), (started) => started.stop());
const planetscale = servers.use(await startPlanetscale(mysql));
await cluster.primary.query("create table notes (id serial primary key, text text not null)");
await cluster.primary.query(`create view backend as
  select pg_backend_pid() as id, pg_is_in_recovery()::int as replica from pg_advisory_xact_lock_shared(1);
  create table owned as select generate_series(1, 20) as id;
  alter table owned enable row level security, force row level security;
  create policy own on owned using (id::text = current_setting('app.tenant'))`);
await cluster.waitCaughtUp();
const pooled: string[] = [];
for (const node of cluster.nodes) {
  pooled.push(servers.use(await startPooler(cluster, { mode: "transaction", node })).url());
}

const [PRIMARY_URL = "", REPLICA_URL = ""] = cluster.nodes.map((node) => node.url());
const env = {
  ...process.env,
  PRIMARY_URL,
  REPLICA_URL,
  POOLED_URLS: pooled.join(" "),
  NEON: JSON.stringify(neon.options()),
  PLANETSCALE_URL: planetscale.url(),
  PRISMA_SCHEMA_ENGINE_BINARY: "/bin/true",
  CHECKPOINT_DISABLE: "1",
  NO_COLOR: "1",
  WRANGLER_SEND_METRICS: "false",
  WRANGLER_HIDE_BANNER: "true",
};

/** Runs a command in the project. Resolves to what it printed, and rejects with that if it fails. */
async function must(command: string, ...args: string[]): Promise<string> {
  const { stdout, stderr } = await promisify(execFile)(command, args, {
    cwd: folder,
    env,
    timeout: MAX_STEP_MS,
  });
  return `${stdout}${stderr}`;
}

/** Runs the command of a package of the project's. */
function tool(name: string, ...args: string[]): Promise<string> {
  return must(process.execPath, join("node_modules", ".bin", name), ...args);
}

const step = stepIn.bind(undefined, folder);

/** Without `--force` or `--legacy-peer-deps`, so that a peer range that is too narrow fails. */
function install(...specifiers: string[]): Promise<string> {
  return must("npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", ...specifiers);
}

/** The newest wrangler bundles it; the project's own workerd runs it. */
async function tryWorker(): Promise<void> {
  const printed = await tool("wrangler", "deploy", "--dry-run", "--outdir", "bundled");
  assert.doesNotMatch(printed, /warning/i);
  await using place = await startWorkerd({
    entry: { text: readFileSync(join(folder, "bundled", "worker.js"), "utf8") },
    bindings: { PRIMARY_URL, REPLICA_URL },
  });
  for (const name of ["drizzle", "kysely"]) {
    const text = crypto.randomUUID();
    const answer = await place.fetch(`/${name}?text=${text}`);
    assert.equal(await answer.text(), JSON.stringify([{ text }]));
  }
}

/** With the command of the client's version. It would download the schema engine, which only migrations need. */
async function generatePrismaClient(): Promise<void> {
  await install(versionsIn(folder, ["@prisma/client"]).replace(/.* /, "prisma@"));
  const blocks = [
    'generator client {\n provider = "prisma-client-js"\n}',
    'datasource db {\n provider = "postgresql"\n}',
    "model backend {\n id Int @id\n replica Int\n}",
    "model notes {\n id Int @id @default(autoincrement())\n text String\n}",
    "model owned {\n id Int @id\n}",
  ];
  writeFileSync(join(folder, "schema.prisma"), blocks.join("\n"));
  await tool("prisma", "generate");
}

async function tryPrograms(files: readonly string[]): Promise<void> {
  for (const file of files) {
    await step(file, PROGRAMS[file] ?? ["drizzle-orm"], () => must(process.execPath, file));
  }
  const terms = ["--noEmit", "--strict", "--skipLibCheck", "--allowImportingTsExtensions"];
  const platform = ["--module", "nodenext", "--target", "esnext", "--types", "node"];
  await step("their types", ["typescript"], () => tool("tsc", ...terms, ...platform, ...files));
  await step("a Worker", ["wrangler", "drizzle-orm", "kysely"], tryWorker);
}

cpSync(join(import.meta.dirname, "programs"), folder, { recursive: true });
copyFileSync(join(ROOT, "test/system/workerd/query-builders-worker.ts"), join(folder, "worker.ts"));
writeFileSync(
  join(folder, "wrangler.json"),
  JSON.stringify({ name: "latest", main: "worker.ts", compatibility_date: COMPATIBILITY_DATE }),
);

// The project is a copy, in which npm's relative path to the tarball leads nowhere.
const dependencies = { holdfast: `file:${await tarball()}` };
const alone = JSON.stringify({ private: true, type: "module", dependencies });

/** Installs into a project that has nothing but holdfast. */
function installAnew(...specifiers: string[]): Promise<string> {
  writeFileSync(join(folder, "package.json"), alone);
  for (const name of ["package-lock.json", "node_modules"]) {
    rmSync(join(folder, name), { recursive: true, force: true });
  }
  return install("--save-exact", ...specifiers);
}

// npm resolves optional peers that nobody has asked for, so this can fail by itself.
await step("npm install of holdfast alone", [], installAnew);
const newest = [...Object.values(PROGRAMS).flat(), ...TOOLS].map((name) => `${name}@latest`);
if (await step("npm install of the newest releases", [], () => install(...newest))) {
  await step("prisma generate", [], generatePrismaClient);
  await tryPrograms(Object.keys(PROGRAMS));
  const isInstalled = await step("npm install of Drizzle 1.x", ["drizzle-orm"], async () => {
    const { stdout } = await run("npm", ["view", "drizzle-orm", "versions", "--json"], folder);
    const version = newestDrizzle1(JSON.parse(stdout) as string[]); // npm's format
    assert.ok(version, "The registry has no release of Drizzle 1.x");
    await install("--save-exact", `drizzle-orm@${version}`);
  });
  if (isInstalled) await tryPrograms(ON_DRIZZLE_1);
}

for (const { install: old, expected } of OLD_RELEASES) {
  if (!await step(`npm install of ${old}`, [], () => installAnew(...old.split(" ")))) continue;
  for (const [file, error] of Object.entries(expected)) {
    const ended = must(process.execPath, file);
    const title = error === true ? file : `${file} names the version that it needs`;
    await step(
      title,
      PROGRAMS[file] ?? [],
      () => error === true ? ended : assert.rejects(ended, error),
    );
  }
}
