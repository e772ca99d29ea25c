/**
 * Runs a list of steps to its end or its first failure. All go in one request, unless a step has to be described first, is
 * a simple query, or may change how the next one's dates are written. More than one step means a transaction block, which
 * is open or which the first step begins; or steps that have to reach one server (`position-check.ts`).
 *
 * @module
 */

import { Failure } from "../../../../src/model/failure.ts";
import type { Answer, RawRow } from "../../../../src/model/result.ts";
import { uncacheable } from "../../config/hyperdrive.ts";
import { isUnanswerable, type ServerFields } from "../../protocol/error-fields.ts";
import {
  lineFailure,
  notRun,
  outdatedFailure,
  readAgain,
  serverFailure,
  unreadable,
} from "../../protocol/failure.ts";
import { typeQuery } from "../../types/user-defined-types.ts";
import type { Request } from "../pipeline.ts";
import { COMMAND, decodeDeferred, OWN_QUERY, Step } from "../step.ts";
import type { Risk } from "./exec-mode.ts";
import type { Plan } from "./plan.ts";
import type { Doubt, StatementSender } from "./statement-sender.ts";
import { hasCheckFailed, isMismatch, MAX_CHECKS, undoCheck } from "./type-check.ts";

/** Called once. `completed` steps have their answers; the failure is that of the next one. */
export type Settle = (failure: Failure | undefined, completed: number) => void;

/** Gets the outcome of a run of one step. Unlike a `Settle`, one serves many runs: a closure for each would cost time. */
export interface Receiver<A = Answer> {
  readonly resolve: (answer: A) => void;
  readonly reject: (failure: Failure) => void;
}

const COMMITS = /^\s*(?:commit|end)\b/i;

/** One run. */
export class Run implements Request {
  readonly steps: readonly Step[];
  next = 0;
  end = 0;
  follower: Request | undefined = undefined;
  sharesSync = false;
  followsCommit = false;
  readonly #sender: StatementSender;
  readonly #caller: Settle | Receiver;
  /** The first step of the request that is on its way. */
  #from = 0;
  /** It began outside a transaction and has not begun again yet: after a wrong assumption it can start over. */
  #mayRestart: boolean;

  constructor(sender: StatementSender, steps: readonly Step[], caller: Settle | Receiver) {
    this.steps = steps;
    this.#sender = sender;
    this.#caller = caller;
    this.#mayRestart = !sender.pipeline.inTransaction;
  }

