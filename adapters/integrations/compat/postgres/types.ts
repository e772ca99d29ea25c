/**
 * The types of `holdfast/compat/postgres`, under the names that postgres.js exports. They accept more values than those do.
 *
 * @module
 */

import type { BufferOptions } from "../../../../mod.ts";
import type { CustomType } from "../../../shared/postgres/types/type-map.ts";
import type {
  TransformColumn,
  TransformFunctions,
} from "../../../shared/postgres/types/transform.ts";
import type { PostgresError } from "./errors.ts";

// oxlint-disable typescript/no-explicit-any -- programs rely on columns of the type `any`

/** A row: column name → value. */
export type Row = Record<string, any>;
/** The element of a list that may be empty: `` sql<[User?]>`…` ``. */
export type MaybeRow = Row | undefined;
/** A notice of the server, with the fields of a `PostgresError`. */
export type Notice = Record<string, string>;
/** The settings of each login, such as `application_name`. */
export type ConnectionParameters = Record<string, string | number | boolean>;
/** A column of a result. */
export type Column<Name extends string = string> = TransformColumn & { readonly name: Name };
/** A value that needs no serializer. */
export type Serializable = string | number | boolean | Date | Uint8Array | null;
/** A parameter: anything but `undefined`. */
export type SerializableParameter<T = never> = T | NonNullable<unknown> | null;
/** A value of a template. */
export type ParameterOrFragment<T = never> = SerializableParameter<T>;
/** A value of `sql.unsafe()`. */
export type ParameterOrJSON<T = never> = SerializableParameter<T>;
/** A value of `sql.json()`. */
export type JSONValue = SerializableParameter;

/** A parser and a serializer for the type OIDs `from` and `to`. */
export interface PostgresType<T = any> extends CustomType {
  /** Converts a parameter to the type's text. */
  readonly serialize: (value: T) => unknown;
  /** Converts the server's text to a value. */
  readonly parse: (text: any) => T;
}
/** The option `types`. */
export type CustomTypes = Record<string, PostgresType>;
/** No custom types. */
export type NoTypes = Record<never, never>;
/** The values of each custom type. */
export type ValuesOf<T extends CustomTypes> = string extends keyof T ? NoTypes
  : { [Name in keyof T]: ReturnType<T[Name]["parse"]> };

/** Makes each option optional, and lets it be `undefined`. */
export type Optional<T> = { [Name in keyof T]?: T[Name] | undefined };

/** The options of postgres.js. Durations are in seconds. With a holdfast client only `transform` and `debug` apply. */
export type Options<T extends CustomTypes = CustomTypes> = Optional<
  & Record<
    "host" | "hostname" | "path" | "database" | "db" | "user" | "username" | "publications",
    string
  >
  & Record<"password" | "pass", string | (() => string | Promise<string>)>
  & Record<
    "port" | "max" | "max_pipeline" | "connect_timeout" | "query_timeout" | "queue_timeout",
    number
  >
  & Record<"idle_timeout" | "timeout" | "max_lifetime" | "keep_alive", number | null>
  & Record<"prepare" | "no_prepare" | "fetch_types", boolean>
  & {
    ssl: boolean | "require" | "allow" | "prefer" | "verify-full" | object;
    sslnegotiation: "direct" | null;
    channel_binding: "disable" | "prefer" | "require";
    /** The methods of a login that the server may ask for, as in libpq: `"scram-sha-256"`, `"!password,!md5"`. */
    require_auth: string | null;
    /** Parameters have the types of their values, as in postgres.js 3. */
    infer: true;
    target_session_attrs: "read-write" | "read-only" | "primary" | "standby" | "prefer-standby";
    backoff: boolean | ((attempt: number) => number);
    connection: Optional<ConnectionParameters>;
    /** holdfast's own option: the time zone of a `Date` in a `timestamp` or `date` column. */
    timestamp: "utc" | "local";
    /** holdfast's own option: the server's address behind a pooler, for `sql.listen()`. */
    directUrl: string;
    /** holdfast's own option: the limits of the wait for a server. With it, a new process waits too. */
    buffer: BufferOptions;
    types: T;
    transform: TransformFunctions;
    onnotice: (notice: Notice) => void;
    debug: boolean | ((connection: number, text: string, values: any[], types: any[]) => void);
  }
>;

/** The options, merged with the URL and the environment. With a holdfast client the address is missing. */
export type ParsedOptions =
  & Omit<Options, "host" | "port">
  & { host: string[]; port: number[]; database: string; user: string; max: number };

