/**
 * Sends a caller's steps together with those of the reset.
 *
 * @module
 */

import type { Failure } from "../../model/failure.ts";
import type { Answer } from "../../model/result.ts";
import { beginsQueryOrWrite } from "../../statement/keywords.ts";
import { firstWord } from "../../statement/lexer.ts";
import { type RunRequest, send } from "../send.ts";
import type { Connection, RunOptions, Step, StepsOutcome } from "../../ports/connector.ts";

/** Unnamed, because a caller could replace a named prepared statement. */
const UNNAMED: RunOptions = {
  prepare: true,
  mayStay: false,
  raw: true,
  protocol: "unnamed",
  safety: "read",
  hasNoDates: true,
};
export const own = (text: string): Step => ({ text, params: [], options: UNNAMED });
export const BEGIN: Step = own("begin");
export const COMMIT: Step = { ...own("commit"), options: { ...UNNAMED, safety: "write" } };

/** Whether the text reads or changes rows, and so takes a snapshot. */
export function isQuery(text: string): boolean {
  return beginsQueryOrWrite(firstWord(text, "postgres"));
}

/** The steps between a BEGIN and `rest`. `step` takes a snapshot, which SET TRANSACTION and LOCK have to precede. */
export function afterBegin(step: Step, rest: readonly Step[]): Step[] {
  return isQuery(rest[0]?.text ?? "") ? [step] : [step, own("commit and chain")];
}

/** Several statements in one request, between which a pooler keeps the session. */
export function ownScript(text: string): Step {
  return { text, params: [], options: { prepare: false, raw: true } };
}

/** Runs the steps up to the first failure, together where the connector can. Never rejects. */
export async function runAll(
  connection: Connection,
  steps: readonly Step[],
): Promise<StepsOutcome> {
  // A script gets its session's settings only if it goes alone.
  const mayShare = steps.length > 1 &&
    steps.every(({ options }) => options.prepare || !options.settings);
  const together: RunRequest = { kind: "transaction", steps };
  const answers: Answer[] = [];
  try {
    if (mayShare && connection.runSteps) await send(connection, together);
    else {
      for (const step of steps) {
        answers.push(await send(connection, { kind: "statement", steps: [step] }));
      }
    }
    return together.outcome ?? { answers };
  } catch (failure) {
    return together.outcome ?? { answers, failure: failure as Failure };
  }
}
