/**
 * Replaces the `?` placeholders of a MySQL statement with literals.
 *
 * A `?` inside a string, an identifier or a comment is not a placeholder. At PlanetScale, the Vitess proxy parses the
 * statement before MySQL does. A statement is rejected if the two parsers could disagree on which `?` is a placeholder.
 *
 * @module
 */

import { clientFailure } from "../postgres/protocol/failure.ts";
import { literalOf } from "./literal.ts";

/**
 * Matches the tokens that matter for finding placeholders.
 *
 * The unnamed alternatives consume text in which `?` is not a placeholder: strings, quoted identifiers, MySQL comments
 * (`--` needs a space or control character after it), and `//` comments, which only Vitess has. A string with a doubled
 * quote, such as `'it''s'`, matches as two adjacent strings.
 *
 * The named groups are:
 * - `variable`: an ambiguous `@` variable, whose name is missing or directly followed by a quote
 * - `executable`: a comment that begins with `/*!` or `/*M!`, whose content the server may execute
 * - `placeholder`: a `?`
 */
const TOKENS =
  /'[^'\\]*(?:\\[^][^'\\]*)*(?:'|$)|"[^"\\]*(?:\\[^][^"\\]*)*(?:"|$)|`[^`]*(?:`|$)|(?:#|--(?=[\0- ]|$)|\/\/)[^\n]*|\/\*(?!!|M!)[^]*?(?:\*\/|$)|(?<variable>@@?(?:[\w$.\x80-\uffff]+['"`]|(?![\w$.\x80-\uffff`@])))|(?<executable>\/\*M?![^]*?(?:\*\/|$))|(?<placeholder>\?)/g;

/**
 * Matches a quote after any whitespace and comments. A string parameter must not be followed by a quoted string,
 * because MySQL would concatenate the two literals.
 */
const QUOTE_AFTER = /(?:\s|#[^\n]*(?:\n|$)|--\s[^\n]*(?:\n|$)|\/\*(?!!|M!)[^]*?\*\/)*['"]/y;

/** The characters that can be next to a literal without a space in between. */
const SEPARATORS = " \t\r\n(),;=";

/** The application's own way to replace placeholders: `format` of `@planetscale/database` 1. */
export type Format = (text: string, params: unknown[]) => string;

/** Replaces each `?` with the literal of its parameter. Throws a `Failure` if that cannot be done safely. */
export function interpolate(text: string, params: readonly unknown[], format?: Format): string {
  if (params.length === 0) return text;
  try {
    if (format !== undefined) return format(text, [...params]);
  } catch {
    // The error is dropped, because it may quote a value.
    throw parameterFailure("The client's format function threw for these parameters");
  }
  let written = "";
  let from = 0;
  let end = 0;
  let count = 0;
  for (let found = nextToken(text, 0); found !== null; found = nextToken(text, end)) {
    const { index, groups, 0: token } = found;
    end = index + token.length;
    if (groups?.["executable"]?.includes("?") === true) {
      throw parameterFailure(
        "A parameter inside an executable comment, /*! … */, cannot be written safely",
      );
    }
    if (groups?.["variable"] !== undefined) {
      throw parameterFailure(
        "The name after @ is ambiguous: write @name, followed by a space",
      );
    }
    if (groups?.["placeholder"] === undefined) continue;
    if (count === params.length) throw countMismatch(params.length);
    const literal = literalOf(params[count], ++count);
    if (literal.endsWith("'") && isBeforeQuote(text, end)) {
      throw parameterFailure(
        "A parameter directly before a quoted string would merge with it: put AS between",
      );
    }
    written += text.slice(from, index) + padded(text, index, literal);
    from = end;
  }
  if (count !== params.length) throw countMismatch(params.length);
  return written + text.slice(from);
}

/**
 * Finds the next token. Avoids `matchAll`, which copies the regular expression. `lastIndex` is set on every call
 * because `TOKENS` is shared: a parameter's `toJSON` may call `interpolate` and move the index.
 */
function nextToken(text: string, at: number): RegExpExecArray | null {
  TOKENS.lastIndex = at;
  return TOKENS.exec(text);
}

/**
 * Adds spaces where the literal would merge with an adjacent token: `limit?`, or `-?` with a negative number. After
 * `--`, as in `a > 5--? and b = 3`, the literal gets parentheses instead, because `--` followed by a space would
 * comment out the rest of the line.
 */
function padded(text: string, at: number, literal: string): string {
  if (text.endsWith("--", at)) return `(${literal})`;
  const before = at === 0 || SEPARATORS.includes(text.charAt(at - 1)) ? "" : " ";
  const after = at + 1 >= text.length || SEPARATORS.includes(text.charAt(at + 1)) ? "" : " ";
  return before + literal + after;
}

function isBeforeQuote(text: string, at: number): boolean {
  QUOTE_AFTER.lastIndex = at;
  return QUOTE_AFTER.test(text);
}

function countMismatch(given: number): Error {
  return parameterFailure(
    `The text does not have the ${given} placeholders it was given parameters for, as Vitess reads it. ` +
      "Is a ? inside a comment that begins with //?",
  );
}

function parameterFailure(message: string): Error {
  return clientFailure(`${message}. Nothing was sent`, "PARAMETER", "connecting", "usable");
}
