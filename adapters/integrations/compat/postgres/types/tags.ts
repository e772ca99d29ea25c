/**
 * The types of the tags.
 *
 * @module
 */

import type { PostgresError } from "../errors.ts";
import type { Member, Whole } from "./fit.ts";
import type { ConnectionParameters, NoTypes, ParsedOptions, TagOptions } from "./options.ts";
import type {
  Leasing,
  ListenRequest,
  PendingBatch,
  PendingQuery,
  PendingRequest,
  UnsafeQueryOptions,
} from "./queries.ts";
import type { Row } from "./results.ts";
import type {
  ArrayParameter,
  Helper,
  JSONValue,
  Parameter,
  ParameterOrFragment,
  ParameterOrJSON,
} from "./values.ts";

// oxlint-disable typescript/no-explicit-any -- programs rely on columns of the type `any`

/** The result of a transaction's function. The statements of a list are awaited. */
export type Committed<T> = T extends readonly unknown[]
  ? { -readonly [At in keyof T]: Awaited<T[At]> }
  : T;

/** What the tags of a client, a transaction and a reserved connection have in common. */
export type ISql<Types extends Record<string, unknown> = NoTypes> = ISqlMembers<Types> & Whole;
/** The tag that `postgres()` returns. */
export type Sql<Types extends Record<string, unknown> = NoTypes> = SqlMembers<Types> & Whole;
/**
 * The tag of a transaction. It can be passed for a `Sql`, as before postgres.js 3.4.8, but has only `begin()`, the
 * members of `ISql` and its own. Its `begin()` makes a savepoint, and returns a plain promise.
 */
export type TransactionSql<Types extends Record<string, unknown> = NoTypes> =
  & TransactionSqlMembers<Types>
  & Whole;
/** The tag of a reserved connection. As in postgres.js, it has only the members of `ISql` and its own. */
export type ReservedSql<Types extends Record<string, unknown> = NoTypes> =
  & ReservedSqlMembers<Types>
  & Whole;

/** The counts of a tag's connections, and of the calls that wait for one. */
export type PoolStats = Readonly<
  Record<"connections" | "opening" | "idle" | "leased" | "waiting", number>
>;

/** The function `sql.typed()`, with a method for each of the option `types`. */
export type Typed<Types> =
  & (<T>(value: T, type: number | string) => Parameter<T>)
  & { [Name in keyof Types]: (value: Types[Name]) => Parameter };

/** The members of {@link ISql}. */
export interface ISqlMembers<Types extends Record<string, unknown> = NoTypes> {
  /** No call can use this signature. It fits each of those of postgres.js. */
  (this: never, ...given: any[]): never;
  /** Makes a statement. Each `${value}` becomes a parameter, and each nested statement a part of the text. */
  <T extends readonly (object | undefined)[] = Row[]>(
    strings: TemplateStringsArray,
    ...values: readonly ParameterOrFragment[]
  ): PendingQuery<T>;
  /** Stands for names, or for the values of `insert`, `update`, `in` or `values`. **List the columns of untrusted input.** */
  <First extends string | object, Rest extends readonly (PropertyKey | readonly PropertyKey[])[]>(
    first: First & (First extends TemplateStringsArray ? never : unknown),
    ...columns: Rest
  ): Helper<First, Rest>;
  /** Makes a statement of a text. Without values, the text may have several. **Never** pass untrusted input. */
  unsafe: Member<this, {
    /** Without values. */
    <T extends readonly any[] = (Row & Iterable<Row>)[]>(
      text: string,
      options: UnsafeQueryOptions,
    ): PendingQuery<T>;
    /** With a value for each placeholder. */
    <T extends readonly any[] = (Row & Iterable<Row>)[]>(
      text: string,
      values?: readonly ParameterOrJSON[],
      options?: UnsafeQueryOptions,
    ): PendingQuery<T>;
  }>;
  /** As `unsafe`, with the text of a file. */
  file: Member<
    this,
    <T extends readonly any[] = Row[]>(
      path: string | URL,
      values?: readonly ParameterOrJSON[] | { cache?: boolean },
      options?: { cache?: boolean },
    ) => PendingQuery<T>
  >;
  /** Stands for a qualified name. Each part is quoted as it is, also one with a dot. */
  identifier: Member<this, (first: string, ...others: string[]) => Helper<string, []>>;
  /** Sends statements together, and resolves to their results. Outside a transaction they form one. */
  batch: Member<
    this,
    <T extends readonly Pick<PendingQuery, "describe">[] | []>(
      queries: T,
    ) => PendingBatch<Committed<T>>
  >;
  /** Sends a value as `jsonb`. */
  json: Member<this, (value: JSONValue) => Parameter>;
  /** Sends a list as an array of the type `element`. By default that follows from its first value. */
  array: Member<this, <T extends readonly any[]>(list: T, element?: number) => ArrayParameter<T>>;
  /** Sends a value as the type with an OID or a name, or as one of the option `types`. */
  typed: Member<this, Typed<Types>>;
  /** The same as `typed`. */
  types: Member<this, Typed<Types>>;
  /** Sends a notification. */
  notify: Member<this, (channel: string, payload: string) => PendingRequest>;
}

