/**
 * What a connection asks its server on its own account.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type { Answer } from "../../../src/model/result.ts";

/** Runs a statement. Rejects with a `Failure`. */
export type Ask = (
  text: string,
  prepare: boolean,
  params?: readonly string[],
) => Promise<Answer>;

/** The types that are not read as texts: bool; int2, int4, oid, float4, float8 (`pg_type.dat`). */
const BOOL = 16;
const NUMBERS: ReadonlySet<number> = new Set([21, 23, 26, 700, 701]);

/**
 * The values in the order they were asked for. A connector that takes the application's `transform` or `types` asks for
 * raw rows, which those do not change.
 */
export function firstRow({ rows: [row], fields }: Answer): readonly unknown[] {
  if (!Array.isArray(row)) return Object.values(row ?? {});
  return fields.map(({ type }, i) => {
    const text: unknown = row[i];
    if (typeof text !== "string") return null;
    if (type === BOOL) return text === "t";
    return typeof type === "number" && NUMBERS.has(type) ? Number(text) : text;
  });
}

/** The values of a JSON array's text. None for anything else, as a server that only speaks like PostgreSQL may answer. */
export function jsonArray(text: unknown): readonly unknown[] {
  try {
    const values: unknown = typeof text === "string" ? JSON.parse(text) : undefined;
    return Array.isArray(values) ? values : [];
  } catch {
    return [];
  }
}

/**
 * What a question may be refused with: no permission, no such function, not supported, not now; and where the server is an
 * old one or only speaks like PostgreSQL, no such column, relation, setting or syntax.
 */
const REFUSALS = ["42501", "42883", "0A000", "55000", "42703", "42P01", "42704", "42601"];

/** Whether the server has refused a question with one of the codes, and is ready for the next. */
export function isRefusal(error: unknown, codes: readonly string[] = REFUSALS): boolean {
  return error instanceof Failure && error.connection === "usable" &&
    codes.includes(error.code ?? "");
}

/** `undefined` in place of such a refusal. */
export function unlessRefused<T>(
  asked: Promise<T>,
  codes?: readonly string[],
): Promise<T | undefined> {
  return asked.catch((error: unknown) =>
    isRefusal(error, codes) ? undefined : Promise.reject(error)
  );
}
