/**
 * The servers that the manual's examples run against, and the addresses and variables that lead to them.
 *
 * @module
 */

import { cpSync, existsSync, readFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { ROOT } from "../../../scripts/step.ts";
import { makeOwned } from "../../support/cluster/data.ts";
import { type Cluster, startCluster, writeOwned } from "../../support/cluster/mod.ts";
import { CERTIFICATE, KEY } from "../../system/workerd/certificate.ts";

/** conda-forge's pgvector 0.8.1 is built for PostgreSQL 18, the clusters' version. `.ci/run` installs it. */
const PGVECTOR = join(ROOT, ".tmp/pgvector");
const CLOUD_SQL = "/cloudsql/acme:us-east1:main";
const HOSTS = ["db-a", "db-b", "db-c"];
/** The role `report` is the only one whose password the primary checks. */
const REPORT_PASSWORD = "p@ss/w#rd%";
const HAS_IPV6 = Object.values(networkInterfaces()).flat().some((one) => one?.address === "::1");

/** Why pgvector cannot be loaded, or `undefined`. */
export function whyNoPgvector(): string | undefined {
  return existsSync(join(PGVECTOR, "share/extension/vector.control"))
    ? undefined
    : "NO PGVECTOR HERE: run `micromamba create -y --no-deps -p ./.tmp/pgvector -c conda-forge pgvector=0.8.1`";
}

/** Starts a primary and two replicas. The primary also has TLS, a Unix socket, an IPv6 address and pgvector. */
export async function startServers(): Promise<Cluster> {
  const cluster = await startCluster({ replicas: 2, user: "app", database: "shop" });
  const { primary, folder } = cluster;
  await primary.query(
    `create role member; create role authenticated; grant member, authenticated to app;
    create role report login password '${REPORT_PASSWORD}'`,
  );
  for (const tenant of ["acme", "globex"]) await cluster.createDatabase(tenant);

  makeOwned(join(folder, CLOUD_SQL));
  writeOwned(join(primary.data, "server.crt"), CERTIFICATE);
  writeOwned(join(primary.data, "server.key"), KEY);
  const rules = join(primary.data, "pg_hba.conf");
  writeOwned(rules, `host all report all scram-sha-256\n${readFileSync(rules, "utf8")}`);
  // The server's user may have no access to the project's folder.
  if (!whyNoPgvector()) cpSync(PGVECTOR, join(folder, "pgvector"), { recursive: true });
  const settings = {
    ssl: "on",
    listen_addresses: HAS_IPV6 ? "127.0.0.1,::1" : "127.0.0.1",
    unix_socket_directories: join(folder, CLOUD_SQL),
    extension_control_path: `$system:${folder}/pgvector/share`,
    dynamic_library_path: `$libdir:${folder}/pgvector/lib`,
  };
  for (const [name, value] of Object.entries(settings)) {
    await primary.query(`alter system set ${name} = '${value}'`);
  }
  await primary.stop();
  await primary.start();
  for (const replica of cluster.replicas) await replica.waitStreamingFrom(primary);
  return cluster;
}

/** Removes the sessions, objects and settings that earlier examples left, and runs `script`. */
export async function resetDatabase(cluster: Cluster, script: string): Promise<void> {
  await cluster.primary.query(`
    select pg_terminate_backend(pid) from pg_stat_activity where usename = 'app';
    drop owned by app, member cascade;
    drop extension if exists vector;
    alter role app reset all;
    alter database shop reset all;
    set role app;
    ${script}`);
  await cluster.waitCaughtUp();
}

/** Replaces the manual's addresses (`db-a`, an IPv6 address, Cloud SQL's socket) with the cluster's. */
export function withAddresses(program: string, { nodes, primary, folder }: Cluster): string {
  const portOf = (host: string) => nodes[HOSTS.indexOf(host)]?.port;
  return program
    .replaceAll(/(?<=[@,])(db-[abc])(?::\d+)?(?=[/,])/g, (_, host) => `127.0.0.1:${portOf(host)}`)
    .replaceAll("[2001:db8::1]:5432", `${HAS_IPV6 ? "[::1]" : "127.0.0.1"}:${primary.port}`)
    .replaceAll(/host: "db-a"/g, 'host: "127.0.0.1"')
    .replaceAll(/(?<=\bport(?:: |=))5432\b/g, String(primary.port))
    .replaceAll(CLOUD_SQL, join(folder, CLOUD_SQL));
}

/** The whole environment of an example. */
export function environmentOf({ primary, replicas }: Cluster): NodeJS.ProcessEnv {
  return {
    TZ: "UTC",
    DATABASE_URL: primary.url(),
    DIRECT_URL: primary.url(),
    REPLICA_URL: replicas[0]?.url(),
    DATABASE_CA: CERTIFICATE,
    PGHOST: "127.0.0.1",
    PGPORT: String(primary.port),
    PGUSER: "app",
    PGDATABASE: "shop",
  };
}

/** The files that examples read, by name. */
export const FILES: Readonly<Record<string, string>> = {
  "ca.pem": CERTIFICATE,
  "password.txt": `${REPORT_PASSWORD}\n`,
};
