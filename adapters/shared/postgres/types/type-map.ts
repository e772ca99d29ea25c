/**
 * The codecs of one connection: the built-in ones, with `Buffer` for bytes, overridden by the option `types`.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { isPackedColumn } from "../../../../src/model/values/packed-column.ts";
import { isHexText } from "../../web/hex.ts";
import type { EncodedValue } from "../protocol/frontend.ts";
import { arrayCodec, BUILT_IN, type Codec, dateCodecs, readBytea } from "./codecs.ts";
import type { OutputSettings } from "./date-styles.ts";
import { localDate, utcDate, type WallClock, writeInstant } from "./dates.ts";
import { domainEncoder } from "./domains.ts";
import { type TimeZone, UTC } from "./time-zone.ts";
import {
  asTextIn,
  isDay,
  type TimestampZone,
  UndeclaredTime,
  zoneOfOption,
} from "./timestamp-zone.ts";
import {
  BOOL,
  BYTEA,
  DATE,
  DATE_TYPES,
  ELEMENT_TYPES,
  isInteger,
  isJson,
  isUserDefinedType,
  TIMESTAMPTZ,
} from "./type-oids.ts";
import { isAssignable, typeHint, unwrapped } from "./typed-value.ts";
import { UserDefinedTypes } from "./user-defined-types.ts";
import { bytesIn, knownText, textOfBytes, valueText, withToPostgres } from "./value-text.ts";
import type { ValueFormat } from "../../../../src/model/result.ts";

// oxlint-disable typescript/no-explicit-any -- as in postgres.js, users declare the types
/** A custom parser and serializer, in the format of postgres.js (for example `postgres.BigInt`). */
export interface CustomType {
  /** The OID of the type that `serialize` encodes. `serialize` is also used for the types in `from`. */
  readonly to: number;
  /** The OIDs of the types that `parse` reads. */
  readonly from: readonly number[];
  /** Converts a parameter to the type's text format. */
  readonly serialize: (value: any) => unknown;
  /** Converts the server's text to a value. */
  readonly parse: (text: any) => any;
}
// oxlint-enable typescript/no-explicit-any

/** point, lseg, path, box, polygon, line, circle: their numbers may be given as an array. */
const GEOMETRIC: ReadonlySet<number> = new Set([600, 601, 602, 603, 604, 628, 718]);

const BUFFER: Codec = {
  decodeText: (text) => readBytea(text, Buffer),
  encode: withToPostgres((value) =>
    isHexText(value) ? value : `\\x${bufferOf(value).toString("hex")}`
  ),
};

function bufferOf(value: unknown): Buffer {
  if (ArrayBuffer.isView(value)) {
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  }
  // `Buffer.from` throws for most other values, but makes a byte of any element of a list.
  const buffer = Buffer.from(value as string);
  const list = value as ArrayLike<unknown>;
  if (typeof value === "string" || value instanceof String || list.length === undefined) {
    return buffer;
  }
  const isByte = (byte: number, i: number): boolean =>
    list[i] === byte || list[i] === `${byte}` || list[i] === (byte << 24 >> 24);
  if (buffer.length === list.length && buffer.every(isByte)) return buffer;
  throw new TypeError("An array for bytea holds whole numbers from 0 to 255");
}

/** A connector's options for dates. */
export interface DateOptions {
  readonly timestamp?: TimestampZone | undefined;
  readonly temporal?: boolean | undefined;
}

/** Maps type OIDs to codecs. */
export class TypeMap {
  /** Whether the option `types` defines any codec. If so, the driver cannot predict how a value will be encoded. */
  readonly isCustom: boolean;
  readonly settings: OutputSettings;
  readonly ownTypes: UserDefinedTypes;
  /** The option `timestamp`. */
  readonly option: TimestampZone | undefined;
  /** The option `temporal`. */
  readonly temporal: boolean | undefined;
  /** Reads a `timestamp`. */
  readonly wallClock: WallClock;
  /** The zone in which the statement that is being encoded will run. Its sender sets it. */
  sessionZone: TimeZone = UTC;
  #optionZone: TimeZone | undefined;
  readonly #types: Readonly<Record<string, CustomType>>;
  readonly #dates: DateOptions;
  readonly #codecs: Map<number, Codec>;
  readonly #custom = new Map<number, Codec>();
  /**
   * The type of the previous parameter. A bulk insert may send all values of a column in one parameter (a "packed
   * column"). The parameter before a packed column is a sample value that has the column's type.
   */
  #previousType = 0;

