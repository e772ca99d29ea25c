/**
 * Decodes the DataRow messages that follow a RowDescription into rows.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type {
  Field,
  MayDecode,
  RawRow,
  Row,
  RowMode,
  ValueFormat,
} from "../../../../src/model/result.ts";
import type { RowTexts } from "../../../../src/model/row-texts.ts";
import { TextCache } from "../../../../src/model/text-cache.ts";
import {
  countIn,
  type FieldDescription,
  malformed,
  readRowDescription,
  valueLengthAt,
} from "../protocol/backend.ts";
import { readArray, writeArray } from "./arrays.ts";
import { isoText } from "./date-styles.ts";
import { binaryReader, readInt4 } from "./rows/binary-format.ts";
import { readJsonb } from "./rows/documents.ts";
import {
  compileRowBuilder,
  compileRowReader,
  type RowBuilder,
  type RowReader,
} from "./rows/compile.ts";
import { lazyReader } from "./rows/lazy-values.ts";
import { rawValueReader } from "./rows/raw-values.ts";
import { FLOATS_PER_ARRAY } from "./rows/float-digits.ts";
import { beginRow, latin1, readString } from "./rows/strings.ts";
import { parsingReader, textReader, type ValueReader } from "./rows/text-format.ts";
import { setColumn } from "./set-column.ts";
import { formatOf } from "./stored-format.ts";
import type { Transform } from "./transform.ts";
import type { TypeMap } from "./type-map.ts";
import { DATE_TYPES, ELEMENT_TYPES, FLOAT8, isUserDefinedType, JSONB } from "./type-oids.ts";
import type { UserDefinedTypes } from "./user-defined-types.ts";
import { MAX_DECODERS_WEIGHT } from "./limits.ts";

/** The codecs and the transform of a connection. */
export interface Decoding {
  readonly types: TypeMap;
  readonly ownTypes: UserDefinedTypes;
  readonly transform: Transform | undefined;
}

/** Holds the decoder of a statement's rows. All executions of one prepared statement share this object. */
export interface RowSource {
  decoder: RowDecoder | undefined;
  /** The name of the prepared statement that `decoder` belongs to. Set only if its result columns cannot change. */
  fixedFor?: string | undefined;
  /** Whether the last result had so many floats that the next execution should request them in the binary format. */
  hasManyFloats?: boolean;
}

/** The formats that a Bind asks for, 0 for text and 1 for binary, and the readers that go with them. */
export class ResultFormats {
  readonly codes: readonly number[];
  readonly readers: ValueReader[];
  /** Caches the results of `RowDecoder.rawFormats` for these formats. */
  readonly raw: { [Mode in MayDecode]?: ResultFormats } = {};
  /**
   * Counts down the decoded values. At zero, code is generated for `read` or `build`. Generating it pays off only after
   * about 1,000 values.
   */
  valuesLeft = 1_000;
  read: RowReader | undefined;
  build: RowBuilder | undefined;

  constructor(codes: readonly number[], readers: ValueReader[]) {
    this.codes = codes;
    this.readers = readers;
  }
}

/** A result's wire formats (text by default), and whether its rows are objects or arrays. */
export interface RowForm {
  readonly formats?: ResultFormats | undefined;
  readonly rowMode?: RowMode | undefined;
  readonly format?: ValueFormat | undefined;
}

/** Decodes the rows for one list of columns. */
export class RowDecoder {
  readonly fields: readonly Field[];
  /** About how many float8 values a row has. */
  readonly floats: number = 0;
  readonly #columns: readonly FieldDescription[];
  readonly #names: readonly string[];
  readonly #decoding: Decoding;
  readonly #allText: ResultFormats;
  #rawReaders: readonly ValueReader[] | undefined;
  #formatsWithFloats: ResultFormats | undefined;
  #formats: ResultFormats | undefined;
  /** The user-defined types for which it is still unknown whether they are arrays. */
  #unresolved: readonly number[];

  constructor(described: readonly FieldDescription[], decoding: Decoding) {
    const { types, transform } = this.#decoding = decoding;
    const columns = this.#columns = transform?.column === undefined
      ? described
      : described.map((field) => ({
        ...field,
        name: transform.column?.(field.name) ?? field.name,
      }));
    this.#names = columns.map(({ name }) => name);
    this.#allText = new ResultFormats(NONE, columns.map(({ type }) => textReader(type, types)));
    this.#unresolved = columns.map(({ type }) => type)
      .filter((type) => isUserDefinedType(type) && !types.codecOf(type)?.decodeText);
    for (const { type } of columns) {
      this.floats += type === FLOAT8
        ? 1
        : ELEMENT_TYPES.get(type) === FLOAT8
        ? FLOATS_PER_ARRAY
        : 0;
    }
    this.fields = columns.map((column) => fieldOf(column, decoding));
  }

  /** The types that must be looked up in the catalog before rows are decoded. */
  get unknownTypes(): readonly number[] {
    return this.#unresolved.length === 0 ? NONE : this.resolveTypes();
  }

