/**
 * Converts network and database errors to a {@link Failure}. Messages omit addresses and quoted parameter values.
 *
 * @module
 */

import {
  changed,
  Failure,
  type FailurePhase,
  type ServerReport,
} from "../../../src/model/failure.ts";
import { isReparent } from "../../../src/outcomes/vitess.ts";
import { noResponse } from "../../shared/fetch/no-response.ts";
import { errorCodeOf } from "./error-code.ts";
import type { ApiError } from "./reply.ts";
import { connectionFailure } from "../../shared/postgres/protocol/failure.ts";

/** The failure for a response that cannot be parsed. */
export function protocolFailure(phase: FailurePhase): Failure {
  const message = "The response is not in the format of PlanetScale's API";
  return connectionFailure("PROTOCOL", phase, message);
}

/** The failure for a statement on a closed or broken connection. It reports the statement as not sent. */
export function failureAfterClose(fatalFailure: Failure | undefined): Failure {
  if (fatalFailure === undefined) return connectionFailure("CONNECTION_ENDED", "connecting");
  return broken(fatalFailure, { phase: "connecting" });
}

/** Copies a failure and marks its connection as broken, optionally with another phase or code. */
export function broken(
  failure: Failure,
  changes: { phase?: FailurePhase; code?: string },
): Failure {
  return changed(failure, { retryAfterMs: failure.retryAfterMs, connection: "broken", ...changes });
}

/**
 * A tablet that kills a statement at its timeout reports that even if MySQL has committed in the meantime
 * (`execOnce` in Vitess's connpool/dbconn.go).
 */
const KILLED = /^[^']*code = Canceled desc = \(errno \d+\)(?![^']*TerminateAll)[^']*killing \w+ ID/;

/** Converts a database error. */
export function databaseFailure(
  { code, message }: ApiError,
  context: {
    readonly phase: FailurePhase;
    readonly connection: "usable" | "broken";
    readonly retryAfterMs?: number | undefined;
    /** Whether parameter values were escaped into the statement. @default {true} */
    readonly hasValues?: boolean;
  },
): Failure {
  const serverMessage = message.slice(0, endOfMessage(message));
  const known = errorCodeOf(serverMessage, code, context.phase === "answering");
  return new Failure({
    origin: "server",
    // Vitess had no connection to a primary.
    phase: isReparent(known) ? "connecting" : context.phase,
    ...(known === undefined ? {} : { code: known }),
    message: withoutValues(serverMessage, context.hasValues ?? true),
    connection: context.connection,
    ...(context.retryAfterMs === undefined ? {} : { retryAfterMs: context.retryAfterMs }),
    report: reportOf(known, serverMessage),
    ...(KILLED.test(serverMessage) &&
      { judged: { kind: "cancelled", scope: "statement", executed: "unknown" } }),
  });
}

/** Extracts the constraint's name from the message of a duplicate key error or another constraint violation. */
function reportOf(errno: string | undefined, serverMessage: string): ServerReport {
  const constraint = errno === "1062"
    ? /.* for key '([^']+)'/s.exec(serverMessage)?.[1]
    : /(?:CONSTRAINT|constraint) [`']([^`']+)/.exec(serverMessage)?.[1];
  return constraint === undefined ? {} : { constraint };
}

/** The index at which Vitess appended the statement to the message, as `: Sql: "…"` or ` during query: …`. */
function endOfMessage(message: string): number {
  const ends = [message.lastIndexOf(': Sql: "'), message.lastIndexOf(" during query: ")]
    .filter((at) => at >= 0);
  return Math.min(message.length, ...ends);
}

/**
 * Redacts the parts of a MySQL message that can contain parameters: a quoted value, a duplicate entry, and the text
 * near a syntax error.
 */
function withoutValues(message: string, hasValues: boolean): string {
  const rest = message
    .replace(/(Duplicate entry |value: |value )'[^]*'(?= for )/i, "$1(…)")
    .replace(/(value: )'[^]*'/i, "$1(…)");
  // In a statement without parameters, the text near a syntax error is the application's SQL and is kept.
  return hasValues ? rest.replace(/( near )'[^]*'(?= at line|$| \()/i, "$1(…)") : rest;
}

/** Converts an error that `fetch` threw. Where the runtime gives no code, it is `CONNECT` or `FETCH`. */
export function fetchFailure(error: unknown): Failure {
  // Programs may match the runtime's own code in this connector's `networkCode`.
  const failure = noResponse(error, {});
  if (failure.origin !== "network" || failure.code !== undefined) return failure;
  return broken(failure, { code: failure.phase === "connecting" ? "CONNECT" : "FETCH" });
}
