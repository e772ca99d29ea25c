/**
 * A statement of postgres.js: it runs when it is first awaited, and is a fragment in another one.
 *
 * @module
 */

import { type SqlFragment, UsageError } from "../../../../mod.ts";
import { type Handle, lazyStatement } from "../../../../src/lazy-sql.ts";
import { readSql } from "../../../../src/options/statement.ts";
import type { Plan } from "../../../../src/statement/statement-cache.ts";
import { NEST, render } from "../../../../src/statement/tag/fragment.ts";
import { typeHint, unwrapped } from "../../../shared/postgres/types/typed-value.ts";
import { leftOut } from "../statements.ts";
import type { Config } from "./config.ts";
import { toStatementError } from "./errors.ts";
import { StatementValues } from "./parameters.ts";
import type { Result } from "./results.ts";
import { CLOSE, type Mode, type Runner, send } from "./send.ts";

/** A statement as it is sent. */
export interface Sent {
  readonly text: string;
  readonly values: readonly unknown[];
}

/** Where the statements of a tag run. */
export interface Place {
  readonly config: Config;
  /** On the application's client: what they are made on. The rules of `lazySql` then say for which tenant they run. */
  readonly handle: Handle | undefined;
  run<T>(sent: Sent, work: (on: Runner, plan: Plan) => Promise<T>, caller?: Handle): Promise<T>;
  /** In a transaction: gets the error of each statement, which is then no unhandled rejection. */
  readonly onError?: (error: unknown) => void;
}

/** What a statement is made of. */
export interface QueryParts {
  readonly text: SqlFragment;
  /** The values of a text with placeholders of its own. */
  readonly values?: readonly unknown[];
  readonly isSimple?: boolean;
  /** The frames of the code that made it. An error's own stack ends at an awaited object that is no promise. */
  readonly origin?: string | undefined;
}

export function createQuery(place: Place, parts: QueryParts): PromiseLike<unknown> {
  return new Query(place, parts) as PromiseLike<unknown>;
}

export function isQuery(value: unknown): value is PromiseLike<unknown> {
  return value instanceof Query;
}

const USE_COPY = 'Use copyFrom() and copyTo() of "holdfast/copy"';

class Query {
  readonly #place: Place;
  readonly #parts: QueryParts;
  readonly #mode: Mode;
  readonly #lazy: (Promise<unknown> & SqlFragment) | undefined;
  #result: Promise<unknown> | undefined;

  constructor(place: Place, parts: QueryParts) {
    this.#place = place;
    this.#parts = parts;
    this.#mode = { isSimple: parts.isSimple === true, form: "object" };
    this.#lazy = place.handle &&
      lazyStatement(parts.text, place.handle, (caller, statement, params) => {
        const owner = ("~current" in caller ? caller["~current"]() : caller)["~statementOwner"];
        return this.#run(() => readSql(owner, statement, params), caller);
      });
  }

  [NEST](): SqlFragment {
    return this.#lazy ?? this.#parts.text;
  }

  // oxlint-disable-next-line unicorn/no-thenable -- awaiting it is what runs it
  then(
    onRows?: ((rows: unknown) => unknown) | null,
    onError?: ((error: unknown) => unknown) | null,
  ): Promise<unknown> {
    if (!this.#lazy) return this.#start().then(onRows, onError);
    // The promise that `execute()` has left is another one than this caller's.
    this.#result?.catch(() => {});
    return this.#lazy.then(onRows, onError);
  }

  catch(onError?: (error: unknown) => unknown): Promise<unknown> {
    return this.then(undefined, onError);
  }

  finally(onSettled?: () => void): Promise<unknown> {
    return this.then().finally(onSettled);
  }

  /** A failure is an unhandled rejection only if nobody has asked for the result by then. */
  execute(): this {
    const result = this.#start();
    if (this.#place.onError) result.catch(() => {});
    return this;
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

  cancel(): never {
    return leftOut(
      "cancel()",
      "Use statement_timeout, or postgres(db) in db.withSession(work, { signal })",
    )();
  }

  describe(): never {
    return leftOut("describe()", "Read the columns of a query with limit 0")();
  }

  readable(): never {
    return leftOut("readable()", USE_COPY)();
  }

  writable(): never {
    return leftOut("writable()", USE_COPY)();
  }

  #start(): Promise<unknown> {
    return this.#result ??= this.#lazy?.then() ??
      this.#run(() => render(this.#parts.text, "postgres"));
  }

  /** Each list is handed over with the function that lets the cursor go on. */
  async *#batches(size: number): AsyncGenerator<Result> {
    let handOver: (batch?: [Result, (answer?: object) => void]) => void = () => {};
    const next = () => new Promise<Parameters<typeof handOver>[0]>((resolve) => handOver = resolve);
    let waiting = next();
    this.cursor(size, (rows) => new Promise((resume) => handOver([rows, resume])));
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

  async #run(
    read: () => { text: string; params: readonly unknown[] },
    caller?: Handle,
  ): Promise<unknown> {
    const place = this.#place, { config } = place, { debug } = config.options;
    let statement: ReturnType<typeof read> | undefined, parameters: StatementValues | undefined;
    try {
      statement = read();
      const text = statement.text.toWellFormed(), { params } = statement;
      const checked = parameters = new StatementValues(this.#parts.values ?? params, config);
      if (typeof debug === "function") {
        debug(0, text, checked.values.map(unwrapped), checked.values.map(typeHint));
      }
      return await place.run(
        { text, values: checked.values },
        (on, plan) => send(on, { ...this.#mode, plan, parameters: checked, config }),
        caller,
      );
    } catch (thrown) {
      const error = parameters?.refusalBehind(thrown) ??
        toStatementError(thrown, config.limit.timeoutMs);
      if (error !== thrown && error instanceof Error) {
        const values = parameters?.values.map(unwrapped), enumerable = Boolean(debug);
        error.stack += this.#parts.origin ?? "";
        Object.defineProperties(error, {
          query: { value: statement?.text, enumerable },
          parameters: { value: values, enumerable },
          args: { value: values, enumerable },
        });
      }
      place.onError?.(error);
      throw error;
    }
  }
}

/** How many rows `forEach` takes from the stream at a time (our choice). */
const FOR_EACH_ROWS = 100;
