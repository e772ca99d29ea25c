/**
 * The text of one value for its parameter's type, where postgres.js writes another than holdfast's driver.
 *
 * @module
 */

import { UsageError } from "../../../../../mod.ts";
import { flawless, jsonOf } from "../../../../../src/model/values/parameter-rule.ts";
import { writeArray } from "../../../../shared/postgres/types/arrays.ts";
import { writeInstant } from "../../../../shared/postgres/types/dates.ts";
import { isDate } from "../../../../shared/postgres/types/is-date.ts";
import { setColumn } from "../../../../shared/postgres/types/set-column.ts";
import type { TimeZone } from "../../../../shared/postgres/types/time-zone.ts";
import { DATE_TYPES, isJson, STRING_TYPES } from "../../../../shared/postgres/types/type-oids.ts";
import { unwrapped } from "../../../../shared/postgres/types/typed-value.ts";
import { bytesIn, hexOf, knownText } from "../../../../shared/postgres/types/value-text.ts";
import type { Config } from "../options/config.ts";
import { temporalText, temporalType } from "./temporal.ts";
import { TimeWithOffset } from "./time-with-offset.ts";
import { ArrayToCast, isPlainObject, ValueOrRow } from "./typed.ts";

/** What decides how values are written. */
export type Writing = Pick<Config, "infers" | "toJsonKey">;

/** `undefined`: the driver writes the same, or postgres.js would fail. */
export function textFor(
  given: unknown,
  type: number,
  zone: TimeZone,
  { infers, toJsonKey }: Writing,
): string | undefined {
  const value = unwrapped(given);
  if (isJson(type)) return documentOf(value, toJsonKey);
  if (isDate(value) && Number.isNaN(value.getTime())) throw new RangeError("Invalid time value");
  if (STRING_TYPES.includes(type)) return stringOf(given, infers);
  if (temporalType(value)) return temporalText(value as object, type, zone);
  const isTime = infers && DATE_TYPES.includes(type);
  return isTime ? TimeWithOffset.of(value)?.textFor(type, zone) : undefined;
}

function documentOf(value: unknown, toKey: Writing["toJsonKey"]): string | undefined {
  // The driver would refuse the text of a document, and take bytes for one.
  if (typeof value === "string" || bytesIn(value)) return jsonOf(value);
  const hasKeys = isPlainObject(value) || Array.isArray(value);
  return toKey && hasKeys ? jsonOf(withKeys(value, toKey)) : undefined;
}

function withKeys(value: unknown, toKey: (key: string) => string): unknown {
  if (Array.isArray(value)) return value.map((item) => withKeys(item, toKey));
  if (!isPlainObject(value) || typeof value["toJSON"] === "function") return value;
  const renamed = {};
  for (const [key, item] of Object.entries(value)) {
    setColumn(renamed, toKey(key), withKeys(item, toKey));
  }
  return renamed;
}

/** As postgres.js 3 writes it, unless that loses its content. Then as version 4 does. */
function stringOf(given: unknown, infers: boolean): string | undefined {
  const value = unwrapped(given);
  if (typeof value !== "object" || value === null) return undefined;
  if (given instanceof ValueOrRow && isRecord(value)) {
    throw new UsageError(
      'postgres.js 3 takes an object in sql([…]) for one value, and 4 for a row. For rows name the columns, as in sql(rows, "a", "b"). For a value use JSON.stringify()',
    );
  }
  if (Array.isArray(value)) {
    const isJoined = infers && !(given instanceof ArrayToCast) && !value.some(isLostByJoin);
    const itemText = (one: unknown): string =>
      infers && one instanceof Uint8Array ? hexOf(one) : ofVersion4(unwrapped(one));
    if (!isJoined) return writeArray(value, itemText);
  } else if (!infers || isRecord(value)) return ofVersion4(value);
  return value instanceof Uint8Array ? hexOf(value) : ownText(value);
}

function isLostByJoin(item: unknown): boolean {
  return item === null || Array.isArray(item) || isRecord(item) || unwrapped(item) !== item;
}

/** A plain object without a text of its own. */
function isRecord(value: unknown): boolean {
  return isPlainObject(value) &&
    !(Object.hasOwn(value, "toString") && typeof value.toString === "function");
}

function ofVersion4(value: unknown): string {
  if (isDate(value)) return writeInstant(value);
  if (isRecord(value)) return jsonOf(value);
  return typeof value === "object" && !bytesIn(value) ? ownText(value) : String(knownText(value));
}

function ownText(value: unknown): string {
  const text = String(value);
  if (!/\[object \w+\]/.test(text)) return flawless(text);
  throw new UsageError(
    "A parameter for a text is an object, and postgres.js would send [object Object]. Use JSON.stringify() or sql.json()",
  );
}
