/**
 * Statements of one transaction that go to the server together, as the steps of one attempt. Each is prepared, judged and
 * traced as if it had gone alone.
 *
 * @module
 */

import { createAttempt } from "../call/begin-attempt.ts";
import { classifyAttempt, LocalFailure } from "../call/local-failure.ts";
import { LostWhileIdle } from "../call/lost-while-idle.ts";
import { stepOf } from "../call/operation.ts";
import type { Operation } from "../call/state.ts";
import { type Call, type InsideCall, prepareOperation } from "../call/prepare-operation.ts";
import { toResult } from "../call/to-result.ts";
import { ParameterError, QueryError } from "../errors.ts";
import { reportFurtherAnswer, reportSuccess } from "../health/record-attempt.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { Failure } from "../model/failure.ts";
import type { Answer, Result, Row } from "../model/result.ts";
import type { Connection } from "../ports/connector.ts";
import type { SessionScope } from "../sessions/state.ts";
import { isBehind } from "../sessions/wait-for-position.ts";
import { freshPace } from "../time/pace.ts";
import type { ConnectionHolder } from "./connection-holder.ts";
import { endStatement, type QueuedStatement } from "./queued-statement.ts";
import { admitAfterRefusal, isRefusedValue } from "./refused-statement.ts";
import { findPrimaryAgain } from "./pinned-statement.ts";
import { type RunRequest, send } from "../pool/send.ts";
import { attributeFailure } from "../call/attribute-failure.ts";
import { toError } from "../call/to-error.ts";
import { missingConfirmation } from "../call/selection/confirm-primary.ts";
import { awaitFacts } from "../call/selection/await-facts.ts";

/** The most steps of one attempt: a batch of 1,000 statements fits, with BEGIN, its key and COMMIT (our choice). */
export const MAX_STEPS = 1_024;

/** The results of the first steps, and the caller's error for the one that failed. */
export interface JudgedSteps {
  readonly results: readonly Result[];
  readonly failed: FailedStep | undefined;
}

/** The step that a failure counts for. `isKnown`: no other one can have been running. */
interface FailedStep {
  readonly error: unknown;
  readonly at: number;
  readonly isKnown: boolean;
}

/** Steps that were sent with the login of `connection`. */
export interface SentAhead {
  readonly connection: Connection;
  readonly request: RunRequest;
  readonly answer: Promise<Answer>;
  readonly sentAt: number;
}

/** Steps whose attempt has ended. Nothing of it is reported before `judgeSteps`. */
export interface SentSteps {
  readonly holder: ConnectionHolder;
  readonly endpoint: HealthEndpoint;
  readonly operations: Operations;
  /** The operation of the attempt as a whole. */
  readonly whole: Operation;
  readonly answers: readonly Answer[];
  readonly failed: FailedStep | undefined;
}

type Operations = readonly [Operation, ...Operation[]];

/** Whether every endpoint can take the statements of a transaction together. */
export function runsSteps({ client }: SessionScope): boolean {
  for (const { connector } of client.endpoints.values()) {
    if (connector.runsSteps !== true) return false;
  }
  return true;
}

/**
 * Whether a statement may be sent together with others. Session state is checked, and cleared, for one statement at a
 * time, and a simple query takes a round trip of its own.
 */
export function isStep(holder: ConnectionHolder, call: InsideCall): boolean {
  if (call.isScript || call.native?.protocol === "simple") return false;
  if ((call.transfer?.kind ?? "open") !== "open") return false;
  const { classification, control } = holder.planOf(call);
  const { statements, leavesState, intent, queryType } = classification;
  return statements === 1 && !leavesState && intent !== "unknown" && queryType !== "procedure" &&
    queryType !== "copy" && !control?.movesBoundary;
}

/** Sends BEGIN and statements on a connection that is logging in. `sendSteps` of the same statements has to follow. */
export function sendAhead(
  holder: ConnectionHolder,
  group: readonly QueuedStatement[],
  timeoutMs: number,
  connection: Connection,
): SentAhead | undefined {
  let operations: Operations;
  try {
    operations = prepareSteps(holder, group, timeoutMs);
  } catch {
    // `sendSteps` refuses it again.
    return undefined;
  }
  if (operations.length === 1 || connection.runSteps === undefined) return undefined;
  const request = requestOf(operations);
  const answer = send(connection, request);
  // Nobody waits for it if the login fails.
  answer.catch(() => {});
  return { connection, request, answer, sentAt: holder.client.runtime.clock.now() };
}

