/**
 * COPY to the client is refused before it is sent. The server would run it to its end and commit, without the connector
 * being able to hand out its rows.
 *
 * @module
 */

import type { Failure } from "../../../../src/model/failure.ts";
import { copyRefused } from "../../protocol/failure.ts";
import { tokenize } from "./tokens.ts";

/** The refusal of a text with such a statement; `undefined`: it has none. */
export function copyProblem(text: string): Failure | undefined {
  if (!/stdout/i.test(text)) return undefined;
  const words = tokenize(text).map((token) => token.kind === "plain" ? token.text : "?").join(" ");
  return /(?:^|; )copy [^;]* to stdout\b/.test(words) ? copyRefused("unsent") : undefined;
}
