/**
 * Encodes parameters and decodes rows. holdfast's codecs for built-in types are installed through the `types` option,
 * so that postgres.js 3, postgres.js 4 and `holdfast/postgres` return the same values. Of the other types, postgres.js 4
 * resolves domains and arrays. For all the rest, both versions would send `String(value)`.
 *
 * @module
 */

import type postgres from "postgres";
import type { Failure } from "../../../src/model/failure.ts";
import { JsonValue } from "../../../src/model/values/json-value.ts";
import { isPackedColumn } from "../../../src/model/values/packed-column.ts";
import { hasMethod } from "../../../src/model/values/parameter-rule.ts";
import type {
  Answer,
  Field,
  RawRow,
  Row,
  ServerWarning,
  ValueFormat,
} from "../../../src/model/result.ts";
import { listItems } from "../../../src/statement/list-items.ts";
import { ARRAY_IN_LIST } from "../../shared/postgres/sql/in-lists.ts";
import { answerOf } from "../../shared/postgres/protocol/answer.ts";
import { clientFailure } from "../../shared/postgres/protocol/failure.ts";
import { parameterProblem } from "../../shared/postgres/protocol/unsendable.ts";
import { BUILT_IN, isDocumentText } from "../../shared/postgres/types/codecs.ts";
import type { OutputSettings } from "../../shared/postgres/types/date-styles.ts";
import { riskOfUnknownType } from "../../shared/postgres/types/domains.ts";
import { newRow, setColumn } from "../../shared/postgres/types/set-column.ts";
import { type CustomType, TypeMap } from "../../shared/postgres/types/type-map.ts";
import { ELEMENT_TYPES, isJson, isUserDefinedType } from "../../shared/postgres/types/type-oids.ts";
import { typeHint, unwrapped } from "../../shared/postgres/types/typed-value.ts";
import { parameterText, valueText } from "../../shared/postgres/types/value-text.ts";
import { type ResultLimit, type RowFilter, UnreadValue } from "../../../src/model/result-limit.ts";
import { parseLazily, rowBytes } from "../../shared/postgres/types/rows/unread-text.ts";
import type { PostgresJsOptions } from "./instance.ts";
import type { DriverOptions, RunOptions } from "../../../src/ports/connector.ts";
import { formatOf } from "../../shared/postgres/types/stored-format.ts";
import { withDates } from "../../shared/postgres/sql/date-parameters.ts";
import type { BoundText } from "../../../src/model/transaction.ts";
import {
  expandTransform,
  readTransform,
  type Transform,
  type TransformColumn,
} from "../../shared/postgres/types/transform.ts";
import { isDate } from "../../shared/postgres/types/is-date.ts";

/** The most parameters per statement that postgres.js 3 accepts. */
export const MAX_PARAMS = 65_533;

/** The result of one statement, with rows as arrays. */
export interface PostgresJsResult extends ReadonlyArray<readonly unknown[]> {
  readonly statement?: Pick<PostgresJsResult, "columns"> | null;
  readonly columns?: readonly Column[] | null;
  readonly command?: string | null;
  readonly count?: number | null;
  readonly state?: { readonly pid?: number } | null;
}

interface Column extends TransformColumn {
  /** With `array`, it takes the text without its first brace. */
  readonly parser?: ((text: string) => unknown) & { readonly array?: boolean } | null | undefined;
}

/** The functions of the option `transform` that change values and rows. */
export function transformOf({ transform }: PostgresJsOptions): Pick<Transform, "value" | "row"> {
  const { value, row } = readTransform(transform ?? undefined, []) ?? {};
  return { value, row };
}

const ORIGINAL: unique symbol = Symbol("holdfast.original");

/** Stands for an object on its way through postgres.js, which calls `toString` if it has no serializer for the type. */
class WrappedObject {
  readonly [ORIGINAL]: unknown;
  readonly toString: () => string;

  constructor(value: unknown, toString: () => string) {
    this[ORIGINAL] = value;
    this.toString = toString;
  }
}

function inner(value: unknown): unknown {
  return typeof value === "object" && value !== null && ORIGINAL in value ? value[ORIGINAL] : value;
}

function isUntypedObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && typeHint(value) === 0;
}

