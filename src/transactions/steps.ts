/**
 * Statements of one transaction that go to the server together, as the steps of one attempt. Each is prepared, judged and
 * traced as if it had gone alone.
 *
 * @module
 */

import { attempt } from "../call/begin-attempt.ts";
import { awaitConfirmation } from "../call/confirm-primary.ts";
import { classifyAttempt, LocalFailure } from "../call/local-failure.ts";
import { stepOf } from "../call/operation.ts";
import type { Operation, PinnedConnection } from "../call/state.ts";
import { type Call, prepareOperation } from "../call/prepare-operation.ts";
import { toResult } from "../call/to-result.ts";
import { reportSuccess } from "../health/record-attempt.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { Failure } from "../model/failure.ts";
import type { Answer, Result, Row } from "../model/result.ts";
import { tellAttempt } from "../observability/trace.ts";
import type { Connection } from "../ports/connector.ts";
import type { SessionScope } from "../sessions/state.ts";
import { freshPace } from "../time/pace.ts";
import { findPrimaryAgain } from "./pinned-statement.ts";
import { type RunRequest, send } from "../pool/send.ts";
import { attributeFailure } from "../call/attribute-failure.ts";
import { toError } from "../call/to-error.ts";

/** The most steps of one attempt: the largest batch fits, with BEGIN, its key and COMMIT (our choice). */
export const MAX_STEPS = 1_024;

/** The results of the first steps, and the caller's error for the one that failed. */
export interface JudgedSteps {
  readonly results: readonly Result[];
  readonly failed: FailedStep & { readonly error: unknown } | undefined;
}

/** The step that a failure counts for. `isKnown`: no other one can have been running. */
interface FailedStep {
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

/** Whether every endpoint can take the statements of a transaction together. */
export function runsSteps({ client }: SessionScope): boolean {
  for (const { connector } of client.endpoints.values()) {
    if (connector.runsSteps !== true) return false;
  }
  return true;
}

/** Sends BEGIN and statements on a connection that is logging in. `Steps` of the same calls have to follow. */
export function sendAhead(
  scope: SessionScope,
  connection: Connection,
  calls: readonly Call[],
): SentAhead | undefined {
  let operations: readonly Operation[];
  try {
    operations = prepareSteps(scope, calls);
  } catch {
    // `Steps` refuses it again.
    return undefined;
  }
  if (operations.length === 1 || connection.runSteps === undefined) return undefined;
  const request = requestOf(operations);
  const answer = send(connection, request);
  // Nobody waits for it if the login fails.
  answer.catch(() => {});
  return { connection, request, answer, sentAt: scope.client.runtime.clock.now() };
}

/** One or more calls, up to the first one that is refused unsent. Only the first may be BEGIN, and only the last COMMIT. */
export class Steps {
  declare readonly operations: readonly [Operation, ...Operation[]];
  failed: FailedStep & { readonly thrown: unknown } | undefined;
  readonly #scope: SessionScope;
  readonly #endpoint: HealthEndpoint;
  /** The operation of the attempt as a whole. */
  readonly #whole: Operation;
  #answers = NO_ANSWERS;

  /** Throws if the first call is refused. */
  constructor(
    scope: SessionScope,
    endpoint: HealthEndpoint,
    calls: readonly Call[],
    ahead?: SentAhead,
  ) {
    this.#scope = scope;
    this.#endpoint = endpoint;
    this.operations = prepareSteps(scope, calls);
    this.#whole = this.operations.length === 1
      ? this.operations[0]
      : this.#together(calls[0] as Call, ahead);
  }

