/**
 * The values of `holdfast/remote` on PostgreSQL, on the server's side. Only the server learns the types of parameters, so
 * it encodes them as a direct client does. The serializers of the server's own client do not apply.
 *
 * Programs rely on one difference: a valid input text of JSON, of `bytea` or of a day is read so.
 *
 * @module
 */

import { jsonOf } from "../../../src/model/values/parameter-rule.ts";
import type { ValueFormat } from "../../../src/model/result.ts";
import { writeArray } from "../postgres/types/arrays.ts";
import { dateText } from "../postgres/types/date-texts.ts";
import {
  BYTEA,
  DATE_TYPES,
  delimiterOf,
  ELEMENT_TYPES,
  isJson,
  TIMESTAMPTZ,
} from "../postgres/types/type-oids.ts";
import { hexOf, parameterText, valueText } from "../postgres/types/value-text.ts";
import { withoutContext } from "../postgres/sql/untyped-statement.ts";
import { writeInstant } from "../postgres/types/dates.ts";
import { timeZoneOf } from "../postgres/types/time-zone.ts";
import { isTimestamp, UndeclaredTime, writeFor } from "../postgres/types/timestamp-zone.ts";
import { isPackedColumn, packColumn } from "../../../src/model/values/packed-column.ts";
import { bytesOfHex, isHexText } from "../web/hex.ts";
import { parseJson } from "../web/exact-json.ts";

/** A text with what a JSON column gets instead. */
type TextWithDocument = string & { readonly document: string };

/** The format of a request with `typed`. */
export const TYPED_FORMAT: ValueFormat = {
  name: "typed",
  prepare: withUndeclaredDates,
  encode(value, type, _declared, zone) {
    if (value instanceof Uint8Array) return type === BYTEA ? hexOf(value) : undefined;
    if (!Array.isArray(value)) return value === null ? undefined : textOf(value, type, zone);
    const element = ELEMENT_TYPES.get(type);
    if (element === undefined) return isJson(type) ? JSON.stringify(value) : undefined;
    return writeArray(value, (one) => textOf(one, element, zone), delimiterOf(element));
  },
  describe: (fields, timeZone) =>
    fields.some(isTimestamp)
      ? fields.map((one) => isTimestamp(one) ? { ...one, timeZone } : one)
      : fields,
};

/** A declared `timestamptz` is refused in places where its text is accepted, so it stays only where nothing gives a type. */
function withUndeclaredDates(text: string, params: readonly unknown[]): readonly unknown[] {
  const undeclared = (one: unknown): unknown =>
    one instanceof Date ? new UndeclaredTime(one, () => writeInstant(one)) : one;
  let open: ReadonlySet<number> | undefined;
  return params.map((value, i) => {
    if (isPackedColumn(value)) return packColumn(value[1].map(undeclared));
    return value instanceof Date && !(open ??= withoutContext(text)).has(i)
      ? undeclared(value)
      : value;
  });
}

/** The value of a `TypedParameter`. Throws if it is malformed. */
export function readTyped(given: unknown): unknown {
  if (!Array.isArray(given)) return given;
  const [kind, content, document, elements] = given as unknown[];
  if (kind === "column" && Array.isArray(content)) return packColumn(content.map(readTyped));
  if (kind === "bytes" && isHexText(content)) return bytesOfHex(content);
  if (typeof content === "string") {
    if (kind === "array" && elements === "dates") {
      // A reviver takes several times as long.
      if (content.startsWith('"')) return new Date(JSON.parse(content) as string);
      return JSON.parse(
        content,
        (_, one: unknown) => typeof one === "string" ? new Date(one) : one,
      );
    }
    if (kind === "array") {
      const value: unknown = JSON.parse(content);
      if (typeof value !== "string" || typeof document !== "string") return value;
      // To everything but `inputText` this is the text.
      return Object.assign(new String(value), { document });
    }
    // Parsing takes more than linear time, and only 64 bits have a type of their own.
    if (kind === "bigint") return content.length > 20 ? content : BigInt(content);
    if (kind === "date") return new Date(content);
    if (kind === "number") return Number(content);
  }
  throw new TypeError("It is no typed parameter");
}

/** A number such as 20260131, which PostgreSQL reads as a day. Other numbers are milliseconds. */
const DAY = /^(?:19|20)\d\d(?:0[1-9]|1[0-2])(?:0[1-9]|[12]\d|3[01])$/;

/** Whether it is a `Date` or its milliseconds. */
function isTime(value: unknown): value is Date | number {
  return value instanceof Date || Number.isFinite(value) && !DAY.test(String(value));
}

function textOf(value: unknown, type: number, zone: string | undefined): string {
  if (DATE_TYPES.includes(type)) {
    if (isTime(value)) return writeFor(type, new Date(value), timeZoneOf(zone));
  } else if (typeof value !== "object" && !isJson(type)) return valueText(value);
  return inputText(value, type);
}

function inputText(value: unknown, type: number): string {
  if (value instanceof String) {
    return isJson(type) ? (value as TextWithDocument).document : inputText(String(value), type);
  }
  if (typeof value === "number" && DAY.test(`${value}`)) return `${value}`;
  if (isJson(type) && !isJsonText(value)) return jsonOf(value);
  return String(parameterText(DATE_TYPES.includes(type) ? asDate(value, type) : value));
}

/** As the driver's codec, for a value of `readTyped` that is no time. */
function asDate(value: unknown, type: number): string {
  if (typeof value === "string") return dateText(value, type === TIMESTAMPTZ);
  if (typeof value !== "number") throw new TypeError("A date is a Date, a string or a number");
  return String(value);
}

/** Whether a value is a string that holds a JSON document. */
function isJsonText(value: unknown): boolean {
  return typeof value === "string" && parseJson(value) !== undefined;
}
