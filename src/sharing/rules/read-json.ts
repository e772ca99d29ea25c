/**
 * Validation of untrusted JSON: other processes wrote it, perhaps with other code. A field that is
 * missing or invalid gets a harmless value. Every list is cut at its limit before it is read.
 *
 * @module
 */

import { MAX_ID_LENGTH, MAX_REPORTER_LENGTH } from "./state.ts";

/** No duration is longer than a day: a longer one would silence a process for good. */
const LONGEST_MS = 86_400_000;

/** The fields of an object. */
export type Fields = Readonly<Record<string, unknown>>;

/** The value's own fields; `undefined`: it is no object. */
export function fieldsOf(value: unknown): Fields | undefined {
  return typeof value === "object" && value !== null && !Array.isArray(value)
    ? value as Fields
    : undefined;
}

/** One of the object's own fields: inherited ones (`constructor`, `__proto__`) were not sent. */
export function field(fields: Fields, name: string): unknown {
  return Object.hasOwn(fields, name) ? fields[name] : undefined;
}

/** A finite number. */
export function readNumber(value: unknown): number | undefined {
  return typeof value === "number" && Number.isFinite(value) ? value : undefined;
}

/** A number that is not negative. */
export function readAmount(value: unknown): number | undefined {
  const number = readNumber(value);
  return number === undefined ? undefined : Math.max(0, number);
}

/** A whole number that is not negative. */
export function readCount(value: unknown): number | undefined {
  const amount = readAmount(value);
  return amount === undefined ? undefined : Math.min(Math.floor(amount), Number.MAX_SAFE_INTEGER);
}

/** Whole milliseconds, to keep the state short; at most a day. */
export function readMs(value: unknown): number | undefined {
  const amount = readAmount(value);
  return amount === undefined ? undefined : Math.min(Math.round(amount), LONGEST_MS);
}

/**
 * Whether the value is a valid id. JSON writes control characters and lone surrogates as six
 * characters each, and they would make the state too long.
 */
export function isId(value: unknown): value is string {
  return typeof value === "string" && value.length <= MAX_ID_LENGTH &&
    // oxlint-disable-next-line no-control-regex -- these are what is looked for
    /^[^\0-\x1f\x7f-\x9f\ud800-\udfff]+$/u.test(value);
}

/**
 * Whether the value is a valid name of a reporter: of one byte a character, because many are
 * stored.
 */
export function isReporter(value: unknown): value is string {
  return typeof value === "string" && value.length <= MAX_REPORTER_LENGTH &&
    /^[!-~]+$/.test(value);
}

export function readId(value: unknown): string | undefined {
  return isId(value) ? value : undefined;
}

export function readReporter(value: unknown): string | undefined {
  return isReporter(value) ? value : undefined;
}

/** A flag is sent only if it is set. */
export function readFlag(value: unknown): true | undefined {
  return value === true ? true : undefined;
}

/** How a value is read: by a function, or field by field. `undefined`: it is invalid. */
export type Rule<T> = ((value: unknown) => T | undefined) | (Schema<T> & object);

/** In place of a default: without this field the whole object is invalid. */
export const REQUIRED = null;

/** A rule for each field, in the order in which they are written. One that is not optional also has a default. */
export type Schema<T> = {
  readonly [K in keyof T]-?: undefined extends T[K] ? Rule<NonNullable<T[K]>>
    : readonly [rule: Rule<T[K]>, otherwise: T[K] | typeof REQUIRED];
};

export function readBy<T>(rule: Rule<T>, value: unknown): T | undefined {
  if (typeof rule === "function") return rule(value);
  const fields = fieldsOf(value);
  if (fields === undefined) return undefined;
  const result: Record<string, unknown> = {};
  for (const [name, entry] of Object.entries<unknown>(rule)) {
    const [own, otherwise] = (Array.isArray(entry) ? entry : [entry]) as [Rule<object>, unknown?];
    const read = readBy<object>(own, field(fields, name)) ?? otherwise;
    if (read === REQUIRED) return undefined;
    if (read !== undefined) result[name] = read;
  }
  return result as T; // the schema has a rule for each field
}

/** The valid items among the first `limit`. Of two items with one `key` the first is taken. */
export function readList<T>(
  value: unknown,
  limit: number,
  rule: Rule<T>,
  key: NoInfer<keyof T>,
): readonly T[] {
  if (!Array.isArray(value)) return [];
  const items = new Map<unknown, T>();
  for (const one of value.slice(0, limit)) {
    const item = readBy(rule, one);
    if (item && !items.has(item[key])) items.set(item[key], item);
  }
  return [...items.values()];
}

/** An object with this field, or an empty one if there is no value. */
export function given<K extends string, V>(
  name: K,
  value: V | undefined,
): { readonly [P in K]?: V } {
  return (value === undefined ? {} : { [name]: value }) as { readonly [P in K]?: V };
}
