/**
 * Prepares an error for the console, which prints its message unescaped. The message may quote a request, as that of
 * `JSON.parse` does.
 *
 * @module
 */

import { escapeControls } from "../../../src/model/escape-controls.ts";

/** Ends a chain of causes that has a circle. Node's console prints three. */
const MAX_CAUSES = 5;

/** The error itself, or a copy with escaped messages if its own or a cause's has control characters. */
export function printableError(thrown: unknown, depth: number = 0): unknown {
  if (typeof thrown === "string") return escapeControls(thrown);
  if (!(thrown instanceof Error) || depth > MAX_CAUSES) return thrown;
  const message = escapeControls(thrown.message), cause = printableError(thrown.cause, depth + 1);
  if (message === thrown.message && cause === thrown.cause) return thrown;
  const stack = thrown.stack?.replace(thrown.message, () => message);
  const copy = new Error(message, cause === undefined ? {} : { cause });
  return Object.assign(copy, { name: thrown.name, stack });
}
