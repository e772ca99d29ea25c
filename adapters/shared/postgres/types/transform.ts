/**
 * The option `transform`, which maps the column names, values and rows of results. Its format is that of postgres.js.
 *
 * @module
 */

import { quietly } from "../../../../src/model/quietly.ts";
import type { Row } from "../../../../src/model/result.ts";
import { ExactNumber, replaceExactNumbers } from "../../../../src/model/values/exact-number.ts";
import type { ConnectorProblem } from "../../../../src/ports/connector.ts";
import { snakeCase } from "../../../../src/statement/tag/column-case.ts";
import { sourceOf } from "../../web/exact-json.ts";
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
  /** Maps the column names of results. `to` maps the keys of `sql.insert` and `sql.update`, unless the client has `columnCase`. */
  readonly column?:
    | TransformPart<(name: string) => string>
    | { readonly to?: ((name: string) => string) | undefined };
  /** Maps each decoded value. */
  readonly value?: TransformPart<(value: any, column: TransformColumn) => any>;
  /** Maps each row, unless rows are arrays. */
  readonly row?: TransformPart<(row: Record<string, any>) => any>;
  /** What stands for an undefined value in `holdfast/compat/postgres`. A connector refuses it: write `value ?? null`. */
  readonly undefined?: any;
  /** `false`: `postgres.camel` and its relatives leave the keys in JSON values as they are, as in postgres.js 4. */
  readonly json?: false | undefined;
}
// oxlint-enable typescript/no-explicit-any

/**
 * `camelColumns` converts column names from snake case, and the keys of `sql.insert` and `sql.update` back to it. `camel`,
 * `pascal` and `kebab` convert the column names of results, and also the keys in JSON values.
 */
export type TransformOption = "camelColumns" | "camel" | "pascal" | "kebab" | TransformFunctions;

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

/** An underscore stays unless a capital can replace it, so that `snakeCase` gives the column again: `line_2Text`. */
function toReversibleCamel(name: string): string {
  return name.replace(/(?<!^)_([^_])/g, (both, letter: string) => {
    const capital = letter.toUpperCase();
    return capital !== letter && capital.toLowerCase() === letter ? capital : both;
  });
}

/** Replaces `"camelColumns"` with the functions that it stands for. */
export function expandTransform<T>(given: T): Exclude<T, "camelColumns"> {
  const column = { from: toReversibleCamel, to: snakeCase };
  // The cast is safe: every type of the option that has this name has the functions too.
  return (given === "camelColumns" ? { column } : given) as Exclude<T, "camelColumns">;
}

/** Normalises the option, and adds invalid or unsupported parts to `problems`. */
export function readTransform(
  option: TransformOption | undefined,
  problems: ConnectorProblem[],
): Transform | undefined {
  const given = expandTransform(option);
  const refuse = (path: string, value: string, allowed: string): undefined =>
    void problems.push({ path: `transform${path}`, value, allowed });
  if (given === undefined) return undefined;
  if (typeof given === "string") {
    const column = CASES.get(given);
    if (column === undefined) {
      return refuse("", "an unknown value", `one of camelColumns, ${[...CASES.keys()].join(", ")}`);
    }
    const value: Transform["value"] = (one, { type }) => isJson(type) ? withKeys(one, column) : one;
    return { column, value: Object.assign(value, { keys: true }), row: undefined };
  }
  const { undefined: fallback, json, ...parts } = { ...given } as Record<string, unknown>;
  // To apply it would store NULL where `sql.update` leaves a column as it is.
  if (fallback !== undefined) refuse(".undefined", "one", WITHOUT_UNDEFINED);
  const found: Record<string, unknown> = {};
  for (const [name, part] of Object.entries(parts)) {
    if (part === undefined || part === null) continue;
    const { from, to } = typeof part === "object" ? part as Row : { from: part, to: undefined };
    if (!/^(?:column|value|row)$/.test(name)) {
      refuse(`.${name}`, "an unknown option", "column, value or row");
    } else if (from !== undefined && typeof from !== "function") {
      refuse(`.${name}`, `a ${typeof from}`, "a function, or { from: function }");
    } else if (to !== undefined && name !== "column") {
      refuse(`.${name}.to`, "one", "no value. Use the types option");
    } else if (to !== undefined && typeof to !== "function") {
      refuse(".column.to", `a ${typeof to}`, "a function");
    } else found[name] = from;
  }
  // postgres.js 4 marks its functions that rename the keys in JSON with `keys`.
  const renamesKeys = Reflect.get(Object(found["value"]), "keys") === true;
  if (json === false && renamesKeys) found["value"] = undefined;
  else if (json !== undefined && (json !== false || found["value"])) {
    refuse(".json", "one", WITHOUT_JSON);
  }
  // The cast is safe: the loop has checked that each value is a function or `undefined`.
  const transform = found as unknown as Transform;
  return transform.value
    ? { ...transform, value: keepingExactNumbers(transform.value) }
    : transform;
}

/** A function that copies a document, as that of `postgres.camel` does, makes a plain object of an `ExactNumber`. */
function keepingExactNumbers(change: NonNullable<Transform["value"]>): Transform["value"] {
  return (value, column) => {
    const mayHoldOne = typeof value === "object" && value !== null && isJson(column.type) &&
      (value instanceof ExactNumber || sourceOf(value) !== undefined);
    return mayHoldOne ? replaceExactNumbers(change(value, column)) : change(value, column);
  };
}

const WITHOUT_UNDEFINED =
  "no value. Remove it, and write value ?? null to store NULL: sql.update leaves the column of " +
  "an undefined value as it is, sql.insert writes its default, and an undefined parameter is refused";
const WITHOUT_JSON =
  "no value. Rename the keys of a JSON parameter yourself. For results that keep their keys, leave transform.value out";

/** The function `column.to` of a transform. `postgres.fromCamel` is a function that has the parts as members. */
export function columnOfKeyIn(transform: unknown): ((key: string) => string) | undefined {
  const to = (expandTransform(transform) as { column?: { to?: unknown } } | undefined)?.column?.to;
  return typeof to === "function" ? to as (key: string) => string : undefined;
}

/** The case to which the functions convert, as those of `postgres.camel` do. One name is taken as a sample. */
export function caseOf(transform: Transform | undefined): string | undefined {
  const { column, value, row } = transform ?? {};
  if (!column || !value || row) return undefined;
  const converted = quietly(() => column("user_id"));
  return [...CASES].find(([, convert]) => convert("user_id") === converted)?.[0];
}

function withKeys(value: unknown, rename: (name: string) => string): unknown {
  if (typeof value !== "object" || value === null || value instanceof ExactNumber) return value;
  if (Array.isArray(value)) return value.map((item) => withKeys(item, rename));
  const renamed: Row = {};
  for (const [key, item] of Object.entries(value)) {
    setColumn(renamed, rename(key), withKeys(item, rename));
  }
  return renamed;
}
