/**
 * Provides `client.processID`, the backend's process ID. That getter cannot wait, so it takes the client's connection or
 * an idle one, and a checkout sees to it that one is open.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { ClientGroup } from "./client-group.ts";
import type { OwnConnection } from "./own-connection.ts";

/** The longest wait for that connection (our choice). After this time the client continues without one. */
const CONNECT_MS = 1_000;

/** Implements `client.connect()`. Rejects if the database is unreachable. */
export async function connectClient(group: ClientGroup, own: OwnConnection): Promise<void> {
  // The database has been reached then. The first statement waits instead, within its caller's limits.
  if (group.session.isPrimaryBusy) return;
  await group.checkReachable();
  // Grow the pool to one connection per client, as in `pg`.
  if (group.connectsEagerly) {
    await take(group, own, group.session.growTowards(group.usage.clients)).catch(noop);
  }
}

/** Called at a later checkout. Returns `undefined` if there is nothing to wait for. Never rejects. */
export function ensureConnection(
  group: ClientGroup,
  own: OwnConnection,
): Promise<void> | undefined {
  if (own.lease !== undefined || own.isBusy) return undefined;
  const availability = group.session.primaryConnection;
  // Take nothing if the checkout would have to queue for a connection. Also take nothing if a connection is idle, unless
  // the application is known to read `processID`: another client could take the idle connection first.
  const isUseful = availability === "new" || availability === "idle" && group.facts.readsProcessIds;
  return isUseful && group.connectsEagerly ? take(group, own).catch(noop) : undefined;
}

/** Pins the client to a connection until it ends. `undefined`: none is available immediately. */
export function claimProcess(group: ClientGroup, own: OwnConnection): number | undefined {
  group.facts.readsProcessIds = true;
  if (own.lease === undefined && !own.state.isNeeded) own.takeAny();
  const processId = own.lease?.connection.processId;
  if (processId !== undefined) own.state.sets = own.state.hadState = true;
  return processId;
}

async function take(group: ClientGroup, own: OwnConnection, opened?: Promise<void>): Promise<void> {
  const { session, options: { connectionTimeoutMillis } } = group;
  const timeoutMs = Math.min(CONNECT_MS, Math.ceil((connectionTimeoutMillis || Infinity) / 4));
  if (opened) await Promise.race([opened, sleep(timeoutMs, undefined, { ref: false })]);
  if (!session.isIdleInDoubt && own.takeAny()) return;
  const reservation = await session.reserve({ timeoutMs }), { endpoint, lease } = reservation;
  if (endpoint && lease && !own.lease && !own.isBusy) own.take(endpoint, lease);
  await reservation.release(false);
}

function noop(): void {}
