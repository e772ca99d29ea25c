/**
 * Encodes rows of JavaScript values in COPY's text format. Each value is encoded like a parameter for its column.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { OptionError, UsageError } from "../../../src/errors.ts";
import { at, UNKNOWN_OPTION } from "../../../src/ports/inspector.ts";
import { flawOf } from "../../../src/model/values/parameter-rule.ts";
import type { RawRow } from "../../../src/model/result.ts";
import { sql, type SqlFragment } from "../../../src/statement/sql-tag.ts";
import { isSqlFragment, render } from "../../../src/statement/tag/fragment.ts";
import type { RunInside } from "../../../src/streaming/host.ts";
import { isDocumentText } from "../../shared/postgres/types/codecs.ts";
import { isDate } from "../../shared/postgres/types/is-date.ts";
import { timeZoneOf, UTC } from "../../shared/postgres/types/time-zone.ts";
import { asIfCast, writeIn } from "../../shared/postgres/types/timestamp-zone.ts";
import type { TypeMap } from "../../shared/postgres/types/type-map.ts";
import { TIMESTAMPTZ } from "../../shared/postgres/types/type-oids.ts";
import { isAssignable, typeHint } from "../../shared/postgres/types/typed-value.ts";
import { typeQuery, UserDefinedTypes } from "../../shared/postgres/types/user-defined-types.ts";
import type { DataBuffer } from "./data-buffer.ts";

/** The table and the columns that rows are copied into. */
export interface CopyTable {
  /** The exact table name, without quotes. To name a schema too, use `sql.identifier("app", "users")`. */
  readonly table: string | SqlFragment;
  /** The columns that are filled. Other keys of a row are ignored. */
  readonly columns: readonly string[];
}

/**
 * The query for the column types and the session's time zone. It reads the catalog, because a role with only the INSERT
 * privilege may not select from the table.
 */
const COLUMN_TYPES =
  "select attname, atttypid, pg_catalog.current_setting('TimeZone') from pg_catalog.pg_attribute " +
  "where attrelid = pg_catalog.to_regclass($1)";
/** The OIDs of int8, int2, int4, float4, float8 and numeric. */
const NUMBER_TYPES: ReadonlySet<number> = new Set([20, 21, 23, 700, 701, 1700]);
const [TAB, NEWLINE] = [9, 10];
const SPECIAL = /[\\\t\n\r]/g;
/** Characters that need escaping, and UTF-16 surrogates, which may be unpaired. */
const NOT_PLAIN = /[\\\t\n\r\ud800-\udfff]/;
const ESCAPES: Readonly<Record<string, string>> = {
  "\\": "\\\\",
  "\t": "\\t",
  "\n": "\\n",
  "\r": "\\r",
};

/** Writes the rows of one COPY. */
export class RowEncoder {
  readonly statement: string;
  readonly #table: string;
  readonly #columns: readonly string[];
  #types: readonly number[] = [];
  #zone = UTC;
  /** The user-defined types of the columns, and the connection's codecs with them. */
  #ownTypes = new UserDefinedTypes();
  #map: TypeMap | undefined;
  #count = 0;

