/**
 * Puts each statement of a script into a transaction block. After an error the block stays open, so a pooler keeps the
 * session until it is reset. An implicit transaction would end, and the pooler would pass on what the script has committed.
 *
 * @module
 */

import { changed, type Failure } from "../../../../src/model/failure.ts";
import { tokenize } from "../../../../src/statement/lexer.ts";
import type { Token } from "../../../../src/statement/span.ts";
import { splitStatements } from "../../../../src/statement/statements.ts";
import { stepOf } from "../../../../src/statement/transaction-control.ts";

const ADDED = /\/\* holdfast \*\/[ a-z]+;/g;

/** The script with blocks, and whether it leaves the last one open. */
export function inBlocks(script: string): [text: string, isOpen: boolean] {
  const { tokens } = tokenize(script, "postgres");
  let text = "", copied = 0, isOpen = false;
  for (const span of splitStatements(tokens, "postgres")) {
    const first = tokens[span.from] as Token; // no span is empty
    const step = stepOf(span, "postgres");
    text += script.slice(copied, first.start);
    copied = first.start;
    if (!isOpen && step !== "begins") text += "/* holdfast */begin;";
    // A COMMIT ends its block also if a deferred constraint fails.
    if (/^(?:commit|end)$/.test(first.text)) text += "/* holdfast */set constraints all immediate;";
    isOpen = step !== "ends";
  }
  return [text + script.slice(copied), isOpen];
}

/** Turns the position of an error in the text of `inBlocks` into that in the script. The server counts code points. */
export function inScript(failure: Failure, text: string): Failure {
  const { report } = failure;
  if (!report?.position) return failure;
  const before = Array.from(text).slice(0, report.position).join("");
  const position = report.position - (before.match(ADDED) ?? []).join("").length;
  return changed(failure, { report: { ...report, position } });
}
