/**
 * Runs a statement that commits by itself, such as VACUUM, with settings behind PgBouncer. They are set for the server
 * session, and restored after the statement.
 *
 * PgBouncer lends a server session to another client only after ReadyForQuery. So the Sync is sent only once the restored
 * values are committed. After an error the connection is closed instead, and PgBouncer closes the server session.
 *
 * @module
 */

import type { Failure } from "../../../../../src/model/failure.ts";
import type { SessionSettings } from "../../../../../src/model/session-settings.ts";
import { COMMAND, Step } from "../step.ts";
import type { StatementSender } from "./statement-sender.ts";

/** `$1` is the setting, and `$2` a custom setting that holds its former value after a `=`. */
const SET =
  "select where pg_catalog.set_config($2, '=' || pg_catalog.current_setting($1, true), false) is null " +
  "or pg_catalog.set_config($1, $3, false) is null";
const SAVED = "pg_catalog.substr(nullif(pg_catalog.current_setting($2), ''), 2)";
/** A default is restored by a reset, so that it still follows the server's configuration. */
const RESTORE = `select where case when pg_catalog.set_config($1, null, false) <> ${SAVED} ` +
  `then pg_catalog.set_config($1, ${SAVED}, false) is null end`;

/** The statement is unnamed and has raw rows, so it needs no further request. Throws a `Failure`. */
export function runOnHeldSession(
  sender: StatementSender,
  given: Step,
  { entries }: SessionSettings,
  settle: (failure?: Failure) => void,
): void {
  const step = new Step(given.text, given.params, COMMAND);
  const { pipeline } = sender, { writes } = pipeline;
  const plan = sender.plan(step, "none");
  const steps: Step[] = [];
  const write = (text: string, ...values: string[]): void => {
    steps.push(new Step(text, values, COMMAND));
    writes.command(text, values);
  };
  const all = entries.map(([name, value], at) => [name, `holdfast.saved_${at}`, value] as const);
  write("begin");
  for (const values of all) write(SET, ...values);
  write("commit");
  steps.push(step);
  sender.write(step, plan, false);
  // The deferred triggers of a procedure's last transaction need the settings too.
  write("begin");
  write("commit");
  const commit = steps.at(-1);
  write("begin");
  for (const [name, saved] of all.toReversed()) write(RESTORE, name, saved);
  write("commit");
  const finish = (failure?: Failure): void => {
    sender.settings.answered(failure !== undefined, false);
    if (step.result) step.result.warning ??= commit?.result?.warning;
    given.result = step.result;
    settle(commit?.result ? undefined : failure);
  };
  pipeline.add({
    steps,
    next: 0,
    end: steps.length,
    defersSync: true,
    ready: () => finish(),
    lost: finish,
  });
  writes.flushOutput().send(false);
}
