/**
 * `sessionPerRequest` and `sessionMiddleware` give each request a session of its own.
 *
 * @module
 */

import { UsageError } from "../../../src/errors.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import { checkedOptions, type SessionOptions } from "../../../src/options/call.ts";
import { SESSION_KEYS } from "../../../src/options/generated/keys.ts";
import { Inspector, withInherited } from "../../../src/ports/inspector.ts";
import type { Session } from "../../../src/session.ts";
import { readIn } from "../../../src/sessions/lazy-result.ts";
import {
  type BookmarkCarrier,
  carriedBy,
  headerFor,
  type HeaderSource,
} from "./bookmark-carrier.ts";
import { BookmarkDelivery } from "./bookmark-delivery.ts";
import { contextIn, headersOf, isSharedCacheable, responseWith, withHeader } from "./exchange.ts";
import {
  type Exchange,
  exchangeOf,
  isFastifyHook,
  respond,
  runFastifyHook,
  runFastifyRoute,
} from "./frameworks.ts";
import { withBodyIn } from "./lazy-body.ts";
import {
  checkWrapperRole,
  commentOf,
  hasSettings,
  refuseRequest,
  type RequestSettings,
  settingsOf,
} from "./request-settings.ts";
import { inRequest } from "./same-request.ts";

/**
 * The options of {@link sessionPerRequest}: the defaults of each request's session, and how to carry the session's
 * bookmark (its read-your-writes token).
 */
export interface SessionPerRequestOptions extends
  // deno-lint-ignore no-explicit-any
  RequestSettings<any[]>, // oxlint-disable-line typescript/no-explicit-any -- handler arguments vary
  Pick<SessionOptions, "readPreference" | "timeoutMs" | "exactlyOnce" | "waitUntil"> {
  /**
   * How to carry the bookmark that lets a caller's next request read this request's writes. `"cookie"`, for browsers,
   * sets the cookie `__Host-holdfast-bookmark` (`HttpOnly`, `Secure`, `SameSite=Lax`). `"header"` sets the response
   * header `holdfast-bookmark`, which the caller must send back. With `"none"`, the next request may read from a
   * replica that does not have the writes yet. Inside another wrapper of the request, the default leaves the bookmark to
   * that one.
   * @default {"cookie" if reads may go to replicas, unless a CDN may cache the response; else "none"}
   */
  readonly bookmark?: "cookie" | "header" | "none";
}

type AnyHandler = (this: unknown, ...args: unknown[]) => unknown;

/** The handlers that a Worker may export. */
const HANDLERS = ["fetch", "scheduled", "queue", "email", "tail"];

/**
 * Wraps an Express application so that each request runs in its own session, as with `db.withSession`. Queries through
 * `db`, or through an ORM that uses `db`, see the request's earlier writes. With replicas, a cookie extends this to
 * the caller's later requests. Pass the returned listener to `http.createServer`.
 *
 * @throws an `OptionError` if an option is invalid, or a `UsageError` if `db` or `app` is invalid
 */
export function sessionPerRequest(
  db: Holdfast,
  app: ((...args: never[]) => unknown) & { listen(...args: never[]): unknown },
  options?: SessionPerRequestOptions,
): (request: unknown, response: unknown) => Promise<void>;
/**
 * Wraps a handler for the Fetch API, `node:http` or AWS Lambda so that each request runs in its own session, as with
 * `db.withSession`. Queries through `db`, or through an ORM that uses `db`, see the request's earlier writes. With
 * replicas, a cookie extends this to the caller's later requests.
 *
 * @throws an `OptionError` if an option is invalid, or a `UsageError` if `db` or `handler` is invalid
 *
 * @example
 * ```ts
 * import { sessionPerRequest } from "holdfast";
 * import { connect } from "holdfast/postgres";
 *
 * const db = connect("postgres://app:secret@db-a/shop");
 * const handler = sessionPerRequest(db, async (_request: Request) => {
 *   return Response.json((await db.query("select 1 as one")).rows);
 * });
 * console.log(await (await handler(new Request("https://shop.example/"))).json()); // → [ { one: 1 } ]
 * ```
 */
export function sessionPerRequest<Args extends unknown[] = [request: Request], Result = unknown>(
  db: Holdfast,
  handler: (...args: Args) => Result,
  options?: SessionPerRequestOptions,
): (...args: Args) => Promise<Awaited<Result>>;
/**
 * Wraps a Worker's default export so that each call of `fetch`, `scheduled`, `queue`, `email` or `tail` runs in its own
 * session, as with `db.withSession`. Queries through `db`, or through an ORM that uses `db`, see the call's earlier
 * writes. With replicas, a cookie extends this to an HTTP caller's later requests.
 *
 * @throws an `OptionError` if an option is invalid, or a `UsageError` if `db` is invalid or no handler is found
 */
