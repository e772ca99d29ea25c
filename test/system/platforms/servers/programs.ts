/**
 * The programs of the platform, from Debian's packages. The PostgreSQL of the other tests will not do: Patroni needs
 * `pg_controldata`, `pg_basebackup` and `pg_rewind`, which the npm package leaves out.
 */

import { spawnSync } from "node:child_process";
import { existsSync, globSync } from "node:fs";
import { dirname, join } from "node:path";
import { serverEnvironment } from "../../../support/cluster/server.ts";

const PACKAGES = "patroni python3-etcd etcd-server haproxy pgbouncer postgresql";

/** Debian keeps HAProxy and PgBouncer in `/usr/sbin`, which an ordinary user's PATH lacks. */
export function environment(): Record<string, string> {
  const usual = serverEnvironment();
  return { ...usual, PATH: `${usual["PATH"]}:/usr/sbin` };
}

/** The programs' folder of the newest PostgreSQL server that is installed. */
export function postgresFolder(): string | undefined {
  return globSync("/usr/lib/postgresql/*/bin/pg_rewind").map((program) => dirname(program))
    .sort((one, other) => one.localeCompare(other, "en", { numeric: true })).at(-1);
}

/** Why the platform cannot be started on this machine; `undefined`: it can. */
export function whyNoPlatform(): string | undefined {
  const folders = environment()["PATH"]?.split(":") ?? [];
  const missing = ["patroni", "etcd", "haproxy", "pgbouncer"]
    .filter((program) => !folders.some((folder) => existsSync(join(folder, program))));
  if (postgresFolder() === undefined) missing.push("pg_rewind");
  if (missing.length === 0) return undefined;
  return `NO PATRONI CLUSTER HERE (no ${missing.join(", ")}): apt-get install ${PACKAGES}`;
}

/** Each program with its version: `Patroni 3.0.2`. */
export function versions(): readonly string[] {
  return [
    `PostgreSQL ${versionOf(join(postgresFolder() ?? "", "postgres"), "--version")}`,
    `Patroni ${versionOf("patroni", "--version")}`,
    `etcd ${versionOf("etcd", "--version")}`,
    `HAProxy ${versionOf("haproxy", "-v")}`,
    `PgBouncer ${versionOf("pgbouncer", "--version")}`,
  ];
}

function versionOf(program: string, flag: string): string {
  const { stdout } = spawnSync(program, [flag], { encoding: "utf8", env: environment() });
  return /\d+(?:\.\d+)+/.exec(stdout ?? "")?.[0] ?? "of an unknown version";
}
