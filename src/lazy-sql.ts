/**
 * `lazySql`: the tag of postgres.js and Neon's driver. Its statement is a fragment that is passed to `query()` when it is
 * first awaited.
 *
 * @module
 */

import { UsageError } from "./errors.ts";
import type { Holdfast } from "./holdfast.ts";
import { type Row, withCount } from "./model/result.ts";
import type { ReservedConnection } from "./reserved.ts";
import type { Session } from "./session.ts";
import { inSession } from "./sessions/session-context.ts";
import type { SessionOwner } from "./sessions/state.ts";
import { sql, type SqlTag } from "./statement/sql-tag.ts";
import { type LazyFragment, type SqlFragment, template } from "./statement/tag/fragment.ts";
import { OwnedFragment } from "./statement/tag/owned-fragment.ts";
import type { Transaction } from "./transaction.ts";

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
 * driver. A statement runs in the session in which it was made; if that was none, in the one in which it is awaited.
 *
 * @example
 * ```ts
 * const sql = lazySql(db);
 * const [user] = await sql`select name from users where id = ${1}`;
 * ```
 */
export function lazySql(db: Holdfast | Session | Transaction | ReservedConnection): LazySqlTag {
  if (typeof db !== "object" || db === null || !(isClient(db) || "statementOwner" in db)) {
    throw new UsageError(
      "lazySql() takes a client, a session, a transaction or a reserved connection of holdfast: lazySql(connect(url))",
    );
  }
  const tag = <T>(strings: TemplateStringsArray, ...values: readonly unknown[]): LazyStatement<T> =>
    new Statement<T>(template(strings, ...values), isClient(db) ? db.scoped().get() ?? db : db);
  return Object.assign(tag, sql as Pick<SqlTag, keyof SqlTag>);
}

type Handle = Parameters<typeof lazySql>[0];

/** Not `instanceof`: the client may be of another copy of the package. */
function isClient(handle: Handle): handle is Holdfast {
  return "scoped" in handle;
}

function ownerOf(handle: Handle): SessionOwner {
  return (isClient(handle) ? handle.current() : handle).statementOwner;
}

class Statement<T> extends OwnedFragment implements LazyStatement<T>, LazyFragment {
  /** It is the client only if the statement was made in no session. */
  readonly #handle: Handle;
  /** The current session when it was made. */
  readonly #madeIn: object | undefined;
  #rows: Promise<RowList<T>> | undefined;
  /** Where it ran for those rows. */
  #ranOn: SessionOwner | undefined;

  constructor(text: SqlFragment, handle: Handle) {
    const owner = ownerOf(handle);
    super(text, owner);
    this.#handle = handle;
    this.#madeIn = owner.client.currentSession?.get();
  }

  get [Symbol.toStringTag](): string {
    return "LazyStatement";
  }

  // oxlint-disable-next-line unicorn/no-thenable -- awaiting it is what runs it
  then<A = RowList<T>, B = never>(
    onRows?: ((rows: RowList<T>) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    return this.#result().then(onRows, onError);
  }

  catch<B = never>(
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<RowList<T> | B> {
    return this.#result().catch(onError);
  }

  finally(onSettled?: (() => void) | null): Promise<RowList<T>> {
    return this.#result().finally(onSettled);
  }

  /** A statement that is returned for its rows, and not awaited, would be sent to a visitor as its text and values. */
  toJSON(): never {
    throw new UsageError("An sql`…` of lazySql() is no data. Is an await missing?");
  }

  /** Returned by a transaction's function, it is a part of that transaction, in each of its attempts. */
  startIn(tx: Transaction): Promise<RowList<T>> {
    const owner = tx.statementOwner, connection = this.#ranOn?.connection;
    const hasRunInAnother = connection !== undefined && connection !== owner.connection;
    if (this.#rows === undefined || hasRunInAnother) {
      this.#rows = this.#run(tx);
      return this.#rows;
    }
    return this.#keptFor(owner, this.#rows);
  }

  #result(): Promise<RowList<T>> {
    if (this.#rows === undefined) {
      this.#rows = this.#run(this.#handle);
      return this.#rows;
    }
    if (!isClient(this.#handle)) return this.#rows;
    const { defaults, statementOwner: owner } = this.#handle.current();
    const refusal = owner.client.settings.tenantRefusal?.(defaults);
    return refusal === undefined ? this.#keptFor(owner, this.#rows) : Promise.reject(refusal);
  }

  /** A statement at the top of a module is shared by all requests, and its `rows` are those of the first. */
  #keptFor({ settings }: SessionOwner, rows: Promise<RowList<T>>): Promise<RowList<T>> {
    if (settings === undefined || settings.key === this.#ranOn?.settings?.key) return rows;
    return Promise.reject(
      new UsageError(
        "This sql`…` has already run with another role or other settings, so its rows are not for this session. " +
          "Make a new statement for each use: const notes = () => sql`…`",
      ),
    );
  }

  async #run(handle: Handle): Promise<RowList<T>> {
    const owner = ownerOf(handle);
    this.#ranOn = owner;
    let query = () => handle.query(this);
    // A pinned connection refuses a statement by the settings of the current session (`settingsGuard`).
    if (owner.connection !== undefined && this.#madeIn !== undefined) {
      query = inSession(owner.client, query, this.#madeIn);
    }
    const { rows, rowsAffected } = await query();
    // A copy, because a connector may give several results the same list.
    const counted: unknown = withCount([...rows], rowsAffected > 0 ? rowsAffected : rows.length);
    return counted as RowList<T>; // rows are not validated
  }
}
