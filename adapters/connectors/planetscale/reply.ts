/**
 * Parses and validates the responses of PlanetScale's API.
 *
 * @module
 */

import type { Answer, Field, Row } from "../../../src/model/result.ts";
import type { StoredRows } from "../../../src/model/row-texts.ts";
import { keptRows } from "../../shared/fetch/limited-response.ts";
import { newRow, setColumn } from "../../shared/postgres/types/set-column.ts";
import {
  holdsBytes,
  type PlanetscaleCast,
  type PlanetscaleField,
  readerOf,
  STRING_TYPES,
  textReaderOf,
  unreadDocument,
} from "./values.ts";
import type { DriverOptions } from "../../../src/ports/connector.ts";
import { parseJson } from "../../shared/web/exact-json.ts";

/** An error in the API's format. */
export interface ApiError {
  readonly code: string | undefined;
  readonly message: string;
}

/** A parsed response body. */
export interface PlanetscaleReply {
  /** The opaque session state, which must be sent with the session's next statement. */
  readonly session: unknown;
  readonly error: ApiError | undefined;
  readonly result: unknown;
}

/** What the connector reads of a session (`Session` in Vitess's vtgate.proto). */
export interface SessionState {
  /** Proto3's JSON omits `false`, so only a change from `true` shows that a transaction has ended. */
  readonly inTransaction: boolean;
  /** vtgate has rolled back after VT15001, and refuses every statement but ROLLBACK (vitessio/vitess#17669). */
  readonly awaitsRollback: boolean;
  /** The number of shards in the transaction; 0 also if the server does not list them. */
  readonly shards: number;
  /** The last commit succeeded on some shards and failed on another (`ERNonAtomicCommit` in tx_conn.go). */
  readonly hasPartialCommit: boolean;
}

/** Reads a session, which may have any form. */
export function stateOf(session: unknown): SessionState {
  const state = isObject(session) && isObject(session["vitessSession"])
    ? session["vitessSession"]
    : EMPTY;
  const { inTransaction, preSessions, shardSessions, postSessions, warnings } = state;
  return {
    inTransaction: inTransaction === true,
    awaitsRollback: state["errorUntilRollback"] === true,
    shards: [preSessions, shardSessions, postSessions].flat().filter(isObject).length,
    hasPartialCommit: [warnings].flat().some((one) => isObject(one) && one["code"] === 301),
  };
}

/** Parses a response body. Returns `undefined` if the body is not in the API's format. */
export function readReply(text: string): PlanetscaleReply | undefined {
  const parsed = parse(text);
  if (parsed === undefined) return undefined;
  const { session = null, result } = parsed;
  const error = readError(parsed);
  if (error === undefined && !isObject(session) && !isObject(result)) return undefined;
  return { session, error, result };
}

/**
 * Reads the error from the body's `error` field. Without that field the body itself is read as the error, which is how
 * a gateway reports errors in the Connect RPC protocol.
 */
export function readError(body: Readonly<Record<string, unknown>>): ApiError | undefined {
  const { error = body } = body;
  if (!isObject(error)) return undefined;
  const { code, message } = error;
  if (typeof message !== "string" && typeof code !== "string") return undefined;
  return {
    code: typeof code === "string" ? code : undefined,
    message: typeof message === "string" ? message : "The database gave no message",
  };
}

/** Parses JSON. Returns `undefined` unless the text is a JSON object. */
export function parse(text: string): Readonly<Record<string, unknown>> | undefined {
  const value = parseJson(text);
  return isObject(value) ? value : undefined;
}

/** Converts the API's result to rows and fields. Throws if the result is malformed. */
export function answerOf(
  result: unknown,
  ownCast: PlanetscaleCast | undefined,
  options: DriverOptions = {},
): Answer {
  const { raw, limit } = options;
  const cast = raw ? undefined : ownCast;
  const { fields: parsed, rows, rowsAffected, insertId } = isObject(result) ? result : EMPTY;
  const fields = list(parsed).map(fieldOf);
  if (fields.length > 0) {
    const decode = rowDecoder(fields, cast, options);
    const filter = limit?.open(fields.map(toResultField));
    return {
      rows: keptRows(list(rows), (row) => {
        const values = valuesIn(row, fields.length);
        if (filter === undefined) return decode(values, false);
        const bytes = values.reduce((sum, value) => sum + (value?.length ?? 0), 0);
        return filter(bytes, (isLazy) => decode(values, isLazy && !raw && cast === undefined));
      }),
      fields: cast !== undefined && options.rowMode === "array"
        ? withUncastValues(fields, list(rows))
        : fields.map(toResultField),
      rowsAffected: 0,
    };
  }
  const id = typeof insertId === "number" ? String(insertId) : insertId;
  return {
    rows: [],
    fields: [],
    rowsAffected: Number(rowsAffected ?? 0),
    ...(typeof id === "string" && id !== "" && id !== "0" ? { lastInsertId: id } : {}),
  };
}

