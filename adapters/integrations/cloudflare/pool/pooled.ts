/**
 * The Worker's side of `pooled()`: a connector whose connections are held by Durable Objects near the database.
 *
 * @module
 */

import { describeProblem } from "../../../../src/ports/inspector.ts";
import { createPoolProxy, type PoolStats } from "../../../../src/entries/create-pool-proxy.ts";
import type { Connection, Connector, ConnectorProblem } from "../../../../src/ports/connector.ts";
import { callFailure, misbound } from "./failure.ts";
import type { PoolStub } from "./namespace.ts";
import { PooledConnection } from "./pooled-connection.ts";
import { type PooledOptions, problemsOf } from "./options.ts";
import { readOutcome } from "./rpc-messages.ts";
import { connectionFailure } from "../../../shared/postgres/protocol/failure.ts";
import { randomRatio } from "../../../shared/runtimes/prerender.ts";

/** A connector that sends statements through pool objects: Durable Objects that hold the database connections. */
export interface PooledConnector extends Connector {
  readonly name: "pooled";
  readonly problems: readonly ConnectorProblem[];
  /** The wrapped connector, with which the pool objects connect to the database. */
  readonly lends: Connector;
  readonly connections: number;
  readonly endpoint: string | undefined;
  /** Returns a copy of this connector that is named `endpoint`, unless its options already give a name. */
  servedAs(endpoint: string): PooledConnector;
  /** Fetches the pool statistics of each pool object. Rejects with a `Failure` if any request fails. */
  stats(): Promise<readonly PoolStats[]>;
}

/**
 * The value that `pooled()` returns. Pool objects take `createPoolProxy` from the connector instead of importing it, so
 * that a Worker without `pooled()` does not bundle that code.
 */
export interface ConnectorWithPoolFactory extends PooledConnector {
  readonly createPoolProxy: typeof createPoolProxy;
}

/** The default of `connections`. Of the six that Cloudflare allows at once, one is left for cancel requests. */
export const DEFAULT_CONNECTIONS = 5;

/**
 * Wraps a connector of `holdfast/postgres`, so that Workers send their statements and transactions to Durable Objects
 * that hold the connections. A Worker invocation then needs no connection setup and no TLS handshake.
 *
 * The `pool` options for the queue, idle time, age and validation apply in the Durable Object, and `onNotice` is called
 * there. If a request is cancelled, its transaction is rolled back at once, and its statement is stopped within about
 * half a second. Binary values are returned as `Uint8Array`.
 *
 * Session state is reset between callers. An SQL function that holdfast does not know may change session state, so
 * calling it costs an extra reset message to the database. List read-only functions in `classify.readingFunctions` to
 * avoid that message.
 *
 * The Durable Objects connect with their own copy of the options, so no credentials are sent over RPC. The connector
 * holds only plain data and may be created at module scope. Never throws: invalid options are listed in `problems`.
 *
 * @example
 * ```ts
 * import { DurableObject, env } from "cloudflare:workers";
 * import { pooled, poolObject } from "holdfast/cloudflare";
 * import { connect, postgres } from "holdfast/postgres";
 *
 * const db = connect(
 *   pooled(postgres(env.DATABASE_URL), { by: env.POOL, endpoint: "shop", locationHint: "weur" }),
 * );
 *
 * export class HoldfastPool extends poolObject(db, DurableObject) {}
 * ```
 */
export function pooled(connector: Connector, options: PooledOptions): PooledConnector {
  const problems = problemsOf(connector, options);
  const { by, shards = 1, connections = DEFAULT_CONNECTIONS, locationHint, endpoint } = options ??
    {};

  /** Creates a new stub for each use, because a stub cannot be shared between requests. */
  const stubOf = (id: string, shard: number): PoolStub => {
    return by.getByName(`holdfast-pool:${id}:${shard}`, {
      ...(locationHint === undefined ? {} : { locationHint }),
      // Disable Cloudflare's retries. The statement of a failed RPC call may have run, so only the client's retry
      // policy may send it again.
      retry: { maxRetries: 0 },
    }) as PoolStub; // an RPC stub has every method
  };

  const pooledConnector: ConnectorWithPoolFactory = {
    createPoolProxy,
    name: "pooled",
    dialect: connector?.dialect,
    transport: "http",
    hasPoolObject: true,
    transactions: true,
    appliesSettings: connector?.appliesSettings === true,
    types: connector?.types,
    valueOptions: connector?.valueOptions,
    columnOfKey: connector?.columnOfKey,
    problems,
    scalesToZero: connector?.scalesToZero ?? false,
    serverAddress: connector?.serverAddress,
    isRemote: connector?.isRemote === true,
    lends: connector,
    connections,
    endpoint,
    servedAs: (id) =>
      pooled(connector, endpoint === undefined ? { ...options, endpoint: id } : options),
    async connect({ waitUntil, signal }): Promise<Connection> {
      if (signal?.aborted === true) throw connectionFailure("ABORT_ERR", "connecting");
      if (problems.length > 0 || endpoint === undefined) throw misconfigured(problems);
      const shard = Math.floor(randomRatio() * shards);
      return new PooledConnection({ endpoint, stub: () => stubOf(endpoint, shard), waitUntil });
    },
    async stats(): Promise<readonly PoolStats[]> {
      if (problems.length > 0 || endpoint === undefined) throw misconfigured(problems);
      const requests = Array.from({ length: shards }, async (_, shard) => {
        try {
          return readOutcome(await stubOf(endpoint, shard).stats(endpoint));
        } catch (thrown) {
          throw callFailure(thrown);
        }
      });
      return await Promise.all(requests);
    },
  };
  return pooledConnector;
}

function misconfigured(problems: readonly ConnectorProblem[]): Error {
  const [problem] = problems;
  return misbound(
    problem === undefined
      ? "pooled() does not know its endpoint: name it, pooled(connector, { by, endpoint: 'shop' }), or give it to onCloudflare's options"
      : `pooled() has an invalid ${problem.path ? `option "${problem.path}"` : "connector"}: ${
        describeProblem(problem)
      }`,
  );
}
