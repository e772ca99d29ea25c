/**
 * The servers of one topology.
 *
 * @module
 */

import { join } from "node:path";
import { type Pooler, startCluster, startPooler, writeOwned } from "../../cluster/mod.ts";
import type { Topology } from "../program.ts";
import { ROLES } from "../schema.ts";
import { Operator } from "./operator.ts";

export interface Servers extends AsyncDisposable {
  readonly topology: Topology;
  /** The primary's, or its pooler's, for the role `app`. */
  readonly url: string;
  readonly replicaUrl: string | undefined;
  readonly pooler: Pooler | undefined;
  readonly operator: Operator;
}

export async function startServers(topology: Topology): Promise<Servers> {
  await using stack = new AsyncDisposableStack();
  const cluster = stack.use(await startCluster({ replicas: topology === "replica" ? 1 : 0 }));
  const { primary, replicas: [replica] } = cluster;
  await primary.query(ROLES);
  let pooler: Pooler | undefined;
  if (topology === "pooler") {
    const users = join(cluster.folder, "users");
    writeOwned(users, '"app" ""\n');
    const settings = { auth_file: users };
    pooler = stack.use(await startPooler(cluster, { mode: "transaction", size: 20, settings }));
  }
  const operator = stack.use(await Operator.connect(primary.url(), replica?.url()));
  const started = stack.move();
  return {
    topology,
    url: asApp((pooler ?? primary).url()),
    pooler,
    replicaUrl: replica && asApp(replica.url()),
    operator,
    [Symbol.asyncDispose]: () => started.disposeAsync(),
  };
}

function asApp(url: string): string {
  return Object.assign(new URL(url), { username: "app" }).href;
}
