/**
 * Encodes and decodes values for transports that carry only text. Results match those of `holdfast/postgres`.
 * Bytes are a plain `Uint8Array` in a runtime without `Buffer`.
 *
 * @module
 */

import type { Field, Row } from "../../../../src/model/result.ts";
import { lazy } from "../../../../src/model/lazy.ts";
import { dateCodecs, dateDecoder, decodersWith } from "./codecs.ts";
import { timeZoneOf, UTC } from "./time-zone.ts";
import { type TimestampZone, writeIn } from "./timestamp-zone.ts";
import { type UntypedEncoder, untypedEncoder } from "./untyped-parameters.ts";
import { readArray } from "./arrays.ts";

/** The delimiters of a result's user-defined array types, by OID. The HTTP API sends them as `arrays`. */
export type ArrayTypes = Readonly<Record<number, string>>;

/** A field of a `typed` result. For a `timestamp`, the HTTP API names the zone of its texts. */
export type ZonedField = Field & { readonly timeZone?: string | undefined };

const parsersInUtc = /* @__PURE__ */ lazy(() => decodersWith({}));
const localParsers = /* @__PURE__ */ lazy(() =>
  decodersWith(
    Object.fromEntries(
      dateCodecs({ option: "local", parameterZone: UTC }).map((
        [type, one],
      ) => [type, one.decodeText]),
    ),
  )
);

/** Validates raw rows, and returns them undecoded. Throws unless each row has one string or null per column. */
export function textsOf(fields: readonly Field[], rows: readonly (readonly unknown[])[]): Row[] {
  for (const texts of rows) {
    if (!Array.isArray(texts) || texts.length !== fields.length) throw new TypeError(UNEVEN);
    if (!texts.every((text) => text === null || typeof text === "string")) {
      throw new TypeError(NO_TEXT);
    }
  }
  return [...rows] as unknown[] as Row[]; // raw rows are arrays
}

const UNEVEN = "The number of values in a row differs from the number of columns";
const NO_TEXT = "A value is not a text";

/** The parser of each column; `undefined`: its text is its value. A parser throws for an invalid text. */
export function parsersOf(
  fields: readonly ZonedField[],
  option: TimestampZone | undefined,
  arrays: ArrayTypes | undefined,
): (((text: string) => unknown) | undefined)[] {
  const parsers = option === "local" ? localParsers() : parsersInUtc();
  return fields.map(({ type, timeZone }) => {
    const delimiter = arrays?.[type];
    if (delimiter) return (text: string) => readArray(text, undefined, delimiter);
    const isInZone = option === undefined && timeZone !== undefined;
    return isInZone && dateDecoder(type, timeZoneOf(timeZone).dateOf) || parsers[type];
  });
}

/** The encoder of parameters. Without the option, a `Date` is written in UTC. */
export function encoderIn(option: TimestampZone = "utc"): UntypedEncoder {
  return untypedEncoder((date) => writeIn(option, date));
}
