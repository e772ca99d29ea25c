/** A WAL archiver: `pg_receivewal`, as Barman runs it. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { binaries } from "../../../support/cluster/binaries.ts";
import { type Cluster, until } from "../../../support/cluster/mod.ts";
import { postgresFolder } from "../../platforms/servers/programs.ts";

/** Starts clusters from the system's PostgreSQL meanwhile: npm's has no `pg_receivewal`, and an older one refuses it. */
export async function onFullInstallation(work: () => Promise<void>): Promise<void> {
  if (process.env["HOLDFAST_PGBIN"]) return await work();
  const folder = postgresFolder();
  if (folder === undefined) throw new Error("No pg_receivewal: apt-get install postgresql");
  process.env["HOLDFAST_PGBIN"] = folder;
  try {
    await work();
  } finally {
    delete process.env["HOLDFAST_PGBIN"];
  }
}

/** Attaches one to the first primary, past the clients' proxies. It ends with that server at the latest. */
export async function startArchiver({ primary, folder }: Cluster): Promise<Disposable> {
  const program = join(dirname(binaries().postgres), "pg_receivewal");
  const archive = mkdtempSync(join(folder, "wal-"));
  await primary.query("create role archiver login replication password 'archiver'");
  const url = `postgres://archiver:archiver@127.0.0.1:${primary.port}`;
  const args = ["-d", url, "-D", archive, "--no-sync", "--no-loop"];
  const child = spawn(program, args, { stdio: ["ignore", "ignore", "inherit"] });
  await once(child, "spawn");
  const streaming =
    "select from pg_stat_replication where application_name = 'pg_receivewal' and state = 'streaming'";
  await until(async () => (await primary.query(streaming)).length > 0, { what: "pg_receivewal" });
  return {
    [Symbol.dispose]() {
      if (!child.kill("SIGKILL")) throw new Error("pg_receivewal ended early");
    },
  };
}
