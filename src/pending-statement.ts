/**
 * The promise that the tag `sql` of a client, a session, a transaction or a reserved connection returns. Its statement
 * starts a microtask after the call. Until then it can take options, or become a part of another statement.
 *
 * It is a native promise with another prototype. Awaiting a thenable or a subclass would cost each statement further
 * microtasks, and its errors their asynchronous stack.
 *
 * @module
 */

import { addFrames } from "./async/caller-stack.ts";
import { checkSchema, onlyRow, type RowSchema, validated } from "./dispatch/row-checks.ts";
import { type HoldfastError, OptionError, UsageError } from "./errors.ts";
import type { Result, Row } from "./model/result.ts";
import type { QueryOptions } from "./options/call.ts";
import { QUERY_KEYS } from "./options/generated/keys.ts";
import { Inspector, withInherited } from "./ports/inspector.ts";
import { deferCall, reportRefused } from "./sessions/deferred-call.ts";
import type { SessionOwner } from "./sessions/state.ts";
import { NEST, type SqlFragment, withRewrite } from "./statement/tag/fragment.ts";
import { OwnedFragment } from "./statement/tag/owned-fragment.ts";

/** The promise of `` db.sql`…` ``. The statement runs once, whichever of these methods you call. */
export interface PendingStatement<R = Row, Options = QueryOptions> extends Promise<Result<R>> {
  /**
   * Gives the statement the options that `query` takes. Call it before the next `await`. If its argument awaits or throws,
   * the statement is not sent.
   *
   * @throws a {@link UsageError} if the options come too late
   */
  options(options: Options | undefined): PendingStatement<R, Options>;
  /** Replaces each row with the output of a Standard Schema. Rejects with an {@link InvalidRowError} if one does not fit. */
  validate<Output>(schema: RowSchema<Output>): PendingStatement<Output, Options>;
  /** Resolves to the only row. Rejects with a {@link RowCountError} if there is none, or more than one. */
  one(): Promise<R>;
  /** Resolves to the only row, or to `undefined` if there is none. Rejects with a {@link RowCountError} for more. */
  maybeOne(): Promise<R | undefined>;
}

/** What runs the statement. */
export interface Sender {
  readonly "~statementOwner": SessionOwner;
  /** Whether the error of a statement that nobody awaits is no unhandled rejection. */
  readonly "~isQuiet"?: boolean;
  query(statement: SqlFragment, params: undefined, options?: QueryOptions): Promise<Result>;
}

const PENDING: unique symbol = Symbol("holdfast.statement");

/** The promise of a statement, or of what `validate`, `one` or `maybeOne` make of it. */
type OfPending<T = Result> = Promise<T> & { [PENDING]: Pending };

/** Sends the fragment after the deferred calls, unless it was nested or refused by then. */
export class Pending {
  readonly result: OfPending;
  readonly owner: SessionOwner;
  readonly fragment: SqlFragment;
  options: QueryOptions | undefined;
  /** The method `options` was read, and not called yet: JavaScript evaluates its argument in between. */
  expectsOptions = false;
  readonly #isQuiet: boolean;
  /** The last of the promises that depend on `result`. */
  #derived: Promise<unknown> | undefined;
  #state: "waiting" | "started" | "withdrawn" = "waiting";
  /** Why it was withdrawn, unless it was nested. */
  #refusal: HoldfastError | undefined;

  constructor(sender: Sender, fragment: SqlFragment) {
    this.owner = sender["~statementOwner"];
    this.fragment = fragment;
    this.#isQuiet = sender["~isQuiet"] === true;
    // An undefined parameter fails later, so save the stack now. A transaction or reservation adds its caller itself.
    const caller = !this.owner.connection && fragment.values.includes(undefined) && new Error();
    const result = deferCall(this.owner.client, () => this.#start(sender), (error) => {
      if (caller) addFrames(error, caller);
      if (this.#isQuiet) this.result.catch(() => {});
    });
    this.result = marked(this, result);
  }

