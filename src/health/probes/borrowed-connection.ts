/**
 * A connection for holdfast's own questions to a server: an idle one of the pool, or a new one beyond the pool's limit.
 * Either goes to the pool afterwards, because an idle connection that breaks is the first sign of a dead server.
 *
 * @module
 */

import type { AdoptionReason, CloseReason } from "../../model/connection-event.ts";
import type { Lease } from "../../pool/lease.ts";
import { type ConnectBound, openConnection } from "../../pool/open-connection.ts";
import type { Connection } from "../../ports/connector.ts";
import { connectPatienceMs } from "./connect-time.ts";
import type { HealthEndpoint, HealthScope } from "../state.ts";

export interface BorrowedConnection {
  readonly connection: Connection;
  /** Absent for a new connection. */
  readonly lease?: Lease;
  /** Gives it to the pool. Nothing may run on it. A new one counts as opened at `askedAt`. */
  giveBack(askedAt: number, because?: AdoptionReason): void;
  /** Cuts it. The server then frees all that its session holds. */
  destroy(because?: CloseReason): void;
}

/** Borrows a connection of the pool, if there is one: a lease that is in use, or one from `Pool.lend`. */
export function borrowIdle(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  lease: Lease | undefined,
  isLent = false,
): BorrowedConnection | undefined {
  if (!lease) return undefined;
  return {
    connection: lease.connection,
    lease,
    giveBack() {
      scope.poolOf(endpoint)[isLent ? "takeBack" : "putBack"](lease, scope.runtime.clock.now());
    },
    destroy(because = "failed a probe") {
      if (isLent) lease.connection.destroy();
      scope.poolOf(endpoint)[isLent ? "left" : "destroy"](lease, because);
    },
  };
}

/** Opens a connection, within the bound or the time that connects to the endpoint take. Rejects with a `Failure`. */
export async function borrowNew(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  bound: ConnectBound,
): Promise<BorrowedConnection> {
  const { connector, pool: { counts } } = endpoint;
  const limitMs = connectPatienceMs(scope.client, endpoint, bound.limitMs);
  const keep = scope.isRequest ? (work: Promise<unknown>) => scope.keep(work) : undefined;
  const { slots } = scope.poolOf(endpoint);
  const connection = await openConnection(connector, { ...bound, limitMs, counts, slots }, keep);
  return asBorrowed(scope, endpoint, connection);
}

export function asBorrowed(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  connection: Connection,
): BorrowedConnection {
  return {
    connection,
    giveBack: (askedAt, because) => scope.poolOf(endpoint).adopt(connection, askedAt, because),
    destroy: () => connection.destroy(),
  };
}