export function sessionPerRequest<Handlers extends object>(
  db: Holdfast,
  handlers: Handlers,
  options?: SessionPerRequestOptions,
): Handlers;
export function sessionPerRequest(
  db: Holdfast,
  handler: object,
  givenOptions: SessionPerRequestOptions = {},
): object {
  if (typeof db?.withSession !== "function") throw new UsageError(USAGE);
  const options = readOptions(givenOptions);
  checkWrapperRole(db, options);
  const wrap = (inner: AnyHandler, self?: object): AnyHandler => {
    const wrapper = { hasSettings: hasSettings(options) };
    const wrapped: AnyHandler = function (...args) {
      const exchange = exchangeOf(args);
      const isHook = isFastifyHook(exchange, args);
      const { reply } = exchange;
      const isRoute = reply !== undefined && reply.server === this;
      exchange.ownsRequest = isRoute || typeof args.at(-1) === "function";
      const call = (given: unknown[]): unknown => inner.apply(self ?? this, given);
      const run = async (): Promise<unknown> => {
        if (isHook) return await runFastifyHook(call, args);
        const result = isRoute ? runFastifyRoute(() => call(args), reply) : call(args);
        // An Express application returns at once.
        exchange.ownsRequest ||= !(result instanceof Promise);
        return await result;
      };
      const handled = inRequest(
        db,
        wrapper,
        exchange,
        (adopt, isNested) => handle(db, options, { args, exchange, adopt, isNested }, run),
      );
      // Fastify continues at `done()`, and a second time if the hook's promise resolves (its `hookRunnerGenerator`).
      return isHook ? handled.then(() => new Promise(() => {})) : handled;
    };
    // Deno passes only as many arguments as a handler declares, and reading the cookie requires the request argument.
    return Object.defineProperty(wrapped, "length", { value: Math.max(1, inner.length) });
  };
  if (typeof handler === "function" && !isClass(handler)) return wrap(handler as AnyHandler);
  const given = (handler ?? {}) as Record<string, unknown>;
  const names = HANDLERS.filter((name) => typeof given[name] === "function");
  if (names.length === 0) throw new UsageError(USAGE);
  const wrapped = names.map((name) => [name, wrap(given[name] as AnyHandler, handler)] as const);
  return { ...handler, ...Object.fromEntries(wrapped) };
}

/**
 * Middleware for Hono, Express, Koa and NestJS, and a hook for Fastify, that runs the rest of each request in its own
 * session, as {@link sessionPerRequest} does. The functions `role` and `settings` get the framework's request or context.
 *
 * @throws an `OptionError` if an option is invalid, or a `UsageError` if `db` is invalid
 */
export function sessionMiddleware(
  db: Holdfast,
  options?: SessionPerRequestOptions,
): (...args: unknown[]) => Promise<void> {
  if (typeof db?.withSession !== "function") {
    throw new UsageError(
      "sessionMiddleware needs a client: app.use(sessionMiddleware(db, options))",
    );
  }
  return sessionPerRequest(db, async (...args: unknown[]) => {
    await (args.at(-1) as () => unknown)();
  }, options);
}

const USAGE =
  "sessionPerRequest(db, handler) takes a client, and a function or an object with fetch(). " +
  "In a method of a class use db.withSession(() => …, { ctx: this.ctx })";

function isClass(handler: object): boolean {
  return Object.getOwnPropertyDescriptor(handler, "prototype")?.writable === false;
}

/** Throws an `OptionError`. */
function readOptions(given: SessionPerRequestOptions): SessionPerRequestOptions {
  const inspector = new Inspector();
  inspector.record("options", given);
  inspector.finish();
  const options = withInherited(given, SESSION_KEYS), { bookmark = "none", ...defaults } = options;
  inspector.word("options.bookmark", bookmark, ["cookie", "header", "none"]);
  inspector.finish();
  checkedOptions(
    defaults as SessionOptions,
    SESSION_KEYS.filter((key) => key !== "ctx" && key !== "signal"),
  );
  return options;
}

/** One call of a wrapped handler. */
interface Invocation {
  readonly args: unknown[];
  readonly exchange: Exchange;
  readonly adopt: (opened: Session) => Session;
  readonly isNested: boolean;
}

