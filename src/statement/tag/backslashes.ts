/**
 * The backslashes of a template. JavaScript drops that of `\s`, `\.` or `\_`, and gives a template with `\1` no text at
 * all. They are no escapes of JavaScript, so they were written for the server, and are put back.
 *
 * Escapes: ECMAScript, "Template Literal Lexical Components"; PostgreSQL 18 manual, 4.1.2.2; MySQL 8.4 manual, 11.1.1.
 *
 * @module
 */

import { UsageError } from "../../errors.ts";
import type { Dialect } from "../../model/statement.ts";
import { tokenize } from "../lexer.ts";
import type { Token } from "../span.ts";
import { codeTokens, tagLength } from "./code-tokens.ts";

/** A backslash in the source of a template. */
interface Backslash {
  /** The source of its escape; if it begins none, the backslash and the next character. */
  readonly source: string;
  readonly isEscape: boolean;
  /** The position of the character that it stands for, or before. */
  readonly at: number;
}

/** A template as JavaScript reads it. */
interface Reading {
  /** Its parts, with a space for each value. */
  readonly text: string;
  /** Where each part ends. */
  readonly ends: readonly number[];
  /** By their positions. */
  readonly backslashes: ReadonlyMap<number, Backslash>;
}

/** The texts between the values of a template with a backslash. */
export interface TemplateParts {
  /** As JavaScript has made them. The source stands for a text that it has not made. */
  readonly cooked: readonly string[];
  /** As the server gets them; `undefined`: the same. Throws a `UsageError` if the meaning of a backslash is in doubt. */
  readonly sent: ((dialect: Dialect) => readonly string[]) | undefined;
}

/** The strings of a template are the same list each time that its line runs. */
const known = /* @__PURE__ */ new WeakMap<object, TemplateParts>();

/** Throws a `UsageError` for a list that a program has made, if a text is missing or has lost a backslash. */
export function partsOf(strings: TemplateStringsArray): TemplateParts {
  const found = known.get(strings);
  if (found) return found;
  const cooked = Array.from(strings, (text, at) => text ?? strings.raw?.[at]);
  if (cooked.some((text) => typeof text !== "string")) {
    throw new UsageError("The text of an SQL fragment is not a string");
  }
  const reading = read(strings);
  const restored: Partial<Record<Dialect, readonly string[]>> = {};
  const sent = (dialect: Dialect): readonly string[] =>
    restored[dialect] ??= restore(reading, dialect);
  const isPlain = [...reading.backslashes.values()].every(({ source }) =>
    PLAIN_ESCAPE.test(source)
  );
  const parts = { cooked, sent: isPlain ? undefined : sent };
  // A list that a program has made may change.
  if (Object.isFrozen(strings)) known.set(strings, parts);
  return parts;
}

/** The escapes that mean the same wherever they stand. */
const PLAIN_ESCAPE = /^\\[\\`bfnrtv]$/;

function read(strings: TemplateStringsArray): Reading {
  let text = "";
  const ends: number[] = [];
  const backslashes = new Map<number, Backslash>();
  for (const [index, cooked] of (strings as readonly (string | undefined)[]).entries()) {
    const source: unknown = strings.raw?.[index];
    const own = cook(typeof source === "string" ? source : "", text.length);
    // In a list that a program has made, `raw` need not be the source of the texts.
    const isSource = cooked === undefined || cooked === own.text;
    for (const one of own.backslashes) {
      if (isSource) backslashes.set(one.at, one);
      else if (!one.isEscape && !cooked.includes(one.source)) throw lostBackslash(one);
    }
    text += cooked ?? own.text;
    ends.push(text.length);
    text += " ";
  }
  return { text, ends, backslashes };
}

function lostBackslash({ source }: Backslash): UsageError {
  return new UsageError(
    `This sql\`…\` has lost the backslash of ${source}, because a function has changed its strings but not their raw ` +
      `form. Write \\${source}, or pass the template on unchanged`,
  );
}

const CODE = String.raw`x[\da-fA-F]{2}|u[\da-fA-F]{4}|u\{0*(?:10|[\da-fA-F])?[\da-fA-F]{1,4}\}`;
/** `\${` and `$\{` keep a value from beginning. */
const BACKSLASH = /* @__PURE__ */ new RegExp(
  String.raw`\\(?:(?<code>${CODE})|(?<lineBreak>\r\n|[\n\r\u2028\u2029])|` +
    String.raw`(?<escaped>['"\\bfnrtv\x60]|0(?!\d)|\$(?=\{)|(?<=(?<!\\)\$\\)\{)|(?<other>[^]))`,
  "g",
);
const CONTROLS: Readonly<Record<string, string>> = {
  0: "\0",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
};

/** The text of one part, which begins at `offset`. A malformed escape loses its backslash, as `\s` does. */
function cook(source: string, offset: number): { text: string; backslashes: Backslash[] } {
  const backslashes: Backslash[] = [];
  let text = "", from = 0;
  /** Whether the text is inside an escaped `${`, whose brace may be closed by `\}`. */
  let isInBraces = false;
  for (const { 0: all, index, groups = {} } of source.matchAll(BACKSLASH)) {
    const { code, lineBreak, escaped, other } = groups;
    const before = source.slice(from, index);
    if (before.includes("}")) isInBraces = false;
    text += before;
    from = index + all.length;
    if (lineBreak !== undefined) continue;
    const isEscape = other === undefined || (other === "}" && isInBraces);
    backslashes.push({ source: all, isEscape, at: offset + text.length });
    if (escaped === "$" || escaped === "{") isInBraces = true;
    else if (other === "}") isInBraces = false;
    if (escaped !== undefined) text += CONTROLS[escaped] ?? escaped;
    else text += other ?? String.fromCodePoint(Number(`0x${code?.replaceAll(/[xu{}]/g, "")}`));
  }
  return { text: text + source.slice(from), backslashes };
}

