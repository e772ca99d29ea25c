/**
 * The text form of bookmarks, for cookies and headers: `hf1.` followed by letters, digits, points, `-` and `_`.
 *
 * It is `hf1.<system>.<timeline>.<position>`, or `hf1.t` if the database reports no positions. A signed
 * bookmark ends with `.<signature>`. For users it is opaque: the first part names the version of the format.
 *
 * @module
 */

import { BookmarkError } from "../errors.ts";
import type { Bookmark } from "../model/replication-position.ts";

/** The longest text that is read. The longest that is written has about 90 characters. */
export const MAX_BOOKMARK_LENGTH = 512;

/** The bookmark of a database that reports no positions: the session has just written. */
export const JUST_WRITTEN = "just written";

/** A bookmark as the caller gave it, with its signature. */
export interface HandedBookmark {
  readonly says: Bookmark | typeof JUST_WRITTEN;
  /** The signed part of the text. */
  readonly text: string;
  readonly signature: string | undefined;
  /** It came with a request: if it is invalid, the session goes on without it. */
  isOptional?: boolean;
}

const DIGITS = "[0-9a-z]{1,32}";
const SHAPE = new RegExp(
  `^(hf1\\.(?:t|(${DIGITS})\\.(${DIGITS})\\.(${DIGITS})))(?:\\.([A-Za-z0-9_-]{43}))?$`,
);

/** The text of a bookmark, without a signature. */
export function writeBookmark(bookmark: Bookmark | typeof JUST_WRITTEN): string {
  if (bookmark === JUST_WRITTEN) return "hf1.t";
  const { system, timeline, position } = bookmark;
  return ["hf1", short(BigInt(system)), short(timeline), short(position)].join(".");
}

/**
 * Reads a bookmark. Throws a `BookmarkError` for a text that holdfast never wrote. The signature is not
 * verified here.
 */
export function readBookmark(given: unknown): HandedBookmark {
  if (typeof given !== "string" || given.length > MAX_BOOKMARK_LENGTH) {
    throw new BookmarkError(NONE);
  }
  const parts = SHAPE.exec(given);
  if (parts === null) {
    throw new BookmarkError(/^hf[2-9]/.test(given) ? NEWER : NONE);
  }
  const [, text = "", system, timeline, position, signature] = parts;
  if (system === undefined || timeline === undefined || position === undefined) {
    return { says: JUST_WRITTEN, text, signature };
  }
  const says = {
    system: String(long(system)),
    timeline: Number(long(timeline)),
    position: long(position),
  };
  const isInRange = says.timeline <= MOST_TIMELINE && says.position <= MOST_POSITION;
  if (!isInRange) throw new BookmarkError(NONE);
  return { says, text, signature };
}

/** The ranges of PostgreSQL's own types: 32 and 64 bits. */
const MOST_TIMELINE = 2 ** 32 - 1;
const MOST_POSITION = 2n ** 64n - 1n;
const BASE = 36;

function short(number: bigint | number): string {
  return number.toString(BASE);
}

function long(text: string): bigint {
  let number = 0n;
  for (const digit of text) number = number * BigInt(BASE) + BigInt(Number.parseInt(digit, BASE));
  return number;
}

const NONE = "options.bookmark is not a bookmark: pass what session.bookmark() returned, unchanged";
const NEWER =
  "options.bookmark is from a newer version of holdfast, and this version cannot read it";
