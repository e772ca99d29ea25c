/**
 * The rule for parameters: a value arrives whole, or is refused. Every connector and COPY apply it in two steps.
 * {@link flawOf} finds what no type can hold. {@link jsonOf} writes every object that has no other form, and refuses one
 * whose content would be lost. A user's serializer replaces only the second step.
 *
 * @module
 */

import { asExactNumber, ExactNumber } from "./exact-number.ts";

/** Marks SQL fragments. Two copies of the package share it, and nothing parsed from JSON can have it. */
export const FRAGMENT: symbol = Symbol.for("holdfast.sql");
const DRIZZLE_CLASS = Symbol.for("drizzle:entityKind");

/** UTF-8 has no bytes for a lone surrogate: an encoder would quietly send U+FFFD in its place. */
export const LONE_SURROGATE = "invalid Unicode (a lone surrogate)";
const PROMISE = "a promise. Is an await missing?";

/** Names what cannot be sent in a parameter or in its array elements, without quoting it. */
export function flawOf(value: unknown): string | undefined {
  if (!Array.isArray(value)) return elementFlaw(value);
  // Iterative, because arrays from a request body may be nested 20,000 deep, and an array may contain itself.
  const arrays = new Set<readonly unknown[]>([value]);
  for (const array of arrays) {
    for (const one of array) {
      const flaw = Array.isArray(one) ? void arrays.add(one) : elementFlaw(one);
      if (flaw !== undefined) return flaw;
    }
  }
  return undefined;
}

function elementFlaw(value: unknown): string | undefined {
  if (typeof value === "string") return value.isWellFormed() ? undefined : LONE_SURROGATE;
  return value instanceof String ? elementFlaw(String(value)) : nonValueOf(value);
}

/** Names a thing that is no data at all. It does not look inside. */
export function nonValueOf(value: unknown): string | undefined {
  if (typeof value === "function" || typeof value === "symbol") return `a ${typeof value}`;
  if (typeof value !== "object" || value === null) return undefined;
  if (FRAGMENT in value) {
    return "an SQL fragment: put it directly into an sql`…` template, and a list of them into sql.join()";
  }
  const foreignSql = foreignSqlOf(value);
  if (foreignSql !== undefined) return foreignSql;
  // The value wrappers of postgres.js, such as `sql.json()`, have `catch` too, but also a `type`.
  return hasMethod(value, "catch") && !("type" in value) ? PROMISE : undefined;
}

/** Names another library's SQL. It does not look inside. */
export function foreignSqlOf(value: unknown): string | undefined {
  const library = typeof value === "object" && value !== null ? sqlLibraryOf(value) : undefined;
  if (library === undefined) return undefined;
  return `SQL of ${library}, which is no value: write it with the sql of "holdfast", or run it first if it is a query`;
}

/**
 * The library whose fragment, column, table or query builder an instance is. It goes by methods and symbols, which a
 * minifier keeps and JSON cannot have. The fragments of postgres.js and Neon are promises.
 */
function sqlLibraryOf(value: object): string | undefined {
  const ofClass = classOf(value);
  if (ofClass === Object || typeof ofClass !== "function") return undefined;
  if (DRIZZLE_CLASS in ofClass) return "Drizzle";
  if ("toOperationNode" in value && !hasOwnForm(value)) return "Kysely";
  // The class of `sql.unsafe()` has no method, but Neon's bundle assigns its name.
  return "sql" in value && ofClass.name === "UnsafeRawSql" ? "Neon's driver" : undefined;
}

/** From the prototype, because Drizzle's proxy of a view hides its `constructor`. */
function classOf(value: object): unknown {
  return Reflect.getPrototypeOf(value)?.constructor;
}

/** An application's class may be both an expression of Kysely and a value. */
function hasOwnForm(value: object): boolean {
  return Object.keys(value).length > 0 || value.toString !== Object.prototype.toString ||
    "toJSON" in value || "toPostgres" in value;
}

/** Returns what a value's own method has produced. Throws a `TypeError` if it has a flaw. */
export function flawless<T>(value: T): T {
  refuse(flawOf(value));
  return value;
}