/** What `sql.options` has beside the given options. The types are those that postgres.js declares, also where one is unset. */
export interface TagOptions
  extends
    Record<"path" | "pass" | "idle_timeout" | "types" | "onparameter" | "onclose", any>,
    WithValues<
      | "ssl"
      | "connect_timeout"
      | "prepare"
      | "fetch_types"
      | "publications"
      | "backoff"
      | "onnotice"
      | "debug"
    > {
  /** In seconds. */
  max_lifetime: number | null;
  /** In seconds. */
  keep_alive: number | null;
  /** The kind of server that a login accepts. */
  target_session_attrs: Options["target_session_attrs"];
  /** The settings of each login. */
  connection: any;
  /** The option `transform`, with each function under `from` or `to`. */
  transform: any;
  /** By type OID. Set one to read that type in another way, as Drizzle does. */
  parsers: Record<number, (text: any) => unknown>;
  /** By type OID. Set one to write that type in another way. It has to return a string. */
  serializers: Record<number, (value: any) => unknown>;
}

/** These options, with a value. */
export type WithValues<Names extends keyof Options> = {
  [Name in Names]-?: NonNullable<Options[Name]>;
};

/**
 * A signature that no call can use. With it a member fits its type in postgres.js 3, whose results have private brands. So
 * the tag can be passed to a library that asks for the `Sql` of postgres.js.
 */
export type AsInPostgresJs = (this: never, ...given: any[]) => never;

/** A value with its type, as from `sql.json()`. */
export interface Parameter<T = any> {
  /** The value. */
  readonly value: T;
  /** The OID of its type; 0: the server infers it. */
  readonly type: number;
}
/** The result of `sql.array()`. */
export type ArrayParameter<T extends readonly any[] = readonly any[]> = Parameter<T>;

/** The result of `sql(…)`. The keyword before it decides what it stands for. */
export interface Helper<First = any, Rest extends readonly any[] = readonly any[]> {
  /** Names, values or rows. */
  readonly first: First;
  /** The columns to take. */
  readonly rest: Rest;
}

/** What a result has beside its rows. */
export interface ResultMeta<Count extends number | null = number> {
  /** The number of rows changed or returned. It is `null` for a command without a count. */
  readonly count: Count;
  /** The server's command tag, such as `INSERT`. */
  readonly command: string;
  /** The columns, in their order. */
  readonly columns: Column[];
}
/** The rows of a statement. */
export type RowList<T extends readonly any[] = Row[]> = T & ResultMeta<T["length"]>;

/** A statement. It runs when it is first awaited, and keeps its result. In another statement it is a fragment. */
export interface PendingQuery<T extends readonly any[] = Row[]> extends Promise<RowList<T>> {
  /** Starts it without awaiting it. */
  execute(): this;
  /** Is left out. Use `statement_timeout`, or a session's `signal`. */
  readonly cancel: never;
  /** Allows several statements, without parameters. */
  simple(): this;
  /** Returns each row as a list of its values. */
  values(): PendingQuery<T[number][keyof T[number]][][]>;
  /** Returns each row as a list of the server's texts, as bytes. */
  raw(): PendingQuery<any[][]>;
  /** Starts it, and passes each row to `visit`. */
  forEach(
    visit: (row: NonNullable<T[number]>, result: RowList<[]>) => void,
  ): Promise<RowList<never[]>>;
  /** Yields the rows in lists of `size`, by default 1. */
  cursor(size?: number): AsyncIterable<NonNullable<T[number]>[]>;
  /** Awaits `visit` for each row, until it returns `sql.CLOSE`. */
  cursor(visit: (rows: [NonNullable<T[number]>]) => unknown): Promise<RowList<never[]>>;
  /** Awaits `visit` for each list of `size` rows, until it returns `sql.CLOSE`. */
  cursor(
    size: number,
    visit: (rows: NonNullable<T[number]>[]) => unknown,
  ): Promise<RowList<never[]>>;
}
/** A statement that is meant to be nested. */
export type Fragment = PendingQuery<any>;

/** The options of `sql.unsafe()`. `prepare` has no effect: holdfast prepares a statement where nobody can observe it. */
export type UnsafeQueryOptions = Optional<Record<"prepare" | "simple", boolean>>;

/** The result of `sql.notify()`. */
export type PendingRequest = Promise<RowList>;
/** The columns of a result. */
export type ColumnList<Name = string> = Column<Name & string>[];

/** One listener of `sql.listen()`. */
export interface ListenMeta {
  /** Ends its subscription. */
  readonly unlisten: () => Promise<void>;
}
/** The result of `sql.listen()`. */
export type ListenRequest = Promise<ListenMeta>;

/** The result of a transaction's function. The statements of a list are awaited. */
export type Committed<T> = T extends readonly unknown[]
  ? { -readonly [At in keyof T]: Awaited<T[At]> }
  : T;