  constructor(
    types: Readonly<Record<string, CustomType>>,
    settings: OutputSettings,
    dates: DateOptions = {},
    ownTypes: UserDefinedTypes = new UserDefinedTypes(),
  ) {
    const { timestamp: option, temporal } = dates;
    this.#dates = dates;
    this.#types = types;
    this.option = option;
    this.temporal = temporal;
    this.wallClock = option === undefined
      ? (days, ms) => settings.timeZone.dateOf(days, ms)
      : option === "utc"
      ? utcDate
      : localDate;
    this.ownTypes = ownTypes;
    this.settings = settings;
    this.#codecs = new Map([...BUILT_IN, ...dateCodecs(this), [BYTEA, BUFFER]]);
    for (const { to, from, parse, serialize } of Object.values(types)) {
      // In untyped JavaScript, `from` may be a single number or missing, and either function may be missing.
      const read = [from].flat().filter(Boolean).map(Number);
      for (const type of read) this.#override(type, { decodeText: parse });
      if (typeof serialize !== "function") continue;
      const encode = (value: unknown): string => asText(serialize(value));
      for (const type of [Number(to), ...read]) this.#override(type, { encode });
    }
    this.isCustom = this.#custom.size > 0;
    // The readers in `rows/` make a `Date`, in UTC for a `date`, and leave an overridden type to its codec.
    if (option === "local") this.#override(DATE, {});
    for (const type of temporal ? DATE_TYPES : []) this.#override(type, {});
  }

  /** The zone in which a time is written for a `timestamp`. */
  get parameterZone(): TimeZone {
    return this.inEffect(this.sessionZone);
  }

  /** The zone of a `timestamp` in a session with this zone. */
  inEffect(sessionZone: TimeZone): TimeZone {
    return this.option ? this.#optionZone ??= zoneOfOption(this.option) : sessionZone;
  }

