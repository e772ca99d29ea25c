/**
 * The codecs of PostgreSQL's built-in types. Types without a codec, such as numeric and int8, are strings.
 *
 * @module
 */

import { isJsonValue } from "../../../../src/model/values/json-value.ts";
import { hasMethod, jsonOf, kindOf } from "../../../../src/model/values/parameter-rule.ts";
import { temporalName } from "../../../../src/model/values/temporal.ts";
import { parseDocument, parseJson } from "../../web/exact-json.ts";
import { readArray, writeArray } from "./arrays.ts";
import { isoText, type OutputSettings } from "./date-styles.ts";
import { dateText } from "./date-texts.ts";
import { readDate, readInstant, readUtc, type WallClock } from "./dates.ts";
import { temporalDateText, temporalDecoder } from "./temporal.ts";
import { type TimeZone, UTC } from "./time-zone.ts";
import { type TimestampZone, UndeclaredTime, writeFor, writeIn } from "./timestamp-zone.ts";
import {
  BOOL,
  BYTEA,
  DATE,
  DATE_TYPES,
  delimiterOf,
  ELEMENT_TYPES,
  JSON_TYPE,
  JSONB,
  NUMBER_TYPES,
  TIMESTAMP,
  TIMESTAMPTZ,
} from "./type-oids.ts";
import { coerced, type Encoder, knownText, parameterText, withToPostgres } from "./value-text.ts";
import { bytesOfHex } from "../../web/hex.ts";

/** Decodes and encodes the values of one type. It is never called for NULL. */
export interface Codec {
  /** If absent, the server's text is returned unchanged. */
  readonly decodeText?: ((text: string) => unknown) | undefined;
  /** If absent, the value is encoded by its JavaScript type (`value-text.ts`). */
  readonly encode?: Encoder | undefined;
}

/** Text decoders by type OID. */
export type Decoders = Readonly<Record<number, Codec["decodeText"]>>;

const numberText = withToPostgres((value) => coerced("" + (value as string)));
const ownText = withToPostgres(jsonOf);
const NUMBER: Codec = {
  decodeText: Number,
  encode: (value) => typeof value === "object" ? numberText(value) : "" + (value as string),
};
const DOCUMENT: Codec = {
  decodeText: parseDocument,
  encode(value) {
    if (isDocumentText(value)) throw new TypeError(DOCUMENT_TEXT);
    return documentText(value);
  },
};

const DOCUMENT_TEXT =
  "The string is the JSON text of an object or array, and would be stored as one JSON string. " +
  "To store the document, pass the value itself or write $1::text::jsonb. To store the string, pass sql.json(text)";

