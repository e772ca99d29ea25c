/**
 * A request's own session: in Workers connections belong to the request.
 *
 * @module
 */

import type { Context } from "hono";
import { BookmarkError, type Holdfast, type Session, type SessionOptions } from "../../mod.ts";

/** What a session of a request may be told beside what the request says itself. */
export type RequestTerms = Pick<SessionOptions, "timeoutMs" | "signal" | "readPreference">;

/** A session with the request's execution context. A bookmark that cannot be used is forgotten. */
export async function sessionOf(
  db: Holdfast,
  c: Context,
  terms: RequestTerms,
  bookmark?: string,
): Promise<Session> {
  const options: SessionOptions = { ...terms, ...contextOf(c) };
  if (bookmark === undefined || bookmark === "") return db.session(options);
  try {
    const session = db.session({ ...options, bookmark });
    // Looks at it now, so that the first statement does not fail for it.
    await session.bookmarkIfAvailable().catch(passBookmarkErrors);
    return session;
  } catch (error) {
    if (!(error instanceof BookmarkError)) throw error;
    return db.session(options);
  }
}

/** That there is no primary, or no time, the statement itself will tell, if it minds. */
function passBookmarkErrors(error: unknown): void {
  if (error instanceof BookmarkError) throw error;
}

/** The request's execution context, if it has one. Hono throws where there is none: on Node, Deno and Bun. */
export function contextOf(c: Context): Pick<SessionOptions, "ctx"> {
  // The stack trace of Hono's error would be the most expensive part of a request. `Reflect`: `Error` may be frozen.
  const limit: unknown = Reflect.get(Error, "stackTraceLimit");
  Reflect.set(Error, "stackTraceLimit", 0);
  try {
    return { ctx: c.executionCtx };
  } catch {
    return {};
  } finally {
    Reflect.set(Error, "stackTraceLimit", limit);
  }
}
