/**
 * Starts a server with the workloads' tables under a section's conditions: network delay, PgBouncer, fsync or CPU load.
 *
 * @module
 */

import { spawn } from "node:child_process";
import { availableParallelism } from "node:os";
import process from "node:process";
import {
  type Cluster,
  type Pooler,
  poolerFollows,
  startCluster,
  startPooler,
  startProxy,
  whyNoPooler,
} from "../../test/support/cluster/mod.ts";
import type { DriverSettings } from "./drivers.ts";
import type { Environment } from "./sections.ts";
import { tablesSql } from "./tables.ts";

/** Every contestant's pool size. */
const CONNECTIONS = 10;
const BUSY_PROCESSES_PER_CORE = 4;
/** PgBouncer's default since 1.24. */
const MAX_PREPARED_STATEMENTS = 200;

/** Runs `use` in a new environment, and removes it afterwards. */
export async function inEnvironment<T>(
  environment: Environment,
  use: (cluster: Cluster, newTarget: () => Promise<DriverSettings> | DriverSettings) => Promise<T>,
): Promise<T> {
  const isDurable = environment === "fsync";
  await using cluster = await startCluster({
    replicas: 0,
    onDisk: isDurable,
    settings: {
      max_connections: "300",
      shared_buffers: "128MB",
      // A vacuum or a checkpoint would slow down the turn of a single contestant.
      autovacuum: "off",
      max_wal_size: "1GB",
      ...isDurable ? { fsync: "on", full_page_writes: "on" } : {},
    },
  });
  const { primary } = cluster;
  await primary.migrate(tablesSql(isDurable));
  await primary.query("vacuum analyze");
  const target: DriverSettings = {
    url: primary.url(),
    max: CONNECTIONS,
    pooler: false,
    prepare: true,
  };
  if (environment === "distance") {
    await using proxy = await startProxy(primary.port);
    await proxy.behave({ kind: "delay", ms: 1 });
    return await use(cluster, () => ({ ...target, url: proxy.via(target.url) }));
  }
  if (environment === "pgbouncer") {
    const missing = whyNoPooler();
    if (missing !== undefined) throw new Error(missing);
    // Each contestant gets its own PgBouncer, so that a hanging driver cannot hold the others' server connections.
    const poolers: Pooler[] = [];
    try {
      return await use(cluster, async () => {
        const pooler = await startPooler(cluster, {
          mode: "transaction",
          size: CONNECTIONS,
          prepared: MAX_PREPARED_STATEMENTS,
        });
        poolers.push(pooler);
        return { ...target, url: pooler.url(), pooler: true, prepare: poolerFollows() };
      });
    } finally {
      await Promise.all(poolers.map((each) => each[Symbol.asyncDispose]()));
    }
  }
  using _ = environment === "overload" ? overload() : undefined;
  return await use(cluster, () => target);
}

/**
 * Saturates the CPU with busy processes, which exit with their parent. Each is detached into its own session, because
 * Linux divides CPU time among sessions first.
 */
function overload(): Disposable {
  const busy = Array.from(
    { length: BUSY_PROCESSES_PER_CORE * availableParallelism() },
    () =>
      spawn(process.execPath, ["-e", `while (process.ppid === ${process.pid});`], {
        detached: true,
        stdio: "ignore",
      }),
  );
  return {
    [Symbol.dispose]: () => {
      for (const each of busy) each.kill("SIGKILL");
    },
  };
}
