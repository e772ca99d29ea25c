/**
 * Arrays as PostgreSQL writes and reads them.
 *
 * @module
 */

import { valueText } from "./value-text.ts";

/** Reads an array literal (PostgreSQL manual, "Array Input and Output Syntax"). */
export function readArray(
  text: string,
  parse: ((text: string) => unknown) | undefined,
  delimiter = ",",
): unknown[] {
  // Bounds other than 1 are written in front: `[0:1]={a,b}`.
  let at = text.indexOf("{");
  if (at < 0) throw new TypeError("The array's text begins without a brace");
  return level();

  function level(): unknown[] {
    const items: unknown[] = [];
    at++;
    while (at < text.length) {
      const char = text[at];
      if (char === "}") {
        at++;
        return items;
      }
      if (char === delimiter) at++;
      else if (char === "{") items.push(level());
      else if (char === '"') items.push(valueOf(quoted()));
      else items.push(bare());
    }
    throw new TypeError("The array's text ends without a brace");
  }

  function quoted(): string {
    let value = "";
    let from = ++at;
    while (at < text.length && text[at] !== '"') {
      if (text[at] === "\\") {
        value += text.slice(from, at);
        from = ++at;
      }
      at++;
    }
    value += text.slice(from, at);
    at++;
    return value;
  }

  function bare(): unknown {
    const from = at;
    while (at < text.length && text[at] !== delimiter && text[at] !== "}") at++;
    const value = text.slice(from, at);
    return value === "NULL" ? null : valueOf(value);
  }

  function valueOf(value: string): unknown {
    return parse === undefined ? value : parse(value);
  }
}

/** Writes an array literal; every element is quoted, so that no text can be mistaken for syntax. */
export function writeArray(
  items: readonly unknown[],
  serialize: (value: unknown) => unknown = valueText,
  delimiter = ",",
): string {
  const parts = items.map((item) => {
    if (item === null || item === undefined) return "NULL";
    if (Array.isArray(item)) return writeArray(item, serialize, delimiter);
    const value = String(serialize(item));
    return `"${value.replace(/["\\]/g, "\\$&")}"`;
  });
  return `{${parts.join(delimiter)}}`;
}