  /** Applies the connector's cache of user-defined types. Returns the types that are still unknown. */
  resolveTypes(): readonly number[] {
    const { ownTypes, types } = this.#decoding;
    for (const [i, { type }] of this.#columns.entries()) {
      if (!this.#unresolved.includes(type)) continue;
      this.#allText.readers[i] = parsingReader(ownTypes.parserOf(type, types));
    }
    return this.#unresolved = this.#unresolved.filter((type) => ownTypes.isNew(type));
  }

  /**
   * The formats that are fastest to decode, or `undefined` while a column's type needs a catalog lookup. Use them only
   * if the server is PostgreSQL itself and the result columns are known before the Bind.
   */
  get formats(): ResultFormats | undefined {
    return this.#formats ??= this.unknownTypes.length > 0 ? undefined : this.#chooseFormats(false);
  }

  /** Like `formats`, but with float8 in the binary format (`rows/float-digits.ts`). */
  get formatsWithFloats(): ResultFormats | undefined {
    return this.#formatsWithFloats ??= this.formats && this.#chooseFormats(true);
  }

  #chooseFormats(withFloats: boolean): ResultFormats {
    const { types } = this.#decoding;
    const binary = this.#columns.map(({ type }) => binaryReader(type, types, withFloats));
    // `readJsonb` relies on the exact output of PostgreSQL, which a server that only has its protocol may not match.
    const isJsonb = (i: number): boolean =>
      this.#columns[i]?.type === JSONB && types.isBuiltIn(JSONB);
    return new ResultFormats(
      binary.some(Boolean) ? binary.map((read) => read === undefined ? 0 : 1) : NONE,
      this.#allText.readers.map((read, i) => binary[i] ?? (isJsonb(i) ? readJsonb : read)),
    );
  }

