/**
 * The promise that the tag `sql` of a client, a session, a transaction or a reserved connection returns. Its statement
 * starts a microtask after the call. Until then it can take options, or become a part of another statement.
 *
 * It is a native promise with a few methods added. Awaiting a thenable or a subclass would cost each statement further
 * microtasks, and its errors their asynchronous stack.
 *
 * @module
 */

import { addFrames } from "./async/caller-stack.ts";
import { checkSchema, onlyRow, type RowSchema, validated } from "./dispatch/row-checks.ts";
import { OptionError, UsageError } from "./errors.ts";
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
   * Gives the statement the options that `query` takes. Call it before the next `await`.
   *
   * @throws a {@link UsageError} if the statement has started already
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

/** Makes the statement, and returns its promise. */
export function startPending(sender: Sender, fragment: SqlFragment): Promise<Result> {
  return new Pending(sender, fragment).result;
}

const PENDING = Symbol("holdfast.statement");

/** The promise of a statement, or of what `validate`, `one` or `maybeOne` make of it. */
type OfPending<T = Result> = Promise<T> & { [PENDING]: Pending };

/** Sends the fragment after the deferred calls, unless it was nested or refused by then. */
class Pending {
  readonly result: OfPending;
  readonly owner: SessionOwner;
  readonly fragment: SqlFragment;
  options: QueryOptions | undefined;
  readonly #isQuiet: boolean;
  #state: "waiting" | "started" | "withdrawn" = "waiting";
  /** Why it was withdrawn, unless it was nested. */
  #refusal: OptionError | undefined;

  constructor(sender: Sender, fragment: SqlFragment) {
    this.owner = sender["~statementOwner"];
    this.fragment = fragment;
    this.#isQuiet = sender["~isQuiet"] === true;
    // Such a statement is refused, and without an `await` no stack would lead to its caller.
    const caller = fragment.values.includes(undefined) ? new Error() : undefined;
    const result = deferCall(this.owner.client, () => this.#start(sender), (error) => {
      if (caller !== undefined) addFrames(error, caller);
      if (this.#isQuiet) this.result.catch(() => {});
    });
    this.result = withMethods(nestable(this, result));
  }

  #start(sender: Sender): Promise<Result> {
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
    if (this.#state !== "waiting") throw new UsageError(TOO_LATE, { executed: "unknown" });
    if (given === undefined) return;
    this.check((inspector) => inspector.record("options", given));
    this.options = { ...this.options, ...withInherited(given, QUERY_KEYS) };
  }

  /** Throws if a method's argument is invalid. A statement that has not started is not sent then. */
  check(inspect: (inspector: Inspector) => void): void {
    const inspector = new Inspector();
    inspect(inspector);
    if (inspector.problems.length === 0) return;
    const executed = this.#withdraw() ? "no" : "unknown";
    this.#refusal = new OptionError(inspector.problems, { executed });
    reportRefused(this.owner, this.#refusal);
    throw this.#refusal;
  }

  /** Marks a promise that depends on `result`, so that nesting it keeps the statement from running. */
  derived<T>(promise: Promise<T>): OfPending<T> {
    if (this.#isQuiet) promise.catch(() => {});
    return nestable(this, promise);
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

/** The methods are shared, so that a statement allocates no function for them. */
function withMethods(promise: OfPending): OfPending {
  const statement = promise as OfPending & Record<string, unknown>;
  statement["options"] = options;
  statement["validate"] = validate;
  statement["one"] = one;
  statement["maybeOne"] = maybeOne;
  return statement;
}

function nestable<T>(pending: Pending, promise: Promise<T>): OfPending<T> {
  const marked = promise as OfPending<T> & { [NEST]: typeof nest };
  marked[PENDING] = pending;
  marked[NEST] = nest;
  return marked;
}

function nest(this: OfPending<unknown>): SqlFragment {
  return this[PENDING].nest(this);
}

function options(this: OfPending, given: QueryOptions | undefined): OfPending {
  this[PENDING].addOptions(given);
  return this;
}

function validate(this: OfPending, schema: RowSchema<Row>): OfPending {
  const pending = this[PENDING];
  pending.check((inspector) => checkSchema(inspector, schema));
  return withMethods(pending.derived(validated(pending, this, schema)));
}

function one(this: OfPending): Promise<unknown> {
  return this[PENDING].derived(onlyRow(this[PENDING], this, "one"));
}

function maybeOne(this: OfPending): Promise<unknown> {
  return this[PENDING].derived(onlyRow(this[PENDING], this, "maybeOne"));
}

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
const TOO_LATE =
  "options() came too late: the statement has started without them, or is nested. Call it before the next await";
