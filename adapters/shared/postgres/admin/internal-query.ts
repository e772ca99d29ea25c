/**
 * Types and functions for internal queries, which holdfast sends for health checks and failover.
 *
 * @module
 */

import { Failure } from "../../../../src/model/failure.ts";
import type { Answer } from "../../../../src/model/result.ts";
import { quietly } from "../../../../src/model/quietly.ts";
import { BOOL, NUMBER_TYPES } from "../types/type-oids.ts";

/** Runs a statement. Rejects with a `Failure`. */
export type RunQuery = (
  text: string,
  prepare: boolean,
  params?: readonly string[],
) => Promise<Answer>;

/**
 * Returns the values of the first row, in column order. In a raw row (an array of texts), booleans and numbers are
 * decoded here. Connectors request raw rows so that the application's `transform` and `types` options cannot affect
 * internal queries.
 */
export function firstRow({ rows: [row], fields }: Answer): readonly unknown[] {
  if (!Array.isArray(row)) return Object.values(row ?? {});
  return fields.map(({ type }, i) => {
    const text: unknown = row[i];
    if (typeof text !== "string") return null;
    if (type === BOOL) return text === "t";
    return typeof type === "number" && NUMBER_TYPES.includes(type) ? Number(text) : text;
  });
}

/** Parses a JSON array. Returns `[]` for any other value, which a PostgreSQL-compatible server may send. */
export function jsonArray(text: unknown): readonly unknown[] {
  const values = typeof text === "string" && quietly((): unknown => JSON.parse(text));
  return Array.isArray(values) ? values : [];
}

/**
 * SQLSTATEs of a query that the server does not support or permit: insufficient privilege, undefined function,
 * unsupported feature, wrong state; and from old or PostgreSQL-compatible servers, an undefined column, table or
 * setting, or a syntax error.
 */
const REFUSALS = ["42501", "42883", "0A000", "55000", "42703", "42P01", "42704", "42601"];

/** Whether the query failed with one of the SQLSTATEs, and left the connection usable. */
export function isRefusal(error: unknown, codes: readonly string[] = REFUSALS): boolean {
  return error instanceof Failure && error.connection === "usable" &&
    codes.includes(error.code ?? "");
}

/** Resolves to `undefined` if the query is refused ({@link isRefusal}). */
export function unlessRefused<T>(
  pending: Promise<T>,
  codes?: readonly string[],
): Promise<T | undefined> {
  return pending.catch((error: unknown) =>
    isRefusal(error, codes) ? undefined : Promise.reject(error)
  );
}
