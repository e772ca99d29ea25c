/**
 * `lazySql`: the tag of postgres.js and Neon's driver. Its statement is a fragment that is passed to `query()` when it is
 * first awaited.
 *
 * @module
 */

import { UsageError } from "./errors.ts";
import { refuseOptions } from "./ports/inspector.ts";
import type { Holdfast } from "./holdfast.ts";
import { type Row, withCount } from "./model/result.ts";
import { hasTenantOf, tenantNames } from "./model/session-settings.ts";
import type { Sql } from "./options/statement.ts";
import type { ReservedConnection } from "./reserved.ts";
import type { Session } from "./session.ts";
import { reportRefused } from "./sessions/deferred-call.ts";
import { inSession } from "./sessions/session-context.ts";
import type { SessionOwner } from "./sessions/state.ts";
import { isPureRead } from "./statement/classify.ts";
import { mayReturnRows } from "./statement/returns-rows.ts";
import { planFor } from "./statement/statement-cache.ts";
import { sql, type SqlTag } from "./statement/sql-tag.ts";
import { type LazyFragment, render, type SqlFragment, template } from "./statement/tag/fragment.ts";
import { OwnedFragment } from "./statement/tag/owned-fragment.ts";
import { NothingToWrite } from "./statement/tag/rows.ts";
import type { Queryable, Transaction } from "./transaction.ts";

/** The rows of a statement of `lazySql`. `T` is the type of the list, as in postgres.js. */
export type RowList<T = Row[]> = T & {
  /** The number of rows that the statement changed, or else returned. It is not enumerable. */
  readonly count: number;
};

/**
 * A statement of `lazySql`. It runs at the first `await`, `then`, `catch` or `finally`, and keeps its result. In another
 * statement or a batch it is a fragment, before and after that.
 */
export interface LazyStatement<T = Row[]> extends Promise<RowList<T>>, SqlFragment {}

/** The tag that `lazySql` returns, with the helper functions of `sql`. */
export interface LazySqlTag extends Pick<SqlTag, keyof SqlTag> {
  /** Makes a statement. Each `${value}` becomes a parameter, and each nested fragment a part of the SQL text. */
  <T extends readonly (object | undefined)[] = Row[]>(
    strings: TemplateStringsArray,
    ...values: readonly unknown[]
  ): LazyStatement<T>;
  /** The same with the type of a row, as `db.sql` takes it. */
  <R = Row>(strings: TemplateStringsArray, ...values: readonly unknown[]): LazyStatement<R[]>;
}

/**
 * Returns a tag whose statements run only when they are awaited, and resolve to their rows, as in postgres.js and Neon's
 * driver. A client's statement runs for the tenant who awaits it, and otherwise in the session in which it was made.
 *
 * @example
 * ```ts
 * const sql = lazySql(db);
 * const [user] = await sql`select name from users where id = ${1}`;
 * ```
 */
export function lazySql(on: Queryable): LazySqlTag {
  const db = on as Handle; // checked here
  if (typeof db !== "object" || db === null || !(isClient(db) || "~statementOwner" in db)) {
    throw new UsageError(
      "lazySql() takes a client, a session, a transaction or a reserved connection of holdfast: lazySql(connect(url))",
    );
  }
  refuseOptions(
    arguments[1],
    "none. Give them to connect(), or pass a session: lazySql(db.session(options))",
  );
  const tag = <T>(strings: TemplateStringsArray, ...values: readonly unknown[]): LazyStatement<T> =>
    new Statement(template(strings, ...values), db, countedRows<T>);
  return Object.assign(tag, sql as Pick<SqlTag, keyof SqlTag>, reportingHelpers(ownerOf(db)));
}

/** These helpers refuse a value before its statement exists. That has to fail the tag's transaction too, unless no write is lost. */
function reportingHelpers(owner: SessionOwner): object | undefined {
  if (!owner.onRefused) return undefined;
  const reporting =
    <Args extends unknown[]>(helper: (...args: Args) => SqlFragment) =>
    (...args: Args): SqlFragment => {
      try {
        return helper(...args);
      } catch (error) {
        if (!(error instanceof NothingToWrite)) reportRefused(owner, error);
        throw error;
      }
    };
  return {
    insert: reporting(sql.insert),
    update: reporting(sql.update),
    in: reporting(sql.in),
    notIn: reporting(sql.notIn),
  };
}

