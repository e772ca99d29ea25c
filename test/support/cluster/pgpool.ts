/**
 * pgpool-II in front of a test's cluster, with load balancing: whatever it takes for a read goes to a replica.
 *
 * ```ts
 * await using cluster = await startCluster({ replicas: 1 });
 * await using pgpool = await startPgpool(cluster);
 * const db = connect(pgpool.url());
 * ```
 *
 * @module
 */

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import type { Cluster } from "./cluster.ts";
import { writeOwned } from "./data.ts";
import { POOLER_PID } from "./leftovers.ts";
import { freePort } from "./place.ts";
import { type Pooler, poolerEnvironment, poolerFolder, runPooler } from "./pooler.ts";
import { SUPERUSER } from "./roles.ts";
import { render, type Settings } from "./settings.ts";
import { until } from "./wait.ts";

export interface PgpoolOptions {
  /** Most clients at one time; the next one waits. Each takes a process. @default {16} */
  readonly size?: number;
  /** Other lines of `pgpool.conf`. */
  readonly settings?: Settings;
}

/** Why pgpool-II cannot be started here; `undefined`: it can. */
export function whyNoPgpool(): string | undefined {
  const { error } = spawnSync("pgpool", ["--version"], { env: poolerEnvironment() });
  return error && "NO PGPOOL-II HERE: apt-get install pgpool2";
}

/** Starts one. The cluster needs a replica. */
export async function startPgpool(cluster: Cluster, options: PgpoolOptions = {}): Promise<Pooler> {
  const { primary, nodes, user } = cluster;
  const folder = poolerFolder(cluster);
  const port = await freePort();
  const password = decodeURIComponent(new URL(primary.url()).password);
  const backends = nodes.flatMap((node, i): [string, string][] => [
    [`backend_hostname${i}`, "127.0.0.1"],
    [`backend_port${i}`, String(node.port)],
    [`backend_weight${i}`, node === primary ? "0" : "1"],
    // Otherwise one pg_terminate_backend() detaches the server for good.
    [`backend_flag${i}`, "DISALLOW_TO_FAILOVER"],
  ]);
  const settings: Settings = {
    backend_clustering_mode: "streaming_replication",
    load_balance_mode: "on",
    ...Object.fromEntries(backends),
    listen_addresses: "127.0.0.1",
    port: String(port),
    pcp_listen_addresses: "",
    // Version 4.4 renamed the first to the second.
    socket_dir: folder,
    unix_socket_directories: folder,
    pcp_socket_dir: folder,
    logdir: folder,
    pid_file_name: join(folder, POOLER_PID),
    sr_check_user: SUPERUSER,
    sr_check_password: password,
    num_init_children: String(options.size ?? 16),
    max_pool: "1",
    // Its cache of catalog lookups takes 128 MB by default.
    memqcache_total_size: "4MB",
    memqcache_max_num_cache: "10000",
    ...options.settings,
  };
  const logins = password === "" ? [] : [user, SUPERUSER];
  writeOwned(
    join(folder, "pool_passwd"),
    logins.map((each) => `${each}:TEXT${password}\n`).join(""),
  );
  writeOwned(join(folder, "pgpool.conf"), render(settings));
  writeOwned(join(folder, "pcp.conf"), "");
  const args = ["-n", "-f", join(folder, "pgpool.conf"), "-F", join(folder, "pcp.conf")];
  const pgpool = await runPooler("pgpool", args, { folder, port, node: primary });
  // It listens before it knows which server is the primary.
  await until(() => pgpool.log().includes("successfully started"), {
    what: "pgpool-II to find the primary",
    detail: () => pgpool.log(),
  });
  return pgpool;
}
