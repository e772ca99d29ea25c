/**
 * Decides which session a wrapper inherits from. The asynchronous context alone cannot tell: a shared socket or queue
 * calls back in the context of whoever has used it first. So requests are told apart by their objects.
 *
 * @module
 */

import type { CurrentSession } from "../../src/dispatch/current-session.ts";
import type { Session } from "../../src/session.ts";
import { headersOf } from "./exchange.ts";
import { type Exchange, fieldsOf, type UnknownRecord, usesCallbacks } from "./frameworks.ts";

/** Stands for one wrapped function, or one middleware. */
interface Wrapper {
  readonly hasSettings: boolean;
}

/** One request, for all its wrappers. */
interface KnownRequest {
  /** The wrapper at which it began. Whatever else arrives there is another request. */
  readonly entry: Wrapper | undefined;
  /** The objects that stand for it. `undefined`: it is the call of a wrapped function, without an HTTP request. */
  readonly objects: WeakSet<object> | undefined;
  /** The sessions of the wrappers that it is in, the innermost last. */
  readonly sessions: Session[];
  /** Until it is answered. A pooled connection keeps its context for long, and should not keep its body. */
  exchange: Exchange | undefined;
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
  const request = known ?? {
    // A function that has neither a request nor a tenant to choose may call itself.
    entry: outer === undefined && (objects.length > 0 || wrapper.hasSettings) ? wrapper : undefined,
    objects: objects.length === 0 ? undefined : new WeakSet(),
    sessions: [],
    exchange,
  };
  for (const object of objects) {
    request.objects?.add(object);
    scoped.requests.set(object, request);
  }
  const forget = (): void => {
    if (known === undefined) request.exchange = undefined;
  };
  if (known === undefined && usesCallbacks(exchange)) exchange.response?.once?.("finish", forget);
  let own: Session | undefined;
  const adopt = (opened: Session): Session => {
    const session = scoped.forRequest(opened, request);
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
    const isSentAgain = known?.entry === wrapper && exchange.incoming === undefined;
    if (session !== undefined && !isSentAgain) return [session, known];
  }
  if (around?.entry === wrapper) return [];
  if (objects.length === 0) return [current, around];
  if (around?.objects !== undefined) {
    return around.exchange && isCopy(exchange, around.exchange) ? [current, around] : [];
  }
  // A `withSession` has no request to compare. It counts if it calls the handler, or may be awaiting it.
  const isCaller = scoped.phase === "calling" ||
    (scoped.phase === "awaiting" && !usesCallbacks(exchange));
  return isCaller && current?.defaults.withoutTenant !== true ? [current] : [];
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
 * Whether a request was made of `original`, as for a mounted application. The Fetch API keeps no link between the two,
 * so a copy is known by what carries credentials: the host, the query and every header.
 */
function isCopy({ request, incoming }: Exchange, original: Exchange): boolean {
  if (incoming !== undefined && original.incoming !== undefined) return false;
  const [mine, theirs] = [addressOf(request), addressOf(original.request)];
  if (mine.some((part, at) => part !== undefined && part !== (theirs[at] ?? part))) return false;
  const headerOf = headersOf(request);
  const headers = fieldsOf(original.request["headers"]);
  const all = Symbol.iterator in headers
    ? [...headers as Iterable<[string, string]>]
    : Object.entries(headers);
  // `Headers` cannot hold the pseudo-headers of HTTP/2.
  return all.every(([name, value]) =>
    name.startsWith(":") || headerOf?.(name.toLowerCase()) === String(value)
  );
}

/** The host and the query, as far as the request has them. */
function addressOf({ url }: UnknownRecord): (string | undefined)[] {
  if (typeof url !== "string") return [];
  const [, host, query] = /^(?:\w+:\/\/([^/]*))?[^?#]*([^#]*)/.exec(url) ?? [];
  return [host, String(new URLSearchParams(query))];
}
