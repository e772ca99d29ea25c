/**
 * Carries a bookmark from one HTTP request to the next, in a cookie or in a header that the caller sends back. A
 * bookmark is a token with the WAL position of a session's writes, which lets a later session read those writes.
 *
 * @module
 */

import type { Session } from "../../src/session.ts";

/** Selects the cookie `__Host-holdfast-bookmark`, the header `holdfast-bookmark`, or no bookmark. */
export type BookmarkCarrier = "cookie" | "header" | "none";

/** Reads a header of a request. */
export type HeaderReader = (name: string) => string | null | undefined;

/** A header to add to a response. `set-cookie` is appended; any other header replaces an existing value. */
export type ResponseHeader = readonly [name: string, value: string];

const COOKIE = "__Host-holdfast-bookmark";
const IN_COOKIES = /(?:^|[;,] ?)__Host-holdfast-bookmark=([^;,]*)/;
/** The cookie's lifetime in seconds. Any usable replica is assumed to have replayed the write within this time. */
const MAX_AGE_S = 3_600;
/** Matches a bookmark from a database that reports no WAL positions. Such a bookmark only marks a recent write. */
const POSITIONLESS = /^hf1\.t(\.|$)/;
const POSITIONLESS_MAX_AGE_S = 3;

/** The bookmark that a request carries. */
export function carriedBy(headerOf: HeaderReader, carrier: BookmarkCarrier): string | undefined {
  if (carrier === "none") return undefined;
  if (carrier === "header") return headerOf(BOOKMARK_HEADER) || undefined;
  return IN_COOKIES.exec(headerOf("cookie") ?? "")?.[1] || undefined;
}

/** Returns the response header for `bookmark`, or `undefined` if the request's cookie (`carried`) needs no update. */
export function headerFor(
  bookmark: string,
  carrier: BookmarkCarrier,
  carried: string | undefined,
): ResponseHeader | undefined {
  if (carrier === "header") return [BOOKMARK_HEADER, bookmark];
  const isPositionless = POSITIONLESS.test(bookmark);
  if (bookmark === carried && !isPositionless) return undefined;
  const maxAge = isPositionless ? POSITIONLESS_MAX_AGE_S : MAX_AGE_S;
  return [
    "set-cookie",
    `${COOKIE}=${bookmark}; Max-Age=${maxAge}; Path=/; HttpOnly; Secure; SameSite=Lax`,
  ];
}

/** The header that carries a session's bookmark in requests and responses. */
export const BOOKMARK_HEADER = "holdfast-bookmark";

/** How long a response waits for its bookmark (our choice). After this time it is sent without the bookmark. */
const BOOKMARK_MS = 1_000;

/**
 * Returns the session's bookmark, or `undefined` after a failure or timeout. Never rejects, because the writes are
 * committed either way.
 */
export function bookmarkSoon(session: Session): Promise<string | undefined> {
  return session.bookmarkIfAvailable(BOOKMARK_MS).catch(() => undefined);
}