function restore(reading: Reading, dialect: Dialect): readonly string[] {
  const { text, ends, backslashes } = reading;
  const positions = [...backslashes.keys()];
  const inCode = tokensAt(codeTokens(text, dialect, positions), positions);
  const inText = tokensAt(tokenize(text, dialect).tokens, positions);
  const characters = text.split("");
  for (const one of backslashes.values()) {
    const doubt = doubtAbout(one, inCode.get(one.at), reading, dialect);
    if (doubt !== undefined) throw new UsageError(`In this sql\`…\`, ${doubt}`);
    if (one.isEscape || isDollarOfSql(one, inText.get(one.at), text)) continue;
    characters[one.at] = one.source;
  }
  return ends.map((end, index) => characters.slice((ends[index - 1] ?? -1) + 1, end).join(""));
}

/** The token around each position that has one. Both lists are in the order of the text. */
function tokensAt(tokens: readonly Token[], positions: readonly number[]): Map<number, Token> {
  const found = new Map<number, Token>();
  let index = 0;
  for (const at of positions) {
    while ((tokens[index]?.end ?? Infinity) <= at) index++;
    const token = tokens[index];
    if (token && token.start <= at) found.set(at, token);
  }
  return found;
}

/** Outside a string, as in `do \$\$`, SQL has no use for a backslash, so it only kept JavaScript from the dollar sign. */
function isDollarOfSql({ source, at }: Backslash, token: Token | undefined, text: string): boolean {
  if (source !== "\\$" || token === undefined) return false;
  if (token.kind !== "string") return true;
  const length = tagLength(text, token);
  return at < token.start + length || at >= token.end - length;
}

/** Why the server would get something else than the template seems to say, and what to write instead. */
function doubtAbout(
  one: Backslash,
  token: Token | undefined,
  reading: Reading,
  dialect: Dialect,
): string | undefined {
  const { source, at } = one, { text } = reading;
  if (dialect === "postgres" && isBytea(one, text)) {
    return "JavaScript reads the \\x of a bytea literal as an escape of its own. Write '\\\\x…', or pass a Uint8Array";
  }
  if (one.isEscape && text[at] === "\0") {
    return `JavaScript reads ${source} as a NUL, which no statement can hold. To send the backslash, write \\${source}`;
  }
  if (token?.kind !== "string" || followsBackslash(text, at)) return undefined;
  if (one.isEscape) {
    if (!endsString(one, token, reading)) return undefined;
    return `JavaScript drops the backslash of ${source}, which changes a string. ` +
      `To send the backslash, write \\${source}; otherwise leave it out`;
  }
  const kept = dialect === "mysql" ? KEPT_BY_MYSQL : KEPT_IN_E_STRING;
  const hasEscapes = dialect === "mysql" || "Ee".includes(text.charAt(token.start));
  if (!hasEscapes || kept.test(text.slice(at, at + 2))) return undefined;
  const reader = dialect === "mysql" ? "MySQL" : "PostgreSQL";
  return `${reader} would drop the backslash of ${source} in ${
    dialect === "mysql" ? "a string" : "an E'…' string"
  }. To keep it, write \\\\\\${source} or pass the string as a parameter; otherwise leave it out`;
}

/** What has a meaning for the server after a backslash, and none for JavaScript. */
const KEPT_BY_MYSQL = /^[0Z%_]/;
const KEPT_IN_E_STRING = /^(?:[0-7uU]|x[\da-fA-F])/;

/** `'\xdeadbeef'` would become `'Þadbeef'`, and `'\xde'::bytea` two bytes. */
function isBytea({ source, isEscape, at }: Backslash, text: string): boolean {
  if (!isEscape || !source.startsWith("\\x") || text[at - 1] !== "'") return false;
  const rest = text.slice(at + 1);
  return /^(?:[\da-f]{2})+'/i.test(rest) || (text.charCodeAt(at) > 127 && /^'::bytea/i.test(rest));
}

/** Whether the server takes a backslash at this position as the second of a pair. */
function followsBackslash(text: string, at: number): boolean {
  let count = 0;
  while (text[at - count - 1] === "\\") count++;
  return count % 2 === 1;
}

/**
 * Whether an escaped quote ends a string that a plain one has begun, as in `replace(path, '\', '/')`. Whoever escapes
 * quotes for JavaScript's sake writes `\'a\'` and `'it\'\'s'`.
 */
function endsString({ at }: Backslash, { start, end }: Token, reading: Reading): boolean {
  const { text, backslashes } = reading;
  const quote = text.charAt(end - 1);
  const isEscaped = (position: number): boolean =>
    backslashes.get(position)?.source === `\\${quote}`;
  if (quote === "$" || !isEscaped(at) || isEscaped(text.indexOf(quote, start))) return false;
  return !isEscaped(at - 1) && !isEscaped(at + 1);
}
