/**
 * Detects literals whose value is fixed at parse time, by the clock, `TimeZone` or `DateStyle` (PostgreSQL manual,
 * "Date/Time Input"). A prepared statement would keep that value.
 *
 * The type of a literal is unknown here, so every string that could be a date or a time matches. A false positive costs
 * one Parse per execution.
 *
 * @module
 */

import { tokenize } from "../../../../src/statement/lexer.ts";
import type { Token } from "../../../../src/statement/span.ts";
import { contentOf } from "../../../../src/statement/literals.ts";

/** Literals that mean the same in every session: an ISO 8601 time with an offset, and a UUID. */
const CONSTANT =
  /\b(?:\d{4}-\d\d-\d\d[ t]\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)? ?(?:z|utc|[-+]\d\d(?::?\d\d)?)|[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})\b/gi;

const FORMS: readonly RegExp[] = [
  /(?<![a-z])(?:now|today|tomorrow|yesterday)(?![a-z])/i,
  // A year, 19990108, 040506, J2451187.
  /(?<![a-z\d])[jty]?\d{4}/i,
  // 04:05, 1/8/99.
  /\d:\d|\d[-/., ]{1,3}\d{1,2}[-/., ]{1,3}\d/,
  // 8 Jan 99.
  /(?<![a-z])(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6}[-/., ]*\d|\d[-/., ]*(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)/i,
];

/** An escape that may stand for any character. UESCAPE, which changes the escape character, is checked separately. */
const CHARACTER_CODE = /\\[\dxu+]/i;

/** What may make a string's content differ from how it is written: an escape, or a continuation on the next line. */
const ENCODED = /\\|uescape|'(?:\s+'|\s*--)/i;

/** Whether a string in the text may be a date or time literal, alone or inside an array, a range or a row. */
export function hasTimeLiteral(text: string): boolean {
  const first = text.search(/'|\$\D/);
  if (first < 0 || !ENCODED.test(text) && !mayBeTime(text.slice(first), false)) return false;
  const { tokens, complete } = tokenize(text, "postgres");
  return !complete || tokens.some((token, at) => {
    if (token.kind !== "string") return token.text === "uescape";
    const literal = text.slice(token.start, token.end), content = contentOf(literal);
    return mayBeTime(content, /^[eu]/i.test(literal)) && !isWithoutZone(content, tokens, at);
  });
}

/** Whether the literal is ISO 8601 and has a type without time zone: `date '2026-01-02'`, `'2026-01-02'::timestamp`. */
function isWithoutZone(literal: string, tokens: readonly Token[], at: number): boolean {
  const [before, ...after] = [-1, 1, 2, 3].map((i) => tokens[at + i]?.text);
  return /^\d{4}-\d\d-\d\d(?:[ T][\d:.]+)?$/.test(literal) &&
    (before === "date" || before === "timestamp" ||
      /^:: (?:date |timestamp (?!with$|\())/.test(after.join(" ")));
}

function mayBeTime(text: string, hasEscapes: boolean): boolean {
  if (hasEscapes && CHARACTER_CODE.test(text)) return true;
  const spaced = hasEscapes ? text.replaceAll(/\\[bfnrt]/g, " ") : text;
  // Arrays, ranges and rows have quotes and escapes of their own.
  const rest = spaced.replaceAll(/["\\]/g, "").replaceAll(/\s+/g, " ").replaceAll(CONSTANT, "");
  return FORMS.some((form) => form.test(rest));
}