  #start(sender: Sender): Promise<Result> {
    if (this.expectsOptions) this.#refuse(new UsageError(NOT_GIVEN));
    if (this.#state === "withdrawn") {
      throw this.#refusal ?? new UsageError(NESTED, { executed: "unknown" });
    }
    this.#state = "started";
    try {
      return sender.query(this.fragment, undefined, this.options);
    } catch (error) {
      // An option that a transaction does not take. Its other statements must not be committed without this one.
      if (this.options !== undefined) reportRefused(this.owner, error);
      throw error;
    }
  }

  addOptions(given: QueryOptions | undefined): void {
    this.expectsOptions = false;
    if (this.#state !== "waiting") {
      throw this.#refusal ?? new UsageError(TOO_LATE, { executed: "unknown" });
    }
    if (given === undefined) return;
    this.check((inspector) => inspector.record("options", given));
    this.options = { ...this.options, ...withInherited(given, QUERY_KEYS) };
  }

  /** Throws if a method's argument is invalid. A statement that has not started is not sent then. */
  check(inspect: (inspector: Inspector) => void): void {
    const inspector = new Inspector();
    inspect(inspector);
    if (inspector.problems.length === 0) return;
    const executed = this.#state === "started" ? "unknown" : "no";
    this.#refuse(new OptionError(inspector.problems, { executed }));
  }

  #refuse(error: HoldfastError): never {
    // The caller gets the error, or that of its argument, in place of the promise.
    if (this.#withdraw()) this.#derived?.catch(() => {});
    this.#refusal = error;
    reportRefused(this.owner, error);
    throw error;
  }

  /** Marks a promise that depends on `result`, so that nesting it keeps the statement from running. */
  derived<T>(promise: Promise<T>): OfPending<T> {
    if (this.#isQuiet) promise.catch(() => {});
    this.#derived = promise;
    return marked(this, promise);
  }

  /** The fragment for another statement or a batch. One that cannot be nested fails that statement. */
  nest(promise: Promise<unknown>): SqlFragment {
    promise.catch(() => {});
    if (!this.#withdraw()) return refusing(this.fragment, STARTED, "unknown");
    const isPlain = promise === this.result && this.options === undefined;
    return isPlain
      ? new OwnedFragment(this.fragment, this.owner)
      : refusing(this.fragment, NOT_PLAIN, "no");
  }

  /** `false`: it has started already. */
  #withdraw(): boolean {
    if (this.#state === "started") return false;
    this.#state = "withdrawn";
    this.result.catch(() => {});
    return true;
  }
}

function marked<T>(pending: Pending, promise: Promise<T>): OfPending<T> {
  const statement = Object.setPrototypeOf(promise, METHODS) as OfPending<T>;
  statement[PENDING] = pending;
  return statement;
}

const METHODS: ThisType<OfPending> = {
  // An application may have replaced the global `Promise`.
  __proto__: Reflect.getPrototypeOf((async () => {})()),
  get options() {
    this[PENDING].expectsOptions = true;
    return (given: QueryOptions | undefined): OfPending => {
      this[PENDING].addOptions(given);
      return this;
    };
  },
  validate(schema: RowSchema<Row>): OfPending {
    const pending = this[PENDING];
    pending.check((inspector) => checkSchema(inspector, schema));
    return pending.derived(validated(pending, this, schema));
  },
  one(): Promise<unknown> {
    return this[PENDING].derived(onlyRow(this[PENDING], this, "one"));
  },
  maybeOne(): Promise<unknown> {
    return this[PENDING].derived(onlyRow(this[PENDING], this, "maybeOne"));
  },
  [NEST](): SqlFragment {
    return this[PENDING].nest(this);
  },
};

/** It throws when the statement around it is rendered, so that the error is that statement's rejection. */
function refusing(fragment: SqlFragment, message: string, executed: "no" | "unknown"): SqlFragment {
  return withRewrite(fragment, () => {
    throw new UsageError(message, { executed });
  });
}

const NESTED = "A nested sql`…` has no result of its own. Await the statement around it";
const STARTED =
  "A nested sql`…` has already run alone, and may have changed data; the statement around it was not sent. " +
  'Nest it before the next await, or use lazySql(db) or the tag of import { sql } from "holdfast"';
const NOT_PLAIN =
  "An sql`…` inside another statement or a batch has no options and no rows of its own. Nothing was sent: " +
  "move options(), validate() or one() to the statement around it, or await it first";
const NOT_GIVEN =
  "The argument of options() has awaited or thrown, so the statement was not sent. Compute the options first";
const TOO_LATE =
  "options() came too late: the statement has started without them, or is nested. Call it before the next await";
