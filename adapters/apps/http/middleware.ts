/**
 * `holdfast/hono-middleware`: Hono middleware that gives each request of an application its own session, `c.var.db`.
 * `holdfast/hono` exports it too, but needs `zod` and `@hono/zod-openapi`.
 *
 * @module
 */

import type { Context, MiddlewareHandler, Next } from "hono";
import { type Holdfast, type Session, type SessionOptions, UsageError } from "../../../mod.ts";
import { carriedBy, headerFor } from "../../integrations/requests/bookmark-carrier.ts";
import { Inspector } from "../../../src/ports/inspector.ts";
import { responseWith } from "../../integrations/requests/exchange.ts";
import { honoExchange, respond } from "../../integrations/requests/frameworks.ts";
import { withBodyIn } from "../../integrations/requests/lazy-body.ts";
import {
  checkWrapperRole,
  commentOf,
  hasSettings,
  type RequestSettings,
  settingsOf,
} from "../../integrations/requests/request-settings.ts";
import { inRequest } from "../../integrations/requests/same-request.ts";
import { contextOf, type HonoSessionOptions } from "./session-of.ts";

/** The Hono environment that declares `c.var.db`. Use it as `new Hono<SessionEnv>()`. */
export interface SessionEnv {
  readonly Variables: { readonly db: Session };
}

/** The options of `holdfastMiddleware`. */
export interface MiddlewareOptions
  extends Pick<SessionOptions, "readPreference">, RequestSettings<[c: Context]> {
  /** One timeout for all database calls of a request, in milliseconds. @default {30000} */
  readonly timeoutMs?: number;
  /**
   * How the bookmark (the replication position of this request's writes) reaches the caller's next request, which then
   * sees those writes. `cookie`, for browsers, sets `__Host-holdfast-bookmark` (`HttpOnly`, `Secure`, `SameSite=Lax`).
   * `header` sets `holdfast-bookmark`, which the caller must send back. `none` sends no bookmark.
   * @default {"cookie"}
   */
  readonly bookmark?: "cookie" | "header" | "none";
  /**
   * Whether calls on the client `db`, including those of an ORM, also use the request's session, as inside
   * `db.withSession`. If false, only calls on `c.var.db` use that session.
   * @default {true if `connect` created the client, or if `role` or `settings` is set; else false}
   */
  readonly scope?: boolean;
}

const KEYS: readonly (keyof MiddlewareOptions)[] = [
  "role",
  "settings",
  "withoutTenant",
  "comment",
  "readPreference",
  "timeoutMs",
  "bookmark",
  "scope",
];

/**
 * Gives every request its own session as `c.var.db`. The session has a deadline, uses the request's `waitUntil` on
 * Workers, and sees the caller's earlier writes through a bookmark. An invalid bookmark is ignored.
 *
 * The usual way is `sessionPerRequest`, or `sessionMiddleware` after authentication. Use `holdfastMiddleware` in
 * Hono if you want `c.var.db`, or one timeout for all calls of a request. Unlike those two, it sets the bookmark
 * cookie also with a single server. With a client from `createHoldfast()`, pass `{ scope: true }`, or `db` and its ORMs run outside
 * the session.
 *
 * @example
 * ```ts
 * import { holdfastMiddleware, type SessionEnv } from "holdfast/hono-middleware";
 * import { connect } from "holdfast/postgres";
 * import { Hono } from "hono";
 *
 * const db = connect("postgres://app:secret@db-a/shop");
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
  // Detects the mistake `app.use(holdfastMiddleware)`, where Hono passes `(c, next)` as the arguments. `db` is not
  // inspected here, because it may be a proxy that creates the client at first use.
  if (typeof options === "function") {
    throw new UsageError("holdfastMiddleware needs a client: app.use(holdfastMiddleware(db))");
  }
  const inspector = new Inspector();
  inspector.onlyKnown("options", inspector.record("options", options), KEYS);
  inspector.finish();
  const { timeoutMs = 30_000, bookmark: carrier = "cookie", readPreference } = options;
  if (options.scope !== false) checkWrapperRole(db, options);
  const wrapper = { hasSettings: hasSettings(options) };
  const handle = async (
    c: Context<SessionEnv>,
    next: Next,
    adopt: (opened: Session) => Session,
  ): Promise<void> => {
    const { scope = db["~isScopedByDefault"] || wrapper.hasSettings } = options;
    const carried = carriedBy((name) => c.req.header(name), carrier);
    let chosen: HonoSessionOptions | undefined;
    try {
      if (wrapper.hasSettings) chosen = await settingsOf(db, options, [c]);
    } catch (thrown) {
      if (thrown instanceof Response) return respond(c, thrown);
      throw thrown;
    }
    const opened = db["~requestSession"]({
      ...chosen,
      ...contextOf(c),
      comment: commentOf(options, [c]),
      timeoutMs,
      signal: AbortSignal.timeout(timeoutMs),
      ...(readPreference !== undefined && { readPreference }),
    }, carried);
    opened["~defaults"].hasImpliedTimeout = options.timeoutMs === undefined;
    const session = scope ? adopt(opened) : opened;
    const { bookmarks } = session["~parts"];
    if (bookmarks && carrier !== "none") bookmarks.isCarried = true;
    c.set("db", session);
    await (scope ? db["~scoped"]().run(session, next) : next());
    const run = scope && db["~scoped"]().keeping(session);
    if (run && c.finalized) respond(c, withBodyIn(run, c.res, session));
    if (carrier === "none" || (carrier === "cookie" && !session["~hasWritten"])) return;
    const header = await headerFor(session, carrier, carried);
    if (!header) return;
    if (!c.finalized || c.res.status === 101) {
      return c.header(...header, { append: carrier === "cookie" });
    }
    respond(c, responseWith(c.res, header));
  };
  return (c, next) => inRequest(db, wrapper, honoExchange(c), (adopt) => handle(c, next, adopt));
}
