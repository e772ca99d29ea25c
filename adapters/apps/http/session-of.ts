/**
 * Creates a session for each request, because in Workers a connection cannot be shared between requests.
 *
 * @module
 */

import type { Context } from "hono";
import type { Holdfast, Session, SessionOptions } from "../../../mod.ts";

/** The session options other than the execution context and the bookmark, which come from the request. */
export type HonoSessionOptions = Pick<
  SessionOptions,
  "timeoutMs" | "signal" | "readPreference" | "role" | "settings"
>;

/**
 * Creates a session with the request's signal and execution context. `bookmark` is the replication position of the
 * caller's earlier writes, which the session's reads must see. An unusable bookmark is ignored.
 */
export function sessionOf(db: Holdfast, c: Context, bookmark?: string): Session {
  return db["~requestSession"]({ signal: c.req.raw.signal, ...contextOf(c) }, bookmark);
}

/** The request's execution context, if any. Node, Deno and Bun have none, and there Hono's getter throws. */
export function contextOf(c: Context): Pick<SessionOptions, "ctx"> {
  // Disable stack traces: capturing one for Hono's error would be the most expensive part of a request. `Reflect.set`
  // does not throw if `Error` is frozen.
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
