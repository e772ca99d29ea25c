/**
 * A session for each request of an application's own: `c.var.db`.
 *
 * @module
 */

import type { Context, MiddlewareHandler } from "hono";
import { getCookie, setCookie } from "hono/cookie";
import type { Holdfast, Session, SessionOptions } from "../../mod.ts";
import { BOOKMARK_HEADER } from "../wire/statement.ts";
import { sessionOf } from "./session-of.ts";

/** What a request carries: `new Hono<SessionEnv>()`. */
export interface SessionEnv {
  readonly Variables: { readonly db: Session };
}

/** The options of `holdfastMiddleware`. */
export interface MiddlewareOptions extends Pick<SessionOptions, "readPreference"> {
  /** One timeout for all database calls of a request, in milliseconds. @default {30000} */
  readonly timeoutMs?: number;
  /**
   * How a caller's next request sees what this one wrote: by the cookie `__Host-holdfast-bookmark` (`HttpOnly`,
   * `Secure`, `SameSite=Lax`), for browsers; or by the header `holdfast-bookmark`, which the caller sends back.
   * @default {"cookie"}
   */
  readonly bookmark?: "cookie" | "header" | "none";
}

const COOKIE = "holdfast-bookmark";
/** By then every replica that is still of use has what was written. */
const MAX_AGE_S = 3_600;
/** Where the database tells no positions a bookmark only says that something was just written. */
const UNTOLD = /^hf1\.t(\.|$)/;
const UNTOLD_MAX_AGE_S = 3;
/** No answer waits longer for its bookmark. */
const BOOKMARK_MS = 1_000;

/**
 * Gives every request a session of its own as `c.var.db`: with a deadline, with the request's `waitUntil` where there is
 * one (Workers), and with what the same caller wrote before. A bookmark that is damaged is forgotten.
 *
 * @example
 * ```ts
 * import { createHoldfast } from "holdfast";
 * import { holdfastMiddleware, type SessionEnv } from "holdfast/hono";
 * import { postgres } from "holdfast/postgres";
 * import { Hono } from "hono";
 *
 * const db = createHoldfast({
 *   endpoints: [{ id: "a", role: "primary", connector: postgres("postgres://app:secret@db-a/shop") }],
 * });
 * const app = new Hono<SessionEnv>();
 * app.use(holdfastMiddleware(db));
 * app.get("/users", async (c) => c.json((await c.var.db.query("select name from users")).rows));
 * console.log((await app.request("/users")).status); // → 200
 * ```
 */
export function holdfastMiddleware(
  db: Holdfast,
  options: MiddlewareOptions = {},
): MiddlewareHandler<SessionEnv> {
  const { timeoutMs = 30_000, bookmark: way = "cookie", readPreference } = options;
  return async (c, next) => {
    const handed = takeBookmark(c, way);
    const session = await sessionOf(db, c, {
      timeoutMs,
      signal: AbortSignal.timeout(timeoutMs),
      ...(readPreference === undefined ? undefined : { readPreference }),
    }, handed);
    c.set("db", session);
    await next();
    if (way === "none") return;
    const bookmark = await soon(session.bookmarkIfAvailable());
    if (bookmark !== undefined) giveBookmark(c, way, { bookmark, handed });
  };
}

function takeBookmark(c: Context, way: MiddlewareOptions["bookmark"]): string | undefined {
  if (way === "cookie") return getCookie(c, COOKIE, "host");
  return way === "header" ? c.req.header(BOOKMARK_HEADER) : undefined;
}

function giveBookmark(
  c: Context,
  way: "cookie" | "header",
  { bookmark, handed }: { readonly bookmark: string; readonly handed: string | undefined },
): void {
  if (way === "header") return c.header(BOOKMARK_HEADER, bookmark);
  const isUntold = UNTOLD.test(bookmark);
  if (bookmark === handed && !isUntold) return;
  setCookie(c, COOKIE, bookmark, {
    prefix: "host",
    path: "/",
    secure: true,
    httpOnly: true,
    sameSite: "Lax",
    maxAge: isUntold ? UNTOLD_MAX_AGE_S : MAX_AGE_S,
  });
}

/** The bookmark, if it can be had soon: what was written is not affected by its absence. */
async function soon(bookmark: Promise<string | undefined>): Promise<string | undefined> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const late = new Promise<undefined>((resolve) => {
    timer = setTimeout(resolve, BOOKMARK_MS, undefined);
  });
  try {
    return await Promise.race([bookmark, late]);
  } catch {
    return undefined;
  } finally {
    clearTimeout(timer);
  }
}
