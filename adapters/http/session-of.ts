/**
 * A request's own session: in Workers connections belong to the request.
 *
 * @module
 */

import type { Context } from "hono";
import type { Holdfast, Session, SessionOptions } from "../../mod.ts";
import { sessionWith } from "../requests/request-session.ts";

/** What a session of a request may be told beside what the request says itself. */
export type RequestTerms = Pick<
  SessionOptions,
  "timeoutMs" | "signal" | "readPreference" | "role" | "settings"
>;

/** A session with the request's execution context. A bookmark that cannot be used is forgotten. */
export function sessionOf(
  db: Holdfast,
  c: Context,
  terms: RequestTerms,
  bookmark?: string,
): Promise<Session> {
  return sessionWith(db, { ...terms, ...contextOf(c) }, bookmark);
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