  /** Makes the attempt. Never rejects, and reports nothing: see `judge`. */
  send(): Promise<this> {
    const whole = this.#whole;
    whole.attempts = 1;
    whole.circuitRound = this.#endpoint.circuit.round;
    const answered = awaitConfirmation(this.#endpoint, whole)
      ?.then(() => attempt<Row>(this.#endpoint, whole), (thrown) => {
        // As an attempt that is given up: steps that were sent with the login may still run on the connection.
        const pinned = whole.pinnedConnection as PinnedConnection;
        if (pinned.lease) this.#scope.poolOf(this.#endpoint).destroy(pinned.lease, "abandoned");
        pinned.lease = undefined;
        throw thrown;
      });
    return (answered ?? attempt<Row>(this.#endpoint, whole)).then(
      (answer) => this.#ended(whole.batch?.request?.outcome?.answers ?? [answer]),
      (thrown: unknown) => {
        const outcome = whole.batch?.request?.outcome;
        this.#ended(
          outcome !== undefined && outcome.failure === thrown ? outcome.answers : NO_ANSWERS,
        );
        this.failed = { thrown, ...this.#failedStep(thrown) };
        return this;
      },
    );
  }

  /** Reports the steps, and makes their results. Those before `from` get none, and `failed.at` counts from there. */
  judge(from: number, because: string): JudgedSteps {
    const endpoint = this.#endpoint;
    const results: Result[] = [];
    let { failed } = this;
    const answered = Math.min(this.#answers.length, this.operations.length);
    for (let at = 0; at < answered; at++) {
      const operation = this.operations[at] as Operation;
      try {
        const result = toResult(endpoint, operation, this.#answers[at] as Answer);
        if (at >= from) results.push(result);
      } catch (thrown) {
        failed = { thrown, at, isKnown: true };
        break;
      }
      // The attempt is one sample of the endpoint's latency, however many statements it has answered.
      if (at === 0 && failed === undefined) {
        reportSuccess(this.#scope.client, endpoint, this.#whole);
      } else {
        endpoint.answered++;
        tellAttempt(operation, endpoint, undefined);
      }
    }
    if (failed === undefined) return { results, failed };
    const { at, isKnown, thrown } = failed;
    const operation = this.operations[at] as Operation;
    const judged = classifyAttempt(thrown, endpoint, operation);
    attributeFailure(this.#scope.client, endpoint, operation, judged);
    // Of a connection that was taken for reads, that refusal is expected.
    if (judged.outcome.kind === "readOnly" && operation.pinnedConnection?.needsPrimary) {
      this.#scope.keep(findPrimaryAgain(this.#scope, endpoint));
    }
    const error = judged.failure?.passOn ?? toError(endpoint, operation, judged, because);
    return { results, failed: { at: at - from, isKnown, error } };
  }

  /** The operation that sends several steps. It is as safe to give up as the last of them. */
  #together(firstCall: Call, ahead: SentAhead | undefined): Operation {
    const { operations } = this;
    const first = operations[0].plan;
    const begins = first.control?.leavesOpen === true;
    const { plan } = operations[begins ? 1 : 0] as Operation;
    // The time of several statements must not become the usual time of one of them.
    const pace = begins && operations.length === 2 ? plan.pace : plan.paceOfSteps ??= freshPace();
    return prepareOperation(this.#scope, {
      ...firstCall,
      idempotent: operations.every(({ safety }) => safety !== "write"),
      batch: {
        statements: operations.map(({ statement }) => statement),
        plan: { ...first, pace },
        request: ahead?.request ?? requestOf(operations),
        run: ahead && (() => ahead.answer),
        aheadMs: ahead && this.#scope.client.runtime.clock.now() - ahead.sentAt,
      },
    });
  }

  #ended(answers: readonly Answer[]): this {
    const whole = this.#whole;
    this.#answers = answers;
    if (this.operations.length === 1) return this;
    for (const operation of this.operations) {
      operation.now = whole.now;
      operation.serviceMs = whole.serviceMs;
      operation.circuitRound = whole.circuitRound;
      operation.attemptBeganAt = whole.attemptBeganAt;
      operation.attempts = 1;
    }
    return this;
  }

  /**
   * The server holds its answers back until the last step has run. So without an error for one of them, any of the
   * unanswered ones may have run, and a COMMIT among them decides what the caller is told.
   */
  #failedStep(thrown: unknown): FailedStep {
    const { operations } = this;
    const lastAt = operations.length - 1;
    const last = operations[lastAt] as Operation;
    const at = Math.min(this.#answers.length, lastAt);
    if (thrown instanceof Failure && thrown.connection === "usable") return { at, isKnown: true };
    const isLocal = thrown instanceof LocalFailure;
    const outcome = isLocal || thrown instanceof Failure
      ? classifyAttempt(thrown, this.#endpoint, last).outcome
      : undefined;
    if (last.mayCommit && outcome?.executed !== "no") return { at: lastAt, isKnown: false };
    const isCallers = isLocal && outcome?.kind !== "disconnected";
    // A timeout or a signal ends the caller's statement, not the BEGIN before it.
    const from = isCallers && lastAt > 0 && operations[0].plan.control?.leavesOpen ? 1 : at;
    return {
      at: from,
      isKnown: thrown instanceof Failure && thrown.origin === "server" || from === lastAt,
    };
  }
}

const NO_ANSWERS: readonly Answer[] = [];

function prepareSteps(scope: SessionScope, calls: readonly Call[]): Steps["operations"] {
  const operations: Operation[] = [];
  try {
    for (const call of calls) operations.push(prepareOperation(scope, call));
  } catch (error) {
    // A later one is refused again when it is the first.
    if (operations.length === 0) throw error;
  }
  return operations as [Operation, ...Operation[]];
}

function requestOf(operations: readonly Operation[]): RunRequest {
  return { kind: "transaction", steps: operations.map((operation) => stepOf(operation)) };
}
