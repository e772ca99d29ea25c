/**
 * Converts values from PostgreSQL's text format to JSON, as Neon's proxy does without `Neon-Raw-Text-Output`
 * (neondatabase/neon, `proxy/src/serverless/json.rs`). Booleans, numbers that fit a double, JSON and arrays become JSON
 * values, and all other values become strings. Digits are copied as text, so nothing is rounded.
 *
 * @module
 */

import type { JsonForm } from "../results/large-values.ts";

type TextToJson = (text: string) => string;

const asBoolean: TextToJson = (text) => text === "t" ? "true" : "false";
const asIs: TextToJson = (text) => text;
/** JSON has no Infinity or NaN, so they are written as strings. */
const asNumber: TextToJson = (text) => Number.isFinite(Number(text)) ? text : JSON.stringify(text);

/** Converters by type OID (`pg_type.dat`): bool, int2, int4, float4, float8, json, jsonb. */
const WRITERS: ReadonlyMap<number, TextToJson> = new Map([
  [16, asBoolean],
  [21, asIs],
  [23, asIs],
  [700, asNumber],
  [701, asNumber],
  [114, asIs],
  [3802, asIs],
]);

/** Array type OID → element type OID, for elements that do not become JSON strings. */
const ELEMENTS: ReadonlyMap<number, number> = new Map([
  [1000, 16],
  [1005, 21],
  [1007, 23],
  [1021, 700],
  [1022, 701],
  [199, 114],
  [3807, 3802],
]);

/** The OIDs of built-in array types whose elements become strings. An array of a user-defined type stays one string. */
const STRING_ARRAYS: ReadonlySet<number> = new Set(
  "1001 1002 1003 1009 1014 1015 1016 1028 1040 1041 651 1115 1182 1183 1185 1187 1231 1270 2951"
    .split(" ").map(Number),
);

/** How values of this type OID become JSON. */
export function formOf(type: number): JsonForm {
  const element = ELEMENTS.get(type) ?? (STRING_ARRAYS.has(type) ? 0 : undefined);
  const write = WRITERS.get(element ?? type) ?? JSON.stringify;
  const isDocument = write === asIs;
  return element === undefined
    ? { isDocument, delimiter: undefined, toJson: write }
    : { isDocument, delimiter: ",", toJson: (text) => arrayText(text, write) };
}

/** Matches one token of an array literal: a quoted element, an unquoted element, a brace or a comma. */
const ARRAY_TOKEN = /"([^"\\]*(?:\\.[^"\\]*)*)"|([^{},"]+)|[{},]/gs;

/** An array literal (PostgreSQL manual, "Array Input and Output Syntax") as JSON. */
function arrayText(text: string, write: TextToJson): string {
  // Skip the bounds that precede an array whose lower bound is not 1: `[0:1]={a,b}`.
  return text.slice(text.indexOf("{")).replace(
    ARRAY_TOKEN,
    (part: string, quoted: string | undefined, bare: string | undefined) => {
      if (quoted !== undefined) return write(quoted.replaceAll(/\\(.)/gs, "$1"));
      if (bare !== undefined) return bare === "NULL" ? "null" : write(bare);
      return part === "{" ? "[" : part === "}" ? "]" : ",";
    },
  );
}
