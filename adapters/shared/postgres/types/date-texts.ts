/**
 * Rewrites the date texts of JavaScript that PostgreSQL refuses or reads differently. Every other text is left to the
 * server, which keeps microseconds and refuses a day that does not exist.
 *
 * @module
 */

import { writeInstant } from "./dates.ts";
import { MAX_DATE_TEXT_LENGTH } from "./limits.ts";

/** `2026`, `2026-11`, and a year that is 0 or has a sign (ECMAScript, "Date Time String Format"). */
const SHORT_OR_SIGNED = /^(?:\d{4}(?:-\d\d)?|(?:[+-]\d{6}|0000)(?:-\d\d){0,2})(?:T\d\d:.*)?$/;
const SIGNED_WITHOUT_ZONE = /^(?:[+-]\d{6}|0000)-\d\d-\d\dT[\d:.]+$/;
/** Begins like a date, and is not in the full ISO form. This is the only test for most strings. */
const CANDIDATE =
  /^(?!(?!0000)\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::[\d.]+)?(?:Z|[+-][\d:]+)?)?$)\s*(?:[+-]?\d{1,6}(?:\b|T)|(?:jan|feb|ma[ry]|apr|ju[nl]|aug|sep|oct|nov|dec|mon|tue|wed|thu|fri|sat|sun)[a-z]*[\s,./-].*\d\d)/i;
const REWRITES: readonly (readonly [RegExp, string])[] = [
  // The spaces of `Intl`
  [/[\u202f\xa0]/g, " "],
  // `Nov. 23`, `Monday, 23-Nov-26`
  [/(?<=\b[a-z]{3,4})\.(?= )|^(?:[a-z]+day|mon|tue|wed|thu|fri|sat|sun),? (?=\d+-)/gi, ""],
  // `November 2026`, `2026/11`
  [/^([a-z]{3,9})[ ,./-]+(\d{4})(?=$| \d\d?:)/i, "$2-$1-01"],
  [/^(\d{4})[ /-](\d\d?|[a-z]{3,9})(?=$| \d\d?:)/i, "$1-$2-01"],
  // A zone's second name: `+0100 (CET)`, `EST (Eastern)`, `+0000 UTC`
  [
    /((?::[\d.]+|[ a-z])[-+][\d:]+|(?<![a-z])(?:GMT|UTC?|Z|[ECMP][SD]T)) ?(?:\(.*\)|(?<=00 )UTC)$/i,
    "$1",
  ],
];
/** `GMT+2`, which PostgreSQL takes for a zone west of Greenwich (its manual, "POSIX Time Zone Specifications"). */
const OFFSET = /(?<![a-z/])(?:GMT|UTC?) ?([-+][\d:]+)(?= \d{4}$|$)/i;

/** Whether a string has to be rewritten if its parameter is a date or a timestamp. */
export function isJsDateText(text: string): boolean {
  return dateText(text, true) !== text;
}

/** The text to send. `isInstant`: the type is `timestamptz`, the only one that applies an offset. */
export function dateText(given: string, isInstant: boolean): string {
  if (given.length > MAX_DATE_TEXT_LENGTH || !CANDIDATE.test(given)) return given;
  const trimmed = given.trim();
  // `Date` would read it in the zone of the process.
  if (SIGNED_WITHOUT_ZONE.test(trimmed)) return withEra(trimmed);
  // Without a zone in its type, the text of a `Date` is stored in UTC, as by postgres.js.
  if (SHORT_OR_SIGNED.test(trimmed) || (!isInstant && /GMT[-+]\d{4}/.test(trimmed))) {
    return instantText(trimmed) ?? given;
  }
  const text = REWRITES.reduce((all, [from, to]) => all.replace(from, to), trimmed).replace(
    OFFSET,
    " $1",
  );
  return text === trimmed ? given : text;
}

function instantText(text: string): string | undefined {
  const date = new Date(text);
  return Number.isNaN(date.getTime()) ? undefined : withMicrosecondsOf(text, writeInstant(date));
}

/** Adds the digits of `source` that a `Date` lacks to the text of that `Date`. */
export function withMicrosecondsOf(source: string, text: string): string {
  return text.replace(/(?<=\.\d{3})/, /:\d\d\.\d{3}(\d+)/.exec(source)?.[1] ?? "");
}

/** Rewrites an ISO 8601 date whose year is 0 or has a sign: PostgreSQL has neither, and writes BC before the year 1. */
export function withEra(iso: string): string {
  return iso.replace(/^([-+]\d{6}|0000)(-\d\d-.*)/, (_, digits: string, rest: string) => {
    const year = Number(digits), text = String(year > 0 ? year : 1 - year).padStart(4, "0") + rest;
    return year > 0 ? text : `${text} BC`;
  });
}
