/**
 * Creates an endpoint's connection pool from the client options, and runs health checks through that pool. This code
 * runs inside the Durable Object that holds the connections for Workers.
 *
 * @module
 */

import { EVERY_OPTION } from "../../../../src/options/every-option.ts";
import { isHoldfastError } from "../../../../src/errors.ts";
import type { PoolProxy } from "../../../../src/entries/create-pool-proxy.ts";
import { resolveOptions } from "../../../../src/options/resolve.ts";
import type { HoldfastOptions } from "../../../../src/options/types.ts";
import type { Connection } from "../../../../src/ports/connector.ts";
import { durableObjectRuntime } from "../../../shared/runtimes/workers.ts";
import { misbound } from "./failure.ts";
import { isPooled } from "./object-names.ts";
import type { ConnectorWithPoolFactory, PooledConnector } from "./pooled.ts";
import type { HealthCheckReplies } from "./rpc-messages.ts";

/**
 * A transaction that stays idle this long is rolled back. The timeout matters only while the Worker's request is still
 * running: when the request ends, its transaction is rolled back at once.
 */
const IDLE_TRANSACTION_MS = 30_000;

/** Creates the connection pool of an endpoint. Throws a `Failure` if the options are invalid or lack the endpoint. */
export function createEndpointPool(endpoint: string, optionsFor: () => HoldfastOptions): PoolProxy {
  const { settings, endpoints } = resolved(optionsFor);
  const connectors = endpoints.map(({ connector }) => connector).filter(isPooled);
  const configured = connectors.find((connector) => connector.endpoint === endpoint);
  if (configured === undefined) {
    throw misbound(`The pool object's options have no pooled endpoint "${endpoint}"`);
  }
  const { lends, connections, createPoolProxy }:
    & PooledConnector
    & Partial<ConnectorWithPoolFactory> = configured;
  if (createPoolProxy === undefined) {
    throw misbound(
      `The connector of endpoint "${endpoint}" lacks fields of what pooled() returned: copy all of them`,
    );
  }
  return createPoolProxy(durableObjectRuntime, settings, {
    connector: lends,
    connections,
    idleTransactionMs: IDLE_TRANSACTION_MS,
  });
}

function resolved(optionsFor: () => HoldfastOptions): ReturnType<typeof resolveOptions> {
  try {
    return resolveOptions(optionsFor(), EVERY_OPTION);
  } catch (thrown) {
    // Quote only holdfast's own errors, which hide option values. Any other error message may contain a secret.
    const why = isHoldfastError(thrown) ? `: ${thrown.message}` : "";
    throw misbound(`The pool object cannot create its options${why}`);
  }
}

/** Runs the named health check against the database. */
export function runHealthCheck(pool: PoolProxy, check: string, isFull: boolean): Promise<unknown> {
  // A Worker of another version may request a check that this version does not have.
  const run = HEALTH_CHECKS[check as keyof HealthCheckReplies];
  if (run === undefined) return rejectUnsupported("such check");
  return pool.probe(isFull ? `full ${check}` : check, (connection) => run(connection, isFull));
}

type HealthCheck = (connection: Connection, isFull: boolean) => Promise<unknown>;

const HEALTH_CHECKS: Readonly<Record<keyof HealthCheckReplies, HealthCheck>> = {
  inspect: (connection, isFull) => connection.inspect(isFull),
  rehearse: (connection) => connection.rehearse?.() ?? rejectUnsupported("rehearse()"),
  measure: (connection) => connection.measure?.() ?? Promise.resolve({}),
};

function rejectUnsupported(check: string): Promise<never> {
  return Promise.reject(misbound(`The connector in the pool object has no ${check}`));
}
