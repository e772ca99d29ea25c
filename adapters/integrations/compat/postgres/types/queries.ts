/**
 * The types of statements, and of the other promises that a tag returns.
 *
 * @module
 */

import type { Readable, Writable } from "node:stream";
import type {
  Column,
  ExecutionResult,
  ResultMeta,
  Row,
  RowList,
  State,
  Statement,
  ValueLists,
} from "./results.ts";
import type { Optional } from "./options.ts";
import type { ParameterOrFragment } from "./values.ts";

// oxlint-disable typescript/no-explicit-any -- programs rely on columns of the type `any`

/** The parsers of one statement: by type OID, or a function that chooses one for a column. `null` keeps the text. */
export type QueryParsers =
  | Readonly<Record<number, ((text: string) => unknown) | null>>
  | ((column: Column, index: number) => ((text: string) => unknown) | null | undefined);

/** What the stream of a COPY has once it has finished. */
export type CopyMeta = Partial<Pick<ResultMeta, "count" | "command">>;

/** The methods that change how a statement runs. */
export interface PendingQueryModifiers<T extends readonly any[] = Row[]> {
  /** Starts it without awaiting it. */
  execute(): this;
  /** Cancels it, whether it waits or runs. It then fails with the code `57014`. */
  cancel(): Promise<void>;
  /** Cancels it when `signal` aborts. */
  signal(signal: AbortSignal | null | undefined): this;
  /** Allows several statements, without parameters. */
  simple(): this;
  /** Reads its values with these parsers, in place of the tag's. */
  parsers(parsers: QueryParsers | null | undefined): this;
  /** Leaves the option `transform` out for its result. */
  transform(applies: false): this;
  /** Starts a `copy … to stdout`, and resolves to its data. */
  readable(): Promise<Readable & CopyMeta>;
  /** Starts a `copy … from stdin`, and resolves to the stream that takes its data. */
  writable(): Promise<Writable & CopyMeta>;
  /** Starts it, and passes each row to `visit`. */
  forEach(
    visit: (row: NonNullable<T[number]>, result: ExecutionResult) => void,
  ): Promise<ExecutionResult>;
  /** Yields the rows in lists of `size`, by default 1. */
  cursor(size?: number): AsyncIterable<NonNullable<T[number]>[]>;
  /** Awaits `visit` for each row, until it returns `sql.CLOSE`. */
  cursor(visit: (rows: [NonNullable<T[number]>]) => unknown): Promise<ExecutionResult>;
  /** Awaits `visit` for each list of `size` rows, until it returns `sql.CLOSE`. */
  cursor(
    size: number,
    visit: (rows: NonNullable<T[number]>[]) => unknown,
  ): Promise<ExecutionResult>;
}

/** A statement. It runs when it is first awaited, and keeps its result. In another statement it is a fragment. */
export interface PendingQuery<T extends readonly any[] = Row[]>
  extends Promise<RowList<T>>, PendingQueryModifiers<T> {
  /** The text that it sends, with a placeholder for each parameter. */
  readonly text: string;
  /** The values that it sends. */
  readonly parameters: any[];
  /** Asks the server for its columns and the types of its parameters. It does not run. */
  describe(): PendingDescribeQuery;
  /** Returns each row as a list of its values. */
  values(): PendingValuesQuery<T>;
  /** Returns each row as a list of the server's texts, as bytes. */
  raw(): PendingRawQuery<T>;
  /** Makes a fragment of `items`, with this one between them. It skips `false`, `null` and `undefined`, and `length` counts the rest. */
  join(
    items: readonly (ParameterOrFragment | undefined)[],
  ): PendingQuery & { readonly length: number };
}
/** The result of `describe()`. */
export type PendingDescribeQuery = Promise<Statement>;
/** A statement after `values()`. */
export type PendingValuesQuery<T extends readonly any[] = Row[]> = PendingQuery<ValueLists<T>>;
/** A statement after `raw()`. */
export type PendingRawQuery<_T extends readonly any[] = Row[]> = PendingQuery<any[][]>;
/** A statement that is meant to be nested. */
export type Fragment = PendingQuery<any>;

/** The options of `sql.unsafe()`. `prepare` has no effect: holdfast prepares a statement where nobody can observe it. */
export type UnsafeQueryOptions = Optional<Record<"prepare" | "simple", boolean>>;

/** The result of `sql.notify()`. */
export type PendingRequest = Promise<RowList>;

/** One listener of `sql.listen()`. */
export interface ListenMeta {
  /** The session that listens. */
  readonly state: State;
  /** Ends its subscription. */
  readonly unlisten: () => Promise<void>;
}
/** The result of `sql.listen()`. */
export type ListenRequest = Promise<ListenMeta>;

/** The promise of `sql.begin()` or `sql.reserve()`, which may wait for a connection. */
export interface Leasing<T> extends Promise<T> {
  /** Ends that wait with the code `57014`. It has no effect once there is a connection. */
  cancel(): Promise<void>;
  /** Calls `cancel()` when `signal` aborts. */
  signal(signal: AbortSignal | null | undefined): this;
}

/** The result of `sql.batch()`. It runs when it is first awaited. */
export interface PendingBatch<T> extends Promise<T> {
  /** Starts it without awaiting it. */
  execute(): this;
  /** Cancels its statements. None of them is committed then, unless all had ended. */
  cancel(): Promise<void>;
  /** Calls `cancel()` when `signal` aborts. */
  signal(signal: AbortSignal | null | undefined): this;
}
