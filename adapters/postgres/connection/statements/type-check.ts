/**
 * Has the server check the types of a statement's parameters between its Parse and its Bind. So values can be sent before
 * their types are known also where the statement must not run with a wrong one: in a write that commits at once, and in the
 * middle of a transaction.
 *
 * Only an error keeps the server from the messages that follow, so the check raises one. In a transaction it has a
 * savepoint, which is released before the Bind: the statement itself runs in no subtransaction.
 *
 * @module
 */

import { Failure } from "../../../../src/model/failure.ts";
import { mayBeRefusal } from "../../admin/refusals.ts";
import { serverFailure } from "../../protocol/failure.ts";
import type { MessageWriter } from "../../protocol/frontend.ts";
import type { Pipeline } from "../pipeline.ts";
import { OWN_QUERY, Step } from "../step.ts";
import type { TypeCheck } from "./plan.ts";

/** A check's text grows with the parameters: beyond this number a Describe is used (our choice). */
export const MAX_CHECKED_PARAMS = 100;
/** The check reads all prepared statements of the session: beyond this number a Describe is used (our choice). */
export const MAX_CHECKED_STATEMENTS = 512;
/** Most checks in one request: the steps of a long batch mostly share their texts, which are known after it (our choice). */
export const MAX_CHECKS = 16;

const SAVEPOINT = "savepoint holdfast_type_check";
/** The server logs it as a text that is no integer. */
const MISMATCH =
  "holdfast sends the next statement again, because a parameter has another type than assumed";

/** Writes the commands, none of which returns a row. Returns their number. */
export function writeCheck(
  writes: MessageWriter,
  check: TypeCheck,
  inTransaction: boolean,
): number {
  const { name, expected, excluded } = check;
  const conditions =
    excluded?.flatMap((types, i) =>
      types.length === 0 ? [] : `parameter_types[${i + 1}]::oid <> all ('{${types.join()}}')`
    ) ?? [`parameter_types::oid[] = '{${expected.join()}}'`];
  // The function, since the view over it has rights of its own.
  const query = `select ('${MISMATCH}: ' || count(*))::int from pg_catalog.pg_prepared_statement()
    where ${[`name = '${name}'`, ...conditions].join(" and ")} having count(*) = 0`;
  const commands = inTransaction ? [SAVEPOINT, query, `release ${SAVEPOINT}`] : [query];
  for (const text of commands) writes.parse("", text, []).bind("", []).execute(0);
  return commands.length;
}

/** Whether the failure is the check's own. A cancel or a timeout that has met the check is the statement's. */
export function hasCheckFailed(step: Step, failure: Failure, { inTransaction }: Pipeline): boolean {
  return step.types !== undefined && step.commandsAhead === (inTransaction ? 2 : 1) &&
    mayBeRefusal(failure);
}

/** Whether the types that the server has told explain why the check has failed. */
export function isMismatch({ plan, types = [] }: Step): boolean {
  const { expected = [], excluded } = plan?.check ?? {};
  if (excluded !== undefined) return types.some((type, i) => excluded[i]?.includes(type));
  return types.join() !== expected.join();
}

/** Makes the transaction usable again. Not as a `Run`, which would take a rollback for a change of the session's settings. */
export function undoCheck(pipeline: Pipeline, settle: (failure?: Failure) => void): void {
  const step = new Step(`rollback to ${SAVEPOINT}; release ${SAVEPOINT}`, [], OWN_QUERY);
  pipeline.writes.query(step.text);
  pipeline.add({
    steps: [step],
    next: 0,
    end: 1,
    lost: settle,
    ready: (error) =>
      settle(error instanceof Failure ? error : error && serverFailure(error, "answering")),
  });
  pipeline.writes.send(false);
}
