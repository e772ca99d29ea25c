/**
 * What programs give as parameters, and where a holdfast means to do something else with it than postgres.js.
 */

/** Kind → a value of it. */
export const VALUES: Readonly<Record<string, unknown>> = {
  "null": null,
  "true": true,
  "7": 7,
  "1.5": 1.5,
  "-0": -0,
  "1e21": 1e21,
  "NaN": NaN,
  "7n": 7n,
  "2n ** 64n": 2n ** 64n,
  '"7"': "7",
  '"x"': "x",
  '""': "",
  '"{1,2}"': "{1,2}",
  '"2026-11-23T10:00:00Z"': "2026-11-23T10:00:00Z",
  "new Date(0)": new Date(0),
  "new Date(NaN)": new Date(NaN),
  'Buffer.from("7")': Buffer.from("7"),
  "new Uint8Array([0, 255])": new Uint8Array([0, 255]),
  "new Uint8Array([55]).buffer": new Uint8Array([55]).buffer,
  "{ a: 1 }": { a: 1 },
  'new URL("http://a/")': new URL("http://a/"),
  "[]": [],
  "[1, 2]": [1, 2],
  "[1, null]": [1, null],
  "[[1, 2], [3, 4]]": [[1, 2], [3, 4]],
  "[7n]": [7n],
  "[true]": [true],
  "[new Date(0)]": [new Date(0)],
  '[Buffer.from("7")]': [Buffer.from("7")],
  "[{ a: 1 }]": [{ a: 1 }],
  '["ok", "so, so"]': ["ok", "so, so"],
};

/** Types of columns, the database's own among them (`samples.ts`). */
export const COLUMNS: readonly string[] = [
  ..."int4 int8 numeric float8 bool text varchar bytea date timestamp timestamptz interval".split(
    " ",
  ),
  ..."json jsonb uuid inet varbit point box int4range mood positive label pair citext".split(" "),
  ..."int4[] int8[] text[] bool[] bytea[] timestamptz[] jsonb[] numeric[] money[]".split(" "),
  ..."mood[] positive[] pair[] scores".split(" "),
];

/** What a value comes to in a column: the text that is stored, or that it is refused. */
export type Outcome = { readonly stored: string | null } | "refused";

/** Where the two differ on purpose. */
export interface Difference {
  readonly what: string;
  /** A pair of `VALUES` and `COLUMNS` that shows it. */
  readonly example: readonly [value: string, column: string];
  readonly holds: (value: unknown, column: string) => boolean;
}

const isArray = (column: string): boolean => column.endsWith("[]") || column === "scores";
const isText = (column: string): boolean => /^(?:text|varchar|label|citext)$/.test(column);
const isObject = (value: unknown): value is object => typeof value === "object" && value !== null;

export const DIFFERENCES: readonly Difference[] = [
  {
    what: "Bytes for a text",
    // Because they are read as UTF-8; invalid bytes are refused.
    example: ['Buffer.from("7")', "text"],
    holds: (value, column) =>
      (value instanceof Uint8Array || value instanceof ArrayBuffer) && column !== "bytea",
  },
  {
    what: "Something else than a boolean for a `bool`",
    // Because PostgreSQL knows what it means, or refuses it.
    example: ['"x"', "bool"],
    holds: (value, column) => column.startsWith("bool") && typeof value !== "boolean",
  },
  {
    what: "A text for a date or a time",
    // Because the server reads it, not `new Date()`.
    example: ['"7"', "date"],
    holds: (value, column) => typeof value === "string" && /^(?:date|timestamp)/.test(column),
  },
  {
    what: "A whole number beyond 64 bits",
    // Because a `numeric` holds it.
    example: ["2n ** 64n", "numeric"],
    holds: (value) => typeof value === "bigint" && BigInt.asIntN(64, value) !== value,
  },
  {
    what: "An object for a text",
    // Because JSON loses nothing.
    example: ["{ a: 1 }", "text"],
    holds: (value, column) =>
      isObject(value) && !Array.isArray(value) && !isArray(column) && !column.startsWith("json"),
  },
  {
    what: "An array for a text",
    // Because PostgreSQL's own way to write one can be cast back (`::int[]`).
    example: ["[1, 2]", "text"],
    holds: (value, column) => Array.isArray(value) && isText(column),
  },
  {
    what: "An array for one value",
    // Because joined with commas it would be another value; for points and the like that is how they are written.
    example: ["[1, null]", "interval"],
    holds: (value, column) =>
      Array.isArray(value) && !isArray(column) && column !== "point" && column !== "box",
  },
  {
    what: "An array for a domain over arrays",
    // Because a domain takes the values of its base type.
    example: ["[1, 2]", "scores"],
    holds: (value, column) => Array.isArray(value) && column === "scores",
  },
  {
    what: "An array that begins with a boolean, a date, a bigint or bytes",
    // Because postgres.js takes the whole for its first element.
    example: ["[7n]", "numeric[]"],
    holds: (value) =>
      Array.isArray(value) && isObject(Object(value[0])) &&
      !["number", "string", "undefined"].includes(typeof value[0]),
  },
];