/** The answer with its rows as the API sent them, for a caller that reads the response itself. */
export function undecodedAnswerOf(result: unknown): Answer {
  const { rows, ...rest } = isObject(result) ? result : EMPTY;
  return { ...answerOf(rest, undefined), rows: list(rows).filter(isObject) };
}

/** Decodes rows that were stored with an idempotency key. Their format is the API's list of fields. */
export function parseStoredRows(
  cast: PlanetscaleCast | undefined,
  { texts, format }: StoredRows,
  options: DriverOptions,
): Row[] {
  const decode = rowDecoder(list(format).map(fieldOf), cast, options);
  return texts.map((values) => decode(values, false));
}

function toResultField(field: PlanetscaleField): Field {
  const { name, type = "NULL" } = field;
  const number = numberOf(type);
  return holdsBytes(field) ? { name, type: number, bytes: true } : { name, type: number };
}

function withUncastValues(fields: readonly PlanetscaleField[], rows: readonly unknown[]): Field[] {
  let texts: (string | null)[][] | undefined;
  return fields.map((field, column) => {
    if (!STRING_TYPES.has(field.type ?? "")) return toResultField(field);
    const value = (row: number): unknown =>
      (texts ??= rows.map((one) => valuesIn(one, fields.length)))[row]?.[column];
    return Object.defineProperty(toResultField(field), "uncast", { value });
  });
}

function rowDecoder(
  fields: readonly PlanetscaleField[],
  cast: PlanetscaleCast | undefined,
  options: DriverOptions,
): (values: readonly (string | null)[], isLazy: boolean) => Row {
  // The API omits the type of a NULL literal. Like PlanetScale's client, pass the type "NULL" to `cast`.
  const typed = cast === undefined ? fields : fields.map((field) => ({ type: "NULL", ...field }));
  const readers = typed.map((field) =>
    cast === undefined
      ? (options.raw ? textReaderOf : readerOf)(field)
      : (value: string) => cast(field, value)
  );
  const nulls = typed.map((field) => cast === undefined ? null : cast(field, null));
  return (values, isLazy) => {
    const row = newRow(options);
    for (let column = 0; column < values.length; column++) {
      const value = values[column] ?? null, field = fields[column];
      const read = isLazy && field?.type === "JSON" ? unreadDocument : readers[column];
      setColumn(row, field?.name ?? "", value === null ? nulls[column] : read?.(value));
    }
    if (!isLazy) options.rowTexts?.set(row, { texts: values, format: () => fields });
    return row;
  };
}

/** Splits a row into its values, as binary strings with one character per byte. */
function valuesIn(row: unknown, count: number): (string | null)[] {
  const { lengths, values } = isObject(row) ? row : EMPTY;
  const widths = list(lengths);
  if (widths.length !== count) throw new TypeError("a row with the wrong number of values");
  const bytes = typeof values === "string" ? atob(values) : "";
  let at = 0;
  const found = widths.map((length) => {
    const width = Number(length);
    if (width < 0) return null;
    if (!(at + width <= bytes.length)) throw new TypeError("a row shorter than declared");
    at += width;
    return bytes.slice(at - width, at);
  });
  if (at !== bytes.length) throw new TypeError("a row longer than declared");
  return found;
}

function fieldOf(value: unknown): PlanetscaleField {
  if (!isObject(value) || typeof value["name"] !== "string") {
    throw new TypeError("a field without a name");
  }
  // `type` may be absent: Proto3's JSON omits zero values, and the type NULL is zero.
  return value as unknown as PlanetscaleField;
}

function list(value: unknown): readonly unknown[] {
  if (value === undefined || value === null) return [];
  if (!Array.isArray(value)) throw new TypeError("a list was expected");
  return value;
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

const EMPTY: Readonly<Record<string, unknown>> = {};

/**
 * Vitess's type names (query.proto), indexed by MySQL's type number (field_types.h). This list starts at number 0, and
 * the next list at number 245. Binary and unsigned types share the number of their text or signed counterpart.
 */
const TYPES_FROM_0 =
  "DECIMAL INT8 INT16 INT32 FLOAT32 FLOAT64 NULL TIMESTAMP INT64 INT24 DATE TIME DATETIME YEAR"
    .split(" ");
const TYPES_FROM_245 = "JSON DECIMAL ENUM SET - - - TEXT VARCHAR CHAR GEOMETRY".split(" ");
const TEXT_COUNTERPARTS: Readonly<Record<string, string>> = {
  BLOB: "TEXT",
  VARBINARY: "VARCHAR",
  BINARY: "CHAR",
};
const BIT = 16;

function numberOf(type: string): number {
  if (type === "BIT") return BIT;
  const name = TEXT_COUNTERPARTS[type] ?? (type.startsWith("UINT") ? type.slice(1) : type);
  const high = TYPES_FROM_245.indexOf(name);
  return high < 0 ? Math.max(0, TYPES_FROM_0.indexOf(name)) : 245 + high;
}
