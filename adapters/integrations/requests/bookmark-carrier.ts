/**
 * Carries a bookmark from one HTTP request to the next, in a cookie or in a header that the caller sends back. A
 * bookmark is a token with the WAL position of a session's writes, which lets a later session read those writes.
 *
 * @module
 */

import {
  BOOKMARK_COOKIE,
  bookmarkSoon,
  type BookmarkSource,
  cookieBookmark,
  cookieMaxAge,
} from "../../../src/dispatch/bookmark-cookie.ts";

/** Selects the cookie `__Host-holdfast-bookmark`, the header `holdfast-bookmark`, or no bookmark. */
export type BookmarkCarrier = "cookie" | "header" | "none";

/** Reads a header of a request. */
export type HeaderReader = (name: string) => string | null | undefined;

/** A header to add to a response. `set-cookie` is appended; any other header replaces an existing value. */
export type ResponseHeader = readonly [name: string, value: string];

/** Fetches the header for a response. Returns `undefined` immediately if the request wrote nothing. */
export type HeaderSource = (response: unknown) => Promise<ResponseHeader | undefined> | undefined;

const IN_COOKIES = /(?:^|[;,] ?)__Host-holdfast-bookmark=([^;,]*)/;

/** The bookmark that a request carries. */
export function carriedBy(headerOf: HeaderReader, carrier: BookmarkCarrier): string | undefined {
  if (carrier === "none") return undefined;
  if (carrier === "header") return headerOf(BOOKMARK_HEADER) || undefined;
  return IN_COOKIES.exec(headerOf("cookie") ?? "")?.[1] || undefined;
}

/**
 * Fetches the response header with the session's bookmark. `undefined`: there is no bookmark, or the request's cookie
 * (`carried`) needs no update.
 */
export async function headerFor(
  session: BookmarkSource,
  carrier: BookmarkCarrier,
  carried: string | undefined,
): Promise<ResponseHeader | undefined> {
  const bookmark = await (carrier === "header" ? bookmarkSoon(session) : cookieBookmark(session));
  if (bookmark === undefined) return undefined;
  if (carrier === "header") return [BOOKMARK_HEADER, bookmark];
  const maxAge = cookieMaxAge(bookmark, carried);
  if (maxAge === undefined) return undefined;
  return [
    "set-cookie",
    `${BOOKMARK_COOKIE}=${bookmark}; Max-Age=${maxAge}; Path=/; HttpOnly; Secure; SameSite=Lax`,
  ];
}

/** The header that carries a session's bookmark in requests and responses. */
export const BOOKMARK_HEADER = "holdfast-bookmark";
