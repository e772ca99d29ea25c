/**
 * Decides which session a wrapper inherits from. The asynchronous context alone cannot tell: a shared socket or queue
 * calls back in the context of whoever has used it first. So requests are told apart by their objects, and a new one
 * inherits only if it is a subrequest (`request-origin.ts`).
 *
 * @module
 */

import type { CurrentSession } from "../../src/dispatch/current-session.ts";
import type { Session } from "../../src/session.ts";
import { type Exchange, usesCallbacks } from "./frameworks.ts";
import { forwards, isCopy, isFromServer, isLocal } from "./request-origin.ts";

/** Stands for one wrapped function, or one middleware. */
interface Wrapper {
  readonly hasSettings: boolean;
}

/** Where and how a request has arrived. Its subrequests share this. */
interface Arrival {
  /** The wrapper at which it began. Whatever else arrives there is another request, or a subrequest. */
  readonly entry: Wrapper | undefined;
  /** Until it is answered. A pooled connection keeps its context for long, and should not keep its body. */
  exchange: Exchange | undefined;
  /** For subrequests after the answer. Only kept for a tenant, because some servers build them on demand. */
  headers?: unknown;
}

/** One request, for all its wrappers. */
interface KnownRequest {
  readonly arrival: Arrival;
  /** The objects that stand for it. `undefined`: it is the call of a wrapped function, without an HTTP request. */
  readonly objects: WeakSet<object> | undefined;
  /** The sessions of the wrappers that it is in, the innermost last. */
  readonly sessions: Session[];
}

/**
 * Runs a wrapper's `work` in the session that its request has so far, or in none. `work` passes its new session to
 * `adopt`, and runs the handler in the one that it gets back.
 */
export async function inRequest<T>(
  scoped: CurrentSession<Session>,
  wrapper: Wrapper,
  exchange: Exchange,
  work: (adopt: (opened: Session) => Session) => Promise<T>,
): Promise<T> {
  const objects = objectsOf(exchange);
  const [outer, known] = findOuter(scoped, wrapper, exchange, objects);
  // A function that has neither a request nor a tenant to choose may call itself.
  const entry = outer === undefined && (objects.length > 0 || wrapper.hasSettings)
    ? wrapper
    : undefined;
  const request: KnownRequest = known ?? {
    arrival: { entry, exchange },
    objects: objects.length === 0 ? undefined : new WeakSet(),
    sessions: [],
  };
  // In Next.js, reading the headers would make a static route dynamic.
  if (wrapper.hasSettings && !("nextUrl" in exchange.request)) {
    request.arrival.headers ??= exchange.request["headers"];
  }
  for (const object of objects) {
    request.objects?.add(object);
    scoped.requests.set(object, request);
  }
  const forget = (): void => {
    if (known === undefined) request.arrival.exchange = undefined;
  };
  if (known === undefined && usesCallbacks(exchange)) exchange.response?.once?.("finish", forget);
  let own: Session | undefined;
  const adopt = (opened: Session): Session => {
    const session = forRequest(opened, request, scoped.get());
    if (objects.length > 0) request.sessions.push(own = session);
    return session;
  };
  try {
    return await (outer === scoped.get() ? work(adopt) : scoped.run(outer, () => work(adopt)));
  } finally {
    const goesOn = usesCallbacks(exchange) && exchange.ownsRequest === true;
    if (own !== undefined && !goesOn) request.sessions.splice(request.sessions.indexOf(own), 1);
    if (!usesCallbacks(exchange)) forget();
  }
}

/** The session to inherit from, and the request if another wrapper has seen it. */
function findOuter(
  scoped: CurrentSession<Session>,
  wrapper: Wrapper,
  exchange: Exchange,
  objects: readonly object[],
): [outer?: Session | undefined, known?: KnownRequest | undefined] {
  const current = scoped.get();
  const around = current?.defaults.request as KnownRequest | undefined; // from `adopt`
  if (objects.some((one) => around?.objects?.has(one))) return [current, around];
  // The context was lost, or replaced by another request's, since the last wrapper.
  for (const object of objects) {
    const known = scoped.requests.get(object) as KnownRequest | undefined;
    const session = known?.sessions.at(-1);
    const isSentAgain = known?.arrival.entry === wrapper && exchange.incoming === undefined;
    if (session !== undefined && !isSentAgain) return [session, known];
  }
  if (current === undefined) return [];
  const isEntry = around?.arrival.entry === wrapper;
  if (objects.length === 0) return isEntry ? [] : [current, around];
  if (around?.objects !== undefined) {
    const { arrival } = around;
    if (!isEntry && arrival.exchange && isCopy(exchange, arrival.exchange)) {
      return [current, around];
    }
    const session = forSubrequest(current, arrival, wrapper, exchange);
    return session ? [session, { arrival, objects: new WeakSet(), sessions: [] }] : [];
  }
  // A `withSession` has no request to compare. It counts if it calls the handler, or may be awaiting it.
  const isCaller = scoped.phase === "calling" ||
    (scoped.phase === "awaiting"
      ? !usesCallbacks(exchange) || isLocal(exchange)
      : !wrapper.hasSettings && isLocal(exchange));
  return isCaller && !isEntry && current.defaults.withoutTenant !== true ? [current] : [];
}

/** What a new request inherits in the context of another. `undefined`: nothing, as it is no subrequest. */
function forSubrequest(
  current: Session,
  { entry, exchange: caller, headers = caller?.request["headers"] }: Arrival,
  wrapper: Wrapper,
  exchange: Exchange,
): Session | undefined {
  const isMadeHere = isLocal(exchange);
  if (!isMadeHere && (isFromServer(exchange) || !forwards(exchange, headers))) return undefined;
  // The context of an answered request may have stayed on a socket, and so gives nothing to another tenant's wrapper.
  if (caller === undefined) {
    return wrapper.hasSettings || (wrapper === entry && !isMadeHere) ? undefined : current;
  }
  if (wrapper !== entry || !wrapper.hasSettings || (isMadeHere && !isLocal(caller))) return current;
  // It looks as its caller did, so it could be another visitor's: it sees the writes, and gets a tenant of its own.
  return current.withDefaults({ ...current.defaults, settings: undefined });
}

/** A plain object with `headers` may be any data, unless it is an event of AWS Lambda. */
function objectsOf({ request, incoming }: Exchange): object[] {
  if (incoming !== undefined) return [request, incoming];
  const marks = Object.getPrototypeOf(request) === Object.prototype
    ? ["requestContext", "httpMethod", "version"]
    : ["method", "requestContext"];
  return "headers" in request && marks.some((name) => name in request) ? [request] : [];
}

/**
 * Makes a new session that of a request. Inside another wrapper of the request, it shares that one's writes and
 * bookmark, but never those of another session: a server that was started in one has it in all its requests.
 */
function forRequest(session: Session, request: object, current: Session | undefined): Session {
  const { source, defaults, bookmarks, derive } = session.internals;
  const outer = current?.defaults.request && current.internals.bookmarks;
  const isShared = bookmarks !== undefined && outer?.adopt(bookmarks) === true;
  return derive(source, { ...defaults, request }, isShared ? outer : bookmarks);
}