  /** Sends the next request, and plans the steps that have no values yet. `moreFollow`: other callers' requests. */
  send(moreFollow = false): void {
    const { steps } = this;
    const { pipeline } = this.#sender;
    if (pipeline.state === "ended") return this.lost(lineFailure("CONNECTION_CLOSED", "answering"));
    const isFollowUp = this.end > 0;
    this.#from = this.end = this.next;
    let checks = 0;
    for (let step = steps[this.end]; step !== undefined; step = steps[this.end]) {
      const isFirst = this.end === this.next;
      const readsDates = step.options !== COMMAND;
      if (!isFirst && (step.isSimple || (readsDates && this.#mayChangeOutput(this.end - 1)))) break;
      let plan: Plan;
      try {
        plan = (step.values && step.plan) ?? this.#sender.plan(step, this.#risk());
      } catch (failure) {
        if (isFirst) return this.#finish(failure as Failure); // a plan throws nothing else
        break;
      }
      this.#sender.write(step, plan, steps.length > 1 || pipeline.inTransaction);
      this.end++;
      if (step.isSimple || plan.mode === "describe") break;
      if (plan.mode === "checked" && ++checks === MAX_CHECKS) break;
    }
    // Never a Flush alone: PgCat answers nothing before a Sync.
    if (steps[this.next]?.isSimple === false) pipeline.writes.sync();
    pipeline.add(this);
    pipeline.writes.send(moreFollow);
    // Other callers may add requests to an unwritten one. If this run needs yet another, theirs would end before it.
    if (isFollowUp) pipeline.writes.flush();
  }

  ready(error: ServerFields | Failure | undefined): void {
    const sender = this.#sender;
    const fields = error instanceof Failure ? undefined : error;
    sender.settings.answered(error !== undefined, sender.pipeline.inTransaction);
    let doubt: Doubt = "none";
    for (let at = this.#from; at < this.end; at++) {
      const step = this.steps[at] as Step, plan = step.plan as Plan; // it was sent
      if (plan.mode === "prepared" && error === undefined) continue;
      sender.learn(step, plan, at > this.next);
      if (doubt !== "none" || at > this.next) continue;
      doubt = sender.doubt(step, plan, at === this.next ? fields : undefined);
    }
    // A function has deallocated the commands of a shared Sync, so the statement was rolled back.
    if (this.sharesSync && fields?.code === "26000" && this.steps[0]?.result) doubt = "outdated";
    if (doubt !== "none" && sender.pipeline.last !== undefined) {
      return this.#settle(notRun("usable"), 0);
    }
    if (doubt !== "none" && this.#mayRestart) return this.#restart();
    if (error instanceof Failure) return this.#finish(error);
    const last = this.steps[this.next];
    if (error !== undefined) {
      const failure = serverFailure(error, "answering");
      if (last && hasCheckFailed(last, failure, sender.pipeline)) return this.#afterCheck(last);
      // The error has undone the transaction already: only the whole of it can run again.
      return this.#finish(doubt === "outdated" ? outdatedFailure(error) : failure);
    }
    if (last?.plan?.mode === "describe") return this.#sendDescribed(last);
    if (++this.next < this.steps.length) this.send();
    else this.#finish(undefined);
  }

  skipped(): void {
    for (const step of this.steps) this.#sender.learn(step, step.plan as Plan, true); // it was sent
    this.#settle(notRun("usable"), 0);
  }

  lost(failure: Failure): void {
    this.#decode(failure);
  }

  #risk(): Risk {
    if (!this.#mayRestart) return "none";
    const { text, options } = this.steps.at(-1) as Step; // there is one
    const staysOpen = this.steps.length > 1 && !COMMITS.test(text);
    return staysOpen || options.safety === "read" ? "rerun" : "refusal";
  }

  /**
   * The server reports a new DateStyle or TimeZone only when it is ready. Any statement may set them in a function, but
   * only in another style than ISO would a date then be misread.
   */
  #mayChangeOutput(at: number): boolean {
    const { pipeline, status, descriptions } = this.#sender;
    const change = this.steps[at]?.outputChange;
    if (change === "style" || change === "perhaps") return true;
    const isBegin = at === 0 && !pipeline.inTransaction;
    const { dateStyle } = pipeline.state === "startup" ? descriptions : status;
    return !isBegin && this.steps[at]?.options !== COMMAND &&
      dateStyle?.startsWith("ISO") === false;
  }

  /** The step has not run, and its types are known now. */
  #afterCheck(step: Step): void {
    const { pipeline, descriptions } = this.#sender;
    if (!isMismatch(step)) descriptions.checksTypes = false;
    if (!pipeline.inTransaction) return this.#sendDescribed(step);
    undoCheck(pipeline, (failure) => failure ? this.#abandon(failure) : this.#sendDescribed(step));
  }

  #sendDescribed(step: Step): void {
    try {
      this.#sender.plan(step, "none", true);
    } catch (failure) {
      return this.#finish(failure as Failure); // a plan throws nothing else
    }
    // Outside a transaction a pooler may lend another server now, which has not seen the steps before this one.
    if (!this.#sender.pipeline.inTransaction) this.next = 0;
    this.send();
  }

  #restart(): void {
    this.#mayRestart = false;
    this.next = 0;
    if (!this.#sender.pipeline.inTransaction) return this.send();
    ask(this.#sender, "rollback", (failure) => failure ? this.#abandon(failure) : this.send());
  }

  #abandon(failure: Failure): void {
    const broken = failure.connection === "broken";
    const reason = broken ? failure : lineFailure("CONNECTION_DESTROYED", "answering");
    this.#sender.pipeline.end(reason);
    this.#settle(reason, 0);
  }

  /**
   * Whether a type that was made in the database is an array only the server knows, and it is asked when a result holds
   * one that is new to the connector. So the first answer is as right as all others. Where it does not tell, arrays stay text.
   */
  #finish(failure: Failure | undefined): void {
    const { ownTypes, pipeline } = this.#sender;
    let isDeferred = false;
    for (let at = 0; at < this.next; at++) isDeferred ||= this.steps[at]?.hasDeferred === true;
    if (!isDeferred) return this.#settle(failure, this.next);
    const results = this.steps.slice(0, this.next).flatMap((step) => step.results);
    const types = [...new Set(results.flatMap(({ deferred }) => deferred?.unknownTypes ?? []))];
    if (types.length === 0 || pipeline.transactionState === "failed") return this.#decode(failure);
    const isRead = this.steps.every(({ options }) => options.safety === "read");
    // The question would wait for other callers' statements, which may wait for this caller.
    if (pipeline.last !== undefined && pipeline.state === "open") {
      return isRead ? this.#settle(readAgain(), 0) : this.#decode(failure);
    }
    ask(this.#sender, typeQuery(types), (refusal, rows) => {
      if (refusal === undefined) ownTypes.learn(types, rows);
      else if (refusal.connection === "usable" && isUnanswerable(refusal.code)) ownTypes.giveUp();
      // In a transaction the refusal has undone all of it. Otherwise the statement is committed, and must not run again.
      if (refusal !== undefined && pipeline.inTransaction) this.#abandon(refusal);
      else this.#decode(failure);
    });
    pipeline.writes.flush();
  }

  #decode(failure: Failure | undefined): void {
    for (const [at, step] of this.steps.slice(0, this.next).entries()) {
      try {
        for (const result of step.results) decodeDeferred(result, step.options.rowMode);
      } catch (error) {
        const reason = unreadable(error, "broken");
        this.#sender.pipeline.end(reason);
        return this.#settle(reason, at);
      }
    }
    this.#settle(failure, this.next);
  }

  #settle(failure: Failure | undefined, completed: number): void {
    const caller = this.#caller;
    if (typeof caller === "function") caller(failure, completed);
    else if (failure !== undefined) caller.reject(failure);
    else caller.resolve((this.steps[0] as Step).answer); // there is one
  }
}

/** Runs a simple query on holdfast's own account. */
export function ask(
  sender: StatementSender,
  text: string,
  settle: (failure: Failure | undefined, rows: readonly RawRow[]) => void,
): void {
  const step = new Step(sender.isCached ? uncacheable(text) : text, [], OWN_QUERY);
  // They were asked for as texts.
  new Run(sender, [step], (failure) => settle(failure, step.answer.rows as unknown[] as RawRow[]))
    .send();
}
