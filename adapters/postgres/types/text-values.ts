/**
 * Encodes and decodes values for transports that carry only text. Results match those of `holdfast/postgres`.
 * Bytes are a plain `Uint8Array` in a runtime without `Buffer`.
 *
 * @module
 */

import type { Field, Row, RowMode } from "../../../src/model/result.ts";
import {
  type BufferClass,
  type Decoders,
  decodersWith,
  readBytea,
  zoneDecoders,
} from "./codecs.ts";
import { newRow, setColumn } from "./set-column.ts";
import { noteColumn, noteDate, type TimestampZone, writeIn } from "./timestamp-zone.ts";
import { type UntypedEncoder, untypedEncoder } from "./untyped-parameters.ts";
import { BYTEA } from "./type-oids.ts";
import { readArray } from "./arrays.ts";
import type { ArrayTypes } from "../../wire/typed-values.ts";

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

/** Decodes rows of strings. Throws if a string is invalid for its type. */
export function decode(
  fields: readonly Field[],
  rows: readonly (readonly unknown[])[],
  rowMode?: RowMode,
  { zone, arrays }: {
    readonly zone?: TimestampZone | undefined;
    readonly arrays?: ArrayTypes | undefined;
  } = {},
): Row[] {
  const parsers = PARSERS[zone ?? ""] ??= decodersWith({
    ...zone && zoneDecoders(zone),
    [BYTEA]: (text) => readBytea(text, (globalThis as { Buffer?: BufferClass }).Buffer),
  });
  if (zone === undefined) { for (const { type } of fields) noteColumn(type); }
  const columns = fields.map(({ name, type }) => {
    const delimiter = arrays?.[type];
    return {
      name,
      parse: delimiter ? (text: string) => readArray(text, undefined, delimiter) : parsers[type],
    };
  });
  return textsOf(fields, rows).map((texts) => {
    const row = newRow(rowMode);
    for (const [i, { name, parse }] of columns.entries()) {
      const text = texts[i] as string | null; // `textsOf` has checked it
      setColumn(row, name, text === null || parse === undefined ? text : parse(text));
    }
    return row;
  });
}

/** The encoder of parameters. Without a zone, a `Date` is written in UTC. */
export function encoderIn(zone: TimestampZone | undefined): UntypedEncoder {
  return untypedEncoder((date) => {
    if (zone === undefined) noteDate(date, "UTC");
    return writeIn(zone, date);
  });
}