/** What a statement is made on. */
export type Handle = Holdfast | Session | Transaction | ReservedConnection;

/** Runs a statement where the rules for tenants have placed it. */
type Send<T> = (handle: Handle, statement: Sql, params?: readonly unknown[]) => Promise<T>;

/** A statement as those of `lazySql`, with the result that `send` gives it. For the entries that stand in for a driver. */
export function lazyStatement<T>(
  text: SqlFragment,
  db: Handle,
  send: Send<T>,
): Promise<T> & SqlFragment {
  return new Statement(text, db, send);
}

async function countedRows<T>(
  handle: Handle,
  statement: Sql,
  params?: readonly unknown[],
): Promise<RowList<T>> {
  const { rows, rowsAffected } = await handle.query(statement, params);
  // A copy, because a connector may give several results the same list.
  const counted: unknown = withCount([...rows], rowsAffected > 0 ? rowsAffected : rows.length);
  return counted as RowList<T>; // rows are not validated
}

/** Not `instanceof`: the client may be of another copy of the package. */
function isClient(handle: Handle): handle is Holdfast {
  return "~scoped" in handle;
}

function ownerOf(handle: Handle): SessionOwner {
  return (isClient(handle) ? handle["~current"]() : handle)["~statementOwner"];
}

class Statement<T> extends OwnedFragment implements Promise<T>, LazyFragment {
  /** It is the client only if the statement was made in no session. */
  readonly #handle: Handle;
  /** The current session when it was made. */
  readonly #madeIn: Session | undefined;
  readonly #maker: SessionOwner;
  readonly #send: Send<T>;
  /** Whether the application has said as whom it runs: by the argument of `lazySql`, or by `withoutTenant`. */
  readonly #isBound: boolean;
  #first: { readonly owner: SessionOwner; readonly rows: Promise<T> } | undefined;
  /** The results for other tenants, each for as long as its session or transaction exists. */
  #reruns: WeakMap<object, Promise<T>> | undefined;

  constructor(text: SqlFragment, db: Handle, send: Send<T>) {
    const maker = ownerOf(db);
    super(text, maker);
    this.#send = send;
    this.#maker = maker;
    this.#madeIn = maker.client.currentSession?.get() as Session | undefined;
    this.#handle = isClient(db) ? this.#madeIn ?? db : db;
    this.#isBound = !isClient(db) || maker.withoutTenant;
  }

  get [Symbol.toStringTag](): string {
    return "LazyStatement";
  }

