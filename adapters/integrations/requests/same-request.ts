/**
 * Decides which session a wrapper inherits from. The asynchronous context alone cannot tell: a shared socket or queue
 * calls back in the context of whoever has used it first. So requests are told apart by their objects, and a new one
 * inherits only if it is a subrequest (`request-origin.ts`). In doubt its calls are refused (`unknown-tenant.ts`).
 *
 * @module
 */

import type { CurrentSession } from "../../../src/dispatch/current-session.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { Session } from "../../../src/session.ts";
import { tenantNames } from "../../../src/model/session-settings.ts";
import type { RequestIdentity } from "../../../src/sessions/session-context.ts";
import { type Exchange, fieldsOf, usesCallbacks } from "./frameworks.ts";
import {
  forwards,
  isCopy,
  isOtherInvocation,
  originOf,
  sharesCredential,
} from "./request-origin.ts";
import { unknownTenantRefusal } from "./unknown-tenant.ts";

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
  url?: unknown;
  /** If it may be a tenant's subrequest: the names of the settings that it has not inherited. */
  readonly withheld: readonly string[] | undefined;
}

/** One request, for all its wrappers. */
interface KnownRequest extends RequestIdentity {
  readonly arrival: Arrival;
  /** The objects that stand for it. `undefined`: it is the call of a wrapped function, without an HTTP request. */
  readonly objects: WeakSet<object> | undefined;
  /** The sessions of the wrappers that it is in, the innermost last. */
  readonly sessions: Session[];
}

/** What a wrapper starts from. */
interface Inheritance {
  readonly outer?: Session;
  /** The request, if another wrapper has seen it or its caller. */
  readonly known?: KnownRequest | undefined;
  readonly withheld?: Arrival["withheld"];
}

/**
 * Runs a wrapper's `work` in the session that its request has so far, or in none. `work` passes its new session to
 * `adopt`, and runs the handler in the one that it gets back. `isNested`: the request is inside another wrapper.
 */
export async function inRequest<T>(
  db: Holdfast,
  wrapper: Wrapper,
  exchange: Exchange,
  work: (adopt: (opened: Session) => Session, isNested: boolean) => Promise<T>,
): Promise<T> {
  const objects = objectsOf(exchange);
  const scoped = db["~scoped"]();
  const { outer, known, withheld } = findOuter(scoped, wrapper, exchange, objects);
  // A function that has neither a request nor a tenant to choose may call itself.
  const entry = outer === undefined && (objects.length > 0 || wrapper.hasSettings)
    ? wrapper
    : undefined;
  const request = known ?? newRequest({ entry, exchange, withheld }, objects.length > 0);
  // In Next.js, reading the headers would make a static route dynamic.
  if ((wrapper.hasSettings || withheld) && !("nextUrl" in exchange.request)) {
    request.arrival.headers ??= exchange.request["headers"];
    request.arrival.url ??= exchange.request["url"];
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
    scoped.checkTenant(opened);
    const session = forRequest(opened, request, scoped.get());
    if (objects.length > 0) {
      own = session;
      request.sessions.push(session);
    }
    return session;
  };
  try {
    // Not every wrapper adopts its session, so the refusal has to be there before.
    const start = withheld ? scoped.run(undefined, () => forRequest(db.session(), request)) : outer;
    const isNested = request.sessions.length > 0;
    return await (start === scoped.get()
      ? work(adopt, isNested)
      : scoped.run(start, () => work(adopt, isNested)));
  } finally {
    const goesOn = usesCallbacks(exchange) && exchange.ownsRequest === true;
    if (own !== undefined && !goesOn) request.sessions.splice(request.sessions.indexOf(own), 1);
    if (!usesCallbacks(exchange)) forget();
  }
}

function newRequest(arrival: Arrival, hasObjects: boolean): KnownRequest {
  const { withheld } = arrival;
  return {
    arrival,
    objects: hasObjects ? new WeakSet() : undefined,
    sessions: [],
    tenantRefusal: withheld && ((session) => unknownTenantRefusal(withheld, session)),
  };
}

function findOuter(
  scoped: CurrentSession<Session>,
  wrapper: Wrapper,
  exchange: Exchange,
  objects: readonly object[],
): Inheritance {
  const current = scoped.get();
  const around = current?.["~defaults"].request as KnownRequest | undefined; // from `adopt`
  if (current && objects.some((one) => around?.objects?.has(one))) {
    return { outer: current, known: around };
  }
  // The context was lost, or replaced by another request's, since the last wrapper.
  for (const object of objects) {
    const known = scoped.requests.get(object) as KnownRequest | undefined;
    const session = known?.sessions.at(-1);
    const isSentAgain = known?.arrival.entry === wrapper && exchange.incoming === undefined;
    if (session !== undefined && !isSentAgain) return { outer: session, known };
  }
  if (current === undefined) return {};
  const isEntry = around?.arrival.entry === wrapper;
  if (objects.length === 0) return isEntry ? {} : { outer: current, known: around };
  if (around?.objects !== undefined) return insideRequest(current, around, wrapper, exchange);
  const isCaller = isCalledByWithSession(scoped, wrapper, exchange);
  return isCaller && !isEntry && current["~defaults"].withoutTenant !== true
    ? { outer: current }
    : {};
}

