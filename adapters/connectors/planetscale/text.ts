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

/**
 * Appends a session's comment. A line comment may also begin with `#` or `//` here. Comments do not nest, so the end of
 * this one would close one that the text has left open, and a statement with a syntax error would run.
 */
export function withMysqlComment(text: string, comment: string | undefined): string {
  if (comment === undefined || text.lastIndexOf("/*") > text.lastIndexOf("*/")) return text;
  return `${text}\n${comment}`;
}