/** What the tags of a client, a transaction and a reserved connection have in common. */
export interface ISql<Types extends Record<string, unknown> = NoTypes> {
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
  unsafe<T extends readonly any[] = (Row & Iterable<Row>)[]>(
    text: string,
    values?: readonly ParameterOrJSON[],
    options?: UnsafeQueryOptions,
  ): PendingQuery<T>;
  /** As `unsafe`, with the text of a file. */
  file<T extends readonly any[] = Row[]>(
    path: string | URL,
    values?: readonly ParameterOrJSON[] | { cache?: boolean },
    options?: { cache?: boolean },
  ): PendingQuery<T>;
  /** Sends a value as `jsonb`. */
  json(value: JSONValue): Parameter;
  /** Sends a list as an array of the type `element`. By default that follows from its first value. */
  array<T extends readonly any[]>(list: T, element?: number): ArrayParameter<T>;
  /** Sends a value as the type with an OID, or as one of the option `types`. */
  typed:
    & (<T>(value: T, type: number) => Parameter<T>)
    & { [Name in keyof Types]: (value: Types[Name]) => Parameter };
  /** The same as `typed`. */
  types: this["typed"];
  /** Sends a notification. */
  notify(channel: string, payload: string): PendingRequest;
}

/** The tag that `postgres()` returns. */
export interface Sql<Types extends Record<string, unknown> = NoTypes>
  extends ISql<Types>, Record<"parameters" | "subscribe" | "largeObject", never> {
  /** See {@link AsInPostgresJs}. */
  (this: never, ...given: any[]): never;
  /** As in `ISql`. */
  unsafe: AsInPostgresJs & ISql["unsafe"];
  /** As in `ISql`. */
  file: AsInPostgresJs & ISql["file"];
  /** As in `ISql`. */
  json: AsInPostgresJs & ISql["json"];
  /** As in `ISql`. */
  array: AsInPostgresJs & ISql["array"];
  /** As in `ISql`. */
  typed: AsInPostgresJs & ISql<Types>["typed"];
  /** As in `ISql`. */
  notify: AsInPostgresJs & ISql["notify"];
  /** See {@link AsInPostgresJs}. */
  begin(this: never, ...given: any[]): never;
  /** Runs `work` in a transaction, which is committed unless `work` or one of its statements fails. */
  begin<T>(work: (sql: TransactionSql<Types>) => T | Promise<T>): Promise<Committed<T>>;
  /** The same with the words of `BEGIN`, such as `isolation level serializable`. */
  begin<T>(
    mode: string,
    work: (sql: TransactionSql<Types>) => T | Promise<T>,
  ): Promise<Committed<T>>;
  /** See {@link AsInPostgresJs}. */
  reserve(this: never): never;
  /** Takes a connection until its `release()`. */
  reserve(): Promise<ReservedSql<Types>>;
  /** See {@link AsInPostgresJs}. */
  listen(this: never, ...given: any[]): never;
  /** Calls `listener` for each notification of a channel, and `onListen` after each subscription, also after a reconnect. */
  listen(
    channel: string,
    listener: (payload: string) => void,
    onListen?: () => void,
  ): ListenRequest;
  /** Refuses new statements, and closes the connections once the running ones have ended, or after `timeout` seconds. */
  end(options?: { timeout?: number | undefined }): Promise<void>;
  /** Its options. */
  readonly options: ParsedOptions & TagOptions;
  /** The counts of its connections and of the calls that wait for one, as in postgres.js 4. */
  readonly stats: Readonly<
    Record<"connections" | "opening" | "idle" | "leased" | "waiting", number>
  >;
  /** Ends a cursor if its function returns it. */
  readonly CLOSE: object;
  /** The same as `CLOSE`. */
  readonly END: object;
  /** The class of the server's errors. */
  readonly PostgresError:
    & typeof PostgresError
    & (new (message?: string, options?: ErrorOptions) => never);
}

/** The tag of a transaction. It can be passed for a `Sql`, as before postgres.js 3.4.8, but has only the members of `ISql`. */
export interface TransactionSql<Types extends Record<string, unknown> = NoTypes>
  extends Sql<Types> {
  /** Runs `work` in a savepoint. If it fails, only its own changes are rolled back. */
  savepoint<T>(work: (sql: TransactionSql<Types>) => T | Promise<T>): Promise<Committed<T>>;
  /** The same. The name has no effect. */
  savepoint<T>(
    name: string,
    work: (sql: TransactionSql<Types>) => T | Promise<T>,
  ): Promise<Committed<T>>;
}

/** The tag of a reserved connection. As in postgres.js, it has only the members of `ISql`. */
export interface ReservedSql<Types extends Record<string, unknown> = NoTypes> extends Sql<Types> {
  /** Returns the connection to the pool. */
  release(): void;
}
