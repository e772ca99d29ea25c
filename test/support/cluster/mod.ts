/**
 * A real PostgreSQL primary with streaming replicas, from npm packages only, for tests and the demo.
 *
 * ```ts
 * await using cluster = await startCluster({ replicas: 2, synchronous: true });
 * await cluster.primary.query("create table t (id int primary key)");
 * await cluster.replicas[0]?.kill();
 * ```
 *
 * `node.url()` logs in as an ordinary role, `node.query()` as the superuser. The role can use the tables that `query()`
 * creates, and owns those of `migrate()`. A test that is about a right names it in the option `grants`.
 *
 * @module
 */

export { type AdminRow } from "./admin.ts";
export { whyNoCluster } from "./binaries.ts";
export { copyRunning, writeOwned } from "./data.ts";
export { Cluster, type ClusterOptions, startCluster } from "./cluster.ts";
export { type Host, startLosableHost, whyNoHost } from "./host.ts";
export { ClusterNode, type StartOptions } from "./node.ts";
export { type Pglite, type PgliteServer, startPglite } from "./pglite.ts";
export { type PgpoolOptions, startPgpool, whyNoPgpool } from "./pgpool.ts";
export { type ProxyBehaviour, type ProxyScope, startProxy, type TcpProxy } from "./proxy.ts";
export {
  type Pooler,
  poolerFollows,
  type PoolerOptions,
  startPooler,
  whyNoPooler,
} from "./pooler.ts";
export { REMOTE_HOST, remoteUrl } from "./remote-host.ts";
export { failoverGrants, ORDINARY } from "./roles.ts";
export { type StopMode } from "./server.ts";
export { conninfo, replaceIn, type Settings } from "./settings.ts";
export { until, type Waiting } from "./wait.ts";
