/**
 * The I/O scope of a process, where sockets, timers and promises outlive a request. Where they do
 * not (Workers), each request has a scope of its own (`request-scope.ts`).
 *
 * @module
 */

import type { Runtime } from "../ports/runtime.ts";
import type { Pool } from "../pool/pool.ts";
import type { CancelSet } from "../async/wait.ts";
import type { ClientState, EndpointState, IoScope, ScopeSource } from "./client-state.ts";
import { suspensionOf } from "./suspension.ts";
import type { WaitUntil } from "../pool/state.ts";
import { AbortListeners } from "../async/abort-listeners.ts";

/** The scope of all calls, or of one session whose background work goes to `waitUntil`. */
export class ProcessScope implements IoScope, ScopeSource {
  readonly client: ClientState;
  readonly pending: IoScope["pending"];
  readonly isRequest = false;
  /**
   * The scope of the client that the session belongs to. The reference keeps the client in use as
   * long as the session is.
   */
  readonly parent: IoScope | undefined;
  readonly #waitUntil: WaitUntil | undefined;

  constructor(client: ClientState, waitUntil?: WaitUntil, parent?: IoScope) {
    this.client = client;
    this.parent = parent;
    this.pending = parent?.pending ?? nothingPending();
    this.#waitUntil = waitUntil;
    if (waitUntil !== undefined) suspensionOf(client);
  }

  get runtime(): Runtime {
    return this.client.runtime;
  }

  get over(): boolean {
    return this.client.over;
  }

  get cancels(): CancelSet {
    return this.client.cancels;
  }

  poolOf(endpoint: EndpointState): Pool {
    return endpoint.pool;
  }

  keep(work: Promise<unknown>): void {
    if (this.#waitUntil !== undefined) keepAlive(this.#waitUntil, work);
    const { suspension } = this.client;
    suspension?.keep(work);
    // The scope without a parent is that of the background tasks, which run in no request.
    if (this.parent) suspension?.awaitClosing(this.#waitUntil);
  }

  detach(work: (scope: this) => Promise<void>): void {
    const done = work(this);
    this.keep(done);
    if (this.#waitUntil === undefined) keepAlive(this.runtime.invocation?.()?.waitUntil, done);
  }

  /** Every call begins here, in its request. */
  current(): IoScope {
    this.client.suspension?.noteCall(this.#waitUntil);
    return this;
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

/** The state of a scope in which no probe or search is under way. */
export function nothingPending(): IoScope["pending"] {
  return {
    probes: new Map(),
    connectionsReturned: undefined,
    positionQueries: { underway: undefined, next: undefined },
    idleQueries: new WeakMap(),
    abortListeners: new AbortListeners(),
    confirmation: { renewAt: -Infinity, topology: undefined, round: undefined },
  };
}

/** Passes background work to the runtime's `waitUntil`, whose errors are ignored. */
export function keepAlive(waitUntil: WaitUntil | undefined, work: Promise<unknown>): void {
  try {
    const settled = work.then(() => {}, () => {});
    waitUntil?.(settled);
  } catch {
    // The request is over: the work may end halfway.
  }
}
