/**
 * A run executes a list of steps (statements) until the end or the first failure. The steps share one request, which
 * ends in a Sync. Further requests are needed if a step needs a Describe, is a simple query, or may change the date
 * format for the next step. A run has several steps only for a transaction block, or for statements that must reach the
 * same server (`position-check.ts`).
 *
 * Some connections take one step for each request (`sequential.ts`).
 *
 * @module
 */

import { Failure } from "../../../../../src/model/failure.ts";
import type { Answer, RawRow } from "../../../../../src/model/result.ts";
import { transactionCommand } from "../../../../../src/statement/transaction-control.ts";
import { uncacheable } from "../../../../shared/postgres/config/hyperdrive.ts";
import {
  isUnsupportedOrForbidden,
  type ServerFields,
} from "../../../../shared/postgres/protocol/error-fields.ts";
import {
  alreadyEndedFailure,
  connectFailure,
  connectionFailure,
  notRun,
  outdatedFailure,
  readAgain,
  serverFailure,
  unreadable,
} from "../../../../shared/postgres/protocol/failure.ts";
import { typesToLookUp } from "../../../../shared/postgres/types/domains.ts";
import { typeQuery } from "../../../../shared/postgres/types/user-defined-types.ts";
import type { Request } from "../pipeline.ts";
import { COMMAND, INTERNAL_QUERY, Step } from "../step.ts";
import type { Risk } from "./exec-mode.ts";
import type { Plan } from "./plan.ts";
import { stepBefore } from "./sequential.ts";
import type { StatementSender, TypeStaleness } from "./statement-sender.ts";
import { EXPLAIN, wasRight } from "./trial.ts";
import {
  endSavepoint,
  hasCheckFailed,
  isMismatch,
  MAX_CHECKS,
  RELEASE,
  UNDO,
} from "./type-check.ts";

/** Called once. The first `completed` steps succeeded, and the failure belongs to the next step. */
export type Settle = (failure: Failure | undefined, completed: number) => void;

/** Receives the outcome of a single-step run. Unlike a `Settle`, it needs no closure for each run. */
export interface Receiver<A = Answer> {
  readonly resolve: (answer: A) => void;
  readonly reject: (failure: Failure) => void;
}

/** The execution of a list of steps, in one or more requests. */
export class Run implements Request {
  readonly steps: readonly Step[];
  next = 0;
  end = 0;
  follower: Request | undefined;
  sharesSync = false;
  followsCommit = false;
  defersSync = false;
  isBesideCancel = false;
  readonly #sender: StatementSender;
  readonly #caller: Settle | Receiver;
  /** The index of the first step of the request in flight. */
  #from = 0;
  /** Whether the run may restart after assuming wrong types: only once, and only if it began outside a transaction. */
  #mayRestart: boolean;
  /** Behind Hyperdrive: whether the run's write, which would commit by itself, has only been explained or described. */
  #isDescribing = false;

  constructor(sender: StatementSender, steps: readonly Step[], caller: Settle | Receiver) {
    this.steps = steps;
    this.#sender = sender;
    this.#caller = caller;
    this.#mayRestart = !sender.pipeline.inTransaction && !steps[0]?.options.holdsSession;
  }