/** Other drivers store such a string as the document. It may as well be a user's text, so its meaning is not known. */
export function isDocumentText(value: unknown): boolean {
  return typeof value === "string" && /^\s*[[{]/.test(value) && parseJson(value) !== undefined;
}

/**
 * `toPostgres()` is usually meant for another type, and returns `(1,2)` or `12.50`. It counts only if it returns NULL, a JSON
 * object or array, or a scalar that is all that the object holds.
 */
export function documentText(value: unknown): string | null {
  if (isJsonValue(value)) return value.text;
  if (!hasMethod(value, "toPostgres") || hasMethod(value, "toJSON")) return jsonOf(value);
  const text = ownText(value);
  try {
    const parsed: unknown = JSON.parse(text ?? "null");
    const isHeld = (field: unknown): boolean =>
      typeof field === "function" || [text, parsed].includes(String(field));
    if (typeof parsed === "object" || Object.values(value).every(isHeld)) return text;
  } catch {
    // The text is no JSON.
  }
  return jsonOf(value);
}

/**
 * The codecs by type OID (`pg_type.dat`). These date codecs take the session to be in UTC, and throw for a date that is
 * ambiguous without its `DateStyle` and `TimeZone`.
 */
export const BUILT_IN: ReadonlyMap<number, Codec> = new Map<number, Codec>([
  [BOOL, {
    decodeText: (text) => text === "t",
    encode: (value) => value === true ? "t" : value === false ? "f" : parameterText(value),
  }],
  ...NUMBER_TYPES.map((type) => [type, NUMBER] as const),
  [JSON_TYPE, DOCUMENT],
  [JSONB, DOCUMENT],
  ...dateCodecs({ parameterZone: UTC }),
]);

/** What the date codecs depend on. They read it for each value. */
export interface DateContext {
  /** The option `timestamp`. */
  readonly option?: TimestampZone | undefined;
  /** The option `temporal`. */
  readonly temporal?: boolean | undefined;
  /** Of the session whose rows are read. */
  readonly settings?: OutputSettings | undefined;
  /** The zone in which the statement that is being encoded will run, or that of the option. */
  readonly parameterZone: TimeZone;
}

/** The codecs of date, timestamp and timestamptz. A number is milliseconds since 1970. */
export function dateCodecs(context: DateContext): (readonly [number, Codec])[] {
  const { option, temporal, settings } = context;
  const read = option === "local"
    ? readDate
    : option === "utc" || settings === undefined
    ? readUtc
    : (text: string) => readInstant(text, settings.timeZone.dateOf);
  const decodeText = (text: string): unknown => read(isoText(text, settings));
  return DATE_TYPES.map((type) => {
    const write = (date: Date): string =>
      option ? writeIn(option, date) : writeFor(type, date, context.parameterZone);
    const encode: Encoder = withToPostgres((given) => {
      if (given instanceof Date) return write(given);
      if (given instanceof UndeclaredTime) return given.textFor(type, context.parameterZone);
      const zone = temporal && type !== TIMESTAMPTZ ? context.parameterZone : undefined;
      const value = typeof given === "object" ? timeOf(given, zone) : given;
      if (typeof value === "string") return dateText(value, type === TIMESTAMPTZ);
      if (typeof value !== "number") throw new TypeError("A date is a Date, a string or a number");
      return Math.abs(value) === Infinity ? String(value) : write(new Date(value));
    });
    return [type, { decodeText: temporal ? temporalDecoder(type, settings) : decodeText, encode }];
  });
}

/** The milliseconds or the text of an object of a date library. `zone`: as for `temporalDateText`. */
function timeOf(value: unknown, zone: TimeZone | undefined): unknown {
  if (Array.isArray(value)) return value.length === 1 ? timeOf(value[0], zone) : undefined;
  if (temporalName(value)) return temporalDateText(value as object, zone);
  if (!hasMethod(value, "valueOf")) return value;
  const convert = Reflect.get(value, Symbol.toPrimitive) as ((hint: string) => unknown) | undefined;
  const time = convert && kindOf(value) !== "Date"
    ? convert.call(value, "default")
    : value.valueOf();
  return typeof time === "object" ? coerced(`${value as unknown as string}`) : time;
}

/**
 * The decoder of `date`, `timestamp` or an array of them, for a connector that does not learn the session's `DateStyle`.
 * `undefined` for another type.
 */
export function dateDecoder(type: number, clock: WallClock): Codec["decodeText"] {
  const element = ELEMENT_TYPES.get(type);
  if ((element ?? type) !== DATE && (element ?? type) !== TIMESTAMP) return undefined;
  const read = (text: string): unknown => readInstant(isoText(text, undefined), clock);
  return element === undefined ? read : (text) => readArray(text, read);
}

/** The codec of an array, from that of its elements. */
export function arrayCodec(element: number, { decodeText, encode = knownText }: Codec = {}): Codec {
  const delimiter = delimiterOf(element);
  const writesDigits = encode === NUMBER.encode || encode === knownText;
  return {
    decodeText: (text) => readArray(text, decodeText, delimiter),
    encode: withToPostgres((value) => {
      if (!Array.isArray(value)) return coerced(String(value));
      // A fast path for arrays of numbers, such as lists of keys.
      if (writesDigits && value.length > 0 && value.findIndex(isNoNumber) < 0) {
        return `{"${value.join(`"${delimiter}"`)}"}`;
      }
      return writeArray(value, encode, delimiter);
    }),
  };
}

function isNoNumber(value: unknown): boolean {
  return typeof value !== "number";
}

/**
 * The built-in decoders overridden by `replaced`, plus array decoders for the element types that `hasArray` accepts.
 */
export function decodersWith(
  replaced: Decoders,
  hasArray: (element: number) => boolean = () => true,
): Decoders {
  const all: Record<number, Codec["decodeText"]> = {
    [BYTEA]: (text) =>
      readBytea(text, (globalThis as { Buffer?: BufferClass }).Buffer ?? PLAIN_BYTES),
    ...replaced,
  };
  for (const [type, { decodeText }] of BUILT_IN) all[type] ??= decodeText;
  for (const [array, element] of ELEMENT_TYPES) {
    if (hasArray(element)) {
      all[array] = arrayCodec(element, { decodeText: all[element] }).decodeText;
    }
  }
  return all;
}

/** The part of the `Buffer` class that is used here. */
export interface BufferClass {
  from(text: string, encoding: "hex" | "latin1"): Uint8Array;
}

/** Decodes both `bytea_output` formats: hex (`\x00ff`), and escape (`a\000\\`), which never begins with `\x`. */
export function readBytea(text: string, buffer: BufferClass): Uint8Array {
  if (text.startsWith("\\x")) return buffer.from(text.slice(2), "hex");
  const bytes = text.replace(
    /\\(?:\\|([0-3][0-7]{2}))/g,
    (_, octal?: string) => octal === undefined ? "\\" : String.fromCharCode(parseInt(octal, 8)),
  );
  return buffer.from(bytes, "latin1");
}

/** For a runtime without `Buffer`. */
const PLAIN_BYTES: BufferClass = {
  from: (text, encoding) =>
    encoding === "hex"
      ? bytesOfHex(`\\x${text}`)
      : Uint8Array.from(text, (byte) => byte.charCodeAt(0)),
};
