/**
 * The option `transform`, which maps the column names, values and rows of results. Its format is that of postgres.js.
 *
 * @module
 */

import { quietly } from "../../../../src/model/quietly.ts";
import type { Row } from "../../../../src/model/result.ts";
import type { ConnectorProblem } from "../../../../src/ports/connector.ts";
import { setColumn } from "./set-column.ts";
import { isJson } from "./type-oids.ts";

/** The column description that a value transform receives. */
export interface TransformColumn {
  /** The column's name, after the column transform. */
  readonly name: string;
  /** The OID of the column's type. */
  readonly type: number;
  /** The OID of the column's table, or 0 if the column is not from a table. */
  readonly table: number;
  /** The column's attribute number in its table. */
  readonly number: number;
}

/** A function that transforms results, given directly or as `{ from }`. */
export type TransformPart<F> = F | { readonly from?: F | undefined } | undefined;

// oxlint-disable typescript/no-explicit-any -- as in postgres.js, users declare the types
/** The functions of a transform. */
export interface TransformFunctions {
  /** Maps the column names of results. postgres.js's `to` is ignored: the client's `columnCase` converts keys. */
  readonly column?:
    | TransformPart<(name: string) => string>
    | { readonly to?: ((name: string) => string) | undefined };
  /** Maps each decoded value. */
  readonly value?: TransformPart<(value: any, column: TransformColumn) => any>;
  /** Maps each row, unless rows are arrays. */
  readonly row?: TransformPart<(row: Record<string, any>) => any>;
  /** Accepted for compatibility with postgres.js, but ignored, with a warning. Write `value ?? null` for NULL. */
  readonly undefined?: any;
}
// oxlint-enable typescript/no-explicit-any

/** `camel`, `pascal` and `kebab` convert column names and JSON keys from snake case. */
export type TransformOption = "camel" | "pascal" | "kebab" | TransformFunctions;

/** The normalised form of the option. */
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

/** Normalises the option, and adds invalid or unsupported parts to `problems`. */
export function readTransform(
  given: TransformOption | undefined,
  problems: ConnectorProblem[],
): Transform | undefined {
  const refuse = (path: string, value: string, allowed: string): undefined =>
    void problems.push({ path: `transform${path}`, value, allowed });
  if (given === undefined) return undefined;
  if (typeof given === "string") {
    const column = CASES.get(given);
    if (column === undefined) {
      return refuse("", "an unknown value", `one of ${[...CASES.keys()].join(", ")}`);
    }
    const value: Transform["value"] = (one, { type }) => isJson(type) ? withKeys(one, column) : one;
    return { column, value, row: undefined };
  }
  const found: Record<string, unknown> = {};
  for (const [name, part] of Object.entries<unknown>({ ...given })) {
    if (part === undefined || part === null || name === "undefined") continue;
    const { from, to } = typeof part === "object" ? part as Row : { from: part, to: undefined };
    if (!/^(?:column|value|row)$/.test(name)) {
      refuse(`.${name}`, "an unknown option", "column, value or row");
    } else if (from !== undefined && typeof from !== "function") {
      refuse(`.${name}`, `a ${typeof from}`, "a function, or { from: function }");
    } else if (to !== undefined && name !== "column") {
      refuse(`.${name}.to`, "one", "no value. Use the types option");
    } else found[name] = from;
  }
  // The cast is safe: the loop has checked that each value is a function or `undefined`.
  return found as unknown as Transform;
}

/** The case to which the functions convert, as those of `postgres.camel` do. One name is taken as a sample. */
export function caseOf(transform: Transform | undefined): string | undefined {
  const { column, value, row } = transform ?? {};
  if (!column || !value || row) return undefined;
  const converted = quietly(() => column("user_id"));
  return [...CASES].find(([, convert]) => convert("user_id") === converted)?.[0];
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