/**
 * Sends statements in one round trip, behind the deferred BEGIN, up to one that is refused unsent. Only the last may be
 * COMMIT. Throws if the first step is refused; never rejects.
 */
export function sendSteps(
  holder: ConnectionHolder,
  group: readonly QueuedStatement[],
  timeoutMs: number,
  ahead?: SentAhead,
): Promise<SentSteps> {
  const endpoint = holder.endpoint as HealthEndpoint;
  const operations = prepareSteps(holder, group, timeoutMs);
  for (const { plan } of operations) holder.noteState(plan);
  const whole = operations.length === 1
    ? operations[0]
    : together(holder, group, operations, ahead);
  whole.attempts = 1;
  whole.circuitRound = endpoint.circuit.round;
  return new Promise((resolve) => {
    const end = (answers: readonly Answer[], failed?: FailedStep): void => {
      for (const operation of operations) {
        operation.now = whole.now;
        operation.serviceMs = whole.serviceMs;
        operation.circuitRound = whole.circuitRound;
        operation.attemptBeganAt = whole.attemptBeganAt;
        operation.attempts = 1;
      }
      resolve({ holder, endpoint, operations, whole, answers, failed });
    };
    const fail = (error: unknown): void => {
      const outcome = whole.batch?.request?.outcome;
      const answers = outcome && outcome.failure === error ? outcome.answers : [];
      end(answers, failedStep(endpoint, operations, answers.length, error));
    };
    const start = (): void => {
      try {
        createAttempt<Row>(endpoint, whole)
          .start((answer) => end(whole.batch?.request?.outcome?.answers ?? [answer]), fail);
      } catch (error) {
        fail(error);
      }
    };
    const refuse = (error: unknown): void => {
      // Steps that were sent with the login may still run on the connection.
      holder.abandon();
      fail(error);
    };
    try {
      const missing = missingConfirmation(endpoint, whole);
      if (!missing) start();
      else awaitFacts(whole, missing).then(start, refuse);
    } catch (error) {
      refuse(error);
    }
  });
}

/** Reports the steps, and makes the results of those behind the deferred BEGIN. Throws if that BEGIN has failed. */
export function judgeSteps(
  { holder, endpoint, operations, whole, answers, failed }: SentSteps,
): JudgedSteps {
  const { scope, client, begin } = holder;
  const from = begin ? 1 : 0;
  const results: Result[] = [];
  for (let at = 0; at < answers.length && at < operations.length; at++) {
    const operation = operations[at] as Operation;
    try {
      const result = toResult(endpoint, operation, answers[at] as Answer);
      if (at >= from) results.push(result);
    } catch (error) {
      failed = { error, at, isKnown: true };
      break;
    }
    if (at === 0 && !failed) reportSuccess(client, endpoint, whole);
    else reportFurtherAnswer(endpoint, operation);
  }
  if (failed) {
    const { at, isKnown } = failed;
    const operation = operations[at] as Operation;
    const judged = classifyAttempt(failed.error, endpoint, operation);
    const isReplaceable = failed.error instanceof LostWhileIdle && holder.mayStartAgain();
    if (!isReplaceable) attributeFailure(client, endpoint, operation, judged);
    // Of a connection that was taken for reads, that refusal is expected.
    if (judged.outcome.kind === "readOnly" && holder.needsPrimary) {
      scope.keep(findPrimaryAgain(scope, endpoint));
    }
    const because = holder.whyNoRetry(operations.at(-1)?.transfer !== undefined);
    const error = judged.failure?.passOn ?? toError(endpoint, operation, judged, because);
    if (at < from) throw error;
    if (isRefusedValue(judged)) holder.noteRefused(error);
    failed = { error, at: at - from, isKnown };
  }
  endStatement(begin);
  holder.begin = undefined;
  return { results, failed };
}

