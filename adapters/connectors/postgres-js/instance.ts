/**
 * Creates single-connection instances of postgres.js, and classifies their errors.
 *
 * @module
 */

import type postgres from "postgres";
import { Failure, type FailurePhase } from "../../../src/model/failure.ts";
import type { HyperdriveBinding } from "../../shared/postgres/config/hyperdrive.ts";
import type { ServerFields } from "../../shared/postgres/protocol/error-fields.ts";
import {
  clientFailure,
  serverFailure,
  socketFailure,
} from "../../shared/postgres/protocol/failure.ts";
import { expandTransform } from "../../shared/postgres/types/transform.ts";

/** The pool options of postgres.js. They are refused, because holdfast has its own connection pool. */
export const POOL_OPTIONS = ["max", "min", "idle_timeout", "max_lifetime", "onclose"] as const;

/** The options that holdfast adds to those of postgres.js. */
export interface HyperdriveOptions {
  /** Whether Hyperdrive's query cache is enabled. The same option as in `holdfast/postgres`. @default {true} */
  cached?: boolean;
}

/** The options of postgres.js, without those of its pool. `prepare` is `false` by default, as for `sql.unsafe()`. */
export type PostgresJsOptions =
  & HyperdriveOptions
  & {
    /** The time zone of a `Date` in a `timestamp` or `date` column. The same option as in `holdfast/postgres`. */
    timestamp?: "utc" | "local";
    /** A transform of postgres.js, or `"camelColumns"` as in `holdfast/postgres`. */
    transform?:
      | NonNullable<postgres.Options<Record<string, postgres.PostgresType>>["transform"]>
      | "camelColumns";
  }
  & Omit<
    postgres.Options<Record<string, postgres.PostgresType>>,
    "max" | "min" | "idle_timeout" | "max_lifetime" | "onclose" | "transform"
  >;

/** The module, URL and options from which postgres.js instances are created. */
export interface PostgresJsTarget {
  readonly driver: typeof postgres;
  readonly url: string | undefined;
  readonly options: PostgresJsOptions;
  /** A Hyperdrive binding, from which the URL is read again for each connection. */
  readonly binding?: HyperdriveBinding;
}

/** postgres.js does not export its version. `batch` came with 4. */
export function isVersion3(driver: typeof postgres): boolean {
  return !("batch" in driver({ max: 1 }));
}

/** Creates an instance, which connects at its first query. Throws if postgres.js rejects the URL or the options. */
export function newInstance(
  { driver, url, options }: PostgresJsTarget,
  overrides: object = {},
): postgres.Sql {
  const all = {
    ...options,
    transform: expandTransform(options.transform ?? {}),
    ...overrides,
    max: 1,
    min: 0,
    max_lifetime: null,
    // postgres.js 3 may finish a login after `end()`. This timeout closes the leaked session after one second. Sessions
    // in use are not affected, because they are held with `reserve()`.
    idle_timeout: 1,
    // postgres.js 3 must not fetch type information: losing the connection during that query causes an unhandled
    // rejection. postgres.js 4 must fetch it at login: a lazy fetch would open a second connection.
    ...isVersion3(driver) ? { fetch_types: false } : { eager_types: true },
  };
  return url === undefined ? driver(all) : driver(url, all);
}

/**
 * Calls `onEnded` when postgres.js 4 has opened its socket in a Worker, or has failed to. After `end()` in a login, it does
 * not call `onclose` as version 3 does.
 */
export function followSocket(sql: postgres.Sql, onEnded: () => void): void {
  const options = sql.options as { socket?: (...args: unknown[]) => unknown };
  const { socket } = options;
  if (socket === undefined || !("batch" in sql)) return;
  options.socket = async (...args) => {
    try {
      return await socket(...args);
    } finally {
      onEnded();
    }
  };
}

/** Closes an instance without waiting for the server. Never rejects. */
export function endAtOnce(sql: postgres.Sql): Promise<void> {
  return sql.end({ timeout: 0 }).catch(() => {});
}

/**
 * Converts an error of postgres.js to a `Failure`. The original error is dropped, because it holds the address, the
 * statement and the parameters. After login, only an error from the server proves that a statement did not run.
 */
export function failureOf(error: unknown, phase: Exclude<FailurePhase, "answering">): Failure {
  if (error instanceof Failure) return error;
  const isLogin = phase === "connecting";
  // The error's `name` is that of its class, which a minifier changes. Every ErrorResponse has a severity.
  if (
    error instanceof Error && ("severity_local" in error || "severity" in error) && "code" in error
  ) {
    return serverFailure(fieldsOf(error), isLogin ? phase : "answering");
  }
  if (isLogin || error instanceof Error && "code" in error) return socketFailure(error, phase);
  // A function in `types` or `transform` threw, possibly before the whole result was read.
  const message = error instanceof Error ? error.message : String(error);
  return clientFailure(message, undefined, "answering", "broken");
}

/** The fields of an error or a notice. */
export function fieldsOf(report: { readonly message?: string | undefined }): ServerFields {
  // Spreading an `Error` omits `message`, which is not enumerable.
  return { ...report, message: report.message ?? "" };
}