  /** Plans and sends the next request. `moreFollow`: other callers are about to add requests. */
  send(moreFollow = false): void {
    const { steps } = this;
    const { pipeline } = this.#sender;
    if (pipeline.state === "ended") {
      return this.lost(connectionFailure("CONNECTION_CLOSED", "answering"));
    }
    const first = steps[this.next] as Step; // `next` is in bounds
    first.isAlone = steps.length === 1 && pipeline.inTransaction;
    // A simple query cannot share a request with the release, and Hyperdrive gets one request at a time.
    if (first.isSimple && this.#sender.isHyperdrive && this.#sender.needsRelease(first)) {
      return this.#sendAfter(new Step(RELEASE, [], INTERNAL_QUERY));
    }
    const before = pipeline.status.isSequential ? stepBefore(this.#sender, first) : undefined;
    if (before) return this.#sendAfter(before);
    const isFollowUp = this.end > 0;
    const failure = this.#writeSteps(steps.length > 1 || first.isAlone);
    if (failure) return this.#finish(failure);
    if (this.#sender.isHyperdrive) this.#noteSent();
    this.defersSync = first.options.holdsSession === true && this.end === steps.length;
    // Only PgBouncer gets a Flush alone: PgCat sends no response before a Sync.
    if (this.defersSync) pipeline.writes.flushOutput();
    else if (steps[this.next]?.isSimple === false) pipeline.writes.sync();
    pipeline.add(this);
    pipeline.writes.send(moreFollow);
    // Write a follow-up request at once, so that other callers cannot append theirs. If this run needed yet another
    // request, their statements would overtake it.
    if (isFollowUp) pipeline.writes.flush();
  }

  /** Writes as many steps as can share a request. Returns the failure if the first of them cannot be planned. */
  #writeSteps(isInTransaction: boolean): Failure | undefined {
    const { steps } = this;
    const { isSequential } = this.#sender.status;
    this.#from = this.end = this.next;
    let checks = 0;
    for (let step = steps[this.end]; step !== undefined; step = steps[this.end]) {
      const isFirst = this.end === this.next;
      const readsDates = !step.options.hasNoDates && !step.options.holdsSession;
      if (!isFirst && (step.isSimple || (readsDates && this.#mayChangeOutput(this.end - 1)))) break;
      let plan: Plan;
      try {
        plan = (step.values && step.plan) ?? this.#sender.plan(step, this.#risk());
      } catch (failure) {
        if (isFirst) return failure as Failure; // always a `Failure`
        break;
      }
      this.#sender.write(step, plan, isInTransaction);
      this.end++;
      if (isSequential || step.isSimple || plan.mode === "describe" || plan.trial) break;
      if (plan.mode === "checked" && ++checks === MAX_CHECKS) break;
    }
    return undefined;
  }

  #noteSent(): void {
    const { status, inTransaction } = this.#sender.pipeline;
    const { plan, options } = this.steps[this.end - 1] as Step; // a request has a step
    // A lookup of types may run between a write's description and the write.
    if (options === INTERNAL_QUERY && !this.#isDescribing) return;
    const isDescription = plan?.mode === "explained" || plan?.mode === "describe";
    this.#isDescribing = isDescription && options.safety === "write" && !inTransaction;
    status.sentToProxy = this.#isDescribing ? "description" : "statement";
  }

  ready(error: ServerFields | Failure | undefined): void {
    const sender = this.#sender;
    // `Failure` has an `instanceof` of its own, which is slow.
    const fields = error === undefined || error instanceof Failure ? undefined : error;
    sender.settings.answered(error !== undefined, sender.pipeline.inTransaction);
    let doubt: TypeStaleness = "none";
    for (let at = this.#from; at < this.end; at++) {
      const step = this.steps[at] as Step, plan = step.plan as Plan; // sent, so planned
      if ((plan.mode === "prepared" || !plan.statement) && !error) continue;
      sender.learn(step, plan, at > this.next);
      if (doubt !== "none" || at > this.next) continue;
      doubt = sender.doubt(step, plan, at === this.next ? fields : undefined);
    }
    // The statement ran, but deallocated the prepared BEGIN and COMMIT that follow it (26000; see `shared-sync.ts`). It
    // was therefore rolled back, and may run again.
    if (this.sharesSync && fields?.code === "26000" && this.steps[0]?.result) doubt = "outdated";
    if (doubt !== "none") {
      if (sender.pipeline.last) return this.#settle(notRun("usable"), 0);
      if (this.#mayRestart) return this.#restart();
    }
    if (error) return this.#afterError(error, doubt);
    const last = this.steps[this.next];
    if (last?.plan) {
      if (last.plan.trial && last.types) return this.#afterTrial(last, last.plan, undefined);
      if (last.plan.mode === "describe") return this.#sendDescribed(last);
    }
    if (++this.next < this.steps.length) this.send();
    else this.#finish(undefined);
  }

  /** Goes on after a trial or a description. */
  #advance(): void {
    if (++this.next < this.steps.length) this.send();
    else this.#finish(undefined);
  }

  /** Rolls back what the run has done, and sends it again from its first step. */
  #restart(): void {
    this.#mayRestart = false;
    this.next = 0;
    this.#undo(false, () => this.send());
  }

  /** Ends the run with the error, unless a trial or a type check has failed and the step can be sent again. */
  #afterError(error: ServerFields | Failure, doubt: TypeStaleness): void {
    if (error instanceof Failure) return this.#finish(error);
    if (this.isBesideCancel && error.code === "57014") return this.#settle(notRun("usable"), 0);
    const last = this.steps[this.next];
    if (error.position && last?.plan?.mode === "explained") {
      error = { ...error, position: `${Number(error.position) - EXPLAIN.length}` };
    }
    const failure = serverFailure(error, "answering");
    // A deadlock, a timeout or a cancel does not depend on the types.
    if (last?.plan?.trial && last.types && !/^(?:40|5[578])/.test(error.code ?? "")) {
      return this.#afterTrial(last, last.plan, failure);
    }
    if (last && hasCheckFailed(last, failure, this.#sender.pipeline)) {
      return this.#afterCheck(last, failure);
    }
    // The error has aborted the transaction, so only the whole transaction can be retried.
    this.#fail(last?.plan, doubt === "outdated" ? outdatedFailure(error) : failure);
  }

  /**
   * Ends the run with the server's error. In a trial that error has aborted only the savepoint, and the transaction
   * would keep its locks. A second release fails outside the savepoint, as the statement would have.
   */
  #fail(plan: Plan | undefined, failure: Failure): void {
    if (!plan?.trial || this.#sender.isHyperdrive) return this.#finish(failure);
    endSavepoint(this.#sender.pipeline, `${UNDO}; ${RELEASE}`, () => this.#finish(failure));
  }

  /** Accepts the outcome of a trial, or undoes it and sends the step with the types that are now known. */
  #afterTrial(step: Step, plan: Plan, failure: Failure | undefined): void {
    const { types, pipeline } = this.#sender;
    const unknown = this.#unknownTypes(step, step.isBound);
    if (unknown.length > 0 && pipeline.transactionState === "open") {
      return this.#lookUp(unknown, () => this.#afterTrial(step, plan, failure));
    }
    const hasSavepoint = plan.trial?.hasSavepoint === true;
    // 25001: the statement cannot run in a subtransaction.
    const isRight = unknown.length === 0 && failure?.code !== "25001" &&
      wasRight(step, plan, types);
    const isKept = !failure && (isRight || plan.mode === "explained");
    this.#sender.hasSavepoint = hasSavepoint && isKept;
    if (isRight && failure) return this.#fail(plan, failure);
    if (isRight) return this.#advance();
    if (isKept) this.#sendDescribed(step);
    else this.#undo(hasSavepoint, () => this.#sendDescribed(step));
  }

  /** Rolls an open transaction back, wholly or to the savepoint of a check or trial. A failure ends the connection. */
  #undo(hasSavepoint: boolean, then: () => void): void {
    const { pipeline } = this.#sender;
    const settle = (failure?: Failure): void => failure ? this.#abandon(failure) : then();
    if (!pipeline.inTransaction) then();
    else if (hasSavepoint) endSavepoint(pipeline, UNDO, settle);
    else runInternalQuery(this.#sender, "rollback", settle);
  }

  #unknownTypes(step: Step, mayFail: boolean): number[] {
    const ofParameters = typesToLookUp(this.#sender.types, step.types ?? [], step, mayFail);
    return [...ofParameters, ...step.unknownColumnTypes];
  }

  skipped(): void {
    for (const step of this.steps) this.#sender.learn(step, step.plan as Plan, true);
    this.#settle(notRun("usable"), 0);
  }

  lost(failure: Failure): void {
    this.#decode(failure);
  }

  #sendAfter(before: Step): void {
    new Run(this.#sender, [before], (failure) => {
      if (failure) this.#finish(failure);
      // Outside a transaction block, the settings have ended with their request.
      else if (before.options.settings && !this.#sender.pipeline.inTransaction) {
        this.#abandon(connectFailure("PROTOCOL"));
      } else this.send();
    }).send();
  }

  #risk(): Risk {
    if (!this.#mayRestart) return "none";
    const { text, options } = this.steps.at(-1) as Step; // `steps` is never empty
    if (options.safety === "read") return "rerun";
    const staysOpen = this.steps.length > 1 && transactionCommand(text, "postgres") !== "commit";
    return staysOpen ? "rerun" : "refusal";
  }

  /**
   * Whether the step may change how dates are read and written: a new DateStyle or TimeZone is reported only at
   * ReadyForQuery. Any statement may set them in a function, which is taken into account only for non-ISO dates.
   */
  #mayChangeOutput(at: number): boolean {
    const { pipeline, status, descriptions } = this.#sender;
    const { plan, params = [] } = this.steps[at] ?? {};
    if (plan?.facts.outputChange(params) !== undefined) return true;
    const isBegin = at === 0 && !pipeline.inTransaction;
    const { dateStyle } = pipeline.state === "startup" ? descriptions : status;
    return !isBegin && this.steps[at]?.options !== COMMAND &&
      dateStyle?.startsWith("ISO") === false;
  }