/** The carrier of a wrapper without the option `bookmark`. It is chosen for each request, as endpoints come and go. */
function defaultCarrier(
  db: Holdfast,
  options: SessionPerRequestOptions,
  { isNested, exchange: { request } }: Invocation,
): BookmarkCarrier {
  return !isNested && "headers" in request && db["~needsBookmarks"](options) ? "cookie" : "none";
}

async function handle(
  db: Holdfast,
  { bookmark: chosenCarrier, ...defaults }: SessionPerRequestOptions,
  invocation: Invocation,
  handler: () => Promise<unknown>,
): Promise<unknown> {
  const { args, exchange, adopt } = invocation;
  const ctx = defaults.waitUntil === undefined ? contextIn(args) : undefined;
  const carrier = chosenCarrier ?? defaultCarrier(db, defaults, invocation);
  const headerOf = carrier === "none" ? undefined : headersOf(exchange.request);
  const carried = headerOf && carriedBy(headerOf, carrier);
  let session: Session;
  try {
    const chosen = hasSettings(defaults) ? await settingsOf(db, defaults, args) : undefined;
    const comment = commentOf(defaults, args);
    // The cast is safe: `chosen` replaces any `role` or `settings` function with its result.
    const options = { ...defaults, ...chosen, comment, ...(ctx && { ctx }) } as SessionOptions;
    session = adopt(db["~requestSession"](options, carried));
  } catch (error) {
    if (!readsRequest(defaults)) throw error;
    return await refuseRequest(error, exchange, args);
  }
  const { response, hono, koa } = exchange;
  const scoped = db["~scoped"](), run = scoped.keeping(session);
  const header: HeaderSource = (sent) => {
    if (!session["~hasWritten"]) return undefined;
    // A response of `node:http` has all its headers only by then.
    return headerFor(session, carrier, carried).then((found) =>
      chosenCarrier === undefined && isSharedCacheable(exchange.request, sent) ? undefined : found
    );
  };
  const delivery = carrier === "none"
    ? undefined
    : new BookmarkDelivery(db, session, invocation, headerOf && header);
  if (response !== undefined) emitEventsIn(db, session, invocation, run !== undefined);
  if (delivery !== undefined) handler = delivery.attach(handler);
  let result: unknown;
  try {
    result = await scoped.run(session, handler);
  } catch (thrown) {
    const added = await delivery?.headerForThrown(thrown);
    throw added ? responseWith(thrown as Response, added) : thrown;
  } finally {
    delivery?.end();
  }
  // The middleware of Hono and Koa leaves the response in the context.
  const isInContext = hono !== undefined && hasResponseInContext(hono, result);
  if (isInContext) result = hono.res;
  if (run !== undefined) {
    readIn(run, koa?.body);
    result = withBodyIn(run, result, session);
  }
  if (delivery?.isDueInResult) {
    const added = await delivery.headerForResult(result);
    if (added !== undefined) result = withHeader(result, added, args);
  }
  if (isInContext) respond(hono, result as Response);
  return result;
}

/** Whether the options of a session may be invalid for one request alone. */
function readsRequest(options: SessionPerRequestOptions): boolean {
  return hasSettings(options) || typeof options.comment === "function";
}

function hasResponseInContext(hono: NonNullable<Exchange["hono"]>, result: unknown): boolean {
  return hono.finalized === true && (result === undefined || result === hono);
}

/** Binds the events of a `node:http` request to `session`, if the request is the handler's, and optionally its response's. */
function emitEventsIn(
  db: Holdfast,
  session: Session,
  { args, exchange: { ownsRequest, incoming, response } }: Invocation,
  includesResponse: boolean,
): void {
  if (ownsRequest === true || incoming === args[0]) emitIn(db, session, incoming);
  if (includesResponse) emitIn(db, session, response);
}

const SESSIONS: unique symbol = Symbol("holdfast.sessions");

/**
 * Runs the event listeners of a `node:http` request or response inside `session`. These events come from the socket,
 * outside the handler's asynchronous context. With nested `sessionPerRequest` wrappers the innermost session is used,
 * because it inherits the settings of the outer sessions.
 */
function emitIn(db: Holdfast, session: Session, target: unknown): void {
  const emitter = target as { emit: AnyHandler; [SESSIONS]?: Map<Holdfast, Session> };
  const { emit } = emitter;
  const sessions = emitter[SESSIONS] ??= new Map<Holdfast, Session>();
  sessions.set(db, session);
  emitter.emit = (...args) =>
    db["~scoped"]().run(sessions.get(db) ?? session, () => emit.apply(target, args));
}
