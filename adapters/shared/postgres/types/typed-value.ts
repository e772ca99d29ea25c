/**
 * Chooses the type to declare for a JavaScript value in a Parse. The wrappers of postgres.js (`sql.json()`,
 * `sql.array()`, `sql.typed()`) carry a type, and are recognised by their shape.
 *
 * @module
 */

import {
  BOOL,
  BYTEA,
  ELEMENT_TYPES,
  INT8,
  isUserDefinedType,
  JSONB,
  STRING_TYPES,
  TIMESTAMPTZ,
} from "./type-oids.ts";
import { isDate } from "./is-date.ts";

interface TypedValue {
  readonly value: unknown;
  readonly type: number | undefined;
  /** Set by `sql.array()`: array type OIDs by element type OID. */
  readonly array?: Readonly<Record<number, number>>;
}

/** Returns the type OID to declare for a value, or 0 to let the server infer the type. */
export function typeHint(value: unknown): number {
  if (typeof value === "boolean") return BOOL;
  // A bigint beyond 64 bits does not fit int8, so the server infers its type.
  if (typeof value === "bigint") return BigInt.asIntN(64, value) === value ? INT8 : 0;
  if (typeof value !== "object" || value === null || Array.isArray(value)) return 0;
  if (isDate(value)) return TIMESTAMPTZ;
  if (value instanceof Uint8Array) return BYTEA;
  if (!isTyped(value)) return 0;
  const { type = 0, array } = value;
  if (array === undefined) return type;
  return [...ELEMENT_TYPES].find(([, element]) => element === type)?.[0] ?? array[type] ?? type;
}

/** Whether PostgreSQL may have an assignment cast from `hint` to a column's `type` (`pg_cast.dat`); 0 means unknown. */
export function isAssignable(hint: number, type: number): boolean {
  if (hint === type || type === 0 || isUserDefinedType(type) || STRING_TYPES.includes(type)) {
    return true;
  }
  // int2, int4, oid, float4, float8, money, numeric
  if (hint === INT8) return [21, 23, 26, 700, 701, 790, 1700].includes(type);
  // date, time, timestamp, timetz
  return hint === TIMESTAMPTZ ? [1082, 1083, 1114, 1266].includes(type) : hint !== BOOL;
}

/** Wraps a value so that it is declared with this type, or not at all with 0. */
export function declaredAs(value: unknown, type: number): object {
  // oxlint-disable-next-line unicorn/no-thenable -- the shape of postgres.js's `sql.typed()`
  return { value, type, then: String };
}

/** Removes a postgres.js wrapper, if the value has one. */
export function unwrapped(value: unknown): unknown {
  return typeof value === "object" && value !== null && isTyped(value) ? value.value : value;
}

/**
 * Whether the object is a postgres.js value wrapper. In version 3, a wrapper has a `then` method. In version 4, its
 * class is named `Parameter`. A minifier may rename that class, so a jsonb wrapper is accepted with any class name.
 */
function isTyped(value: object): value is TypedValue {
  if (!("value" in value && "type" in value)) return false;
  if ("then" in value && typeof value.then === "function") return true;
  const name: unknown = (Object.getPrototypeOf(value) as object | null)?.constructor?.name;
  if (name === undefined || name === "Object" || Object.keys(value).length !== 2) return false;
  return name === "Parameter" || value.type === JSONB;
}
