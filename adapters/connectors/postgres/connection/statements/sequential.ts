/**
 * Steps on a connection that has not passed the pipeline test (`../login-queries.ts`). Each is a request of its own. A
 * transaction block alone would not do: after an error on one server, a pipelined COMMIT still commits on another.
 *
 * @module
 */

import { LIKE_A_WRITE } from "../../../../shared/postgres/admin/local-settings.ts";
import { isQuery } from "../../../../shared/postgres/sql/preparable.ts";
import { COMMAND, INTERNAL_QUERY, Step } from "../step.ts";
import type { StatementSender } from "./statement-sender.ts";
import { bareText } from "../../../../../src/statement/lexer.ts";
import { transactionCommand } from "../../../../../src/statement/transaction-control.ts";

class SettingsStep extends Step {}

/**
 * The step that applies the settings which `step` lacks, if it cannot share a request with them. After a write, a proxy
 * that routes statements also stops answering the transaction from a cache that all tenants share.
 */
export function settingsStep(sender: StatementSender, step: Step): Step | undefined {
  const settings = step instanceof SettingsStep ? undefined : sender.missingSettings(step);
  const text = sender.status.pipelining === "split" ? LIKE_A_WRITE : "select";
  return settings && new SettingsStep(text, [], { ...COMMAND, settings });
}

/** A step that has to succeed before `step` is sent. Without one, `step` is now ready to be planned. */
export function stepBefore(sender: StatementSender, step: Step): Step | undefined {
  const command = sender.status.pipelining === "split" ? commandBefore(sender, step) : undefined;
  const before = command ? new Step(command, [], INTERNAL_QUERY) : settingsStep(sender, step);
  const isCommand = !before && transactionCommand(step.text, "postgres") !== undefined;
  sender.lastCommand = isCommand ? step : undefined;
  step.isSimple ||= !(step instanceof SettingsStep) && fitsOneMessage(step);
  return before;
}

/** Whether a Query message, as `pg` sends it, can replace the step's messages: it is one statement without parameters. */
function fitsOneMessage({ text, params, options }: Step): boolean {
  return params.length === 0 && !options.limit?.maxFetchRows && !options.transfer &&
    !/;\s*\S|\$\d/.test(text);
}

/**
 * Whether a statement of several messages needs a transaction block. Outside one, another client of a single-user backend
 * could replace it between Parse and Bind. And pgpool-II 4.3 drops the error of the commit that a Sync causes.
 */
export function isUnsafeAlone({ status }: StatementSender, step: Step): boolean {
  const isAtRisk = status.isSingleUser ||
    (status.pipelining === "split" && step.options.safety !== "read");
  return isAtRisk && !step.isSimple && !fitsOneMessage(step) && isQuery(step.text);
}

/** Keeps the servers behind a proxy, and the proxy itself, in one transaction state (seen with pgpool-II 4.3). */
function commandBefore(
  { lastCommand, pipeline }: StatementSender,
  { text, options }: Step,
): string | undefined {
  const last = lastCommand?.text ?? "";
  const previous = transactionCommand(last, "postgres");
  const command = transactionCommand(text, "postgres");
  // A script goes to the primary only, and would leave the transaction open on a replica.
  const isRollbackScript = command === "rollback" &&
    bareText(text, "postgres").toLowerCase().startsWith("rollback ; ");
  if (pipeline.inTransaction && isRollbackScript) return "rollback";
  // After a COMMIT has failed, the proxy refuses every statement (25P02).
  if (!pipeline.inTransaction && previous === "commit" && !lastCommand?.result) {
    return "rollback";
  }
  // After ROLLBACK TO, it forgets that the transaction has written, and sends its reads to a replica.
  const hasForgotten = previous === "rollback to" &&
    (last.includes(" holdfast_") || options.settings !== undefined);
  return hasForgotten && pipeline.transactionState === "open" && command !== "commit"
    ? LIKE_A_WRITE
    : undefined;
}
