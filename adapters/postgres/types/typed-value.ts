/**
 * The type that a JavaScript value is declared as in a Parse. postgres.js's `sql.json()`, `sql.array()` and `sql.typed()`
 * name one; they are recognised by their shape.
 *
 * @module
 */

import { BOOL, BYTEA, ELEMENT_TYPES, INT8, isOwnType, JSONB, TIMESTAMPTZ } from "./type-oids.ts";
import { isDate } from "./is-date.ts";

interface TypedValue {
  readonly value: unknown;
  readonly type: number | undefined;
  /** Of `sql.array()`: the array types that its instance knows, by their element. */
  readonly array?: Readonly<Record<number, number>>;
}

/** The type that a value suggests, or 0 where the server is to decide. */
export function typeHint(value: unknown): number {
  if (typeof value === "boolean") return BOOL;
  // Beyond 64 bits it can only be a numeric.
  if (typeof value === "bigint") return BigInt.asIntN(64, value) === value ? INT8 : 0;
  if (typeof value !== "object" || value === null || Array.isArray(value)) return 0;
  if (isDate(value)) return TIMESTAMPTZ;
  if (value instanceof Uint8Array) return BYTEA;
  if (!isTyped(value)) return 0;
  const { type = 0, array } = value;
  if (array === undefined) return type;
  return [...ELEMENT_TYPES].find(([, element]) => element === type)?.[0] ?? array[type] ?? type;
}

/** name, text, bpchar, varchar: a column of these types takes a value of any type. */
const STRING_TYPES: readonly number[] = [19, 25, 1042, 1043];

/** Whether PostgreSQL may cast a value of the suggested type for a column (`pg_cast.dat`), whose type is 0 if unknown. */
export function isAssignable(hint: number, type: number): boolean {
  if (hint === type || type === 0 || isOwnType(type) || STRING_TYPES.includes(type)) return true;
  // int2, int4, oid, float4, float8, money, numeric
  if (hint === INT8) return [21, 23, 26, 700, 701, 790, 1700].includes(type);
  // date, time, timestamp, timetz
  return hint === TIMESTAMPTZ ? [1082, 1083, 1114, 1266].includes(type) : hint !== BOOL;
}

/** The value without such a wrapper. */
export function unwrapped(value: unknown): unknown {
  return typeof value === "object" && value !== null && isTyped(value) ? value.value : value;
}

/** Version 3 gives them a `then`. Those of version 4 only have their class, whose name a minifier may have changed. */
function isTyped(value: object): value is TypedValue {
  if (!("value" in value && "type" in value)) return false;
  if ("then" in value && typeof value.then === "function") return true;
  const name: unknown = (Object.getPrototypeOf(value) as object | null)?.constructor?.name;
  if (name === undefined || name === "Object" || Object.keys(value).length !== 2) return false;
  return name === "Parameter" || value.type === JSONB;
}