/**
 * `JSON.stringify`, but it throws a `TypeError` where that empties a collection or another object that hides its content.
 * Numbers, dates and errors are written as `JSON.stringify` does, as by `pg` and postgres.js. A bigint is a JSON number.
 */
export function jsonOf(value: unknown): string {
  // A replacer makes `JSON.stringify` several times slower.
  const text: string | undefined = JSON.stringify(value, isPlainData(value, 0) ? undefined : check);
  if (text === undefined) refuse("nothing that JSON can hold");
  return text;
}

/** Deeper values, such as circular ones, are left to the replacer (our choice). */
const MAX_PLAIN_DEPTH = 64;

function isPlainData(value: unknown, depth: number): boolean {
  if (typeof value !== "object") {
    return typeof value !== "function" && typeof value !== "symbol" && typeof value !== "bigint";
  }
  if (value === null) return true;
  if (depth > MAX_PLAIN_DEPTH) return false;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      if (typeof value[i] !== "string" && !isPlainData(value[i], depth + 1)) return false;
    }
    return true;
  }
  if (classOf(value) !== Object) return value instanceof ExactNumber || kindOf(value) === "Date";
  for (const key in value) {
    const one: unknown = value[key as keyof object];
    if (typeof one === "string" || typeof one === "number") continue;
    if (!isPlainData(one, depth + 1)) return false;
  }
  return !(FRAGMENT in value || Symbol.toStringTag in value);
}

/** The replacer. `value` is the result of `toJSON`, if there is one. */
function check(this: object, _key: string, value: unknown): unknown {
  if (typeof value === "function" && !Array.isArray(this)) return value;
  if (typeof value === "bigint") return new ExactNumber(String(value)).toJSON();
  refuse(nonValueOf(value));
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  const copied = ArrayBuffer.isView(value) ? undefined : asExactNumber(value);
  if (copied !== undefined) return copied.toJSON();
  if (hasMethod(value, "then")) refuse(PROMISE);
  if (hidesContent(value)) {
    const kind = kindOf(value).replace(/^Object$/, "instance of a class");
    refuse(
      `an object (${kind}) whose content would be lost: convert it to an array, a plain object, a string or bytes`,
    );
  }
  return value;
}

/** Whether an object keeps its data outside its enumerable properties, which are all that JSON has. */
function hidesContent(value: object): boolean {
  const kind = kindOf(value), keys = Object.keys(value);
  if (/^(?:String|Number|Boolean|Error|DOMException)$|Array$/.test(kind)) return false;
  if (kind === "Map") return Reflect.get(value, "size") !== 0;
  if (/^(?:Set|Blob|File)$/.test(kind) || Symbol.asyncIterator in value) return true;
  if (keys.some((key) => !hasMethod(value, key))) return false;
  if (kind !== "Object" || Symbol.iterator in value) return true;
  // An instance without properties is just empty, unless its class has a getter, a text or a private field.
  let of = Reflect.getPrototypeOf(value);
  for (; of && Reflect.getPrototypeOf(of); of = Reflect.getPrototypeOf(of)) {
    const members = Object.entries(Object.getOwnPropertyDescriptors(of));
    if (members.some(([name, one]) => "get" in one || /^(?:to[SP]|valueOf)/.test(name))) {
      return true;
    }
    if (/[\s.;{]#[a-z_$]/i.test(String(of.constructor))) return true;
  }
  return false;
}

/** Such as `Map` or `Temporal.Instant`, also for a value from another realm. */
export function kindOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

/** Whether the value is an object with this method. */
export function hasMethod<Name extends string>(
  value: unknown,
  name: Name,
): value is Record<Name, (argument?: unknown) => unknown> {
  return typeof value === "object" && typeof value?.[name as keyof object] === "function";
}

/** A value that `pg` would send, although it would not arrive whole. */
export class FlawedValue extends TypeError {}

function refuse(flaw: string | undefined): void {
  if (flaw !== undefined) throw new FlawedValue(`The value contains ${flaw}`);
}

/** By its tag: the core has no `Date` of its own, and a date from another realm is no instance of this one's. */
export function hasDateTag(value: object): boolean {
  return kindOf(value) === "Date";
}
