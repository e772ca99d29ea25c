/**
 * Warnings that come with a successful answer and change what success means.
 *
 * @module
 */

import type { Answer } from "../model/result.ts";
import type { Outcome } from "../model/outcome.ts";
import { isSyncWait } from "../model/failure.ts";

const UNREPLICATED: Outcome = { kind: "unreplicated", scope: "statement", executed: "yes" };

/** The codes with which PostgreSQL sends this notice: its generic warning, and "terminating connection". */
const CODES: ReadonlySet<string> = new Set(["01000", "57P01"]);

/**
 * Judges the warning of an answer; `undefined`: the answer is a plain success.
 *
 * If the wait of a COMMIT for a synchronous replica is cancelled, PostgreSQL answers with success and only a
 * notice (`WARNING 01000 canceling wait for synchronous replication due to user request`). The write is then
 * committed on the primary, and perhaps nowhere else.
 */
export function judgeAnswer(answer: Pick<Answer, "warning">): Outcome | undefined {
  const { warning } = answer;
  const isCancelled = warning !== undefined && CODES.has(warning.code) && isSyncWait(warning);
  return isCancelled ? UNREPLICATED : undefined;
}
