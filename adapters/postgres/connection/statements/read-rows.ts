/**
 * How what the server sends is read where postgres.js does not do it: the columns and rows of a result, with the
 * caller's types and transforms.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import { Failure } from "../../../../src/model/failure.ts";
import type { ColumnOrigin, Field, Row } from "../../../../src/model/result.ts";
import type { Parsers } from "../../types/array-types.ts";
import type { UserDefinedTypes } from "../../types/user-defined-types.ts";
import { isOwnType } from "../../types/type-oids.ts";
import { clientFailure, lineFailure } from "../../protocol/failure.ts";
import { setColumn } from "../../types/set-column.ts";
import { int32At } from "../../protocol/frames.ts";
import { trueName } from "./proto-column.ts";
import type { Line } from "./exchange.ts";
import { readColumns } from "./parse-message.ts";
import type { PreparedStatement, StatementColumn } from "./prepared-statement.ts";
import { readTexts, readValues } from "./row-reader.ts";
import type { ScriptSettle } from "./script-run.ts";

/** The caller's transforms as postgres.js keeps them. */
export interface Transforms {
  readonly column?: { readonly from?: ((name: string) => string) | undefined };
  readonly value?: {
    readonly from?: ((value: unknown, column: StatementColumn) => unknown) | undefined;
  };
  readonly row?: { readonly from?: ((row: Row) => Row) | undefined };
}

/** What a connection's results are read with. */
export interface Reading {
  readonly parsers: Parsers;
  /** Absent: the caller has none. */
  readonly transforms: Transforms | undefined;
  readonly ownTypes: UserDefinedTypes;
  readonly line: AskingLine;
}

/** A line whose server can be asked between two statements. */
export interface AskingLine extends Pick<Line, "die"> {
  readonly inTransaction: boolean;
  /** Rows come as texts. */
  ask(text: string, settle: ScriptSettle): void;
  /** The server is ready again after a statement or a script. */
  answered(hasFailed: boolean): void;
}

/** What a result consists of. */
export type Shape = Pick<PreparedStatement, "columns" | "fields" | "newTypes" | "readRow">;

export const NO_COLUMNS: Shape = { columns: [], fields: [], readRow: undefined };

/** The columns in the RowDescription at `at`. */
export function readShape(bytes: Buffer, at: number, reading: Reading): Shape {
  return withOwnTypes(readColumnShape(bytes, at, reading), reading);
}

/** What of `readShape` depends on the message alone. */
export function readColumnShape(bytes: Buffer, at: number, reading: Reading): Shape {
  const told = readColumns(bytes, at, reading.parsers);
  const rename = reading.transforms?.column?.from;
  const columns = rename === undefined
    ? told
    : told.map((column) => ({ ...column, name: rename(column.name) }));
  return { columns, fields: fieldsOf(columns), readRow: undefined };
}

/** The same with what is known by now of the types that the database made itself. */
export function withOwnTypes(shape: Shape, { ownTypes, parsers }: Reading): Shape {
  const { fields } = shape;
  if (!fields.some(({ type }) => isOwnType(type))) return shape;
  const newTypes: number[] = [];
  const columns = shape.columns.map((column) => {
    if (column.parser !== undefined || !isOwnType(column.type)) return column;
    if (ownTypes.isNew(column.type)) newTypes.push(column.type);
    return { ...column, parser: ownTypes.parserOf(column.type, parsers) };
  });
  return {
    columns,
    fields,
    newTypes: newTypes.length > 0 ? newTypes : undefined,
    readRow: undefined,
  };
}

/** What callers are told of the columns. */
export function fieldsOf(columns: readonly StatementColumn[]): Field[] {
  return columns.map((column) => {
    const field: Field = { name: trueName(column.name), type: column.type };
    // Not enumerable: a field is compared and printed by its name and type, as it always was.
    return Object.defineProperty(field, "origin", { get: () => originOf(column) });
  });
}

function originOf(
  { table = 0, number = 0, size = -1, modifier = -1 }: StatementColumn,
): ColumnOrigin {
  return { table, column: number, size, modifier };
}

/** A DataRow: `bytes[at .. end]`. */
export interface RowFrame {
  readonly bytes: Buffer;
  readonly at: number;
  readonly end: number;
}

/**
 * One row, or what `readKept` makes one of where a type is new. Throws where the frame does not go with its columns, and
 * what a parser throws.
 */
export function takeRow(
  shape: Shape,
  { bytes, at, end }: RowFrame,
  reading: Reading,
  raw: boolean,
): Row {
  if (shape.newTypes !== undefined && !raw) return { kept: bytes.subarray(at, end) };
  const { columns, readRow } = shape;
  // The number of values follows the frame's length.
  if ((int32At(bytes, at + 3) & 0xffff) !== columns.length) {
    throw lineFailure("PROTOCOL", "answering");
  }
  const from = at + 7;
  // A caller that asks for raw rows knows that they are arrays.
  if (raw) return readTexts(columns.length, bytes, from) as unknown as Row;
  if (reading.transforms !== undefined) {
    return transformed(shape, readTexts(columns.length, bytes, from), reading.transforms);
  }
  return readRow === undefined ? readValues(columns, bytes, from) : readRow(bytes, from);
}

/** Reads what `takeRow` kept. */
export function readKept(shape: Shape, { kept }: Row, reading: Reading): Row {
  const bytes = kept as Buffer;
  return takeRow(
    { ...shape, newTypes: undefined },
    { bytes, at: 0, end: bytes.length },
    reading,
    false,
  );
}

/** The failure for what reading a row has thrown. */
export function unreadable(error: unknown, connection: Failure["connection"] = "broken"): Failure {
  if (error instanceof Failure) return error;
  const message = error instanceof Error ? error.message : String(error);
  return clientFailure(message, undefined, "answering", connection);
}

function transformed(
  shape: Shape,
  texts: readonly (string | null)[],
  { value, row }: Transforms,
): Row {
  const filled: Row = {};
  for (const [i, column] of shape.columns.entries()) {
    const text = texts[i] ?? null;
    const read = text === null || column.parser === undefined ? text : column.parser(text);
    setColumn(filled, column.name, value?.from === undefined ? read : value.from(read, column));
  }
  return row?.from === undefined ? filled : row.from(filled);
}