  // oxlint-disable-next-line unicorn/no-thenable -- awaiting it is what runs it
  then<A = T, B = never>(
    onRows?: ((rows: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    return this.#result().then(onRows, onError);
  }

  catch<B = never>(
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<T | B> {
    return this.#result().catch(onError);
  }

  finally(onSettled?: (() => void) | null): Promise<T> {
    return this.#result().finally(onSettled);
  }

  /** A statement that is returned for its rows, and not awaited, would be sent to a visitor as its text and values. */
  toJSON(): never {
    throw new UsageError("An sql`…` of lazySql() is no data. Is an await missing?");
  }

  /** Returned by a transaction's function, it is a part of that transaction, in each of its attempts. */
  startIn(tx: Transaction): Promise<T> {
    const connection = this.#first?.owner.connection;
    if (connection !== undefined && connection !== ownerOf(tx).connection) this.#first = undefined;
    return this.#rowsFor(tx, tx);
  }

  #result(): Promise<T> {
    const handle = this.#handle, maker = this.#maker, first = this.#first;
    // A transaction that has returned the statement may have run it for another tenant.
    const hasOwnRows = !first || hasTenantOf(maker.settings, first.owner.settings);
    const current = maker.client.currentSession?.get() as Session | undefined;
    const caller = this.#isBound && hasOwnRows ? handle : current ?? handle;
    if (first && isClient(handle)) {
      const refusal = maker.client.settings.tenantRefusal?.(
        handle["~current"]()["~defaults"],
      );
      if (refusal !== undefined) return Promise.reject(refusal);
    }
    if (caller !== handle && !isClient(handle) && this.#staysWithMaker(ownerOf(caller))) {
      return first?.rows ?? this.#rowsFor(handle, handle);
    }
    const addsTenant = !hasTenantOf(maker.settings, ownerOf(caller).settings);
    return this.#rowsFor(caller, addsTenant ? caller : handle);
  }

  /**
   * Whether another tenant awaits a statement without rows, which has none to protect, and runs once where it was made.
   * Not if it has yet to run, and that session lacks the caller's role or another of its settings.
   */
  #staysWithMaker(caller: SessionOwner): boolean {
    const maker = this.#maker, first = this.#first;
    if (first ? mayShare(first.owner, caller) : this.#mayStartFor(caller)) return false;
    if (!first && tenantNames(caller).some((name) => !tenantNames(maker).includes(name))) {
      return false;
    }
    return !mayReturnRows(this.#text, maker.client.dialect);
  }

  /** Whether its first run may be for that caller. */
  #mayStartFor(caller: SessionOwner): boolean {
    return hasTenantOf(caller.settings, this.#maker.settings) || mayShare(this.#maker, caller);
  }

  /** @param place where it runs if it has not run yet, and the caller is no other tenant */
  #rowsFor(caller: Handle, place: Handle): Promise<T> {
    const owner = ownerOf(caller);
    if (!this.#first && this.#mayStartFor(owner)) {
      this.#first = { owner: ownerOf(place), rows: this.#run(place) };
    }
    const first = this.#first;
    if (first && mayShare(first.owner, owner) && !this.#wantsRowsOfLogin(first.owner, owner)) {
      return first.rows;
    }
    const key = owner.connection ?? owner.settings ?? owner;
    this.#reruns ??= new WeakMap();
    const rows = this.#reruns.get(key) ?? this.#runAgain(caller);
    this.#reruns.set(key, rows);
    return rows;
  }

  /** Whether the rows are a tenant's only because it came first, and an unrelated caller has asked for those of the login. */
  #wantsRowsOfLogin(reader: SessionOwner, caller: SessionOwner): boolean {
    return caller.withoutTenant && caller.exemption !== reader.exemption &&
      !hasTenantOf(caller.settings, reader.settings) && tenantNames(this.#maker).length === 0 &&
      this.#mayRunAgain;
  }

  get #mayRunAgain(): boolean {
    const { plans, dialect } = this.#maker.client;
    return !this.#isBound && isPureRead(planFor(plans, this.#text, dialect).classification);
  }

  get #text(): string {
    return render(this, this.#maker.client.dialect, this.#first?.owner ?? this.#maker).text;
  }

  async #runAgain(caller: Handle): Promise<T> {
    if (!this.#mayRunAgain) {
      throw new UsageError(
        "This sql`…` was made or has run with another role or other settings, so its result is not for this session. " +
          "Make a new statement for each use: const notes = () => sql`…`",
      );
    }
    return await this.#run(caller);
  }

  async #run(handle: Handle): Promise<T> {
    const owner = ownerOf(handle), maker = this.#maker;
    let query = () => this.#send(handle, this);
    if (this.#leavesSessionFor(owner)) {
      // The statements that are nested in it leave that session too.
      const { text, params } = render(this, maker.client.dialect, maker);
      query = () => this.#send(handle, text, params);
    } else if (owner.connection !== undefined && this.#madeIn !== undefined) {
      // A pinned connection refuses a statement by the settings of the current session (`settingsGuard`).
      query = inSession(owner.client, query, this.#madeIn);
    }
    return await query();
  }

  /** Whether it runs for another tenant than that of the session in which it was made, without that session's settings. */
  #leavesSessionFor(owner: SessionOwner): boolean {
    const maker = this.#maker;
    return !this.#isBound && maker.settings !== undefined && owner.client === maker.client &&
      !mayShare(maker, owner);
  }
}

/**
 * Whether `caller` may get the rows that were read for `reader`. The code around a tenant's `withSession` may, although it
 * lacks the tenant: to run the statement for that code would give it the rights of the login. Another request may not,
 * nor may an unrelated session with only the same role.
 */
function mayShare(reader: SessionOwner, caller: SessionOwner): boolean {
  if (!hasTenantOf(reader.settings, caller.settings)) return false;
  if (hasTenantOf(caller.settings, reader.settings)) return true;
  if (tenantNames(caller).length > 0 && caller.outermost !== reader.outermost) return false;
  const isOtherRequest = reader.request !== undefined && caller.request !== undefined &&
    reader.request !== caller.request;
  return !isOtherRequest || caller.withoutTenant;
}
