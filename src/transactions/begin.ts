/**
 * How a transaction begins, and whether it has begun where it can write.
 *
 * @module
 */

import { wait } from "../async/wait.ts";
import type { PinnedConnection } from "../call/state.ts";
import { beginPrimarySearch } from "../failover/waiting/follow-primary.ts";
import {
  isHandingOver,
  isRefusing,
  primaryPolicy,
} from "../failover/waiting/primary-availability.ts";
import { takesWritesOnNewSession } from "../failover/waiting/refused-write.ts";
import type { Dialect } from "../model/statement.ts";
import type { TransactionTerms } from "../model/transaction.ts";
import type { ConnectionHolder } from "./connection-holder.ts";
import { isBarred } from "../model/role-event.ts";
import { loneReplica } from "../routing/rules/lone-replica.ts";
import { requestCheck } from "../health/probes/requests.ts";
import type { Plan } from "../statement/statement-cache.ts";

/** The statements that begin a transaction, in order, on one connection. */
export function beginTexts(
  dialect: Dialect,
  { isolation, readOnly, deferrable }: TransactionTerms,
): readonly [string, ...string[]] {
  const access = readOnly ? " read only" : "";
  if (dialect === "postgres") {
    const level = isolation === undefined ? "" : ` isolation level ${isolation}`;
    return [`begin${level}${access}${deferrable ? " deferrable" : ""}`];
  }
  const begin = `start transaction${access}`;
  if (isolation === undefined) return [begin];
  // MySQL takes the isolation level before the transaction. Vitess keeps it for the session, so that is closed afterwards.
  return [`set transaction isolation level ${isolation}`, begin];
}

const PLAIN_BEGIN =
  /^(?:(begin)|start transaction)(?: isolation level (?:read committed|repeatable read|(serializable)))?(?: read only| (read write))?$/;

/** The command tag of a text that only begins a transaction, in a way that the server accepts; otherwise `undefined`. */
export function plainBeginCommand({ control }: Plan, onPrimary: boolean): string | undefined {
  const match = PLAIN_BEGIN.exec(control?.loneBegin ?? "");
  // A hot standby refuses SERIALIZABLE and READ WRITE.
  if (match === null || !onPrimary && (match[2] ?? match[3])) return undefined;
  return match[1] ? "BEGIN" : "START TRANSACTION";
}

/** Where there is a doubt about the endpoint or the session, BEGIN goes first and settles it. */
export function mayDeferBegin({ endpoint, connection }: ConnectionHolder): boolean {
  return connection?.runSteps !== undefined && connection.usable &&
    connection.onlyReads !== true && endpoint?.circuit.phase === "closed" &&
    endpoint.refusesWritesSince === undefined;
}

/** Whether a transaction that may write has begun in a session that only reads. If not, that is noted on its lease. */
export function mayBeOnReadOnly({ needsPrimary, lease }: PinnedConnection): boolean {
  if (!needsPrimary || !lease) return false;
  if (lease.connection.onlyReads === true) return true;
  lease.onlyReads = false;
  return false;
}

/**
 * Whether the transaction has to begin again, on another connection or endpoint. PostgreSQL accepts a BEGIN also where it
 * will refuse all writes, and after the caller has seen a result it is too late to change the endpoint. A probe shows
 * whether only this session is read-only, or the whole server: then a transaction that is known to write waits for another
 * primary. For any other see `movable-transaction.ts`.
 */
export async function isBegunOnReadOnly(
  pinned: ConnectionHolder,
  leftMs: number,
): Promise<boolean> {
  const { scope, client, endpoint, lease, writes, terms: { signal } } = pinned;
  if (!endpoint || !lease || !mayBeOnReadOnly(pinned)) return false;
  if (endpoint.member.role === "replica" && loneReplica(client.topology)) return false;
  const waits = (): boolean => writes === true || isHandingOver(client, endpoint);
  const asked = takesWritesOnNewSession(scope, endpoint);
  if ((await wait(scope, signal, leftMs, asked)) === "done" && await asked) return true;
  if (isBarred(endpoint.member.role)) return true;
  const isSettled = endpoint.refusesWritesSince !== undefined &&
    !(isRefusing(client, endpoint) && waits());
  if (lease.onlyReads || isSettled || !primaryPolicy(client)) return false;
  const isJoined = scope.pending.probes.has(endpoint);
  // A probe that was already running may have asked before the server became read-only.
  const probed = requestCheck(scope, endpoint)
    .then((found) =>
      isJoined && !isRefusing(client, endpoint) ? requestCheck(scope, endpoint) : found
    );
  const askedAt = client.runtime.clock.now();
  await wait(scope, signal, leftMs, probed);
  if (endpoint.member.role !== "primary") return true;
  if (!isRefusing(client, endpoint)) {
    lease.onlyReads = endpoint.probes.answeredAt > askedAt;
    return false;
  }
  return waits() && beginPrimarySearch(client, endpoint);
}
