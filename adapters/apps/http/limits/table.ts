/**
 * The limits of the HTTP API, and their defaults.
 *
 * @module
 */

/** The HTTP API's limits on requests and responses. */
export interface HttpApiLimits {
  /** The maximum size of a request body. */
  readonly maxBodyBytes: number;
  /**
   * The most memory that the bodies of all running requests take, per process, estimated before they are parsed. A body
   * that takes at most 64 KiB, or that is the only larger one, is always accepted.
   */
  readonly maxBodyMemoryBytes?: number;
  /** The timeout for receiving the whole request body. */
  readonly bodyTimeoutMs: number;
  /** The maximum nesting depth of arrays and objects in a request body. */
  readonly maxDepth: number;
  /** The maximum number of parameters of one statement. */
  readonly maxParams: number;
  /** The maximum number of rows in one response. */
  readonly maxRows: number;
  /**
   * The maximum size of the rows of one response as JSON, counting one byte per UTF-16 code unit. A read that is streamed
   * as NDJSON has `maxStreamBytes` instead.
   */
  readonly maxResultBytes: number;
  /** The maximum size of a read that is streamed as NDJSON, counted in the same way. */
  readonly maxStreamBytes?: number;
  /**
   * The timeout of a statement or transaction; a request may set a shorter one. A response is also aborted if the
   * caller reads none of it for this long.
   */
  readonly timeoutMs: number;
  /**
   * The timeout for reading a whole streamed result. A stream holds a database connection, so it ends earlier, with the
   * error `TOO_SLOW`, if the caller reads nothing for a second while other calls wait for a connection.
   */
  readonly streamMs: number;
  /**
   * The most concurrent requests that run statements, per process. A request counts until its response has been read.
   */
  readonly maxConcurrent: number;
  /** The most requests per second of one caller, per process. This is also the burst size. */
  readonly maxPerSecond: number;
  /** The most open event streams, per process. */
  readonly maxEventLines: number;
}

/** @deprecated Use {@link HttpApiLimits}. */
export type EdgeLimits = HttpApiLimits;

/** An entry of `LIMIT_TABLE`. */
export interface LimitRow {
  readonly default: number;
  /** The product or setting from which the default is taken, or `"ours"` if holdfast chose the value. */
  readonly source: string;
}

/** The default of every limit, and the source of that default. */
export const LIMIT_TABLE: Readonly<Record<keyof HttpApiLimits, LimitRow>> = {
  maxBodyBytes: { default: 1_048_576, source: "nginx, `client_max_body_size`" },
  maxBodyMemoryBytes: { default: 50_331_648, source: "ours" },
  bodyTimeoutMs: { default: 10_000, source: "ours" },
  maxDepth: { default: 64, source: ".NET, `JsonReaderOptions.MaxDepth`" },
  maxParams: { default: 65_535, source: "PostgreSQL's protocol: a count of 16 bits" },
  maxRows: { default: 10_000, source: "ours" },
  maxResultBytes: { default: 10_485_760, source: "ours" },
  maxStreamBytes: { default: Infinity, source: "ours" },
  timeoutMs: { default: 30_000, source: "holdfast's own `timeout.queryMs`" },
  streamMs: { default: 300_000, source: "holdfast's own `timeout.bulkMs`" },
  maxConcurrent: { default: 100, source: "PostgreSQL, `max_connections`" },
  maxPerSecond: { default: 1_000, source: "ours" },
  maxEventLines: { default: 50, source: "ours" },
};

/** The cap on all timeouts, 24.8 days. A timer with a longer delay, or with `Infinity`, would fire at once. */
const MAX_TIMER_MS = 2_147_483_647;

/** Fills in the defaults of the limits that are not set. */
export function resolveLimits(given: Partial<HttpApiLimits> = {}): Required<HttpApiLimits> {
  const defaults = Object.entries(LIMIT_TABLE).map(([name, row]) => [name, row.default]);
  const overrides = Object.entries(given).filter(([, value]) => value !== undefined)
    .map(([name, value]) => [name, name.endsWith("Ms") ? Math.min(value, MAX_TIMER_MS) : value]);
  return Object.fromEntries([...defaults, ...overrides]) as unknown as Required<HttpApiLimits>; // `defaults` has every key
}
