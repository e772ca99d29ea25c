/**
 * The option `transform`: other names for columns, and other values and rows. Its shape is that of postgres.js.
 *
 * @module
 */

import type { Row } from "../../../src/model/result.ts";
import type { ConnectorProblem } from "../../../src/ports.ts";
import { setColumn } from "./set-column.ts";
import { isJson } from "./type-oids.ts";

/** A column, as a transform of values is told of it. */
export interface TransformColumn {
  /** After the transform of names. */
  readonly name: string;
  /** The OID of its type, and that of its table: 0 if it is none of a table's. */
  readonly type: number;
  readonly table: number;
  /** Its number in that table. */
  readonly number: number;
}

/** A function for what comes from the server, alone or as `from`. */
export type TransformPart<F> = F | { readonly from?: F | undefined } | undefined;

// oxlint-disable typescript/no-explicit-any -- as postgres.js declares them: the functions name their own types
/** The functions of a transform. */
export interface TransformFunctions {
  /** `to` is for postgres.js's own template tag: holdfast changes no name in a statement. */
  readonly column?:
    | TransformPart<(name: string) => string>
    | { readonly to?: ((name: string) => string) | undefined };
  readonly value?: TransformPart<(value: any, column: TransformColumn) => any>;
  readonly row?: TransformPart<(row: Record<string, any>) => any>;
  /** For postgres.js's own template tag as well: holdfast refuses an `undefined` parameter. */
  readonly undefined?: any;
}
// oxlint-enable typescript/no-explicit-any

/** `camel`, `pascal` and `kebab` change names in snake case: those of columns, and the keys of JSON values. */
export type TransformOption = "camel" | "pascal" | "kebab" | TransformFunctions;

/** The option in one form. */
export interface Transform {
  readonly column: ((name: string) => string) | undefined;
  readonly value: ((value: unknown, column: TransformColumn) => unknown) | undefined;
  readonly row: ((row: Row) => Row) | undefined;
}

const toCamel = (name: string): string =>
  name.replace(/(?<!^)_([^])/g, (_, letter: string) => letter.toUpperCase());

const CASES: ReadonlyMap<string, (name: string) => string> = new Map([
  ["camel", toCamel],
  ["pascal", (name) => name.charAt(0).toUpperCase() + toCamel(name).slice(1)],
  ["kebab", (name) => name.replaceAll("_", "-")],
]);

/** Reads the option, and adds to `problems` what would have no effect. */
export function readTransform(
  given: TransformOption | undefined,
  problems: ConnectorProblem[],
): Transform | undefined {
  const refuse = (path: string, value: string, allowed: string): undefined =>
    void problems.push({ path: `transform${path}`, value, allowed });
  if (given === undefined) return undefined;
  if (typeof given === "string") {
    const column = CASES.get(given);
    if (column === undefined) return refuse("", "another word", [...CASES.keys()].join(", "));
    const value: Transform["value"] = (one, { type }) => isJson(type) ? withKeys(one, column) : one;
    return { column, value, row: undefined };
  }
  const found: Record<string, unknown> = {};
  for (const [name, part] of Object.entries<unknown>({ ...given })) {
    if (part === undefined || part === null || name === "undefined") continue;
    const { from, to } = typeof part === "object" ? part as Row : { from: part, to: undefined };
    if (!/^(?:column|value|row)$/.test(name)) {
      refuse(`.${name}`, "an unknown option", "column, value, row");
    } else if (from !== undefined && typeof from !== "function") {
      refuse(`.${name}`, `a ${typeof from}`, "a function, or { from: function }");
    } else if (to !== undefined && name !== "column") {
      refuse(`.${name}.to`, "given", "nothing: the option types changes how values are written");
    } else found[name] = from;
  }
  // Each is a function or absent.
  return found as unknown as Transform;
}

function withKeys(value: unknown, rename: (name: string) => string): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => withKeys(item, rename));
  const renamed: Row = {};
  for (const [key, item] of Object.entries(value)) {
    setColumn(renamed, rename(key), withKeys(item, rename));
  }
  return renamed;
}
