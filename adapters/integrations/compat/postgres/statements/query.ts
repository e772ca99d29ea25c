/**
 * A statement of postgres.js: it runs when it is first awaited, and is a fragment in another one.
 *
 * @module
 */

import { type SqlFragment, UsageError } from "../../../../../mod.ts";
import { NEST, render } from "../../../../../src/statement/tag/fragment.ts";
import { unwrapped } from "../../../../shared/postgres/types/typed-value.ts";
import type { Config } from "../options/config.ts";
import { withoutTransform, withParsers } from "../values/converters.ts";
import { Execution, type Rendered, type Running } from "./execution.ts";
import { joined } from "../text/fragments.ts";
import { type Call, Pending, readFor } from "./pending.ts";
import type { Place } from "../place.ts";
import { Result, stateOf } from "./results.ts";
import { CLOSE, type Mode } from "./send.ts";

/** What a statement is made of. */
export interface QueryParts {
  readonly text: SqlFragment;
  /** The values of a text with placeholders of its own. */
  readonly values?: readonly unknown[];
  readonly isSimple?: boolean;
  /** The frames of the code that made it. */
  readonly origin?: string | undefined;
}

export function createQuery(place: Place, parts: QueryParts): PromiseLike<unknown> {
  return new Query(place, parts) as PromiseLike<unknown>;
}

/** How many rows `forEach` takes from the stream at a time (our choice). */
const FOR_EACH_ROWS = 100;

export class Query extends Pending {
  readonly #parts: QueryParts;
  readonly #mode: Mode;
  #config: Config;
  /** Gives its result, if it is a part of a batch. */
  #fromBatch: (() => Running) | undefined;

  constructor(place: Place, parts: QueryParts) {
    super(place, parts.text);
    this.#parts = parts;
    this.#mode = { isSimple: parts.isSimple === true, form: "object" };
    this.#config = place.config;
  }

  static {
    // Not a method: the declarations of an exported class cannot have a computed name.
    Object.defineProperty(Query.prototype, NEST, {
      value(this: Query) {
        return this.fragment;
      },
    });
  }

  /** `undefined`: it can be a part of a batch. */
  static whyNoBatch(query: Query): "ran" | "mode" | undefined {
    if (query.running || query.#fromBatch) return "ran";
    return query.#mode.cursor || query.#mode.describes ? "mode" : undefined;
  }

  /** From now on it gets its result by `fromBatch`. Returns the function that runs it as a part of that batch. */
  static joinBatch(
    query: Query,
    fromBatch: () => Running,
  ): (place: Place, call: Call) => Execution {
    query.#fromBatch = fromBatch;
    return (place, { caller }) =>
      query.cancellable((isCancelled) =>
        query.#execute(place, { caller, isCancelled, read: () => readFor(caller, query.fragment) })
      );
  }

  /** Its text in another statement. */
  static fragmentOf(query: Query): SqlFragment {
    return query.fragment;
  }

  get text(): string {
    return this.#rendered().text;
  }

  get parameters(): unknown[] {
    return (this.#parts.values ?? this.#rendered().params).map(unwrapped);
  }

  get state(): object | null {
    return this.running instanceof Execution ? stateOf(this.running.watcher) : null;
  }

  get statement(): object | null {
    const outcome = this.running instanceof Execution ? this.running.outcome : undefined;
    return outcome instanceof Result ? outcome.statement : null;
  }

  simple(): this {
    this.#mode.isSimple = true;
    return this;
  }

  values(): this {
    this.#mode.form = "values";
    return this;
  }

  raw(): this {
    this.#mode.form = "raw";
    return this;
  }

  forEach(visit: (row: unknown, result: Result) => void): this {
    this.#mode.cursor = {
      size: FOR_EACH_ROWS,
      isLimited: true,
      visit: (rows) => rows.forEach((row) => visit(row, rows)),
    };
    return this.execute();
  }

  cursor(
    first: number | ((rows: Result) => unknown) = 1,
    second?: (rows: Result) => unknown,
  ): unknown {
    const [size, visit] = typeof first === "function" ? [1, first] : [first, second];
    if (!(size >= 0)) throw new UsageError("cursor() takes a number of rows, a function, or both");
    if (!visit) return this.#batches(size);
    this.#mode.isSimple = false;
    this.#mode.cursor = { size: size || Infinity, visit };
    return this;
  }

  parsers(parsers: Parameters<typeof withParsers>[1]): this {
    this.#config = withParsers(this.#config, parsers);
    return this;
  }

  transform(isApplied: boolean): this {
    if (isApplied === false) this.#config = withoutTransform(this.#config);
    return this;
  }

  /** Puts its text between the items. */
  join(items: Iterable<unknown>): Query {
    const { text, length } = joined(this.fragment, items);
    return Object.defineProperty(new Query(this.place, { text }), "length", { value: length });
  }

  describe(): this {
    this.place.connections.requireOwnDriver("describe()");
    this.#mode.describes = true;
    return this;
  }

  /** The statement decides which stream it gives, also without these two. */
  readable(): Promise<unknown> {
    return this.simple().then();
  }

  writable(): Promise<unknown> {
    return this.readable();
  }

  stream(): never {
    throw new UsageError(".stream has been renamed to .forEach");
  }

  protected begin(call: Call): Running {
    return this.#fromBatch?.() ?? this.#execute(this.place, call);
  }

  #execute(place: Place, { read, caller, isCancelled }: Call): Execution {
    const { values, origin } = this.#parts;
    return new Execution(place, {
      read: values ? () => ({ text: read().text, params: values }) : read,
      mode: this.#mode,
      config: this.#config,
      origin,
      isCancelled,
    }, caller);
  }

  #rendered(): Rendered {
    return render(this.#parts.text, "postgres");
  }

  /** Each list is handed over with the function that lets the cursor go on. */
  async *#batches(size: number): AsyncGenerator<Result> {
    let handOver: (batch?: [Result, (answer?: object) => void]) => void = () => {};
    const next = () => new Promise<Parameters<typeof handOver>[0]>((resolve) => handOver = resolve);
    let waiting = next();
    this.cursor(size, (rows) => new Promise((resume) => handOver([rows, resume])));
    Object.assign(this.#mode.cursor as object, { isPulled: true }); // `cursor` has set it
    const ended = this.finally(() => handOver());
    ended.catch(() => {});
    for (let batch = await waiting; batch; batch = await waiting) {
      const [rows, resume] = batch;
      let answer: object | undefined = CLOSE;
      waiting = next();
      try {
        yield rows;
        answer = undefined;
      } finally {
        resume(answer);
        if (answer) await ended;
      }
    }
    await ended;
  }
}
