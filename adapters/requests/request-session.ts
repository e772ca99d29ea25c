/**
 * The session of one HTTP request, and the bookmark (the read-your-writes token) for its response.
 *
 * @module
 */

import { BookmarkError } from "../../src/errors.ts";
import type { Holdfast } from "../../src/holdfast.ts";
import type { SessionOptions } from "../../src/options/call.ts";
import type { Session } from "../../src/session.ts";

/** How long a response waits for its bookmark (our choice). After this time it is sent without the bookmark. */
const BOOKMARK_MS = 1_000;

/** Creates a session with the caller's bookmark. No server is asked yet, and an invalid bookmark is ignored. */
export function sessionWith(
  db: Holdfast,
  options: SessionOptions,
  bookmark: string | undefined,
): Session {
  if (!bookmark) return db.session(options);
  try {
    const session = db.session({ ...options, bookmark });
    session.internals.bookmarks?.ignoreIfInvalid();
    return session;
  } catch (error) {
    if (error instanceof BookmarkError) return db.session(options);
    throw error;
  }
}

/**
 * Returns the session's bookmark, or `undefined` after a failure or timeout. Never rejects, because the writes are
 * committed either way.
 */
export function bookmarkSoon(session: Session): Promise<string | undefined> {
  return session.bookmarkIfAvailable(BOOKMARK_MS).catch(() => undefined);
}
