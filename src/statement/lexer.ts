/**
 * The lexer: cuts an SQL text into tokens by the rules of its dialect. It never throws, and reads the text
 * once.
 *
 * It assumes the servers' defaults: PostgreSQL with `standard_conforming_strings` on (always so since 19),
 * MySQL with neither ANSI_QUOTES nor NO_BACKSLASH_ESCAPES.
 *
 * @module
 */

import type { Dialect } from "../model/statement.ts";
import { isDigit, isOperator, isSpace, isWordPart, isWordStart } from "./chars.ts";
import {
  endOfComment,
  endOfDollarQuote,
  endOfEscaped,
  endOfLine,
  endOfMatch,
  endOfQuoted,
  endOfString,
  OPEN,
  type StringRule,
} from "./literals.ts";
import { isMark, type Token, type TokenKind, wordOf, wordsOf } from "./span.ts";
import { foldName } from "../model/values/spelling.ts";

/** `1`, `1.5e-3`, `.5`, `0x1F`, `1_000`. Of `1..2` it is the first digit. */
const NUMBER = /0[xob][\da-f_]*|[\d_]*(?:\.(?!\.)[\d_]*)?(?:e[+-]?\d[\d_]*)?/iy;
const PARAMETER = /\$\d+/y;
/** MySQL's `/*!` and MariaDB's `/*M!`, with their version. */
const EXECUTABLE = /\/\*M?!\d*/y;

const BYTE_ORDER_MARK = 0xfeff;

/** A file's text with a space in place of its byte order mark, which no server accepts. Positions in it stay the same. */
export function withoutByteOrderMark(text: string): string {
  return text.charCodeAt(0) === BYTE_ORDER_MARK ? ` ${text.slice(1)}` : text;
}

/** The tokens of a text, without comments and whitespace. */
export interface Tokens {
  readonly tokens: readonly Token[];
  /** False if the text ends inside a string, a quoted name or a comment. The tokens end there. */
  readonly complete: boolean;
}

/**
 * Cuts a text into tokens.
 *
 * @param pass called after each comma, returns the position to continue at: for callers that skip the elements
 * of long lists
 * @param plain the rule of a PostgreSQL string without a prefix
 */
export function tokenize(
  text: string,
  dialect: Dialect,
  pass?: (text: string, start: number) => number,
  plain: StringRule = "standard",
): Tokens {
  const tokens: Token[] = [];
  // No database accepts a NUL. One that stopped reading there would run another text than the one examined
  // here.
  if (text.includes("\0")) return { tokens, complete: false };
  const read = dialect === "mysql" ? readMysql : readPostgres;
  let at = skipBlank(text, 0, dialect);
  while (at !== OPEN && at < text.length) {
    const token = read(text, at, plain);
    if (!token) return { tokens, complete: false };
    tokens.push(token);
    const next = pass !== undefined && isMark(token, ",") ? pass(text, token.end) : token.end;
    at = skipBlank(text, next, dialect);
  }
  return { tokens, complete: at !== OPEN };
}

/** The tokens of a PostgreSQL text, as `wordOf` writes them. */
export function wordsIn(text: string): string[] {
  return wordsOf(tokenize(text, "postgres").tokens);
}

/** A word at the very start of a text, as most texts have it. */
const PLAIN_START = /^[a-z]+(?=[ \n]|$)/i;

/**
 * The keyword with which a text begins, after comments and opening parentheses. Empty: something else comes first, such
 * as a semicolon. The rest of the text is not read.
 */
export function firstWord(text: string, dialect: Dialect): string {
  const plain = PLAIN_START.exec(text)?.[0];
  if (plain !== undefined) return plain.toLowerCase();
  const token = tokenAt(text, skipMarks(text, "(", dialect), dialect);
  return token?.kind === "word" ? token.text : "";
}

/**
 * Up to `count` tokens of a text's first statement, as `wordOf` writes them. Empty statements are skipped, and the rest
 * of the text is not read. The opening of a comment that MySQL runs is a token, because its version decides whether the
 * words in it count.
 */
