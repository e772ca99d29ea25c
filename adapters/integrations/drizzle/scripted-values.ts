/**
 * Lets Drizzle return the values of `holdfast/scripted`. A test writes them as the application is to get them, while
 * Drizzle's decoders expect what a driver returns, such as the text of a date or a vector.
 *
 * @module
 */

import type { Field, Holdfast, Session } from "../../../mod.ts";
import { quietly } from "../../../src/model/quietly.ts";

type Decoder = (value: unknown, ...more: unknown[]) => unknown;

/** Whether the client's endpoints only stand in for a database. */
export function isScripted(db: Holdfast | Session): boolean {
  // An application's own wrapper of a client has no internal members.
  const endpoints = quietly(() => [...db["~transferHost"].owner.client.endpoints.values()]);
  return endpoints?.every(({ connector }) => connector.hasCatalog === false) === true;
}

/** Texts, numbers and bytes may be in a driver's form, and are still decoded. */
function keepingValues(decode: Decoder): Decoder {
  return (value, ...more) => {
    const isDecoded = typeof value === "boolean" ||
      typeof value === "object" && !ArrayBuffer.isView(value);
    return isDecoded ? value : decode(value, ...more);
  };
}

function mapValues<T>(object: object, map: (value: T, key: string) => unknown): object {
  return Object.fromEntries(
    Object.entries(object).map(([key, value]) => [key, map(value as T, key)]),
  );
}

/** The codec table of Drizzle 1.x, with decoders that keep scripted values. */
export function scriptedCodecs(codecs: object): object {
  const convert = (step: Decoder | undefined, name: string) =>
    step && /^normalize(?!Param)/.test(name) ? keepingValues(step) : step;
  return mapValues(codecs, (codec: object | undefined) => codec && mapValues(codec, convert));
}

/** A selected column or expression of Drizzle 0.x. */
interface Selected {
  readonly columnType?: string;
  readonly baseColumn?: Selected;
  readonly mapFromDriverValue?: Decoder;
}

/** The application's own decoders, of a custom type or an expression, always run. */
function isBuiltIn({ columnType, baseColumn }: Selected): boolean {
  return baseColumn ? isBuiltIn(baseColumn) : columnType?.endsWith("CustomColumn") === false;
}

function scriptedColumn(column: Selected): Selected {
  if (!column.mapFromDriverValue || !isBuiltIn(column)) return column;
  const value = keepingValues(column.mapFromDriverValue.bind(column));
  return Object.create(column, { mapFromDriverValue: { value } }) as Selected;
}

/** The tables for the relational queries of Drizzle 0.x, by name. */
export type TablesV0 = Readonly<Record<string, { columns: object; readonly relations: object }>>;

/** Does the same for Drizzle 0.x, whose decoders are methods of the columns. */
export class ScriptedColumns {
  readonly #relations = new Set<string>();

  /** Replaces the columns in `tables`, which Drizzle has built for one database object. */
  constructor(tables: TablesV0 = {}) {
    for (const table of Object.values(tables)) {
      table.columns = mapValues(table.columns, scriptedColumn);
      for (const name of Object.keys(table.relations)) this.#relations.add(name);
    }
  }

  /** The arguments of `prepareQuery`, of which the second is the selection. */
  prepareArgs([query, selection, ...more]: readonly unknown[]): readonly unknown[] {
    const selected = selection as readonly { readonly field: Selected }[] | undefined;
    return [query, selected?.map((one) => ({ ...one, field: scriptedColumn(one.field) })), ...more];
  }

  /** Drizzle 0.x reads a related row as an array of values, where a test writes an object. */
  withRelatedRows(rows: readonly unknown[], fields: readonly Field[], text: string): unknown[] {
    // The alias of a joined relation ends in its name.
    const joined = [...this.#relations].filter((name) =>
      text.includes(`_${name}"`) || text.includes(`_${name}\``)
    );
    const cell = (name: string, value: unknown): unknown => {
      if (!joined.includes(name)) return value;
      return Array.isArray(value) ? value.map(asArray) : asArray(value);
    };
    const asArray = (row: unknown): unknown =>
      typeof row === "object" && row?.constructor === Object
        ? Object.entries(row).map(([name, value]) => cell(name, value))
        : row;
    return rows.map((row) => fields.map(({ name }, at) => cell(name, (row as unknown[])[at])));
  }
}
