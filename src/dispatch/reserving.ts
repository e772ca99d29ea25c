/**
 * Reserving a connection: until it is released, or for the duration of a function.
 *
 * @module
 */

import { addFrames, forCaller, withCallerStack } from "../async/caller-stack.ts";
import { type Reservation, reserve } from "../transactions/reservation.ts";
import type { ReserveTerms } from "../transactions/reserved-statement.ts";
import { wait } from "../async/wait.ts";
import type { SessionTerms } from "../options/call.ts";
import { readReserve, type ReserveOptions } from "../options/reserve.ts";
import { MAX_MS } from "../options/row.ts";
import type { SessionReads } from "./session-reads.ts";
import { settingsGuard } from "../sessions/session-context.ts";
import type { ClientState, IoScope } from "../client/client-state.ts";

/** The terms of a session's reservation. Throws an `OptionError`. */
export function reserveTerms(
  client: ClientState,
  defaults: SessionTerms,
  reads: SessionReads,
  options: ReserveOptions,
): ReserveTerms {
  const given = readReserve(options);
  const mayWrite = given.readPreference === undefined && given.readOnly !== true;
  const { preference, bookmark } = mayWrite ? reads.onPrimary() : reads.where(given.readPreference);
  return {
    preference,
    bookmark,
    onPrimary: mayWrite ||
      (preference?.mode === "primary" && preference.source !== "bookmark"),
    timeoutMs: given.timeoutMs ?? defaults.timeoutMs ?? client.settings.execution.timeout.queryMs,
    idleTimeoutMs: given.idleTimeoutMs,
    maxDurationMs: given.maxDurationMs ?? Infinity,
    signal: given.signal ?? defaults.signal,
    settings: defaults.settings,
    comment: defaults.comment?.text,
    written: (isDoubtful) => reads.written(isDoubtful),
  };
}

/** Reserves a connection for the duration of `work`. Settles as `work` does, once the connection is returned. */
export async function reserveFor<T>(
  scope: IoScope,
  terms: ReserveTerms,
  work: (reservation: Reservation) => Promise<T>,
): Promise<T> {
  const reservation = await reserveOne(scope, terms);
  // The async wrapper turns an error that the caller's function throws at once into a rejection.
  const working = (async () => await work(reservation))();
  const limitMs = Math.min(terms.maxDurationMs, MAX_MS);
  // A running function cannot be ended, so its connection is taken away.
  const how = await wait(scope, terms.signal, limitMs, working);
  if (how !== "done") throw withCallerStack(await reservation.interrupt());
  try {
    return await working;
  } catch (error) {
    throw addFrames(error);
  } finally {
    await reservation.release(false);
  }
}

/** Reserves a connection until it is released. */
export async function reserveOne(scope: IoScope, terms: ReserveTerms): Promise<Reservation> {
  const reservation = await forCaller(reserve(scope, terms));
  reservation.otherSettings = settingsGuard(scope.client, terms.settings);
  return reservation;
}
