/**
 * Makes the server check a statement's parameter types between Parse and Bind. Values can then be sent without a
 * Describe even if the statement must not run with a wrong encoding: in an autocommit write, or inside a transaction.
 *
 * Only an error makes the server skip the following messages, so a failed check raises one. In a transaction the check
 * uses a savepoint, which is released before the Bind, so the statement itself runs in no subtransaction.
 *
 * @module
 */

import type { Failure } from "../../../../../src/model/failure.ts";
import { mayBeRefusal } from "../../../../shared/postgres/admin/refusals.ts";
import type { MessageWriter } from "../../../../shared/postgres/protocol/frontend.ts";
import { isUserDefinedType } from "../../../../shared/postgres/types/type-oids.ts";
import { expectAnswers } from "../login-queries.ts";
import type { Pipeline } from "../pipeline.ts";
import type { Step } from "../step.ts";
import type { TypeCheck } from "./plan.ts";

/** A statement with more parameters gets a Describe instead, because the check's SQL grows with each (our choice). */
export const MAX_CHECKED_PARAMS = 100;
/** With more prepared statements in the session, a Describe is used, because the check scans them all (our choice). */
export const MAX_CHECKED_STATEMENTS = 512;
/**
 * A request ends after this many checks (our choice). The rest of a batch follows in the next request, and mostly
 * repeats statements whose types are known by then.
 */
export const MAX_CHECKS = 16;

/** `json_out` and `jsonb_out` (`pg_proc.dat`). A domain has the output function of its base type. */
const JSON_OUTPUTS = "322, 3804";
export const SAVEPOINT = "savepoint holdfast_type_check";
export const RELEASE: string = `release ${SAVEPOINT}`;
export const UNDO: string = `rollback to ${SAVEPOINT}; ${RELEASE}`;
/** A failed check casts this text to an integer, so that the server's log explains the error. */
const MISMATCH =
  "holdfast sends the next statement again, because a parameter has another type than assumed";

/** Writes the check's commands, none of which returns a row. Returns the number of commands. */
export function writeCheck(
  writes: MessageWriter,
  check: TypeCheck,
  inTransaction: boolean,
): number {
  const { name, expected, excluded, plainStrings } = check;
  const conditions =
    excluded?.flatMap((types, i) =>
      types.length === 0 ? [] : `parameter_types[${i + 1}]::oid <> all ('{${types.join()}}')`
    ) ?? [`parameter_types::oid[] = '{${expected.join()}}'`];
  if (plainStrings.length > 0) {
    const types = plainStrings.map((i) => `parameter_types[${i + 1}]::oid`).join();
    conditions.push(
      `not exists (select from pg_catalog.pg_type where oid in (${types}) and typoutput::oid in (${JSON_OUTPUTS}))`,
    );
  }
  // Calls the function behind the view `pg_prepared_statements`, because access to the view may be revoked.
  const query = `select ('${MISMATCH}: ' || count(*))::int from pg_catalog.pg_prepared_statement()
    where ${[`name = '${name}'`, ...conditions].join(" and ")} having count(*) = 0`;
  const commands = inTransaction ? [SAVEPOINT, query, RELEASE] : [query];
  for (const text of commands) writes.command(text);
  return commands.length;
}

/** Whether the check itself failed. A cancel or a timeout during the check counts as the statement's failure. */
export function hasCheckFailed(step: Step, failure: Failure, { inTransaction }: Pipeline): boolean {
  return step.types !== undefined && step.commandsAhead === (inTransaction ? 2 : 1) &&
    mayBeRefusal(failure);
}

/** Whether the actual parameter types explain why the check failed. */
export function isMismatch({ plan, types = [] }: Step): boolean {
  const { expected = [], excluded, plainStrings = [] } = plan?.check ?? {};
  if (plainStrings.some((i) => isUserDefinedType(types[i] ?? 0))) return true;
  if (excluded) return types.some((type, i) => excluded[i]?.includes(type));
  return types.join() !== expected.join();
}

/** Sends commands for the check's or the trial's savepoint. Bypasses `Run`, which would treat a rollback as a change of settings. */
export function endSavepoint(
  pipeline: Pipeline,
  text: string,
  settle: (failure?: Failure) => void,
): void {
  pipeline.writes.query(text);
  expectAnswers(pipeline, [text], settle, (_, failure) => settle(failure));
  pipeline.writes.send(true);
}
