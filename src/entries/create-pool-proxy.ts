/**
 * The connection pool of one endpoint for Workers, which can keep no connections themselves: it runs where
 * connections outlive a request (a Durable Object).
 *
 * @module
 */

import { PoolProxy } from "../pool/pool-proxy.ts";
import type { Settings } from "../client/settings.ts";
import { limitsOf } from "../client/create-pool.ts";
import type { Connector } from "../ports/connector.ts";
import type { Runtime } from "../ports/runtime.ts";

export type { PoolProxyClient } from "../pool/pool-proxy-client.ts";
export type { PoolProxy } from "../pool/pool-proxy.ts";
export type { PoolStats } from "../pool/pool-counts.ts";
export { asFailure } from "../pool/pool-failure.ts";

/** What the pool offers. */
export interface PoolProxyOptions {
  readonly connector: Connector;
  /**
   * Most connections. One of them is reserved for probes: an endpoint whose connections are all in use must not
   * look down.
   */
  readonly connections: number;
  /** How long a transaction may be idle before its connection is taken back. */
  readonly idleTransactionMs: number;
}

const FOR_PROBES = 1;

/** Creates the pool with the client's `pool` options. It opens no connection before the first request for one. */
export function createPoolProxy(
  runtime: Runtime,
  settings: Settings,
  terms: PoolProxyOptions,
): PoolProxy {
  const { connector, connections, idleTransactionMs } = terms;
  return new PoolProxy(connector, {
    clock: runtime.clock,
    offset: runtime.random(),
    limits: limitsOf(settings, connector, 0, connections - FOR_PROBES),
    acquireTimeoutMs: settings.pool.acquireTimeoutMs,
    idleTransactionMs,
    own: settings,
  });
}