  /** Throws a `UsageError` if the table or the column list is invalid. */
  constructor(into: CopyTable) {
    const { table, columns } = { ...into };
    const name = typeof table === "string" ? sql.identifier(table) : table;
    if (
      !isSqlFragment(name) || name.kind !== "identifier" || !Array.isArray(columns) ||
      columns.length === 0
    ) {
      throw new UsageError(
        "copyFrom() needs a statement, or { table, columns }: a name or an sql.identifier(), and one or more names",
      );
    }
    const other = Object.keys(into).find((key) => key !== "table" && key !== "columns");
    if (other !== undefined) {
      throw new OptionError([{
        path: at("into", other),
        value: UNKNOWN_OPTION,
        allowed: "only table and columns. For a schema, write table: sql.identifier(schema, table)",
      }]);
    }
    this.#table = render(name, "postgres").text;
    this.#columns = [...into.columns];
    const list = sql.join(this.#columns.map((column) => sql.identifier(column)));
    this.statement = render(sql`copy ${name} (${list}) from stdin`, "postgres").text;
  }

  /** Queries the column types and the time zone. A missing table or column is reported later, by the COPY itself. */
  async describe(run: RunInside): Promise<void> {
    const { rows } = await run({
      text: COLUMN_TYPES,
      params: [this.#table],
      options: { raw: true },
      isLookup: true,
    });
    const columnRows = rows as unknown[] as RawRow[];
    const types = new Map(columnRows.map(([name, type]) => [name, Number(type)]));
    this.#zone = timeZoneOf(columnRows[0]?.[2] ?? undefined);
    this.#types = this.#columns.map((column) => types.get(column) ?? 0);
    const ownTypes = this.#ownTypes = new UserDefinedTypes();
    const missing = (): number[] => this.#types.flatMap((type) => ownTypes.missingFor(type) ?? []);
    for (let next = missing(); next.length > 0; next = missing()) {
      const found = await run({
        text: typeQuery(next),
        params: [],
        options: { raw: true, mayStay: false },
        isLookup: true,
      });
      ownTypes.learn(next, found.rows as unknown[] as RawRow[]);
    }
  }

  /**
   * Appends a row to `data`. An invalid value throws a `UsageError` that names its row and column, but not the value.
   */
  write(row: unknown, types: TypeMap, data: DataBuffer): void {
    const map = this.#map ??= types.with(this.#ownTypes);
    map.sessionZone = this.#zone;
    const columns = this.#columns;
    const isList = Array.isArray(row);
    this.#count++;
    if (isList ? row.length !== columns.length : typeof row !== "object" || row === null) {
      throw this.#refusal(`is neither an object nor a list of ${columns.length} values`);
    }
    for (let i = 0; i < columns.length; i++) {
      const value: unknown = isList ? row[i] : (row as Record<string, unknown>)[columns[i] ?? ""];
      let isWritten = false;
      try {
        isWritten = this.#writeField(value, this.#types[i] ?? 0, map, data);
      } catch {
        // The codec's error is dropped, because its message may quote the value.
      }
      if (!isWritten) {
        const what = value === undefined
          ? "no value (for NULL, give null)"
          : isDate(value)
          ? "a Date that is invalid, does not fit the type, or needs a session's time zone with an IANA name,"
          : [value].flat().some(isDocumentText)
          ? "the JSON text of an object or array (pass the value itself, or sql.json(text) for a JSON string)"
          : `a value of type ${typeof value} that cannot be written`;
        throw this.#refusal(`has ${what} for the column "${columns[i]}"`);
      }
      data.addByte(i + 1 < columns.length ? TAB : NEWLINE);
    }
  }

  /** Appends one value to `data`. Returns `false` for a value that would also be refused as a query parameter. */
  #writeField(value: unknown, type: number, map: TypeMap, data: DataBuffer): boolean {
    if (Number.isFinite(value) && NUMBER_TYPES.has(type) && map.isBuiltIn(type)) {
      data.addNumber(value as number);
      return true;
    }
    const isScalar = typeof value === "string" || typeof value === "number";
    if (!isScalar) {
      if (!isAssignable(typeHint(value), type) || flawOf(value) !== undefined) {
        return false;
      }
      // A parameter would be cast from `timestamptz`, but COPY applies no cast.
      if (isDate(value) && type !== TIMESTAMPTZ) {
        if (map.option) return writeText(writeIn(map.option, value), data);
        value = asIfCast(value, this.#zone);
      }
    }
    const encoded = map.encode(value, type);
    if (typeof encoded === "string") return data.addIfPlain(encoded) || writeText(encoded, data);
    if (typeof encoded === "number") data.addNumber(encoded);
    else data.addText(encoded === null ? "\\N" : `\\\\x${Buffer.from(encoded).toString("hex")}`);
    return true;
  }

  #refusal(what: string): UsageError {
    return new UsageError(`Row ${this.#count} of the COPY ${what}; nothing of the COPY is kept`);
  }
}

function writeText(text: string, data: DataBuffer): boolean {
  const isPlain = !NOT_PLAIN.test(text);
  if (!isPlain && flawOf(text) !== undefined) return false;
  data.addText(isPlain ? text : text.replace(SPECIAL, (char) => ESCAPES[char] ?? char));
  return true;
}