/** Converts the parameters and rows of one connection. Holds state for the one statement that is running. */
export class ValueConverter {
  /** The `types` and `transform` options to pass to the connection's postgres.js instance. */
  readonly options: object;
  /** Set if a parameter of the last statement could not be encoded. That statement did not run. */
  encodeFailure: Failure | undefined;
  /** Set if that failure only means that this type has to be looked up first. */
  missingType: number | undefined;
  /** Whether the last statement has an array that stands for one item of `in (…)`. */
  hasListItems = false;
  readonly codecs: TypeMap;
  /** The arrays of the running statement that stand for one item of `in (…)`. */
  readonly #listItems = new WeakSet<object>();
  #statement: DriverOptions = {};
  /** Under a limit, the rows that are kept of the last result that had any. */
  #kept: {
    readonly result: PostgresJsResult;
    readonly fields: Field[];
    readonly filter: RowFilter;
    readonly rows: Row[];
  } | undefined;
  #format: ValueFormat | undefined;
  /** The texts of decoded objects, for `#format`. */
  readonly #texts = new WeakMap<object, string>();
  readonly #transform: Pick<Transform, "value" | "row">;

  constructor(options: PostgresJsOptions, settings: OutputSettings) {
    const { types = {}, timestamp } = options;
    const transform = expandTransform(options.transform ?? {});
    // The cast is safe: `TypeMap` accepts type definitions with missing members.
    const codecs = this.codecs = new TypeMap(
      types as Record<string, CustomType>,
      settings,
      { timestamp },
    );
    const all = { ...types };
    for (const [name, type] of Object.entries(types)) {
      const { serialize } = type;
      if (typeof serialize !== "function") continue;
      all[name] = { ...type, serialize: (value: unknown) => serialize(inner(value)) };
    }
    for (const oid of new Set([...BUILT_IN.keys(), ...[...ELEMENT_TYPES].flat()])) {
      const decode = codecs.codecOf(oid)?.decodeText ?? String;
      const parse = (text: string): unknown => {
        const value = decode(text);
        if (this.#format && (isDate(value) || Array.isArray(value))) this.#texts.set(value, text);
        return value;
      };
      const serialize = (value: unknown): string => this.#encode(inner(value), oid);
      const mayWait = !transform.value && !transform.row && codecs.isBuiltIn(oid) &&
        codecs.isBuiltIn(ELEMENT_TYPES.get(oid) ?? oid);
      const lazy = (text: string) =>
        this.#statement.limit ? parseLazily(text, oid, parse) : parse(text);
      all[`oid ${oid}`] = { to: oid, from: [oid], parse: mayWait ? lazy : parse, serialize };
    }
    // The row transform is withheld from postgres.js, which would call it with rows as arrays. `answer()` applies the
    // transform after building the row objects.
    const { row: _, ...others } = transform;
    this.#transform = transformOf(options);
    this.options = { types: all, transform: { ...others, value: this.#transform.value } };
  }

  /** Gives postgres.js 3, which resolves no domain, a serializer for every user-defined type. */
  addSerializers(sql: postgres.Sql): void {
    if ("batch" in sql) return;
    const has = (_: object, oid: string | symbol): boolean =>
      isUserDefinedType(Number(String(oid)));
    const get = (_: object, oid: string | symbol): unknown =>
      has(_, oid) ? (value: unknown) => this.#encodeUserDefined(value, Number(oid)) : undefined;
    Object.setPrototypeOf(sql.options.serializers, new Proxy({}, { has, get }));
  }

  /** Begins the next statement. Returns it as its format and its dates need it. */
  begin(text: string, given: readonly unknown[], options: RunOptions): BoundText {
    this.#format = options.limit?.values ?? options.values;
    const params = this.#format?.prepare?.(text, given) ?? given;
    this.codecs.sessionZone = this.codecs.settings.timeZone;
    return withDates(text, params, this.codecs) ?? { text, params };
  }

  /** Prepares the parameters of that statement. Throws a `Failure` if they cannot be sent. */
  parameters(
    sql: postgres.Sql,
    { text, params }: BoundText,
    options: RunOptions,
  ): postgres.Parameter[] {
    const values = params.map(unwrapped);
    if (values.length > MAX_PARAMS) {
      throw parameterFailure(`There are more than ${MAX_PARAMS} parameters`);
    }
    if (values.includes(undefined)) throw parameterFailure("Undefined values are not allowed");
    const problem = parameterProblem(values);
    if (problem !== undefined) throw problem;
    this.encodeFailure = this.missingType = undefined;
    this.#statement = options;
    this.#kept = undefined;
    this.hasListItems = false;
    const listed = values.some(Array.isArray) ? listItems(text) : undefined;
    return values.map((value, i) => {
      const hint = typeHint(params[i]);
      if (Array.isArray(value) && listed?.has(i) === true) {
        // A copy, because the same array may also be a parameter elsewhere.
        const copy = value.slice();
        this.#listItems.add(copy);
        value = copy;
        this.hasListItems = true;
      }
      // The `sql.json()` of postgres.js holds a value, never a JSON text.
      if (isJson(hint) && isDocumentText(value) && this.codecs.isBuiltIn(hint)) {
        value = new JsonValue(JSON.stringify(value));
      }
      const sent = hint === 0 && isUntypedObject(value)
        ? this.#attempt(() => this.#wrap(value))
        : value;
      // `sql.typed` accepts any value at run time; the cast only satisfies its declaration.
      return sql.typed(sent as string, hint);
    });
  }

  #wrap(value: unknown): unknown {
    if (!isUntypedObject(value) || isPackedColumn(value)) return value;
    if (Array.isArray(value)) {
      if (!value.some(isUntypedObject)) return value;
      return Object.assign(value.map((one) => this.#wrap(one)), { [ORIGINAL]: value });
    }
    // A serializer of postgres.js 3 cannot return NULL.
    if (hasMethod(value, "toPostgres") && parameterText(value) === null) return null;
    return new WrappedObject(value, () => this.#attempt(() => String(parameterText(value))));
  }

  /** Takes the rows of a `typeQuery`. String types such as `citext` get the serializer that checks `in (…)`. */
  learn(sql: postgres.Sql, type: number, rows: readonly RawRow[]): void {
    const { ownTypes } = this.codecs, { serializers } = sql.options;
    ownTypes.learn([type], rows);
    for (const oid of rows.map((row) => Number(row[0]))) {
      if (oid in serializers || ownTypes.resolve(oid).isText !== true) continue;
      serializers[oid] = (value: unknown) => this.#encode(inner(value), oid);
    }
  }

  /**
   * Whether the running statement's texts are to be noted. postgres.js then has to return them unparsed. Without the
   * application's own functions, all values are plain data, and the texts are not needed.
   */
  get notesTexts(): boolean {
    const { value, row } = this.#transform;
    return this.#statement.rowTexts !== undefined &&
      (this.codecs.isCustom || value !== undefined || row !== undefined);
  }

  /** A type that postgres.js has parsed as an array, and whose element type has to be stored with the noted texts. */
  unknownArrayIn({ columns }: PostgresJsResult): number | undefined {
    if (!this.notesTexts) return undefined;
    const { codecs } = this;
    return columns?.find(({ type, parser }) =>
      parser && codecs.isBuiltIn(type) && codecs.ownTypes.isNew(type)
    )?.type;
  }

  /** Converts the driver's result for the last statement to an `Answer`. */
  answer(result: PostgresJsResult, warning: ServerWarning | undefined): Answer {
    const fields = (result.columns ?? []).map(({ name, type }) => ({ name, type }));
    // `filter` drops holes: after a statement fails partway through its rows, postgres.js 3 returns the next result as
    // a sparse array.
    const rows = this.#kept?.result === result
      ? this.#kept.rows
      : result.filter(Array.isArray).map((values) => this.#rowOf(values, fields, result));
    this.#kept = undefined;
    const zone = this.codecs.inEffect(this.codecs.settings.timeZone);
    return answerOf({
      rows,
      fields: this.#format?.describe?.(fields, zone.name) ?? fields,
      tag: [result.command, result.count].join(" ").trim(),
      warning,
    });
  }

  /** Takes a row as it arrives. Throws the limit's `Failure`. */
  addRow(values: readonly unknown[], result: PostgresJsResult, limit: ResultLimit): void {
    if (this.#kept?.result !== result) {
      // In a script, a result gets its `columns` only after its last row.
      const columns = result.columns ?? result.statement?.columns ?? [];
      const fields = columns.map(({ name, type }) => ({ name, type }));
      this.#kept = { result, fields, filter: limit.open(fields), rows: [] };
    }
    const { fields, filter, rows } = this.#kept;
    const row = filter(
      rowBytes(values),
      (isLazy) => this.#rowOf(isLazy ? values : values.map(wholeValue), fields, result),
    );
    if (row !== undefined) rows.push(row);
  }

  #rowOf(values: readonly unknown[], fields: readonly Field[], result: PostgresJsResult): Row {
    // A raw row is an array, and `raw()` gives each of its values as a Buffer.
    if (this.#statement.raw) return values.map(textOf) as unknown as Row;
    if (!this.notesTexts) return this.#build(values, fields);
    const columns = result.columns ?? result.statement?.columns ?? [];
    const texts = values.map(textOf);
    const row = this.#build(
      columns.map((column, i) => this.#parse(texts[i] ?? null, column)),
      fields,
    );
    const { dateStyle, timeZone } = this.codecs.settings;
    const format = (): unknown => this.#formatOf(columns, { dateStyle, timeZone });
    this.#statement.rowTexts?.set(row, { texts, format });
    return row;
  }

  /** As postgres.js does. */
  #parse(text: string | null, column: Column): unknown {
    const { parser } = column, { value: change } = this.#transform;
    const value = text === null || !parser
      ? text
      : wholeValue(parser(parser.array ? text.slice(1) : text));
    return change ? change(value, column) : value;
  }

  #formatOf(columns: readonly Column[], settings: OutputSettings): unknown {
    const { ownTypes } = this.codecs;
    return formatOf(columns, settings, (type) => {
      const { element, delimiter } = ownTypes.resolve(type);
      const isParsed = columns.some((one) => one.type === type && one.parser);
      return isParsed && element
        ? { element: ownTypes.resolve(element).base, delimiter }
        : undefined;
    });
  }

  #build(values: readonly unknown[], fields: readonly Field[]): Row {
    const row = newRow(this.#statement);
    for (const [i, { name }] of fields.entries()) setColumn(row, name, values[i]);
    const { row: finish } = this.#transform;
    const made = finish === undefined || Array.isArray(row) ? row : finish(row);
    return this.#format?.correct?.(made, fields, (i) => this.#texts.get(values[i] as object)) ??
      made;
  }

  #encode(value: unknown, oid: number): string {
    if (this.#statement.raw && this.#format === undefined && typeof value === "string") {
      return value;
    }
    const { codecs } = this;
    if (codecs.joinsArray(value, oid) && this.#listItems.has(value as object)) {
      this.#fail(ARRAY_IN_LIST);
    }
    return this.#attempt(() => valueText(codecs.encodeIn(this.#format, value, oid)));
  }

  #encodeUserDefined(given: unknown, oid: number): string {
    const value = inner(given);
    // A lookup takes three round trips here, which the label of an enum should not cost.
    if (
      riskOfUnknownType(value) !== "change" || (this.#statement.raw && typeof value === "string")
    ) {
      return String(given);
    }
    this.missingType = this.codecs.missingFor(oid);
    if (this.missingType !== undefined) this.#fail("The type of a parameter is not known");
    const { base, element, isText } = this.codecs.ownTypes.resolve(oid);
    // A type such as `cube` reads an array that is joined with commas.
    const isJoined = Array.isArray(value) && element === undefined &&
      (isText ? value.length === 1 : base === oid);
    return isJoined ? String(given) : this.#encode(value, oid);
  }

  #attempt<T>(encode: () => T): T {
    try {
      return encode();
    } catch (error) {
      return this.#fail(error);
    }
  }

  #fail(error: unknown): never {
    const message = error instanceof Error ? error.message : String(error);
    this.encodeFailure = parameterFailure(message);
    // postgres.js adds the statement and its parameters to the error that it catches, so it gets another one.
    throw parameterFailure(message);
  }
}

function wholeValue(value: unknown): unknown {
  return value instanceof UnreadValue
    ? value.form.parse(new TextDecoder().decode(value.bytes))
    : value;
}

function textOf(bytes: unknown): string | null {
  return bytes === null ? null : (bytes as { toString(): string }).toString();
}

function parameterFailure(message: string): Failure {
  return clientFailure(message, "PARAMETER", "sent", "usable");
}
