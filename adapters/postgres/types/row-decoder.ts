/**
 * Makes rows of the DataRow messages that follow one RowDescription.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { Field, Row, RowMode } from "../../../src/model/result.ts";
import {
  countIn,
  type FieldDescription,
  malformed,
  readRowDescription,
  valueLengthAt,
} from "../protocol/backend.ts";
import { readArray, writeArray } from "./arrays.ts";
import { compileRowReader, readText, type RowReader } from "./compile-row-reader.ts";
import { isoText } from "./date-styles.ts";
import { newRow, setColumn } from "./set-column.ts";
import type { Transform } from "./transform.ts";
import type { TypeMap } from "./type-map.ts";
import { DATE_TYPES, ELEMENT_TYPES, isOwnType } from "./type-oids.ts";
import type { UserDefinedTypes } from "./user-defined-types.ts";

/** What a connection's rows are decoded with. */
export interface Decoding {
  readonly types: TypeMap;
  readonly ownTypes: UserDefinedTypes;
  readonly transform: Transform | undefined;
}

/** Keeps the decoder of a statement's rows. Steps that run one prepared statement share it. */
export interface RowSource {
  decoder: RowDecoder | undefined;
}

interface Column extends FieldDescription {
  parser: ((text: string) => unknown) | undefined;
}

/** For one list of columns. */
export class RowDecoder {
  readonly fields: readonly Field[];
  readonly #columns: readonly Column[];
  readonly #decoding: Decoding;
  /** The columns whose type was made in the database, until it is known which of them are arrays. */
  #unresolved: readonly Column[];
  #results = 0;
  #compiled: RowReader | undefined;

  constructor(described: readonly FieldDescription[], decoding: Decoding) {
    const { types, transform } = decoding;
    this.#decoding = decoding;
    this.#columns = described.map((field) => ({
      ...field,
      name: transform?.column?.(field.name) ?? field.name,
      parser: types.codecOf(field.type)?.decodeText,
    }));
    this.#unresolved = this.#columns.filter(({ type, parser }) => isOwnType(type) && !parser);
    this.fields = this.#columns.map((column) => fieldOf(column, types));
  }

  /** The types of which the server has to be asked before rows are decoded. */
  get unknownTypes(): readonly number[] {
    if (this.#unresolved.length === 0) return NONE;
    const { ownTypes, types } = this.#decoding;
    for (const column of this.#unresolved) column.parser = ownTypes.parserOf(column.type, types);
    this.#unresolved = this.#unresolved.filter(({ type }) => ownTypes.isNew(type));
    return this.#unresolved.map(({ type }) => type);
  }

  /** Before the first row of a result; `false`: it has unknown types. From the second result on, a reader is compiled. */
  begin(): boolean {
    if (this.unknownTypes.length > 0) return false;
    if (++this.#results === 2 && this.#decoding.transform === undefined) {
      this.#compiled = compileRowReader(this.#columns, this.#decoding.types);
    }
    return true;
  }

  /** Throws a `Failure` if the message does not go with the columns, and what a codec or a transform throws. */
  decode(bytes: Buffer, at: number, end: number, rowMode?: RowMode): Row {
    const isArray = rowMode === "array";
    if (
      this.#compiled !== undefined && !isArray && countIn(bytes, at, end) === this.#columns.length
    ) {
      return this.#compiled(bytes, at + 7, end);
    }
    const texts = this.texts(bytes, at, end);
    const { value, row: finish } = this.#decoding.transform ?? {};
    const row = newRow(rowMode);
    let i = 0;
    for (const column of this.#columns) {
      const { name, parser } = column;
      const text = texts[i++] ?? null;
      const read = text === null || parser === undefined ? text : parser(text);
      setColumn(row, name, value === undefined ? read : value(read, column));
    }
    return finish === undefined || isArray ? row : finish(row);
  }

  /** The row as the texts that the server wrote. */
  texts(bytes: Buffer, at: number, end: number): (string | null)[] {
    if (countIn(bytes, at, end) !== this.#columns.length) throw malformed();
    const texts = new Array<string | null>(this.#columns.length);
    for (let i = 0, from = at + 7; i < texts.length; i++) {
      const length = valueLengthAt(bytes, from, end);
      from += 4;
      texts[i] = length < 0 ? null : readText(bytes, from, from += length);
    }
    return texts;
  }
}

const NONE: readonly number[] = [];

/** A field is compared and printed by its name and type: the rest is not enumerable. */
function fieldOf(described: FieldDescription, { settings }: TypeMap): Field {
  const { name, type, table, number: column, size, modifier } = described;
  const field = Object.defineProperty({ name, type }, "origin", {
    get: () => ({ table, column, size, modifier }),
  });
  const element = ELEMENT_TYPES.get(type);
  if (!DATE_TYPES.includes(element ?? type)) return field;
  const ofOne = (text: string): string => isoText(text, settings);
  const value = element === undefined ? ofOne : (text: string) => {
    const isIso = settings.dateStyle?.startsWith("ISO") === true;
    return isIso ? text : writeArray(readArray(text, ofOne), String);
  };
  return Object.defineProperty(field, "isoText", { value });
}

/** The size of all messages that a cache keeps: about a hundred of twenty columns (our choice). */
const MAX_CACHED_BYTES = 65_536;

/** One connection's decoders. A statement that is not prepared is described with each run, mostly by the same bytes. */
export class RowDecoders {
  /** For a statement that returns no rows. */
  readonly none: RowDecoder;
  readonly #decoding: Decoding;
  readonly #byMessage = new Map<string, RowDecoder>();
  #bytes = 0;

  constructor(decoding: Decoding) {
    this.#decoding = decoding;
    this.none = new RowDecoder([], decoding);
  }

  /** The decoder for a RowDescription. */
  read(bytes: Buffer, at: number, end: number): RowDecoder {
    const message = bytes.toString("latin1", at + 5, end);
    const known = this.#byMessage.get(message);
    if (known !== undefined) return known;
    const decoder = new RowDecoder(readRowDescription(bytes, at, end), this.#decoding);
    // The number of such a type may come to mean another one.
    if (decoder.fields.some(({ type }) => isOwnType(type))) return decoder;
    if ((this.#bytes += message.length) > MAX_CACHED_BYTES) {
      this.#byMessage.clear();
      this.#bytes = message.length;
    }
    this.#byMessage.set(message, decoder);
    return decoder;
  }
}
