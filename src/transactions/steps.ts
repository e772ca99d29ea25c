/**
 * Statements of one transaction that go to the server together, as the steps of one attempt. Each is prepared, judged and
 * traced as if it had gone alone.
 *
 * @module
 */

import { attempt } from "../call/attempt.ts";
import { classifyAttempt, LocalFailure } from "../call/local-failure.ts";
import { type Batch, type Operation, runOptionsFor } from "../call/operation.ts";
import { prepareOperation } from "../call/prepare-operation.ts";
import { toResult } from "../call/to-result.ts";
import { reportSuccess } from "../health/record-attempt.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { Failure } from "../model/failure.ts";
import type { Answer, Row } from "../model/result.ts";
import { tellAttempt } from "../observability/trace.ts";
import { clientFailure } from "../pool/pool-failure.ts";
import type { Connection, Step, StepsOutcome } from "../ports.ts";
import type { SessionScope } from "../sessions/state.ts";
import type { Plan } from "../statement/statement-cache.ts";
import { freshPace } from "../time/pace.ts";
import {
  type PinnedCall,
  pinnedError,
  type PinnedResult,
  type PreparedStep,
} from "./pinned-statement.ts";

/** The most steps of one attempt: the largest batch fits, with BEGIN, its key and COMMIT (our choice). */
export const MAX_STEPS = 1_024;

/** What became of steps. Nothing of it is reported yet: see `judgeSteps`. */
export interface SentSteps {
  readonly endpoint: HealthEndpoint;
  readonly steps: readonly PreparedStep[];
  /** The operation of the attempt as a whole. */
  readonly whole: Operation;
  readonly answers: readonly Answer[];
  /** The step that the failure counts for. `isKnown`: no other one can have been running. */
  readonly failed?: FailedStep & { readonly thrown: unknown };
}

/** The results of the first steps, and the caller's error for the one that failed. */
export interface JudgedSteps {
  readonly results: readonly PinnedResult<Row>[];
  readonly failed?: FailedStep & { readonly error: unknown };
}

interface FailedStep {
  readonly at: number;
  readonly isKnown: boolean;
}

/** Steps that were sent with the login of `connection`. */
export interface SentAhead {
  readonly connection: Connection;
  readonly outcome: Promise<StepsOutcome>;
  readonly sentAt: number;
}

/** Whether every endpoint can take the statements of a transaction together. */
export function runsSteps({ client }: SessionScope): boolean {
  for (const { connector } of client.endpoints.values()) {
    if (connector.runsSteps !== true) return false;
  }
  return true;
}

/**
 * Whether a BEGIN may wait for the first statement. Where there is a doubt about the endpoint or the session, BEGIN goes
 * first and settles it.
 */
export function mayDeferBegin({ circuit }: HealthEndpoint, connection: Connection): boolean {
  return connection.runSteps !== undefined && connection.usable &&
    connection.onlyReads !== true && circuit.phase === "closed";
}

/** Whether a text may be sent together with others. Session state is checked, and cleared, for one statement at a time. */
export function isStep({ classification, control }: Plan): boolean {
  const { statements, leavesState, intent, queryType } = classification;
  return statements === 1 && !leavesState && intent !== "unknown" && queryType !== "procedure" &&
    queryType !== "copy" && control?.movesBoundary !== true;
}

/** Sends BEGIN and statements on a connection that is logging in. `sendSteps` has to follow, with the same calls. */
export function sendAhead(
  scope: SessionScope,
  connection: Connection,
  calls: readonly [PinnedCall, ...PinnedCall[]],
): SentAhead | undefined {
  let steps: readonly PreparedStep[];
  try {
    steps = prepareSteps(scope, calls);
  } catch {
    // `sendSteps` refuses it again.
    return undefined;
  }
  const outcome = steps.length > 1 ? connection.runSteps?.(steps.map(portStep)) : undefined;
  return outcome && { connection, outcome, sentAt: scope.client.runtime.clock.now() };
}

function portStep({ operation }: PreparedStep): Step {
  const { text, params } = operation.statement;
  return { text, params, options: runOptionsFor(operation) };
}

/**
 * Sends the calls in one attempt, up to the first one that is refused before it is sent. Only the first may be BEGIN, and
 * only the last COMMIT. Rejects only if the first call is refused.
 */
