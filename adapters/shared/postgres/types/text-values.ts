/**
 * Encodes and decodes values for transports that carry only text. Results match those of `holdfast/postgres`.
 * Bytes are a plain `Uint8Array` in a runtime without `Buffer`.
 *
 * @module
 */

import type { Field, Row } from "../../../../src/model/result.ts";
import { type Decoders, decodersWith, zoneDecoders } from "./codecs.ts";
import { noteColumn, noteDate, type TimestampZone, writeIn } from "./timestamp-zone.ts";
import { type UntypedEncoder, untypedEncoder } from "./untyped-parameters.ts";
import { readArray } from "./arrays.ts";

/** The delimiters of a result's user-defined array types, by OID. The HTTP API sends them as `arrays`. */
export type ArrayTypes = Readonly<Record<number, string>>;

/** By the option `timestamp`; created at their first use. */
const PARSERS: Record<string, Decoders> = {};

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
  fields: readonly Field[],
  zone: TimestampZone | undefined,
  arrays: ArrayTypes | undefined,
): (((text: string) => unknown) | undefined)[] {
  const parsers = PARSERS[zone ?? ""] ??= decodersWith({
    ...zone && zoneDecoders(zone),
  });
  if (zone === undefined) { for (const { type } of fields) noteColumn(type); }
  return fields.map(({ type }) => {
    const delimiter = arrays?.[type];
    return delimiter ? (text: string) => readArray(text, undefined, delimiter) : parsers[type];
  });
}

/** The encoder of parameters. Without a zone, a `Date` is written in UTC. */
export function encoderIn(zone: TimestampZone | undefined): UntypedEncoder {
  return untypedEncoder((date) => {
    if (zone === undefined) noteDate(date, "UTC");
    return writeIn(zone, date);
  });
}
