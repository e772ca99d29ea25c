/**
 * Requests in Neon's HTTP protocol, as `@neondatabase/serverless` 1.2.0 sends them (`src/httpQuery.ts`) and Neon's
 * proxy reads them (neondatabase/neon, `proxy/src/serverless/sql_over_http.rs`).
 *
 * @module
 */

import type { BatchOptions } from "../../../../mod.ts";
import type { StatementBody } from "../../../shared/api-format/statement.ts";
import { Refusal } from "../refusal.ts";

/** One statement in a body. */
export interface SqlStatement {
  readonly query: string;
  /** Usually strings and `null`. Other values are encoded for the parameter type that the database expects. */
  readonly params?: readonly unknown[];
  /** Whether to return rows as arrays. Overrides the header `Neon-Array-Mode`. */
  readonly arrayMode?: boolean;
}

/** Converts a statement from Neon's format to the format of the other routes. */
export function statementOf({ query, params = [] }: SqlStatement): StatementBody {
  return { statement: query, params };
}

/** A body of `POST /sql`: one statement, or several in one transaction. */
export type SqlBody = SqlStatement | { readonly queries: readonly SqlStatement[] };

/** The requested format of the result rows. */
export interface SqlRowFormat {
  /** Return rows as arrays in column order, instead of as objects. */
  readonly asArrays: boolean;
  /** Return every value in PostgreSQL's text format, instead of converting it to a JSON type. */
  readonly asTexts: boolean;
}

/** The transaction options of a batch. */
export type SqlBatchOptions = Pick<BatchOptions, "isolation" | "readOnly" | "deferrable">;

/** Isolation levels by header value. PostgreSQL treats READ UNCOMMITTED as READ COMMITTED. */
const LEVELS: Readonly<Record<string, NonNullable<SqlBatchOptions["isolation"]>>> = {
  readuncommitted: "read committed",
  readcommitted: "read committed",
  repeatableread: "repeatable read",
  serializable: "serializable",
};

/** Reads the row format from the request headers. */
export function rowFormatOf(headers: Headers): SqlRowFormat {
  return {
    asArrays: isTrue(headers, "Neon-Array-Mode"),
    asTexts: isTrue(headers, "Neon-Raw-Text-Output"),
  };
}

/** Reads a batch's transaction options from the headers. Throws a `Refusal` for an unknown isolation level. */
export function batchOptionsOf(headers: Headers): SqlBatchOptions {
  const level = headers.get("Neon-Batch-Isolation-Level");
  const isolation = level === null ? undefined : LEVELS[level.toLowerCase()];
  if (level !== null && isolation === undefined) {
    throw new Refusal("MALFORMED", `invalid isolation level: ${Object.keys(LEVELS).join(", ")}`);
  }
  const readOnly = isTrue(headers, "Neon-Batch-Read-Only");
  return {
    readOnly,
    ...(isolation && { isolation }),
    // PostgreSQL ignores DEFERRABLE unless the transaction is serializable and read-only.
    deferrable: isTrue(headers, "Neon-Batch-Deferrable") && readOnly &&
      isolation === "serializable",
  };
}

function isTrue(headers: Headers, name: string): boolean {
  return headers.get(name)?.toLowerCase() === "true";
}

/** Extracts the token, which a Neon client sends as the password in its connection string. */
export function passwordIn(headers: Headers): string | undefined {
  const address = headers.get("Neon-Connection-String");
  const password = /^postgres(?:ql)?:\/\/[^/?#@:]*:([^/?#@]*)@/.exec(address ?? "")?.[1];
  if (password === undefined || password === "") return undefined;
  try {
    return decodeURIComponent(password);
  } catch {
    return undefined;
  }
}
