/**
 * Finds the I/O scope of the running request, where connections belong to a request (Workers), so that
 * a request or a Durable Object has one pool however many sessions it makes.
 *
 * A request is known by its execution context, if the caller has it. Otherwise each recent scope is
 * asked whether its request is the running one. If none is, the call gets a new scope: a request that
 * is not recognised only opens another connection.
 *
 * @module
 */

import type { WaitUntil } from "../pool/state.ts";
import type { ClientState } from "./client-state.ts";
import { HEARTBEAT_MS } from "./heartbeat.ts";
import { RequestScope, type ScopeList } from "./request-scope.ts";

/**
 * How many scopes are asked at most: each "no" is an exception of the runtime, some 20 µs. Asking all long ones takes about
 * as long as the login that it saves (our choice).
 */
const MAX_SHORT = 64;
export const MAX_LONG = 512;
const EXPIRES_MS = 2 * HEARTBEAT_MS;
/** In a busy isolate all beats are late. Up to this delay, a long request expires only if later ones beat (our choice). */
const MAX_DELAY_MS = 4_000;

interface Entry {
  readonly scope: RequestScope;
  seenAt: number;
  /** It has outlived a heartbeat, as a Durable Object does. Most of the others have ended. */
  isLong: boolean;
}

/** The scopes of a client's requests. */
export class KnownRequests implements ScopeList {
  readonly #client: ClientState;
  readonly #byContext = new WeakMap<object, RequestScope>();
  readonly #withContext = new WeakSet<RequestScope>();
  /** The one that was used last is first. */
  #recent: Entry[] = [];
  /** When the scope of the latest beat was seen before that beat. */
  #beatenUpTo = -Infinity;

  constructor(client: ClientState) {
    this.#client = client;
  }

  /** The scope of the running request, if it has one. */
  find(context?: object): RequestScope | undefined {
    const known = context ? this.#byContext.get(context) : undefined;
    if (known?.isCurrent) return known;
    this.#expire();
    // A scope that has another context is of another request.
    return this.#recent.find(({ scope }) =>
      (context === undefined || !this.#withContext.has(scope)) && scope.isCurrent
    )?.scope;
  }

  /** The same, or a new one. Throws a `UsageError` outside of any request. */
  open(waitUntil?: WaitUntil, context?: object): RequestScope {
    const { runtime } = this.#client;
    const list = runtime.here === undefined ? undefined : this;
    const scope = this.find(context) ?? new RequestScope(this.#client, runtime.waitUntil, list);
    if (waitUntil !== undefined) scope.waitUntil = waitUntil;
    if (context !== undefined && list !== undefined) {
      this.#byContext.set(context, scope);
      this.#withContext.add(scope);
    }
    list?.used(scope);
    return scope;
  }

  used(scope: RequestScope): void {
    const { clock } = this.#client.runtime;
    const index = this.#recent.findIndex((entry) => entry.scope === scope);
    const [before] = index < 0 ? [] : this.#recent.splice(index, 1);
    if (!before) this.#makeRoom();
    this.#recent.unshift({ scope, seenAt: clock.now(), isLong: before?.isLong === true });
    scope.heartbeat?.schedule();
  }

  beat(scope: RequestScope): void {
    if (!scope.hasConnections) return;
    const seenAt = this.#client.runtime.clock.now();
    this.#expire();
    const entry = this.#recent.find((one) => one.scope === scope);
    if (entry) {
      this.#beatenUpTo = entry.seenAt;
      entry.seenAt = seenAt;
      entry.isLong ||= this.#longCount < MAX_LONG;
    } else if (this.#longCount < MAX_LONG) this.#recent.push({ scope, seenAt, isLong: true });
    // Its request would not find these connections again.
    else if (!this.#withContext.has(scope)) scope.closeIdle();
    scope.heartbeat?.schedule();
  }

  get #longCount(): number {
    return this.#recent.filter(({ isLong }) => isLong).length;
  }

  #expire(): void {
    const now = this.#client.runtime.clock.now();
    const delayed = Math.max(this.#beatenUpTo, now - MAX_DELAY_MS);
    this.#recent = this.#recent.filter(({ scope, seenAt, isLong }) =>
      seenAt + EXPIRES_MS > (isLong ? delayed : now) && !scope.isClosing
    );
  }

  /** Drops the oldest short request, if there are too many. */
  #makeRoom(): void {
    if (this.#recent.length - this.#longCount < MAX_SHORT) return;
    this.#recent.splice(this.#recent.findLastIndex(({ isLong }) => !isLong), 1);
  }
}