/** Judges a single statement. `undefined`: only the BEGIN was sent, and sending the statement again throws its refusal. */
export function judgeOne(steps: SentSteps): Result | undefined {
  if (steps.failed && isBehind(steps.failed.error)) throw steps.failed.error;
  const { results, failed } = judgeSteps(steps);
  if (failed) throw failed.error;
  return results[0];
}

/** Sends and judges one statement. If it rejects because the connection is lost, `lease` is `undefined`. */
export async function runOne(
  holder: ConnectionHolder,
  statement: QueuedStatement,
  timeoutMs: number,
): Promise<Result> {
  return judgeOne(await sendSteps(holder, [statement], timeoutMs)) ??
    await runOne(holder, statement, timeoutMs);
}

/** The operation that sends several steps. It is as safe to give up as the last of them. */
function together(
  holder: ConnectionHolder,
  group: readonly QueuedStatement[],
  operations: Operations,
  ahead: SentAhead | undefined,
): Operation {
  const { plan: first, timeoutMs } = operations[0];
  const begins = first.control?.leavesOpen === true;
  const { plan } = operations[begins ? 1 : 0] as Operation;
  // The time of several statements must not become the usual time of one of them.
  let { pace } = plan;
  if (!begins || operations.length !== 2) {
    plan.paceOfSteps ??= freshPace();
    pace = plan.paceOfSteps;
  }
  const { begin } = holder, statement = group[0] as QueuedStatement;
  const firstCall: Call = holder.callOf(
    begin ?? statement,
    timeoutMs,
    begin ? statement.call : undefined,
  );
  return prepareOperation(holder.scope, {
    ...firstCall,
    idempotent: operations.every(({ safety }) => safety !== "write"),
    batch: {
      statements: operations.map(({ statement }) => statement),
      plan: { ...first, pace },
      request: ahead?.request ?? requestOf(operations),
      run: ahead ? (() => ahead.answer) : undefined,
      aheadMs: ahead ? holder.client.runtime.clock.now() - ahead.sentAt : undefined,
    },
  });
}

/**
 * The server holds its answers back until the last step has run. So without an error for one of them, any of the
 * unanswered ones may have run, and a COMMIT among them decides what the caller is told.
 */
function failedStep(
  endpoint: HealthEndpoint,
  operations: Operations,
  answered: number,
  error: unknown,
): FailedStep {
  const lastAt = operations.length - 1;
  const last = operations[lastAt] as Operation;
  const at = Math.min(answered, lastAt);
  if (error instanceof Failure && error.connection === "usable") {
    return { error, at, isKnown: true };
  }
  const isLocal = error instanceof LocalFailure;
  const outcome = isLocal || error instanceof Failure
    ? classifyAttempt(error, endpoint, last).outcome
    : undefined;
  if (last.mayCommit && outcome?.executed !== "no") {
    return { error, at: lastAt, isKnown: lastAt === 0 };
  }
  const isCallers = isLocal && outcome?.kind !== "disconnected";
  // A timeout or a signal ends the caller's statement, not the BEGIN before it.
  const from = isCallers && lastAt > 0 && operations[0].plan.control?.leavesOpen ? 1 : at;
  return {
    error,
    at: from,
    isKnown: error instanceof Failure && error.origin === "server" || from === lastAt,
  };
}

function prepareSteps(
  holder: ConnectionHolder,
  group: readonly QueuedStatement[],
  timeoutMs: number,
): Operations {
  const { scope, begin } = holder;
  const operations = begin
    ? [prepareOperation(scope, holder.callOf(begin, timeoutMs, group[0]?.call))]
    : [];
  try {
    for (const one of group) {
      const operation = prepareOperation(scope, holder.callOf(one, timeoutMs));
      if (holder.refused) admitAfterRefusal(holder, one.call);
      operations.push(operation);
    }
  } catch (error) {
    // A later one is refused again when it is the first.
    if (operations.length === 0) {
      if (error instanceof ParameterError || error instanceof QueryError) holder.noteRefused(error);
      throw error;
    }
  }
  return operations as [Operation, ...Operation[]];
}

function requestOf(operations: Operations): RunRequest {
  return { kind: "transaction", steps: operations.map((operation) => stepOf(operation)) };
}