/** The members of {@link Sql}. `subscribe()` and `largeObject()` are left out. */
export interface SqlMembers<Types extends Record<string, unknown> = NoTypes>
  extends ISqlMembers<Types>, Record<"subscribe" | "largeObject", never> {
  /** Runs `work` in a transaction, which is committed unless `work` or one of its statements fails. */
  begin: Member<this, {
    /** In the default mode. */
    <T>(work: (sql: TransactionSql<Types>) => T | Promise<T>): Leasing<Committed<T>>;
    /** With the words of `BEGIN`, such as `isolation level serializable`. */
    <T>(
      mode: string,
      work: (sql: TransactionSql<Types>) => T | Promise<T>,
    ): Leasing<Committed<T>>;
  }>;
  /** Takes a connection until its `release()`. */
  reserve: Member<this, () => Leasing<ReservedSql<Types>>>;
  /** Calls `listener` for each notification of a channel, and `onListen` after each subscription, also after a reconnect. `onError` gets the error of a reconnect that fails. */
  listen: Member<
    this,
    (
      channel: string,
      listener: (payload: string) => void,
      onListen?: () => void,
      onError?: (error: Error) => void,
    ) => ListenRequest
  >;
  /** Refuses new statements, and closes the connections once the running ones have ended, or after `timeout` seconds. */
  end(options?: { timeout?: number | undefined }): Promise<void>;
  /** Calls `end()`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
  /** Closes each connection once its statements have ended. Later statements open new ones. */
  close(): Promise<void>;
  /** The settings that the server has last reported, such as `server_version`. */
  readonly parameters: Member<this, ConnectionParameters>;
  /** Its options. */
  readonly options: Member<this, ParsedOptions & TagOptions>;
  /** The counts of its connections and of the calls that wait for one, as in postgres.js 4. */
  readonly stats: PoolStats;
  /** Ends a cursor if its function returns it. */
  readonly CLOSE: object;
  /** The same as `CLOSE`. */
  readonly END: object;
  /** The class of the server's errors. */
  readonly PostgresError: Member<this, typeof PostgresError>;
}

/** The members of {@link TransactionSql}. */
export interface TransactionSqlMembers<Types extends Record<string, unknown> = NoTypes>
  extends SqlMembers<Types> {
  /** Runs `work` in a savepoint. If it fails, only its own changes are rolled back. */
  savepoint: Member<this, {
    /** Without a name. */
    <T>(work: (sql: TransactionSql<Types>) => T | Promise<T>): Promise<Committed<T>>;
    /** The name has no effect. */
    <T>(
      name: string,
      work: (sql: TransactionSql<Types>) => T | Promise<T>,
    ): Promise<Committed<T>>;
  }>;
  /** Makes the transaction end with `prepare transaction` under this name, in place of `commit`. */
  prepare: Member<this, (name: string) => string>;
  /** Rolls back the transaction, or this savepoint, now. Its later statements fail with `TRANSACTION_ROLLED_BACK`. */
  rollback(): Promise<void>;
  /** Cancels each of its statements that has not ended. */
  cancel(): Promise<void>;
}

/** The members of {@link ReservedSql}. */
export interface ReservedSqlMembers<Types extends Record<string, unknown> = NoTypes>
  extends SqlMembers<Types> {
  /** Returns the connection to the pool. */
  release(): void;
  /** Cancels each of its statements that has not ended. */
  cancel(): Promise<void>;
  /** Calls `release()`, for `using`. */
  [Symbol.dispose](): void;
  /** Calls `release()`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}
