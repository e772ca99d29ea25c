/**
 * Rejects statements and parameters that no PostgreSQL connector can send.
 *
 * @module
 */

import type { Failure } from "../../../../src/model/failure.ts";
import { flawOf, LONE_SURROGATE } from "../../../../src/model/values/parameter-rule.ts";
import { clientFailure } from "./failure.ts";

/** Returns a `Failure` if the text contains a NUL or invalid Unicode. */
export function textProblem(text: string): Failure | undefined {
  if (text.includes("\0")) {
    return clientFailure("A statement cannot hold a NUL", "NUL", "sent", "usable");
  }
  if (text.isWellFormed()) return undefined;
  return flawFailure("The statement's text", LONE_SURROGATE);
}

/** Returns a `Failure` if a parameter cannot be sent, whatever its type. */
export function parameterProblem(params: readonly unknown[]): Failure | undefined {
  for (let i = 0; i < params.length; i++) {
    const value = params[i];
    const isPlain = typeof value === "string"
      ? value.isWellFormed()
      : typeof value === "number" || typeof value === "boolean" || value instanceof Date;
    if (isPlain) continue;
    const flaw = flawOf(value);
    if (flaw !== undefined) return flawFailure(`Parameter ${i + 1}`, flaw);
  }
  return undefined;
}

function flawFailure(what: string, flaw: string): Failure {
  const code = flaw === LONE_SURROGATE ? "NOT_UNICODE" : "PARAMETER";
  return clientFailure(`${what} contains ${flaw}`, code, "sent", "usable");
}
