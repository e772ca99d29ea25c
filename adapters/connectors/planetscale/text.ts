/**
 * Rejects statement texts that cannot be sent unchanged.
 *
 * @module
 */

import type { Failure } from "../../../src/model/failure.ts";
import { clientFailure } from "../../shared/postgres/protocol/failure.ts";

/** The failure for a text with a NUL or invalid Unicode, or `undefined` for a valid text. */
export function textProblem(text: string): Failure | undefined {
  if (text.includes("\0")) {
    return clientFailure("A statement cannot hold a NUL", "NUL", "connecting", "usable");
  }
  // JSON can carry a lone surrogate, but the server would store a different character.
  if (!/\p{Surrogate}/u.test(text)) return undefined;
  const message = "The statement's text contains invalid Unicode (a lone surrogate)";
  return clientFailure(message, "NOT_UNICODE", "connecting", "usable");
}
