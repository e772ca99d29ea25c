/**
 * The one way from the core to a connection: a request, which is a list of steps. No other file of the core calls the
 * `run…` methods. They are looked up for each request, because a program may wrap or replace any of them.
 *
 * @module
 */

import type { Answer, Row } from "../model/result.ts";
import type { TransactionTerms } from "../model/transaction.ts";
import type {
  Connection,
  DriverOptions,
  PipelineReceiver,
  RunOptions,
  Step,
  StepsOutcome,
} from "../ports/connector.ts";
import { clientFailure } from "./pool-failure.ts";

/** Steps that are sent together. */
export interface RunRequest {
  /**
   * - `statement`: one step.
   * - `script`: one step of several statements. The rows of the answer are their answers.
   * - `batch`: a whole transaction with `terms`, whose steps have the same options. It is answered as a script is.
   * - `transaction`: steps of one transaction (`Connection.runSteps`). The answer is that of the last.
   */
  readonly kind: "statement" | "script" | "batch" | "transaction";
  readonly steps: readonly Step[];
  readonly terms?: TransactionTerms | undefined;
  /** Set when a `transaction` request ends, also by a failure: the steps before that one have answers. */
  outcome?: StepsOutcome | undefined;
}

/** For our own queries: the connector's `types` and `transform` do not apply. */
export const RAW: DriverOptions = { raw: true };

/** Rejects with a `Failure`. */
export function send<R = Row>(connection: Connection, request: RunRequest): Promise<Answer<R>>;
/** Adds a request of one step to a pipeline. `false`: it needs the connection for itself, and nothing was sent. */
export function send(
  connection: Connection,
  request: RunRequest,
  pipeline: PipelineReceiver,
): boolean;
export function send(
  connection: Connection,
  request: RunRequest,
  pipeline?: PipelineReceiver,
): Promise<Answer<unknown>> | boolean {
  const { text, params, options } = request.steps[0] as Step; // never empty
  if (pipeline) return connection.runPipelined?.(text, params, options, pipeline) === true;
  if (request.kind === "statement") return connection.run(text, params, options);
  return sendSeveral(connection, request);
}

/** The request of one statement. */
export function statementRequest(
  text: string,
  params: readonly unknown[],
  options: RunOptions,
): RunRequest {
  return { kind: "statement", steps: [{ text, params, options }] };
}

/** Sends a text of our own, unprepared. */
export function sendText<R = Row>(
  connection: Connection,
  text: string,
  options?: DriverOptions,
): Promise<Answer<R>> {
  return send<R>(connection, statementRequest(text, [], { prepare: false, ...options }));
}

/** Leaves the outcome in its request. Returns the last answer, or throws the failure. */
export function endRequest(request: RunRequest, outcome: StepsOutcome): Answer {
  request.outcome = outcome;
  if (outcome.failure) throw outcome.failure;
  return outcome.answers.at(-1) as Answer; // one for each step
}

async function sendSeveral(connection: Connection, request: RunRequest): Promise<Answer<unknown>> {
  const { kind, steps, terms } = request;
  const { text, options } = steps[0] as Step;
  if (kind === "transaction" && connection.runSteps) {
    return endRequest(request, await connection.runSteps(steps));
  }
  if (kind === "script" && connection.runScript) {
    const rows = [...await connection.runScript(text, options)];
    const warning = rows.findLast((answer) => answer.warning !== undefined)?.warning;
    return { rows, fields: [], rowsAffected: 0, ...warning && { warning } };
  }
  if (terms && connection.runBatch) {
    const statements = steps.map((step) => ({ text: step.text, params: step.params }));
    const rows = [...await connection.runBatch(statements, terms, options)];
    return { rows, fields: [], rowsAffected: 0 };
  }
  const code = kind === "batch" ? "NO_BATCH" : kind === "script" ? "NO_SCRIPT" : "NO_STEPS";
  const message = kind === "batch"
    ? "This endpoint cannot run a batch in one message"
    : "This endpoint runs one statement at a time";
  throw clientFailure(code, message);
}
