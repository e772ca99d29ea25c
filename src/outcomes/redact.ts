/**
 * Redaction: removes parameter values from a database's message, so that the error can be logged (law 9).
 *
 * @module
 */

import { textsOf } from "./parameter-text.ts";

/** The longest text that is returned. A longer message is a dump. */
export const MAX_TEXT = 4_096;

/** A value of this length or more is removed everywhere, a shorter one only between delimiters. */
const MIN_ANYWHERE = 3;

/**
 * A longer value is recognised by its beginning, and removed as far as the text matches it. PostgreSQL shortens
 * values to 64 bytes followed by "..." (`ExecBuildSlotValueDescription`), and 64 bytes are at least 16
 * characters.
 */
const KEY_LENGTH = 16;

/**
 * If more values than this share a beginning, they are no longer compared one by one. The length of the longest
 * is removed instead, so that a bulk insert of similar keys stays fast.
 */
const MAX_SHARING = 64;

/**
 * Replaces every occurrence of a parameter's value in `text` by its placeholder, `$1` for the first.
 *
 * Strings, numbers, bigints, dates (ISO and PostgreSQL's form), bytes (hexadecimal), and objects
 * and arrays as JSON and value by value. Values shorter than three characters are replaced only
 * between quotes, parentheses or commas, as in `(id)=(7)`. Where values overlap, all of them go. The
 * result is cut after {@link MAX_TEXT} characters.
 */
export function redact(text: string, params: readonly unknown[]): string {
  const needles = new Needles();
  const searched = text.slice(0, MAX_TEXT + KEY_LENGTH);
  for (const [index, value] of params.entries()) {
    // Only what occurs is kept, so the memory depends on the message, and not on the values of a bulk insert.
    textsOf(value, (found) => {
      if (searched.includes(found.slice(0, KEY_LENGTH))) needles.add(found, index + 1);
    });
  }
  if (needles.count === 0) return cut(text);

  let redacted = "";
  let copiedTo = 0;
  for (const span of coveredBy(needles, searched)) {
    redacted += `${text.slice(copiedTo, span.start)}$${span.param}`;
    copiedTo = span.end;
  }
  const rest = text.slice(copiedTo, Math.max(copiedTo, MAX_TEXT));
  return cut(copiedTo + rest.length < text.length ? `${redacted}${rest}…` : redacted + rest);
}

/** The places of parameters in the text, in order. Overlapping ones are merged. */
function coveredBy(needles: Needles, text: string): Span[] {
  const spans: Span[] = [];
  for (let at = 0; at < Math.min(text.length, MAX_TEXT); at += 1) {
    const match = needles.longestAt(text, at);
    const last = spans.at(-1);
    if (match === undefined || isLimit(text, match)) continue;
    if (last === undefined || last.end <= at) spans.push(match);
    else if (match.end > last.end) last.end = match.end;
  }
  return spans;
}

/**
 * Whether the number belongs to a type, as in `character varying(255)` and `precision 10, scale 2`. It is then
 * no value, even if a parameter is the same.
 */
function isLimit(text: string, { start, end }: Span): boolean {
  return /^\d+$/.test(text.slice(start, end)) &&
    /(?:\b(?:varying|character|char|varchar|bit|numeric|time|timestamp|interval)\((?:\d+,)?|\b(?:precision|scale) )$/
      .test(text.slice(Math.max(0, start - 24), start));
}

function cut(text: string): string {
  return text.length > MAX_TEXT ? `${text.slice(0, MAX_TEXT)}…` : text;
}

/** A part of the text that shows a parameter. */
interface Span {
  readonly start: number;
  end: number;
  readonly param: number;
}

/** The texts to search for: short values as a whole, long ones by their beginning. */
class Needles {
  count = 0;
  /** By length, then by text: one lookup for each length and position, however many values there are. */
  readonly #whole = new Map<number, Map<string, number>>();
  readonly #beginnings = new Map<string, Sharing>();

  add(text: string, param: number): void {
    if (text === "") return;
    this.count += 1;
    if (text.length > KEY_LENGTH) {
      const key = text.slice(0, KEY_LENGTH);
      const sharing = this.#beginnings.get(key) ?? { values: [], longest: 0 };
      this.#beginnings.set(key, sharing);
      if (sharing.values.length <= MAX_SHARING) sharing.values.push({ text, param });
      sharing.longest = Math.max(sharing.longest, text.length);
      return;
    }
    const same = this.#whole.get(text.length) ?? new Map<string, number>();
    this.#whole.set(text.length, same);
    if (!same.has(text)) same.set(text, param);
  }

  longestAt(text: string, at: number): Span | undefined {
    let longest: Span | undefined;
    for (const [length, known] of this.#whole) {
      const param = known.get(text.slice(at, at + length));
      const end = at + length;
      if (param === undefined || (longest !== undefined && longest.end >= end)) continue;
      if (length < MIN_ANYWHERE && !isDelimited(text, at, end)) continue;
      longest = { start: at, end, param };
    }
    const beginning = this.#beginningAt(text, at);
    return longest === undefined || (beginning !== undefined && beginning.end > longest.end)
      ? beginning
      : longest;
  }

  #beginningAt(text: string, at: number): Span | undefined {
    if (this.#beginnings.size === 0) return undefined;
    const sharing = this.#beginnings.get(text.slice(at, at + KEY_LENGTH));
    if (sharing === undefined) return undefined;
    const many = sharing.values.length > MAX_SHARING;
    let longest: Span | undefined;
    for (const { text: value, param } of sharing.values) {
      const end = many
        ? Math.min(text.length, at + sharing.longest)
        : at + commonLength(text, at, value);
      if (longest === undefined || end > longest.end) longest = { start: at, end, param };
    }
    return longest;
  }
}

/** Long values with the same beginning. */
interface Sharing {
  readonly values: { readonly text: string; readonly param: number }[];
  longest: number;
}

/** The length of the match with `value` at this position. Its beginning is known to match. */
function commonLength(text: string, at: number, value: string): number {
  let length = KEY_LENGTH;
  while (length < value.length && text[at + length] === value[length]) length += 1;
  // `text[…]` past its end is undefined and never equal: the loop ends there.
  return length;
}

/** Whether quotes, parentheses or the commas of a row enclose the text: `"x"`, `=(x)`, `(1, x, null)`. */
function isDelimited(text: string, start: number, end: number): boolean {
  const before = text[start - 1] ?? "";
  const after = text[end] ?? "";
  const opened = "\"'`({,".includes(before) || text.slice(start - 2, start) === ", ";
  return before !== "" && after !== "" && opened && "\"'`)},".includes(after);
}
