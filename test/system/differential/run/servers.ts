/**
 * The servers of one topology.
 *
 * @module
 */

import { join } from "node:path";
import {
  type Cluster,
  type Pooler,
  startCluster,
  startPgpool,
  startPooler,
  writeOwned,
} from "../../../support/cluster/mod.ts";
import { startDouble } from "../../../adapters/connectors/neon/double.ts";
import { hasReplica, type Topology } from "../program.ts";
import { ROLES } from "../schema.ts";
import type { NeonAddress } from "./neon-subject.ts";
import { Operator } from "./operator.ts";

export interface Servers extends AsyncDisposable {
  readonly topology: Topology;
  /** The primary's, or its pooler's, for the role `app`. */
  readonly url: string;
  readonly primaryUrl: string;
  readonly replicaUrl: string | undefined;
  readonly neon: NeonAddress | undefined;
  readonly operator: Operator;
  /** Starts the pooler again if it has crashed in the known way, and says whether it had. */
  revivePooler(): Promise<boolean>;
}

/** PgBouncer 1.18 ends if a server process is terminated while a cancel request for it is under way. */
const POOLER_CRASH = "server in bad state: 11";

/** A commit returns when the replica shows it. */
const NO_LAG = {
  synchronous: true,
  settings: { synchronous_commit: "remote_apply", hot_standby_feedback: "on" },
};

/** The operator ends all sessions between two runs, so cached connections would be dead. */
const PGPOOL = { size: 32, settings: { connection_cache: "off" } };

export async function startServers(topology: Topology): Promise<Servers> {
  await using stack = new AsyncDisposableStack();
  const lags = topology === "replica";
  const cluster = stack.use(
    await startCluster(
      hasReplica(topology) ? { replicas: 1, ...lags ? {} : NO_LAG } : { replicas: 0 },
    ),
  );
  const { primary, replicas: [replica] } = cluster;
  await primary.query(ROLES);
  let pooler = topology === "pooler" ? await startPoolerForApp(cluster) : undefined;
  const pgpool = topology === "pgpool" ? stack.use(await startPgpool(cluster, PGPOOL)) : undefined;
  const proxy = topology === "neon" ? stack.use(await startDouble(primary.port)) : undefined;
  stack.defer(() => pooler?.[Symbol.asyncDispose]());
  const operator = stack.use(
    await Operator.connect(primary.superuserUrl(), replica?.superuserUrl(), lags),
  );
  const started = stack.move();
  return {
    topology,
    get url() {
      return asApp((pooler ?? pgpool ?? primary).url());
    },
    primaryUrl: asApp(primary.url()),
    replicaUrl: pgpool ? undefined : replica && asApp(replica.url()),
    neon: proxy?.options("app"),
    operator,
    async revivePooler() {
      if (pooler?.running !== false) return false;
      const log = pooler.log().slice(-2_000);
      if (!log.includes(POOLER_CRASH)) throw new Error(`PgBouncer has ended:\n${log}`);
      pooler = await startPoolerForApp(cluster);
      return true;
    },
    [Symbol.asyncDispose]: () => started.disposeAsync(),
  };
}

function startPoolerForApp(cluster: Cluster): Promise<Pooler> {
  const users = join(cluster.folder, "users");
  writeOwned(users, '"app" ""\n');
  return startPooler(cluster, { mode: "transaction", size: 20, settings: { auth_file: users } });
}

function asApp(url: string): string {
  return Object.assign(new URL(url), { username: "app" }).href;
}
