/**
 * What a connection asks its server on its own account.
 *
 * @module
 */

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
