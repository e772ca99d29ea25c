/**
 * The types of results.
 *
 * @module
 */

import type { TransformColumn } from "../../../../shared/postgres/types/transform.ts";

// oxlint-disable typescript/no-explicit-any -- programs rely on columns of the type `any`

/** A row: column name → value. */
export type Row = Record<string, any>;
/** The element of a list that may be empty: `` sql<[User?]>`…` ``. */
export type MaybeRow = Row | undefined;
/** A notice of the server, with the fields of a `PostgresError`. */
export type Notice = Record<string, string>;
/** A column of a result. */
export type Column<Name extends string = string> = TransformColumn & {
  readonly name: Name;
  /** In a result of `raw()`: converts the server's text to a value. */
  readonly parser?: ((text: string) => unknown) | undefined;
};
/** The columns of a result. */
export type ColumnList<Name = string> = Column<Name & string>[];

/** The server's session in which a statement ran. */
export interface State {
  /** `I` outside a transaction, `T` inside one, and `E` inside one that has failed. */
  readonly status: string;
  /** The id of the server's process. */
  readonly pid: number;
  /** The key for a request to cancel its statement. */
  readonly secret: number;
}

/** A statement as the server has described it. */
export interface Statement {
  /** The name under which it is prepared, or an empty string. */
  readonly name: string;
  /** Its text. */
  readonly string: string;
  /** The type OID of each parameter. */
  readonly types: number[];
  /** The columns of its result. */
  readonly columns: ColumnList;
}

/** What a result has beside its rows. */
export interface ResultMeta<Count extends number | null = number> {
  /** The number of rows changed or returned. It is `null` for a command without a count. */
  readonly count: Count;
  /** The server's command tag, such as `INSERT`. */
  readonly command: string;
  /** The columns, in their order. */
  readonly columns: Column[];
  /** The statement that ran. */
  readonly statement: Statement;
  /** The session in which it ran. */
  readonly state: State;
}
/** The same as `ResultMeta`. */
export type ResultQueryMeta<Count extends number | null = number, _Name = string> = ResultMeta<
  Count
>;

/** The rows of a statement. */
export type RowList<T extends readonly any[] = Row[]> = T & ResultMeta<T["length"]>;
/** The result of a statement whose rows were passed to a function. */
export type ExecutionResult<_Row = Row> = [] & ResultMeta;
/** The rows `T`, each as a list of its values. */
export type ValueLists<T extends readonly any[]> = T[number][keyof T[number]][][];
/** The result of `values()`. */
export type ValuesRowList<T extends readonly any[] = Row[]> = RowList<ValueLists<T>>;
/** The result of `raw()`. */
export type RawRowList<_T extends readonly any[] = Row[]> = RowList<any[][]>;

/** A message of the tracing channel `postgres:query`. */
export type QueryTrace = Row;
/** A message of the tracing channel `postgres:transaction`. */
export type TransactionTrace = Row;
