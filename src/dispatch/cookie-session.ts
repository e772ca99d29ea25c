/**
 * A session whose bookmark is kept in a cookie jar: `db.withSession(work, { cookies })`.
 *
 * @module
 */

import type { SessionOptions } from "../options/call.ts";
import { checkCookieJar, type CookieJar } from "../options/cookie-jar.ts";
import {
  BOOKMARK_COOKIE,
  type BookmarkSource,
  cookieBookmark,
  cookieMaxAge,
} from "./bookmark-cookie.ts";
import type { CurrentSession, ScopedSession } from "./current-session.ts";

/** What `withSession` provides. `S`: the public class `Session`. */
export interface CookieSessionHost<S extends ScopedSession<S>, T> {
  readonly scoped: CurrentSession<S>;
  /** Ignores an invalid bookmark. */
  readonly open: (bookmark: string | undefined) => S;
  readonly run: (session: S) => Promise<T>;
}

/** Runs the work in a session with the jar's bookmark, and puts the bookmark of its writes into the jar. */
export async function runWithCookies<S extends ScopedSession<S> & BookmarkSource, T>(
  jar: CookieJar,
  options: SessionOptions,
  { scoped, open, run }: CookieSessionHost<S, T>,
): Promise<T> {
  checkCookieJar(jar, options);
  const carried = bookmarkIn(jar);
  const session = sharingWrites(open(carried), scoped.get());
  const { bookmarks, client } = session["~parts"];
  try {
    return await run(session);
  } finally {
    if (bookmarks?.own.hasWritten) {
      // A concurrent session has set the cookie, and an earlier position must not replace its one.
      if (bookmarkIn(jar) !== carried) bookmarks.own.expireBookmark();
      const bookmark = await cookieBookmark(session["~withoutSignal"]());
      const isDropped = bookmark !== undefined && !await trySetCookie(jar, bookmark);
      if (isDropped && !bookmarks.isCarried && !scoped.hasWarned) {
        scoped.hasWarned = true;
        client.runtime.warn?.(NOT_SET);
      }
    }
  }
}

function bookmarkIn(jar: CookieJar): string | undefined {
  const cookie = jar.get(BOOKMARK_COOKIE);
  return typeof cookie === "string" ? cookie : cookie?.value;
}

/** Lets a nested session and the outer one see each other's writes, unless they have different bookmarks. */
function sharingWrites<S extends ScopedSession<S>>(session: S, outer: S | undefined): S {
  const { source, defaults, bookmarks, derive } = session["~parts"];
  const shared = outer?.["~parts"].bookmarks;
  return bookmarks && shared?.adopt(bookmarks) ? derive(source, defaults, shared) : session;
}

/** `false`: the jar is read-only, as in a server component. The writes are committed, so the call must not fail. */
async function trySetCookie(jar: CookieJar, bookmark: string): Promise<boolean> {
  const maxAge = cookieMaxAge(bookmark, bookmarkIn(jar));
  if (maxAge === undefined) return true;
  try {
    await jar.set(BOOKMARK_COOKIE, bookmark, {
      maxAge,
      path: "/",
      httpOnly: true,
      secure: true,
      sameSite: "lax",
    });
    return true;
  } catch {
    return false;
  }
}

const NOT_SET =
  "holdfast: a session wrote, but cookies.set() failed, so the next request may miss the write. " +
  "Write in a server action or a route handler";
