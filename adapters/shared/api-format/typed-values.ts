/**
 * What `holdfast/remote` and the HTTP API exchange for a request with `typed`.
 *
 * @module
 */

/** A parameter: a JSON primitive, or the kind and the text of another value. The text of an array is JSON. `column`: the values of a bulk insert. */
export type TypedParameter =
  | null
  | string
  | number
  | boolean
  | readonly ["array" | "bigint" | "bytes" | "date" | "number", string]
  // A text as a JSON string, and what a JSON column gets instead. Earlier servers read only the text.
  | readonly ["array", text: string, document: string]
  // A `Date` or an array of them, which the server writes in its session's zone. Earlier servers read only the JSON.
  | readonly ["array", json: string, document: null, kind: "dates"]
  | readonly ["column", readonly TypedParameter[]];
