/**
 * The cookie that carries a bookmark to a visitor's next request.
 *
 * @module
 */

import { JUST_WRITTEN } from "../options/bookmark.ts";
import type { Bookmarks } from "./bookmarks.ts";

export const BOOKMARK_COOKIE = "__Host-holdfast-bookmark";
/** The cookie's lifetime in seconds. Any usable replica is assumed to have replayed the write within this time. */
const MAX_AGE_S = 3_600;
/** Matches a bookmark from a database that reports no WAL positions. Such a bookmark only marks a recent write. */
const POSITIONLESS = /^hf1\.t(\.|$)/;
const POSITIONLESS_MAX_AGE_S = 3;

/** The lifetime in seconds of a cookie with `bookmark`. `undefined`: the request's cookie (`carried`) needs no update. */
export function cookieMaxAge(bookmark: string, carried: string | undefined): number | undefined {
  if (POSITIONLESS.test(bookmark)) return POSITIONLESS_MAX_AGE_S;
  return bookmark === carried ? undefined : MAX_AGE_S;
}

/** The members of the public class `Session` that are used here. */
export interface BookmarkSource {
  readonly "~parts": { readonly bookmarks: Bookmarks | undefined };
  "~bookmarkIfAvailable"(withinMs: number): Promise<string | undefined>;
}

/** How long a response waits for its bookmark (our choice). After this time it is sent without the position. */
const BOOKMARK_MS = 1_000;

/**
 * Returns the session's bookmark, or `undefined` after a failure or timeout. Never rejects, because the writes are
 * committed either way.
 */
export function bookmarkSoon(session: BookmarkSource): Promise<string | undefined> {
  return session["~bookmarkIfAvailable"](BOOKMARK_MS).catch(() => undefined);
}

/**
 * The bookmark for the cookie of a session that has written. If the primary does not report its position, the bookmark
 * only marks a recent write, which sends the visitor's next reads to the primary. Never rejects.
 */
export async function cookieBookmark(session: BookmarkSource): Promise<string | undefined> {
  return await bookmarkSoon(session) ??
    await session["~parts"].bookmarks?.issue(JUST_WRITTEN).catch(() => undefined);
}