  /** The same codecs over another cache of user-defined types. */
  with(ownTypes: UserDefinedTypes): TypeMap {
    return new TypeMap(this.#types, this.settings, this.#dates, ownTypes);
  }

  /** Returns `undefined` for a type that is read and written as a plain string. */
  codecOf(type: number): Codec | undefined {
    const known = this.#codecs.get(type);
    const element = ELEMENT_TYPES.get(type);
    if (known === undefined && element !== undefined) {
      this.#codecs.set(type, arrayCodec(element, this.codecOf(element)));
      return this.codecOf(type);
    }
    return this.#custom.get(type) ?? known;
  }

  /** Whether the built-in codec is in use. */
  isBuiltIn(type: number): boolean {
    return this.#custom.size === 0 || !this.#custom.has(type);
  }

  /** Whether the value is an array that becomes one text for this type. */
  joinsArray(value: unknown, type: number): boolean {
    return Array.isArray(value) && !ELEMENT_TYPES.has(type) &&
      this.ownTypes.resolve(type).isText === true;
  }

  /** The next type to look up before values of `type` can be encoded. A user's serializer needs none. */
  missingFor(type: number): number | undefined {
    return this.#custom.get(type)?.encode ? undefined : this.ownTypes.missingFor(type);
  }

  /** Encodes a parameter for `type` (0 if unknown). Must be called in parameter order. Throws if a codec throws. */
  encode(given: unknown, type: number): EncodedValue {
    // A fast path for the most frequent values. The rest is in `#convert`, so that this method is small enough to
    // inline.
    const isAsGiven = typeof given === "string"
      ? type === 25 || type === 1043 // text, varchar
      : typeof given === "number" && given > 0 && (given | 0) === given && isInteger(type);
    const isBoolean = type === BOOL && typeof given === "boolean";
    if (!(isAsGiven || isBoolean) || !this.isBuiltIn(type)) return this.#convert(given, type);
    this.#previousType = type;
    return isBoolean ? (given ? "t" : "f") : given as EncodedValue;
  }

  /** As `encode`, but the format is asked first. */
  encodeIn(format: ValueFormat | undefined, given: unknown, type: number): EncodedValue {
    if (format === undefined) return this.encode(given, type);
    if (isPackedColumn(given)) return this.#encodeColumn(given[1], this.#previousType, format);
    this.#previousType = type;
    if (given instanceof UndeclaredTime) return this.#encodeTime(given, type, format);
    const { base } = this.ownTypes.resolve(type);
    return format.encode(given, base, type, this.parameterZone.name) ?? this.encode(given, type);
  }

  #convert(given: unknown, type: number): EncodedValue {
    if (isPackedColumn(given)) return this.#encodeColumn(given[1], this.#previousType);
    this.#previousType = type;
    if (given instanceof UndeclaredTime) return this.#encodeTime(given, type);
    const value = typeof given === "object" ? unwrapped(given) : given;
    if (value === null) return null;
    if (value !== given && this.#isJsonString(value, type)) return JSON.stringify(value);
    if (value === undefined) throw new TypeError("Undefined values are not allowed");
    // The server infers the type of a bigint beyond 64 bits. Encoding it as a string keeps its digits for any type.
    const isHuge = typeof value === "bigint" && typeHint(value) === 0;
    if (isHuge && this.isBuiltIn(type) && !isUserDefinedType(type)) {
      return this.encode(String(value), type);
    }
    const encode = this.codecOf(type)?.encode;
    if (isUserDefinedType(type)) {
      return (encode ?? domainEncoder(type, this.ownTypes, this.#codecs))(value);
    }
    const bytes = typeof value === "object" ? bytesIn(value) : undefined;
    if (bytes !== undefined && type !== BYTEA) return textOfBytes(bytes);
    // Send bytes in the binary format: hex would be twice as long.
    if (bytes !== undefined && encode === BUFFER.encode) return bytes;
    if (encode !== undefined) return encode(bytes ?? value);
    return Array.isArray(value) && GEOMETRIC.has(type) ? String(value) : knownText(value);
  }

  /** For the value of a wrapper: the `sql.json()` of postgres.js holds a value, never a JSON text. */
  #isJsonString(value: unknown, type: number): boolean {
    return typeof value === "string" && isJson(type) && this.isBuiltIn(type);
  }

  #encodeTime(time: UndeclaredTime, type: number, format?: ValueFormat): EncodedValue {
    const { base } = this.ownTypes.resolve(type);
    return DATE_TYPES.includes(base)
      ? time.textFor(base, this.parameterZone)
      : this.encodeIn(format, time.toString(), type);
  }

  /**
   * Encodes a packed column as a JSON array of texts. `type` is 0 if this map did not encode the preceding sample
   * value. That happens for a string in a `raw` query, and for a user-defined type that postgres.js encodes itself.
   */
  #encodeColumn(values: readonly unknown[], type: number, format?: ValueFormat): string {
    const mayMissCodec = type === 0 && format === undefined &&
      [...this.#custom].some(([oid, { encode }]) => isUserDefinedType(oid) && encode !== undefined);
    const texts = values.map((given) => {
      const value = this.option ? asTextIn(this.option, given) : given;
      if (unwrapped(value) === null) return null;
      // The server converts it for the column's type, which is not known here.
      if (value instanceof UndeclaredTime && type === 0 && !this.parameterZone.isUtc) {
        const { date } = value;
        return isDay(date) && !this.option
          ? [writeInstant(date)]
          : this.parameterZone.isoText(date);
      }
      const hint = typeHint(value);
      if (hint === 0 && mayMissCodec) {
        throw new TypeError(
          "With holdfast/postgres-js or raw, an insert of this size cannot use the serializers of user-defined types: insert fewer rows at a time",
        );
      }
      if (!isAssignable(hint, type)) {
        throw new TypeError(
          "A boolean, a bigint or a Date does not fit the type of its column. For JSON, pass sql.json(value)",
        );
      }
      if (typeof value === "boolean") return String(value);
      // For an array of a domain, postgres.js 4 shows only the type of the elements.
      if (Array.isArray(value) && DATE_TYPES.includes(type)) {
        return arrayCodec(type, this.codecOf(type)).encode?.(value);
      }
      const encoded = this.encodeIn(format, value, hint === BYTEA ? type || hint : hint || type);
      const text = encoded === null ? null : valueText(encoded);
      return hint === TIMESTAMPTZ && type !== hint ? [text] : text;
    });
    this.#previousType = 0;
    return JSON.stringify(texts);
  }

  #override(type: number, codec: Codec): void {
    this.#custom.set(type, { ...this.#custom.get(type) ?? this.#codecs.get(type), ...codec });
  }
}

/** Throws for a value without a string form, such as a symbol or an object without a prototype. */
function asText(value: unknown): string {
  return `${value as string}`;
}