  /** Sends a step again after its type check failed. The step has not run, and its types are now known. */
  #afterCheck(step: Step, { code }: Failure): void {
    const { descriptions, refusals } = this.#sender;
    if (!isMismatch(step)) {
      descriptions.checksTypes = false;
      // The check has run without finding the statement, so a proxy has sent that elsewhere, where it may have run.
      if (code === "22P02") {
        refusals.splitsPipelines = true;
        return this.#abandon(connectionFailure("PROTOCOL", "answering"));
      }
    }
    this.#undo(true, () => this.#sendDescribed(step));
  }

  #sendDescribed(step: Step): void {
    if (step.options.watcher?.onlyDescribes) return this.#advance();
    const { ownTypes } = this.#sender.types;
    const unknown = this.#unknownTypes(step, this.#risk() !== "none" && !ownTypes.hasFailedGuess);
    if (unknown.length > 0) {
      return this.#lookUp(
        unknown,
        (refusal) =>
          refusal && unknown.some((type) => ownTypes.isNew(type))
            ? this.#finish(refusal)
            : this.#sendDescribed(step),
      );
    }
    try {
      this.#sender.plan(step, "none", true);
    } catch (failure) {
      return this.#finish(failure as Failure); // always a `Failure`
    }
    // Outside a transaction a pooler may switch servers now, so the earlier steps are sent again.
    if (!this.#sender.pipeline.inTransaction) this.next = 0;
    this.send();
  }

  #abandon(failure: Failure): void {
    const broken = failure.connection === "broken";
    const reason = broken ? failure : connectionFailure("CONNECTION_DESTROYED", "answering");
    this.#sender.pipeline.end(reason);
    this.#settle(reason, 0);
  }

  /**
   * Ends the run. If a result has an unknown user-defined type, the catalog is first queried for whether it is an
   * array, so that the first result is decoded like later ones. If the server refuses, such arrays stay strings.
   */
  #finish(failure: Failure | undefined): void {
    const { pipeline } = this.#sender;
    let isDeferred = false;
    for (let at = 0; at < this.next; at++) isDeferred ||= this.steps[at]?.hasDeferred === true;
    if (!isDeferred) return this.#settle(failure, this.next);
    const results = this.steps.slice(0, this.next).flatMap((step) => step.results);
    const types = [...new Set(results.flatMap(({ deferred }) => deferred?.unknownTypes ?? []))];
    if (types.length === 0 || pipeline.transactionState === "failed") return this.#decode(failure);
    const isRead = this.steps.every(({ options }) => options.safety === "read");
    // With other callers' statements queued, the type query could deadlock: it would wait for those statements, which
    // may wait for this caller. So a read is repeated later, and a write is decoded without the lookup.
    if (pipeline.last && pipeline.state === "open") {
      return isRead ? this.#settle(readAgain(), 0) : this.#decode(failure);
    }
    // Outside a transaction the statement is committed and must not run again, so its rows are decoded in any case.
    this.#lookUp(types, () => this.#decode(failure));
  }

  #lookUp(types: readonly number[], then: (refusal: Failure | undefined) => void): void {
    const { types: { ownTypes }, pipeline } = this.#sender;
    runInternalQuery(this.#sender, typeQuery(types), (refusal, rows) => {
      if (!refusal) ownTypes.learn(types, rows);
      else if (refusal.connection === "usable" && isUnsupportedOrForbidden(refusal.code)) {
        ownTypes.disableLookups();
      }
      // A failed type query aborts an open transaction, so the run fails.
      if (refusal && pipeline.inTransaction) this.#abandon(refusal);
      else then(refusal);
    });
    pipeline.writes.flush();
  }

  #decode(failure: Failure | undefined): void {
    const { status } = this.#sender, { unreportedZone } = status;
    for (const [at, step] of this.steps.slice(0, this.next).entries()) {
      try {
        status.unreportedZone = step.rowZone;
        for (const result of step.results) step.decodeDeferred(result);
      } catch (error) {
        const reason = unreadable(error, "broken");
        this.#sender.pipeline.end(reason);
        return this.#settle(reason, at);
      }
    }
    status.unreportedZone = unreportedZone;
    this.#settle(failure, this.next);
  }

  #settle(failure: Failure | undefined, completed: number): void {
    const caller = this.#caller;
    if (this.#isDescribing) {
      this.#sender.status.sentToProxy = "statement";
      if (failure?.connection === "broken") failure = alreadyEndedFailure(failure);
    }
    if (typeof caller === "function") caller(failure, completed);
    else if (failure) caller.reject(failure);
    else caller.resolve((this.steps[0] as Step).answer); // `steps` is never empty
  }
}

/** Rolls back a transaction that is still open. If that fails, the connection is destroyed. */
export function leaveTransaction(
  sender: StatementSender,
  then: () => void,
  text = "rollback",
): void {
  const { pipeline } = sender;
  if (!pipeline.inTransaction || pipeline.state === "ended") return then();
  runInternalQuery(sender, text, (failure) => {
    if (failure) pipeline.destroy();
    then();
  });
}

/** Runs an internal query with the simple protocol. */
function runInternalQuery(
  sender: StatementSender,
  text: string,
  settle: (failure: Failure | undefined, rows: readonly RawRow[]) => void,
): void {
  const step = new Step(sender.isCached ? uncacheable(text) : text, [], INTERNAL_QUERY);
  // The cast is safe, because `INTERNAL_QUERY` requests raw rows.
  new Run(sender, [step], (failure) => settle(failure, step.answer.rows as unknown[] as RawRow[]))
    .send();
}
