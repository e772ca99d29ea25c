/**
 * The types of `holdfast/compat/neon`, under the names that Neon's driver exports.
 *
 * @module
 */

import type { BufferOptions } from "../../../../mod.ts";
import type { ParameterizedQuery, SqlTemplate, UnsafeRawSql } from "./template.ts";

// oxlint-disable typescript/no-explicit-any -- programs rely on columns of the type `any`

/** A value, or a function that is asked for it at each request. */
export type Provided<T> = T | (() => T | Promise<T>);

/** Parsers by type OID, in the format of `pg`. */
export interface CustomTypesConfig {
  /** Returns the parser of a type. */
  getTypeParser(type: number, format?: any): any;
}

/** The options of `sql.query()`. The parts of an address replace those of the connection string. */
export interface HTTPQueryOptions<Arrays extends boolean, Full extends boolean> extends
  Partial<
    Record<
      "connectionString" | "user" | "username" | "password" | "host" | "hostname" | "database",
      Provided<string> | undefined
    >
  > {
  /** Replaces the port of the connection string. */
  port?: Provided<string | number> | undefined;
  /** Whether rows are arrays. @default {false} */
  arrayMode?: Arrays | undefined;
  /** Whether the result is an object with `rows`, `fields`, `rowCount` and `command`. @default {false} */
  fullResults?: Full | undefined;
  /** Is added to the options of `fetch`. A `signal` cancels the call, with its retries. */
  fetchOptions?: Record<string, any> | undefined;
  /** A JWT, with which the statement runs. */
  authToken?: Provided<string> | undefined;
  /** The parsers of one statement. Only `sql.query()` takes them. */
  types?: CustomTypesConfig | undefined;
  /** holdfast's own option: the limits of the wait for a server. With it, a new process waits too. */
  buffer?: BufferOptions | undefined;
  /** Has no effect. */
  disableWarningInBrowsers?: boolean | undefined;
}

/** The options of `neon()` and of `sql.transaction()`. */
export interface HTTPTransactionOptions<Arrays extends boolean, Full extends boolean>
  extends HTTPQueryOptions<Arrays, Full> {
  /** The isolation level of a transaction. */
  isolationLevel?:
    | `Read${"Committed" | "Uncommitted"}`
    | "RepeatableRead"
    | "Serializable"
    | undefined;
  /** Whether a transaction only reads. */
  readOnly?: boolean | undefined;
  /** Whether a serializable transaction that only reads waits until it cannot conflict. */
  deferrable?: boolean | undefined;
}

/** A column of a full result. */
export interface FieldDef
  extends
    Record<`${"table" | "column" | "dataType"}ID` | `dataType${"Size" | "Modifier"}`, number> {
  /** The column's name. */
  name: string;
  /** Always `text`. */
  format: string;
}

/** The rows of a statement. */
export type QueryRows<Arrays extends boolean> = Arrays extends true ? any[][]
  : Record<string, any>[];

/** The result of a statement with `fullResults`. */
export interface FullQueryResults<Arrays extends boolean> {
  /** The rows. */
  rows: QueryRows<Arrays>;
  /** The columns. */
  fields: FieldDef[];
  /** The first word of the server's command tag. */
  command: string;
  /** The number of rows changed or returned. It is `null` for a command without a count. */
  rowCount: number;
  /** The option `arrayMode`. */
  rowAsArray: Arrays;
}

/** What a statement resolves to. */
export type NeonResult<Arrays extends boolean, Full extends boolean> = Full extends true
  ? FullQueryResults<Arrays>
  : QueryRows<Arrays>;

/** A statement in the list of a transaction. */
export interface NeonQueryInTransaction {
  /** Its text and values. */
  readonly queryData: SqlTemplate | ParameterizedQuery;
}

/** With `exactOptionalPropertyTypes`, only this form fits the driver's types, which Drizzle asks for. */
export type Defined<Options> = { [Name in keyof Options]: NonNullable<Options[Name]> };

/** A statement, which runs each time that it is awaited. In another statement it is a fragment. */
export interface NeonQueryPromise<Arrays extends boolean, Full extends boolean, T = any>
  extends Promise<T>, NeonQueryInTransaction {
  /** The options that `sql.query()` was given. */
  readonly opts?: Defined<HTTPQueryOptions<Arrays, Full>> | undefined;
  /** Runs the `queryData` of a statement, or a list of them as a transaction. */
  execute(queryData: any, options?: any): Promise<T>;
}

/** The tag that the function of a transaction receives. */
export interface NeonQueryFunctionInTransaction<Arrays extends boolean, Full extends boolean> {
  /** Makes a statement. Each `${value}` becomes a parameter. */
  (
    strings: TemplateStringsArray,
    ...values: any[]
  ): NeonQueryPromise<Arrays, Full, NeonResult<Arrays, Full>>;
  /** Makes a statement of a text with `$1`, `$2` and so on. */
  query<A extends boolean = Arrays, F extends boolean = Full>(
    text: string,
    values?: any[],
    options?: HTTPQueryOptions<A, F>,
  ): NeonQueryPromise<A, F, NeonResult<A, F>>;
  /** Inserts a text into a template as it is. **Never** pass untrusted input. */
  unsafe(text: string): UnsafeRawSql;
}

/** The tag that `neon()` returns. */
export interface NeonQueryFunction<Arrays extends boolean, Full extends boolean>
  extends NeonQueryFunctionInTransaction<Arrays, Full> {
  /** Runs a list of statements, or the list that a function returns, as one transaction in one request. */
  transaction<A extends boolean = Arrays, F extends boolean = Full>(
    statements:
      | readonly NeonQueryInTransaction[]
      | ((sql: NeonQueryFunctionInTransaction<A, F>) => readonly NeonQueryInTransaction[]),
    options?: HTTPTransactionOptions<A, F>,
  ): Promise<F extends true ? FullQueryResults<A>[] : QueryRows<A>[]>;
}

/** A row of a result. */
export interface QueryResultRow {
  /** By the column's name. */
  [column: string]: any;
}
