/**
 * The JSON format of statements and results in the HTTP API (`holdfast/hono`).
 *
 * @module
 */

import type { ReadPreferenceName, ReadPreferenceOptions, Result } from "../../../mod.ts";

/** A statement and its parameters. */
export interface StatementBody {
  readonly statement: string;
  /** The parameters as JSON values. Bytes use PostgreSQL's hex format: `"\\x00ff"`. */
  readonly params?: readonly unknown[];
}

/** The body of `POST /query` and `POST /execute`: a statement, and a subset of `QueryOptions`. */
export interface QueryBody extends StatementBody {
  /** Returns each row as an array of values in the database's text format, ordered as `fields`. @default {false} */
  readonly raw?: boolean;
  /** Reserved for `holdfast/remote`: with `raw`, the parameters are in its own encoding. */
  readonly typed?: boolean;
  readonly readPreference?: ReadPreferenceName | ReadPreferenceOptions;
  readonly timeoutMs?: number;
  readonly idempotent?: boolean;
  readonly idempotencyKey?: string;
}

/** The body of `POST /transaction`: statements that commit or roll back together. */
export interface TransactionBody {
  readonly statements: readonly StatementBody[];
  readonly raw?: boolean;
  /** Reserved for `holdfast/remote`: with `raw`, the parameters are in its own encoding. */
  readonly typed?: boolean;
  readonly readOnly?: boolean;
  readonly isolation?: "read committed" | "repeatable read" | "serializable";
  readonly deferrable?: boolean;
  readonly readPreference?: ReadPreferenceName | ReadPreferenceOptions;
  readonly timeoutMs?: number;
  readonly idempotencyKey?: string;
}

/**
 * A result as JSON: dates in ISO 8601, integers beyond 2^53 and decimals as strings, bytes in PostgreSQL's hex format.
 * With `raw`, all values are in the database's text format.
 */
export type ResultBody = Omit<Result<unknown>, "rows"> & {
  /** The rows as objects, or as arrays of strings if the request set `raw`. */
  readonly rows: readonly unknown[];
};

/** The response to `POST /transaction`: one result per statement, in order. */
export interface TransactionResultBody {
  readonly results: readonly ResultBody[];
}
