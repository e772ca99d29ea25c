/**
 * `sql.batch()` of postgres.js 4: statements that are sent together, and committed together or not at all.
 *
 * @module
 */

import { EMPTY } from "../../../../../src/statement/tag/compose.ts";
import { fragment } from "../../../../../src/statement/tag/fragment.ts";
import { cancelled } from "./cancellation.ts";
import { PostgresError, refusal, toStatementError } from "../errors.ts";
import type { Execution, Running } from "./execution.ts";
import { type Call, Pending } from "./pending.ts";
import type { Place } from "../place.ts";
import { Query } from "./query.ts";

type Part = ReturnType<typeof Query.joinBatch>;

export function batchOn(place: Place): (given: unknown) => Pending {
  return (given) => new Batch(place, checked(given));
}

function checked(given: unknown): Query[] {
  if (!Array.isArray(given)) {
    throw refusal("BATCH_NOT_ARRAY", "sql.batch() takes a list of statements");
  }
  const seen = new Set<Query>();
  for (const [at, one] of given.entries()) {
    if (!(one instanceof Pending)) throw refusal("BATCH_NOT_QUERY", `Item ${at} is no statement`);
    const why = one instanceof Query ? Query.whyNoBatch(one) : "mode";
    if (why === "mode") {
      throw refusal("BATCH_UNSUPPORTED", `Item ${at} is a cursor, a description or a batch`);
    }
    if (why === "ran" || seen.has(one as Query)) {
      throw refusal("BATCH_EXECUTED", `Item ${at} has run already, or is in a batch twice`);
    }
    seen.add(one as Query);
  }
  return [...seen];
}

class Batch extends Pending {
  readonly #parts: readonly Part[];

  constructor(place: Place, queries: readonly Query[]) {
    // The rules for tenants judge it by this text.
    const texts = queries.map((query) => Query.fragmentOf(query));
    super(place, texts.length > 0 ? fragment(["", ...texts.map(() => "\n;")], texts) : EMPTY);
    this.#parts = queries.map((query, at) => Query.joinBatch(query, () => this.#runningOf(at)));
  }

  protected begin(call: Call): Running {
    return new BatchExecution(this.place, this.#parts, call);
  }

  /** Awaiting a part runs the whole. */
  #runningOf(at: number): Running {
    const result = this.then((all) => (all as unknown[])[at], (error) => {
      const isOwn = !(error instanceof Error) || Reflect.get(error, "index") === at;
      throw isOwn ? error : Object.assign(Object.create(error) as Error, { skipped: true });
    });
    const running: Running & { hasEnded: boolean } = {
      result: result.finally(() => {
        running.hasEnded = true;
        running.onEnd?.();
      }),
      hasEnded: false,
      onEnd: undefined,
      cancel: () => this.cancel(),
    };
    return running;
  }
}

class BatchExecution implements Running {
  readonly result: Promise<unknown>;
  hasEnded = false;
  onEnd: (() => void) | undefined;
  #executions: readonly Execution[] | undefined;
  #isCancelled: boolean;
  readonly #withdrawal = Promise.withResolvers<never>();

  constructor(place: Place, parts: readonly Part[], call: Call) {
    this.#isCancelled = call.isCancelled;
    const ended = parts.length === 0
      ? Promise.resolve([])
      : place.atomically((inside) => this.#runAll(inside, parts, call), call.caller);
    place.sharing?.running.add(this);
    this.result = Promise.race([ended, this.#withdrawal.promise]).catch((thrown: unknown) => {
      const error = toStatementError(thrown, place.config.limit.timeoutMs);
      place.onError?.(error);
      throw error;
    }).finally(() => {
      this.hasEnded = true;
      place.sharing?.running.delete(this);
      this.onEnd?.();
    });
  }

  async cancel(): Promise<void> {
    this.#isCancelled = true;
    if (this.#executions) await Promise.all(this.#executions.map((one) => one.cancel()));
    else this.#withdrawal.reject(cancelled());
  }

  async #runAll(place: Place, parts: readonly Part[], call: Call): Promise<unknown[]> {
    if (this.#isCancelled) throw cancelled();
    this.#executions = parts.map((start) => start(place, call));
    const results: unknown[] = [];
    for (const outcome of await Promise.allSettled(this.#executions.map((one) => one.result))) {
      if (outcome.status === "rejected") {
        const error: unknown = outcome.reason;
        // The others have run, so an open transaction must not commit. The server sees to that after its own errors.
        if (!(error instanceof PostgresError)) place.onRefused?.(error);
        throw error instanceof Error ? Object.assign(error, { index: results.length }) : error;
      }
      results.push(outcome.value);
    }
    return results;
  }
}
