/** The servers that all rows are played on. */

import { Redis } from "ioredis";
import {
  type MysqlPair,
  startMysql,
  whyNoMysql,
} from "../../adapters/connectors/planetscale/mysql.ts";
import { startRedis, whyNoRedis } from "../../adapters/stores/redis/redis-server.ts";
import {
  type Cluster,
  startCluster,
  whyNoCluster,
  whyNoPooler,
} from "../../support/cluster/mod.ts";
import type { Dialect } from "./application.ts";
import { type Database, mysqlDatabase, postgresDatabase } from "./databases.ts";

export interface Ground extends AsyncDisposable {
  readonly cluster: Cluster;
  readonly pair: MysqlPair;
  readonly databases: Readonly<Record<Dialect, Database>>;
  readonly redis: Redis;
}

/** What is missing on this machine, or `undefined`. */
export function whyNoGround(): string | undefined {
  const missing = [whyNoCluster(), whyNoPooler(), whyNoMysql(), whyNoRedis()];
  return missing.filter((why) => why !== undefined).join("; ") || undefined;
}

export async function startGround(): Promise<Ground> {
  await using started = new AsyncDisposableStack();
  // PostgreSQL's default, so that a replica does not notice a stalled stream while a row is played.
  const settings = { wal_receiver_timeout: "60s" };
  const cluster = started.use(await startCluster({ replicas: 1, settings }));
  const pair = started.adopt(await startMysql(), (it) => it.stop());
  const { url } = started.adopt(await startRedis(), (it) => it.stop());
  const redis = started.adopt(new Redis(url), (it) => it.disconnect());
  const databases = { postgres: await postgresDatabase(cluster), mysql: await mysqlDatabase(pair) };
  const kept = started.move();
  return { cluster, pair, databases, redis, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}