export async function sendSteps(
  scope: SessionScope,
  endpoint: HealthEndpoint,
  calls: readonly [PinnedCall, ...PinnedCall[]],
  ahead?: SentAhead,
): Promise<SentSteps> {
  const steps = prepareSteps(scope, calls);
  const [first] = steps;
  const last = steps.at(-1) ?? first;
  let outcome: StepsOutcome | undefined;
  const run = async (connection: Connection): Promise<Answer> => {
    if (connection.runSteps === undefined) {
      throw clientFailure("NO_STEPS", "This endpoint runs one statement at a time");
    }
    outcome = await (ahead?.outcome ?? connection.runSteps(steps.map(portStep)));
    if (outcome.failure !== undefined) throw outcome.failure;
    return NO_ANSWER;
  };
  const aheadMs = ahead && scope.client.runtime.clock.now() - ahead.sentAt;
  const whole = first === last ? first.operation : wholeOf(scope, steps, { run, aheadMs });
  whole.attempts = 1;
  whole.circuitRound = endpoint.circuit.round;
  try {
    const answer = await attempt<Row>(scope.client, endpoint, whole);
    return { endpoint, steps, whole, answers: outcome?.answers ?? [answer] };
  } catch (thrown) {
    const answers = outcome !== undefined && outcome.failure === thrown ? outcome.answers : [];
    const sent = { endpoint, steps, whole, answers };
    return { ...sent, failed: { thrown, ...failedStep(sent, last, thrown) } };
  } finally {
    for (const { operation } of steps) {
      const { now, serviceMs, circuitRound, attemptBeganAt } = whole;
      Object.assign(operation, { now, serviceMs, circuitRound, attemptBeganAt, attempts: 1 });
    }
  }
}

/** Reports the steps, and makes their results. */
export function judgeSteps(scope: SessionScope, sent: SentSteps): JudgedSteps {
  const { endpoint, steps, whole, answers } = sent;
  const results: PinnedResult<Row>[] = [];
  let { failed } = sent;
  for (const [at, { operation }] of steps.entries()) {
    const answer = answers[at];
    if (answer === undefined) break;
    try {
      results.push(toResult(endpoint, operation, answer));
    } catch (thrown) {
      failed = { thrown, at, isKnown: true };
      break;
    }
    // The attempt is one sample of the endpoint's latency, however many statements it has answered.
    if (at === 0 && failed === undefined) reportSuccess(scope.client, endpoint, whole);
    else {
      endpoint.answered++;
      tellAttempt(operation, endpoint, undefined);
    }
  }
  const step = failed && steps[failed.at];
  if (failed === undefined || step === undefined) return { results };
  const error = pinnedError(scope, endpoint, step, failed.thrown);
  return { results, failed: { at: failed.at, isKnown: failed.isKnown, error } };
}

const NO_ANSWER: Answer = { rows: [], fields: [], rowsAffected: 0 };

function prepareSteps(
  scope: SessionScope,
  [first, ...others]: readonly [PinnedCall, ...PinnedCall[]],
): readonly [PreparedStep, ...PreparedStep[]] {
  const steps: [PreparedStep, ...PreparedStep[]] = [
    { call: first, operation: prepareOperation(scope, first) },
  ];
  try {
    for (const call of others) steps.push({ call, operation: prepareOperation(scope, call) });
  } catch {
    // It is refused again when it is the first.
  }
  return steps;
}

/** The operation that sends the steps. It is as safe to give up as the last of them. */
function wholeOf(
  scope: SessionScope,
  steps: readonly [PreparedStep, ...PreparedStep[]],
  how: Pick<Batch, "run" | "aheadMs">,
): Operation {
  const [first, second = first] = steps;
  const begins = first.operation.plan.control?.leavesOpen === true;
  const { plan } = (begins ? second : first).operation;
  // The time of several statements must not become the usual time of one of them.
  const pace = begins && steps.length === 2 ? plan.pace : plan.paceOfSteps ??= freshPace();
  const statements = steps.map(({ operation }) => operation.statement);
  return prepareOperation(scope, {
    ...first.call,
    idempotent: steps.every(({ operation }) => operation.safety !== "write"),
    batch: { statements, plan: { ...first.operation.plan, pace }, ...how },
  });
}

/**
 * The server holds its answers back until the last step has run. So without an error for one of them, any of the
 * unanswered ones may have run, and a COMMIT among them decides what the caller is told.
 */
function failedStep(
  { endpoint, steps, answers }: SentSteps,
  last: PreparedStep,
  thrown: unknown,
): FailedStep {
  const at = Math.min(answers.length, steps.length - 1);
  if (thrown instanceof Failure && thrown.connection === "usable") return { at, isKnown: true };
  const isAttemptError = thrown instanceof Failure || thrown instanceof LocalFailure;
  const outcome = isAttemptError
    ? classifyAttempt(thrown, endpoint, last.operation).outcome
    : undefined;
  if (last.call.mayCommit === true && outcome?.executed !== "no") {
    return { at: steps.length - 1, isKnown: false };
  }
  const isCallers = thrown instanceof LocalFailure && outcome?.kind !== "disconnected";
  // A timeout or a signal ends the caller's statement, not the BEGIN before it.
  const skips = isCallers && steps.length > 1 && steps[0]?.operation.plan.control?.leavesOpen;
  const from = skips === true ? 1 : at;
  const isReported = thrown instanceof Failure && thrown.origin === "server";
  return { at: from, isKnown: isReported || from === steps.length - 1 };
}