/** What an unknown request object inherits in the context of `around`: it is a copy, a subrequest or another visitor's. */
function insideRequest(
  current: Session,
  around: KnownRequest,
  wrapper: Wrapper,
  exchange: Exchange,
): Inheritance {
  const { arrival } = around;
  const isEntry = arrival.entry === wrapper;
  if (!isEntry && arrival.exchange && isCopy(exchange, arrival.exchange)) {
    return { outer: current, known: around };
  }
  const outer = forSubrequest(current, arrival, wrapper, exchange);
  if (outer !== undefined) return { outer, known: newRequest(arrival, true) };
  // Visitors arrive at the entry, unless the request there was itself in doubt.
  if (isEntry && arrival.withheld === undefined) return {};
  const withheld = tenantOf(current, arrival);
  return withheld && mayBeSubrequest(exchange, arrival) ? { withheld } : {};
}

/** A `withSession` has no request to compare. It counts if it calls the handler, or may be awaiting it. */
function isCalledByWithSession(
  { phase }: CurrentSession<Session>,
  wrapper: Wrapper,
  exchange: Exchange,
): boolean {
  if (phase === "calling") return true;
  if (phase === "awaiting") return !usesCallbacks(exchange) || isLocal(exchange);
  return !wrapper.hasSettings && isLocal(exchange);
}

/** What a new request inherits in the context of another. `undefined`: nothing, as it is not known to be a subrequest. */
function forSubrequest(
  current: Session,
  { entry, exchange: caller, headers = caller?.request["headers"], url }: Arrival,
  wrapper: Wrapper,
  exchange: Exchange,
): Session | undefined {
  const origin = originOf(exchange);
  const isMadeHere = origin === "application";
  // A `clone()` looks like a server's request. Until the answer, `isCopy` has recognised it.
  const isClone = origin === "server" && !caller && !exchange.incoming &&
    exchange.request["url"] === url;
  if (!isMadeHere && !((origin === "unknown" || isClone) && forwards(exchange, headers))) {
    return undefined;
  }
  // The context of an answered request may have stayed on a socket, and so gives nothing to another tenant's wrapper.
  if (caller === undefined) {
    return wrapper.hasSettings || (wrapper === entry && !isMadeHere) ? undefined : current;
  }
  if (wrapper !== entry || !wrapper.hasSettings || (isMadeHere && !isLocal(caller))) return current;
  // It looks as its caller did, so it could be another visitor's: it sees the writes, and gets a tenant of its own.
  return current["~withDefaults"]({ ...current["~defaults"], settings: undefined });
}

/** Whether a request that inherits nothing could be a subrequest all the same. */
function mayBeSubrequest(exchange: Exchange, { exchange: caller, headers }: Arrival): boolean {
  // A response to a visitor who has left ends without the event `finish`.
  const isOpen = caller !== undefined && fieldsOf(caller.response)["writableEnded"] !== true;
  switch (originOf(exchange)) {
    case "server":
      return false;
    case "application":
      return true;
    case "adapter":
      return isOpen && !isOtherInvocation(exchange, caller);
    case "unknown":
      // The context of an answered request may stay on a socket for good, and must not refuse every visitor there.
      return isOpen || sharesCredential(exchange, headers);
  }
}

/** The names of the settings without which a subrequest of `session` may have more rights. `undefined`: none. */
function tenantOf(
  { "~defaults": defaults, "~parts": parts }: Session,
  { withheld = [] }: Arrival,
): Arrival["withheld"] {
  const all = [...tenantNames(defaults), ...defaults.withoutTenant === true ? [] : withheld];
  // `requireTenant` says which settings are the tenant's, and asks for them itself.
  const names = parts.client.settings.requiredSettings?.length
    ? all.filter((one) => one === "role")
    : all;
  return names.length === 0 ? undefined : names;
}

function isLocal(exchange: Exchange): boolean {
  return originOf(exchange) === "application";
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
function forRequest(session: Session, request: KnownRequest, current?: Session): Session {
  const { source, defaults, bookmarks, derive } = session["~parts"];
  const outer = current?.["~defaults"].request && current["~parts"].bookmarks;
  const isShared = bookmarks !== undefined && outer?.adopt(bookmarks) === true;
  return derive(source, { ...defaults, request }, isShared ? outer : bookmarks);
}
