/**
 * Follows one statement to its connection, for `holdfast/compat/postgres`: to read that session's state, to ask only for
 * the statement's description, and to cancel it without giving up the connection.
 *
 * @module
 */

import { Failure } from "../../../../../src/model/failure.ts";
import type { Field } from "../../../../../src/model/result.ts";
import type { BoundText } from "../../../../../src/model/transaction.ts";
import type { StatementHook } from "../../../../../src/model/transfer.ts";
import { backoffMs } from "../../../../../src/time/backoff.ts";
import { clientFailure } from "../../../../shared/postgres/protocol/failure.ts";
import { textProblem } from "../../../../shared/postgres/protocol/unsendable.ts";
import { TextFacts } from "../../../../shared/postgres/sql/text-facts.ts";
import { typeHint } from "../../../../shared/postgres/types/typed-value.ts";
import { pause } from "../../../../shared/web/wait.ts";
import { interrupt, RESENDS } from "../cancel.ts";
import type { Pipeline, Request } from "../pipeline.ts";
import type { Step } from "../step.ts";
import { Plan, Statement } from "./plan.ts";

export type { Pipeline };

/** Is told of each connection that a statement goes to. */
export interface ConnectionListener {
  use(pipeline: Pipeline): void;
}

export interface Described {
  readonly text: string;
  /** The type OIDs of its parameters. */
  readonly types: readonly number[];
  readonly fields: readonly Field[];
}

export class StatementWatcher implements StatementHook {
  /** The connection to which it was last given. */
  pipeline: Pipeline | undefined;
  isCancelled = false;
  /** Whether it was not sent, or not sent again, because it is cancelled. */
  wasWithheld = false;
  onlyDescribes = false;
  readonly #listener: ConnectionListener;
  #described: BoundText | undefined;
  #step: Step | undefined;

  constructor(listener: ConnectionListener) {
    this.#listener = listener;
  }

  /** The statement as the driver has sent it. `undefined`: in a simple query. */
  get statement(): Statement | undefined {
    return this.#step?.plan?.statement;
  }

  /** What `describe` has asked for. */
  get description(): Described {
    const { text = "", types = [] } = this.#step ?? {};
    return { text, types, fields: this.statement?.decoder?.fields ?? [] };
  }

  /** The server is asked to describe `statement`, in place of the step that comes. So the core sees only that step's text. */
  describe(statement: BoundText): void {
    this.onlyDescribes = true;
    this.#described = statement;
  }

  plan(step: Step, pipeline: Pipeline): Plan | undefined {
    if (this.isCancelled) {
      this.wasWithheld = true;
      throw clientFailure("The statement was cancelled unsent", "WITHHELD", "connecting", "usable");
    }
    this.#step = step;
    this.pipeline = pipeline;
    this.#listener.use(pipeline);
    return this.#described && describeInstead(step, this.#described);
  }

  /**
   * Sends cancel requests until the statement has ended: the server ignores one that arrives before it starts. Its caller
   * gets the server's own answer, which may be a success.
   *
   * @param onUnanswered called if `timeoutMs` passes first. The connection is closed then.
   * @returns when the first request has been passed on. Never rejects.
   */
  cancel(timeoutMs: number, onUnanswered: () => void): Promise<void> {
    this.isCancelled = true;
    const { pipeline } = this;
    if (!pipeline) return Promise.resolve();
    return new Promise((onSent) => {
      void this.#interrupt(pipeline, timeoutMs, onSent).then((hasEnded) => {
        onSent();
        if (hasEnded) return;
        onUnanswered();
        pipeline.destroy();
      });
    });
  }

  async #interrupt(pipeline: Pipeline, timeoutMs: number, onSent: () => void): Promise<boolean> {
    const deadlineAt = performance.now() + timeoutMs;
    const { target, socket: statementSocket } = pipeline.parts;
    for (let sent = 1; requestsOf(pipeline).some((one) => this.#runsIn(one)); sent++) {
      const leftMs = deadlineAt - performance.now(), { key } = pipeline.status;
      if (leftMs <= 0) return false;
      // Hyperdrive has no key, and a login has none yet.
      if (key) {
        for (const one of requestsOf(pipeline)) one.isBesideCancel = !this.#runsIn(one);
        // While the answer is unread, the connection takes no further statement that the request could hit.
        const { promise: passed, resolve: resume } = Promise.withResolvers<void>();
        pipeline.pause({ drained: () => passed });
        const asked = interrupt(target.address, { key, statementSocket }, leftMs);
        if (await asked.then(() => false, isTimeout)) return false;
        resume();
        onSent();
      }
      await pause(Math.min(leftMs, backoffMs(sent, Math.random(), RESENDS)));
    }
    return true;
  }

  #runsIn({ steps, next, end }: Request): boolean {
    return steps.slice(next, end).some(({ options }) => options.watcher === this);
  }
}

/** Such a request may still arrive. After any other failure none is on its way. */
function isTimeout(failure: unknown): boolean {
  return failure instanceof Failure && failure.code === "CONNECT_TIMEOUT";
}

function requestsOf({ first }: Pipeline): Request[] {
  const requests: Request[] = [];
  for (let request = first; request; request = request.follower) requests.push(request);
  return requests;
}

function describeInstead(step: Step, { text, params }: BoundText): Plan {
  const problem = textProblem(text);
  if (problem) throw problem;
  const hints = params.map(typeHint);
  const facts = new TextFacts(text);
  const description = { facts, hints, types: hints, mayReformat: false, at: 0, schema: "" };
  // Nothing of it is cached.
  Object.assign(step.options, { isOneOff: true });
  step.text = text;
  return step.plan = new Plan("describe", "certain", new Statement(text, description), hints);
}
