/**
 * Lets Drizzle return the values of `holdfast/scripted`. A test writes them as the application is to get them, while
 * Drizzle's decoders expect what a driver returns, such as the text of a date or a vector.
 *
 * @module
 */

import type { Field, Holdfast, Session } from "../../../mod.ts";
import { quietly } from "../../../src/model/quietly.ts";
import { type Decoder, mapValues, type Selected, type TablesV0, withMember } from "./columns-v0.ts";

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

/** The codec table of Drizzle 1.x, with decoders that keep scripted values. */
export function scriptedCodecs(codecs: object): object {
  const convert = (step: Decoder | undefined, name: string) =>
    step && /^normalize(?!Param)/.test(name) ? keepingValues(step) : step;
  return mapValues(codecs, (codec: object | undefined) => codec && mapValues(codec, convert));
}

/** The application's own decoders, of a custom type or an expression, always run. */
function isBuiltIn({ columnType, baseColumn }: Selected): boolean {
  return baseColumn ? isBuiltIn(baseColumn) : columnType?.endsWith("CustomColumn") === false;
}

/** Does the same for a column of Drizzle 0.x. */
export function scriptedColumn(column: Selected): Selected {
  if (!column.mapFromDriverValue || !isBuiltIn(column)) return column;
  const decode = keepingValues(column.mapFromDriverValue.bind(column));
  return withMember(column, "mapFromDriverValue", decode);
}

/** The relations of Drizzle 0.x. */
export class ScriptedRelations {
  readonly #relations: ReadonlySet<string>;

  constructor(tables: TablesV0 = {}) {
    this.#relations = new Set(Object.values(tables).flatMap((one) => Object.keys(one.relations)));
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