export function firstWords(text: string, dialect: Dialect, count: number): string[] {
  const words: string[] = [];
  let at = skipMarks(text, ";", dialect);
  for (let token; (token = tokenAt(text, at, dialect)) && !isMark(token, ";");) {
    if (words.push(wordOf(token)) >= count) break;
    at = skipBlank(text, token.end, dialect);
  }
  return words;
}

/**
 * A text without its comments, and without semicolons at its start and end. Its tokens stand as they are written, with
 * one space between them. Empty if the text ends inside a string, a quoted name or a comment.
 */
export function bareText(text: string, dialect: Dialect): string {
  const { tokens, complete } = tokenize(text, dialect);
  if (!complete) return "";
  const isCode = (token: Token): boolean => !isMark(token, ";");
  return tokens.slice(tokens.findIndex(isCode), tokens.findLastIndex(isCode) + 1)
    .map(({ start, end }) => text.slice(start, end)).join(" ");
}

/** The position after the whitespace, the comments and the repetitions of `mark` with which a text begins. */
function skipMarks(text: string, mark: string, dialect: Dialect): number {
  let at = skipBlank(text, 0, dialect);
  while (text.charAt(at) === mark) at = skipBlank(text, at + 1, dialect);
  return at;
}

function tokenAt(text: string, at: number, dialect: Dialect): Token | undefined {
  if (at === OPEN || at >= text.length) return undefined;
  return dialect === "mysql" ? readMysql(text, at) : readPostgres(text, at, "standard");
}

function skipBlank(text: string, start: number, dialect: Dialect): number {
  const postgres = dialect === "postgres";
  let at = start;
  while (at < text.length) {
    const code = text.charCodeAt(at);
    if (isSpace(code) || code === BYTE_ORDER_MARK && at === 0) at++;
    else if (code === 45 /* - */ && beginsLineComment(text, at, postgres)) {
      at = endOfLine(text, at, postgres);
    } else if (code === 35 /* # */ && !postgres) at = endOfLine(text, at, false);
    else if (code === 47 /* / */ && text.charCodeAt(at + 1) === 42 /* * */) {
      if (!postgres && endOfMatch(text, at, EXECUTABLE) > at) return at;
      at = endOfComment(text, at, postgres);
      if (at === OPEN) return OPEN;
    } else return at;
  }
  return at;
}

/**
 * Whether a line comment begins here. MySQL needs whitespace, a control character or the end after the dashes:
 * there `5--1` is 6.
 */
function beginsLineComment(text: string, at: number, postgres: boolean): boolean {
  if (text.charCodeAt(at + 1) !== 45) return false;
  return postgres || at + 2 >= text.length || text.charCodeAt(at + 2) <= 32;
}

function readPostgres(text: string, start: number, plain: StringRule): Token | undefined {
  const code = text.charCodeAt(start);
  const next = text.charCodeAt(start + 1);
  if (isWordStart(code)) {
    if (next === 39 /* ' */) {
      if ("Ee".includes(text.charAt(start))) {
        return string(start, endOfString(text, start + 1, "escaped"));
      }
      if ("BbXx".includes(text.charAt(start))) {
        return string(start, endOfString(text, start + 1, "bits"));
      }
    }
    if (next === 38 /* & */ && "Uu".includes(text.charAt(start))) {
      const quote = text.charAt(start + 2);
      if (quote === "'") return string(start, endOfString(text, start + 2, "standard"));
      if (quote === '"') return cut("encoded", start, endOfQuoted(text, start + 2, quote));
    }
    return word(text, start);
  }
  if (isDigit(code) || (code === 46 && isDigit(next))) {
    return token("number", text, start, endOfMatch(text, start, NUMBER));
  }
  if (code === 39 /* ' */) return string(start, endOfString(text, start, plain));
  if (code === 34 /* " */) return quoted(text, start, '"');
  if (code === 36 /* $ */) {
    if (isDigit(next)) return token("param", text, start, endOfMatch(text, start, PARAMETER));
    const end = endOfDollarQuote(text, start);
    return end === start ? token("punctuation", text, start, start + 1) : string(start, end);
  }
  if (isOperator(code)) return token("operator", text, start, endOfOperator(text, start));
  const pair = code === 58 /* : */ && (next === 58 || next === 61) || code === 46 && next === 46;
  return token("punctuation", text, start, start + (pair ? 2 : 1));
}

