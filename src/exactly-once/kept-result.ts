/**
 * The stored result: a statement's result as it is kept with its idempotency key.
 *
 * @module
 */

import type { Result } from "../model/result.ts";
import type { Runtime } from "../ports/runtime.ts";
import { decode, encode, type Makers } from "./rules/codec.ts";

/**
 * The most attempts that the option allows. Only the deadline ends the call, because all of its
 * effects are in the database.
 */
export const TO_THE_DEADLINE = 100;

/** The result as text. */
export function keepResult(
  { kind, rows, fields, rowsAffected, lastInsertId, command }: Result<unknown>,
): string {
  const worded = command === undefined ? undefined : { command };
  return encode({ kind, rows, fields, rowsAffected, lastInsertId, ...worded });
}

/** The result of a text that `keepResult` made. */
export function reviveResult<R>(outcome: string, makers: Makers): Result<R> {
  const stored = decode(outcome, makers) as number | Partial<Result<R>>; // as `keepResult` or a marked statement wrote it
  const kept: Partial<Result<R>> = typeof stored === "number" ? { rowsAffected: stored } : stored;
  if (typeof kept !== "object") throw new TypeError("The stored value is no result");
  const { kind = "command", rows = [], fields = [], rowsAffected = 0 } = kept;
  const { lastInsertId, command } = kept;
  return {
    kind,
    rows,
    fields,
    rowsAffected,
    ...(lastInsertId === undefined ? undefined : { lastInsertId }),
    ...(command === undefined ? undefined : { command }),
    servedBy: "",
    attempts: 0,
    elapsedMs: 0,
  };
}

/** How this runtime makes dates and buffers. */
export function makersIn({ dateOf, bufferOf }: Runtime): Makers {
  return {
    dateOf: dateOf ?? ((epochMs): unknown => epochMs),
    bufferOf: bufferOf ?? ((bytes): Uint8Array => bytes),
  };
}