  /** Decodes a DataRow. Throws a `Failure` if it does not match the columns; codecs and transforms may throw too. */
  decode(bytes: Buffer, at: number, end: number, form: RowForm): Row {
    const { rowMode, formats = this.#allText } = form;
    const { read, readers } = formats;
    if (countIn(bytes, at, end) !== readers.length) throw malformed();
    beginRow(end);
    const row = read !== undefined && rowMode !== "array" && !this.#roundsFloats(formats)
      ? read(bytes, at + 7, end, readers)
      : this.#rowOf(readValues(bytes, at, end, readers), rowMode, formats);
    return form.format?.correct?.(row, this.fields, textFinder(bytes, at, end)) ?? row;
  }

  /** Whether `extra_float_digits` requires rounding of binary floats. A compiled row reader cannot round them. */
  #roundsFloats(formats: ResultFormats): boolean {
    return formats === this.#formatsWithFloats &&
      (this.#decoding.types.settings.extraFloatDigits ?? 1) < 1;
  }

  #rowOf(values: unknown[], rowMode: RowMode | undefined, formats: ResultFormats): Row {
    const { transform } = this.#decoding;
    const change = transform?.value, finish = transform?.row;
    if (change !== undefined) {
      for (let i = 0; i < values.length; i++) {
        values[i] = change(values[i], this.#columns[i] as FieldDescription);
      }
    }
    // The cast is safe: the caller requested arrays.
    if (rowMode === "array") return values as unknown as Row;
    if (formats.valuesLeft > 0 && (formats.valuesLeft -= values.length) <= 0) {
      this.#compile(formats);
    }
    const row = formats.build?.(values) ?? assign(this.#names, values);
    return finish ? finish(row) : row;
  }

  #compile(formats: ResultFormats): void {
    const { value, row } = this.#decoding.transform ?? {};
    const variant = [
      Number(formats === this.#allText),
      ...formats.codes,
      ...this.#columns.map(({ type }) => type),
    ];
    if (value === undefined && row === undefined) {
      const floats = this.#columns.map(({ type }, i) => type === FLOAT8 && formats.codes[i] === 1);
      formats.read = compileRowReader(this.#names, floats, variant);
    }
    if (formats.read === undefined) formats.build = compileRowBuilder(this.#names);
  }

  /**
   * Adapts `formats` for raw rows, which are arrays of the server's strings. `mayDecode` selects the types that the
   * caller also accepts as decoded values. All other columns are requested as text.
   */
  rawFormats(mayDecode: MayDecode, formats: ResultFormats = this.#allText): ResultFormats {
    return formats.raw[mayDecode] ??= this.#chooseRawFormats(mayDecode, formats);
  }

  #chooseRawFormats(mayDecode: MayDecode, { codes, readers }: ResultFormats): ResultFormats {
    const kept = this.#columns.map(({ type }, i) =>
      rawValueReader(
        type,
        this.#decoding.types,
        readers[i] as ValueReader,
        codes[i] === 1 && mayDecode === "all",
      )
    );
    return new ResultFormats(
      codes.map((code, i) => kept[i] === undefined ? 0 : code),
      kept.map((read) => read ?? readString),
    );
  }

  /** Formats that leave large values unread (`UnreadValue`), unless a transform has to see them. */
  lazyFormats(isRaw: boolean): ResultFormats | undefined {
    const { types, transform } = this.#decoding;
    if (!isRaw && (transform?.value ?? transform?.row) !== undefined) return undefined;
    const readers = this.#columns.map(({ type }, i) =>
      lazyReader(type, types, isRaw ? readString : this.#allText.readers[i] as ValueReader)
    );
    return Object.assign(new ResultFormats(NONE, readers), { valuesLeft: 0 });
  }

  /** What an idempotency key may store of a DataRow in the text format. */
  rowTexts(bytes: Buffer, at: number, end: number): RowTexts {
    const { types: { settings: { dateStyle, timeZone } }, ownTypes } = this.#decoding;
    return {
      texts: this.texts(bytes, at, end) as RawRow, // without formats, each is a string or null
      format: () =>
        formatOf(this.#columns, { dateStyle, timeZone }, (type) => ownTypes.resolve(type)),
    };
  }

  /** Reads a raw row: the server's strings, except for the columns that `rawFormats` decodes. */
  texts(bytes: Buffer, at: number, end: number, formats?: ResultFormats): unknown[] {
    if (countIn(bytes, at, end) !== this.#columns.length) throw malformed();
    beginRow(end);
    const readers = formats?.readers ?? (this.#rawReaders ??= this.#columns.map(() => readString));
    return readValues(bytes, at, end, readers);
  }
}

/**
 * Decodes a row's values without generated code. All statements share this function, so the JavaScript engine has
 * usually optimized it before a new statement returns its first row.
 */
function readValues(
  bytes: Buffer,
  at: number,
  end: number,
  readers: readonly ValueReader[],
): unknown[] {
  const values = new Array<unknown>(readers.length);
  for (let i = 0, from = at + 7; i < readers.length; i++) {
    const length = valueLengthAt(bytes, from, end), read = readers[i] as ValueReader;
    from += 4;
    if (length < 0) values[i] = null;
    // Call the most frequent readers directly, so that they can be inlined.
    else if (read === readInt4) values[i] = readInt4(bytes, from, from += length);
    else if (read === readString) values[i] = readString(bytes, from, from += length);
    else values[i] = read(bytes, from, from += length);
  }
  return values;
}

/** Returns a function that reads the text of one column of a DataRow. */
function textFinder(bytes: Buffer, at: number, end: number): (column: number) => unknown {
  return (column) => {
    let from = at + 7;
    for (let i = 0; i < column; i++) from += 4 + Math.max(0, valueLengthAt(bytes, from, end));
    const length = valueLengthAt(bytes, from, end);
    return length < 0 ? null : bytes.toString("utf8", from + 4, from + 4 + length);
  };
}

function assign(names: readonly string[], values: readonly unknown[]): Row {
  const row: Row = {};
  for (let i = 0; i < names.length; i++) setColumn(row, names[i] as string, values[i]);
  return row;
}

const NONE: readonly number[] = [];

/** Only `name` and `type` are enumerable, so that comparing or printing a field ignores the rest. */
function fieldOf(described: FieldDescription, { types, ownTypes }: Decoding): Field {
  const { name, type, table, number: column, size, modifier } = described, { settings } = types;
  const decoding: Field["decoding"] = () => ({
    ...ownTypes.resolve(type),
    parse: types.codecOf(type)?.decodeText ?? ownTypes.parserOf(type, types),
  });
  const field = Object.defineProperty({ name, type }, "origin", {
    value: { table, column, size, modifier },
  });
  Object.defineProperty(field, "decoding", { value: decoding });
  const element = ELEMENT_TYPES.get(type);
  if (!DATE_TYPES.includes(element ?? type)) return field;
  const ofOne = (text: string): string => isoText(text, settings);
  const value = element === undefined ? ofOne : (text: string) => {
    const isIso = settings.dateStyle?.startsWith("ISO") === true;
    return isIso ? text : writeArray(readArray(text, ofOne), String);
  };
  return Object.defineProperty(field, "isoText", { value });
}

/**
 * Caches a connection's decoders by RowDescription message. The server repeats that message for every execution of an
 * unprepared statement.
 */
export class RowDecoders {
  /** For a statement that returns no rows. */
  readonly none: RowDecoder;
  readonly #decoding: Decoding;
  readonly #byMessage = new TextCache<RowDecoder>(MAX_DECODERS_WEIGHT);

  constructor(decoding: Decoding) {
    this.#decoding = decoding;
    this.none = new RowDecoder([], decoding);
  }

  /** The decoder for a RowDescription. */
  read(bytes: Buffer, at: number, end: number): RowDecoder {
    const message = latin1(bytes, at + 5, end);
    const known = this.#byMessage.get(message);
    if (known) return known;
    const decoder = new RowDecoder(readRowDescription(bytes, at, end), this.#decoding);
    // Not cached, because the OID of a user-defined type may later belong to another type.
    if (decoder.fields.some(({ type }) => isUserDefinedType(type))) return decoder;
    this.#byMessage.set(message, decoder);
    return decoder;
  }
}