function readMysql(text: string, start: number): Token | undefined {
  const code = text.charCodeAt(start);
  const next = text.charCodeAt(start + 1);
  if (isDigit(code) || (code === 46 && isDigit(next))) {
    const end = endOfMatch(text, start, NUMBER);
    // In MySQL a name may begin with a digit, such as `1st`.
    return isWordPart(text.charCodeAt(end)) ? word(text, start) : token("number", text, start, end);
  }
  if (isWordPart(code)) return word(text, start);
  if (code === 39 || code === 34 /* ' " */) return string(start, endOfEscaped(text, start));
  if (code === 96 /* ` */) return quoted(text, start, "`");
  if (code === 64 /* @ */) return variable(text, start);
  if (code === 47 && next === 42) {
    return token("executable", text, start, endOfMatch(text, start, EXECUTABLE));
  }
  const pair = code === 58 && next === 61 || code === 42 && next === 47; // := and the end of /*!
  const kind = isOperator(code) ? "operator" : "punctuation";
  return token(kind, text, start, start + (pair ? 2 : 1));
}

function variable(text: string, start: number): Token | undefined {
  let at = start + 1;
  if (text.charAt(at) === "@") at++;
  const mark = text.charAt(at);
  if (mark === "`") at = endOfQuoted(text, at, mark);
  else if (mark === "'" || mark === '"') at = endOfEscaped(text, at);
  else while (isWordPart(text.charCodeAt(at)) || text.charAt(at) === ".") at++;
  return at === OPEN ? undefined : token("variable", text, start, at);
}

/** PostgreSQL refuses a longer operator (NAMEDATALEN − 1). The limit keeps the time for `+-+-+-…` linear. */
const OPERATOR = /(?:(?!--|\/\*)[~!@#^&|`?%+\-*/<>=]){1,63}/y;

/**
 * The end of an operator. PostgreSQL takes as many operator characters as possible, up to a comment. A final +
 * or - only belongs to an operator that contains one of `~!@#^&|`?%`, so that `a=-1` works (manual, 4.1.3).
 */
function endOfOperator(text: string, start: number): number {
  let end = endOfMatch(text, start, OPERATOR);
  if (end > start + 1 && /[~!@#^&|`?%]/.test(text.slice(start, end))) return end;
  while (end > start + 1 && "+-".includes(text.charAt(end - 1))) end--;
  return end;
}

function word(text: string, start: number): Token {
  let end = start;
  let upper = false;
  let wide = false;
  for (; end < text.length; end++) {
    const code = text.charCodeAt(end);
    // Most characters are small letters. The first one is already known to fit (MySQL: `.1a`).
    if (code >= 97 && code <= 122) continue;
    if (!isWordPart(code) && end > start) break;
    upper ||= code >= 65 && code <= 90;
    wide ||= code >= 128;
  }
  const name = text.slice(start, end);
  return {
    kind: "word",
    text: !upper ? name : wide ? foldName(name) : name.toLowerCase(),
    start,
    end,
  };
}

function quoted(text: string, start: number, quote: string): Token | undefined {
  const end = endOfQuoted(text, start, quote);
  if (end === OPEN) return undefined;
  const name = text.slice(start + 1, end - 1).replaceAll(quote + quote, quote);
  return { kind: "quoted", text: name, start, end };
}

function string(start: number, end: number): Token | undefined {
  return cut("string", start, end);
}

function cut(kind: TokenKind, start: number, end: number): Token | undefined {
  return end === OPEN ? undefined : { kind, text: "", start, end };
}

function token(kind: TokenKind, text: string, start: number, end: number): Token {
  return { kind, text: text.slice(start, end), start, end };
}
