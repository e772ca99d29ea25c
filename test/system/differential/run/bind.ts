/**
 * Makes a text and its parameters of a generated statement.
 *
 * @module
 */

import { createHash } from "node:crypto";
import pg from "pg";
import { HOLE, MARK, PAUSE, type Statement } from "../program.ts";

/** A query as `pg` takes it. */
export interface Bound {
  readonly text: string;
  readonly values: unknown[];
  readonly name?: string;
  readonly queryMode?: "extended";
  readonly rowMode?: "array";
  /** On a checked-out client: how many rows each read of a cursor asks for. */
  readonly pieces?: readonly number[];
}

export function canBeLiteral(value: unknown): boolean {
  // A zero byte would end the text.
  if (typeof value === "string") return !value.includes("\0");
  return value === MARK || value === PAUSE || value === null || Number.isSafeInteger(value);
}

/** `fill` gives the value of each `MARK` and `PAUSE`. */
export function bind(statement: Statement, fill: (hole: symbol) => unknown): Bound {
  const { form } = statement;
  const values = statement.values.map((value) => typeof value === "symbol" ? fill(value) : value);
  let next = 0;
  if (form === "literals") {
    return { text: statement.text.replaceAll(HOLE, () => literal(values[next++])), values: [] };
  }
  const text = statement.text.replaceAll(HOLE, () => `$${++next}`);
  if (form === "named") {
    return { text, values, name: createHash("sha1").update(text).digest("hex").slice(0, 8) };
  }
  if (form === "cursor") return { text, values, pieces: [1, 2] };
  if (form === "extended") return { text, values, queryMode: "extended" };
  return form === "arrays" ? { text, values, rowMode: "array" } : { text, values };
}

function literal(value: unknown): string {
  return typeof value === "string" ? pg.escapeLiteral(value) : `(${String(value)})`;
}
