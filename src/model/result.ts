/**
 * The result of a statement.
 *
 * @module
 */

/** Where a column of a result is from, and how its type is stored, as PostgreSQL reports it. */
export interface ColumnOrigin {
  /** The OID of the column's table; 0 if the column is not from a table. */
  readonly table: number;
  /** The column's number in its table, from 1; 0 if the column is not from a table. */
  readonly column: number;
  /** The size of the type in bytes; negative: it varies. */
  readonly size: number;
  /** The type's modifier, such as the length of a `varchar`; -1: it has none. */
  readonly modifier: number;
}

/** A column of a result. */
export interface Field {
  /** The column's name or alias. */
  readonly name: string;
  /** The database's number for the column's type (PostgreSQL: the OID). */
  readonly type: number;
  /** Marks a binary column on MySQL, where binary and text columns share a type number. */
  readonly bytes?: true;
  /** The column's source table and type details, if the database reports them. `JSON.stringify` omits this field. */
  readonly origin?: ColumnOrigin;
  /** @internal For a column of dates: rewrites a raw text in the `DateStyle` ISO. */
  readonly isoText?: (text: string) => string;
  /** @internal From holdfast's own driver: how it reads the column's texts, and for an array the type of the elements. */
  readonly decoding?: () => {
    readonly parse: ((text: string) => unknown) | undefined;
    readonly element?: number | undefined;
    readonly delimiter?: string | undefined;
  };
  /** @internal For a raw column of `holdfast/scripted`: the value for which a text stands. */
  readonly scriptedValue?: (text: string) => unknown;
  /** @internal For MySQL's bigints, decimals and times, in rows as arrays: a row's text before the connector's `cast`. */
  readonly uncast?: (row: number) => string | null;
}

/** A row: column name → value. */
export type Row = Record<string, unknown>;

/** Gives the rows of `lazySql` their `count`. It is not enumerable, so that the list equals a plain one. */
export function withCount<R>(rows: R[], count: number): R[] {
  return Object.defineProperty(rows, "count", { value: count });
}

/** The `count` that `withCount` has given to a list, if any. That of postgres.js's own results is writable. */
export function countOf(list: readonly unknown[]): number | undefined {
  const count = Object.getOwnPropertyDescriptor(list, "count");
  const isOurs = count?.writable === false && count.enumerable === false;
  return isOurs ? Number(count.value) : undefined;
}

/** Whether a row is an object, or an array of its values in the order of `fields`. */
export type RowMode = "object" | "array";

/** @internal Which texts of a raw row a connector may replace by `pg`'s values. No such value is a string. */
export type MayDecode = "all" | "exceptDates";

/** A row of a `raw` result: the texts as the database wrote them, `null` for NULL, in the order of `fields`. */
export type RawRow = readonly (string | null)[];

/** How a caller's values differ from a connector's own: those of the HTTP API, or of `holdfast/compat/postgres`. */
export interface ValueFormat {
  /** By which a pool object finds a format of the HTTP API. */
  readonly name?: "json" | "typed";
  /** Replaces parameters before their types are known. */
  readonly prepare?: (text: string, params: readonly unknown[]) => readonly unknown[];
  /** A parameter's text for its type. For a domain that is the base type, and `declared` its own. A `timestamp` is in `timeZone`. `undefined` leaves it to the connector. */
  readonly encode: (
    value: unknown,
    type: number,
    declared?: number,
    timeZone?: string,
  ) => string | undefined;
  /** Whether `encode` leaves the statement's strings for JSON as they are, in place of quoting them. */
  readonly keepsJsonTexts?: boolean;
  /** Replaces the fields of a result whose `timestamp`s are in the zone with this name. */
  readonly describe?: (fields: readonly Field[], timeZone: string) => readonly Field[];
  /** Restores in a decoded row what its values have lost of the database's texts. */
  readonly correct?: (row: Row, fields: readonly Field[], textAt: (i: number) => unknown) => Row;
}

/** A notice (warning) that the server sent with its answer. */
export interface ServerWarning {
  /** The SQLSTATE. */
  readonly code: string;
  /** The server's text. */
  readonly message: string;
  /** The function in the server's source that sent it. Unlike the message, it is never translated. */
  readonly routine?: string;
}

/** A connection's answer, before holdfast adds the endpoint and the attempts. */
export interface Answer<R = Row> {
  /** The rows; empty for a command that returns none. */
  readonly rows: R[];
  /** The result's columns; empty for a command without columns. */
  readonly fields: readonly Field[];
  /**
   * The number of rows inserted, updated, deleted, merged, copied, put into a new table (`CREATE TABLE AS`) or
   * skipped by a cursor (`MOVE`). 0 for a read.
   */
  readonly rowsAffected: number;
  /** The generated key, if the database reports one (MySQL; on PostgreSQL use `RETURNING id`). */
  readonly lastInsertId?: string | number | bigint;
  /** The server's command tag: `SELECT`, `INSERT`, `COMMIT`, `ROLLBACK` … */
  readonly command?: string;
  /** A notice that changes what success means, such as that no synchronous replica confirmed the commit. */
  readonly warning?: ServerWarning;
}

/** The fields of every result. */
export interface ResultFields<R = Row> {
  /** The returned rows: objects keyed by column name, or arrays with `raw` or `rowMode: "array"`. */
  readonly rows: R[];
  /** The returned columns, in order. */
  readonly fields: readonly Field[];
  /**
   * The number of rows inserted, updated, deleted, merged, copied, stored by `CREATE TABLE AS` or skipped by `MOVE`. It
   * is 0 for a `SELECT`: use `rows.length`.
   */
  readonly rowsAffected: number;
  /**
   * MySQL: the generated `AUTO_INCREMENT` value. PostgreSQL: the `id` of the last row of an `INSERT … RETURNING id`, if
   * rows are objects. Otherwise absent.
   */
  readonly lastInsertId?: string | number | bigint;
  /**
   * The server's command tag, such as `SELECT`, `INSERT` or `CREATE TABLE`. MySQL has none: there it is `SELECT`,
   * `INSERT`, `UPDATE` or `DELETE` by the text, and absent for other statements.
   */
  readonly command?: string;
  /** The id of the endpoint that ran the statement. */
  readonly servedBy: string;
  /** The number of attempts, the successful one included. */
  readonly attempts: number;
  /** The time from the call to its result, including all waits and retries. */
  readonly elapsedMs: number;
  /** The write was committed by an earlier attempt or call: its token was found, and this is the stored result. */
  readonly recovered?: true;
}

/** The result of a statement that returned columns (even when it returned no row). */
export interface RowsResult<R = Row> extends ResultFields<R> {
  readonly kind: "rows";
}

/** The result of a statement that returned no columns: `rows` and `fields` are empty. */
export interface CommandResult<R = Row> extends ResultFields<R> {
  readonly kind: "command";
}

/** The result of a statement. `kind` is `"rows"` if the statement returned columns, and `"command"` otherwise. */
export type Result<R = Row> = RowsResult<R> | CommandResult<R>;
