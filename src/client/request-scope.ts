/**
 * The I/O scope of one request, where I/O belongs to the request that began it: connections, waits
 * and promises. Plain data is shared by all requests: roles, circuit breakers, counters.
 *
 * @module
 */

import type { ConnectSlotsOf } from "../ports/connect-slots.ts";
import { UsageError } from "../errors.ts";
import type { Subscriptions } from "../listening/subscriptions.ts";
import type { Connector } from "../ports/connector.ts";
import type { Runtime } from "../ports/runtime.ts";
import type { Pool } from "../pool/pool.ts";
import { MAX_CONNECTIONS_PER_ENDPOINT, RequestPool } from "../pool/request-pool.ts";
import { Heartbeat } from "./heartbeat.ts";
import { keepAlive, nothingPending } from "./process-scope.ts";
import { limitsOf, watchPool } from "./create-pool.ts";
import { cancelAll, type CancelSet, pollWhile, wait } from "../async/wait.ts";
import type { ClientState, EndpointState, IoScope } from "./client-state.ts";
import type { WaitUntil } from "../pool/state.ts";
import { handleHandshake, isAlive } from "../health/probes/requests.ts";

/** How often the scope looks whether calls have ended (our choice). */
const POLL_MS = 5;
/**
 * Cloudflare queues a request's fetches while so many wait for their response
 * (developers.cloudflare.com/workers/platform/limits, "simultaneous open connections").
 */
const MAX_PENDING_FETCHES = 6;

/** Where a request's scope can be found again. */
export interface ScopeList {
  /** The scope's request is running, and may make a call next. */
  used(scope: RequestScope): void;
  /** The scope's request has not ended. */
  beat(scope: RequestScope): void;
}

/** The scope of one request, which all its sessions share. */
export class RequestScope implements IoScope {
  readonly client: ClientState;
  readonly cancels: CancelSet = new Set();
  readonly pending: IoScope["pending"] = nothingPending();
  readonly isRequest = true;
  /** Whether its request is the running one. */
  readonly isHere: () => boolean;
  waitUntil: WaitUntil | undefined;
  /** Only a scope that later calls can find has one. */
  readonly heartbeat: Heartbeat | undefined;
  subscriptions: Subscriptions | undefined;
  isClosing = false;
  readonly #pools = new Map<EndpointState, RequestPool>();
  readonly #slotsOf: ConnectSlotsOf | undefined;
  readonly #list: ScopeList | undefined;
  /** The sessions that use it and were not closed. A Durable Object's scope outlives any number of them. */
  readonly #sessions = new WeakSet<object>();
  #sessionCount = 0;
  #closed = false;

  constructor(client: ClientState, waitUntil: WaitUntil | undefined, list?: ScopeList) {
    this.client = client;
    this.waitUntil = waitUntil;
    this.#list = list;
    this.heartbeat = list ? new Heartbeat(client.runtime.clock, () => this.#beat(list)) : undefined;
    this.isHere = requestCheck(client.runtime);
    this.#slotsOf = client.runtime.connectSlots?.((task) => this.heartbeat?.ifInside(task));
  }

  /** Whether a call that is made now may run in it. */
  get isCurrent(): boolean {
    return !this.isClosing && this.isHere();
  }

  get hasConnections(): boolean {
    return this.subscriptions !== undefined || this.pending.probes.size > 0 ||
      [...this.#pools.values()].some(({ size }) => size > 0);
  }

  get runtime(): Runtime {
    return this.client.runtime;
  }

  get over(): boolean {
    return this.#closed || this.client.over;
  }

  poolOf(endpoint: EndpointState): Pool {
    let pool = this.#pools.get(endpoint);
    if (!pool) {
      pool = this.#open(endpoint);
      this.#pools.set(endpoint, pool);
    }
    pool.follow(this.#maxOf(endpoint));
    return pool;
  }

  keep(work: Promise<unknown>): void {
    const afterwards = (): Promise<void> | undefined => this.client.hooks.afterRequest?.(this);
    keepAlive(this.waitUntil, work.then(afterwards, afterwards));
  }

  detach(work: (scope: this) => Promise<void>): void {
    this.keep(inOwnScope(this.client, (scope) => work(scope as this)));
  }

  /** Counts a session among its users. */
  join(session: object): void {
    if (this.#sessions.has(session)) return;
    this.#sessions.add(session);
    this.#sessionCount++;
  }

  /** The last session that leaves closes it. */
  async leave(session: object): Promise<void> {
    if (!this.#sessions.delete(session)) return;
    this.#sessionCount--;
    if (this.#sessionCount === 0) await this.close();
  }

  closeIdle(): void {
    for (const pool of this.#pools.values()) pool.closeIdleOnes();
  }

  /**
   * Ends its subscriptions, waits for the calls under way within the close timeout, and closes the idle connections. It
   * stays usable.
   */
  async settle(timeoutMs: number): Promise<void> {
    const { clock } = this.client.runtime;
    const limitAt = clock.now() + timeoutMs;
    if (this.subscriptions) await this.subscriptions.close();
    await pollWhile(this, POLL_MS, () => this.#isBusy && clock.now() < limitAt);
    this.closeIdle();
  }

  /**
   * As `settle`, but a later call of its request gets a new scope. Other requests then need not ask this one whether it
   * is theirs (`known-requests.ts`). Not for the scope of a bound session, which would go on using it.
   */
  retire(timeoutMs: number): Promise<void> {
    this.isClosing = true;
    return this.settle(timeoutMs);
  }

  /** Lets the calls under way finish within the close timeout, then cancels them. */
  async close(): Promise<void> {
    this.isClosing = true;
    const pools = [...this.#pools.values()];
    const drained = Promise.all(pools.map((pool) => pool.drain()));
    await wait(this, undefined, this.client.settings.closeTimeoutMs, drained);
    this.#closed = true;
    for (const pool of pools) pool.destroyAll();
    cancelAll(this.cancels);
    await drained;
  }

  #beat(list: ScopeList): void {
    this.#dropRemovedEndpoints();
    list.beat(this);
  }

  /** Only its own request can close the connections to an endpoint that was removed, and a Durable Object does not end. */
  #dropRemovedEndpoints(): void {
    for (const [endpoint, pool] of this.#pools) {
      if (this.client.endpoints.get(endpoint.id) === endpoint) continue;
      pool.closeIdleOnes();
      if (pool.size + pool.permits.waiting === 0) this.#pools.delete(endpoint);
    }
  }

  get #isBusy(): boolean {
    return this.cancels.size > 0 ||
      [...this.#pools.values()].some(({ permits }) => permits.inUse + permits.waiting > 0);
  }

  /** A pinned connection does not count: it may be idle, or be an open WebSocket. Nor does one that waits for a slot. */
  get queuesFetches(): boolean {
    let pending = 0;
    for (const [{ connector }, { leases }] of this.#pools) {
      if (!usesFetch(connector)) continue;
      for (const { holder, connection } of leases) {
        const isPending = holder?.operation && connection.requests?.slotAt !== Infinity;
        if (isPending && !holder.operation.pinnedConnection) pending++;
      }
    }
    return pending >= MAX_PENDING_FETCHES;
  }

  #maxOf({ serviceTimes, connector }: EndpointState): number {
    // A fetch has no login that a shared connection would save. With several endpoints one fetch is left for the health
    // check and one for the others, and the calls beyond that wait here: they are known to be unsent, and can move.
    const maxFetches = this.client.endpoints.size > 1 ? MAX_PENDING_FETCHES - 2 : Infinity;
    const perSession = usesFetch(connector) ? maxFetches : MAX_CONNECTIONS_PER_ENDPOINT;
    // The calls of a Durable Object make a session each, and must not wait for the connections of one.
    const sessions = Math.max(1, this.#sessionCount);
    return Math.min(perSession * sessions, serviceTimes.limits.max);
  }

  #open(endpoint: EndpointState): RequestPool {
    const { clock, random } = this.client.runtime;
    const watch = watchPool(this.client, endpoint.id, (connection, askedAt) => {
      handleHandshake(this, endpoint, connection, askedAt);
      // The handshake may have begun a new generation of connections, to which this first one
      // belongs.
      this.#pools.get(endpoint)?.follow(this.#maxOf(endpoint));
    }, () => isAlive(this, endpoint));
    const limits = limitsOf(this.client.settings, endpoint.connector, 0, this.#maxOf(endpoint));
    return new RequestPool(
      {
        endpoint,
        clock,
        keeps: endpoint.connector.transport === "socket",
        offset: random(),
        counts: endpoint.pool.counts,
        slots: this.#slotsOf?.(endpoint.id, this.client.endpoints),
        waitUntil: (work) => keepAlive(this.waitUntil, work),
        max: () => endpoint.serviceTimes.limits.max,
        sections: this.heartbeat,
        onRelease: () => this.#list?.used(this),
      },
      limits,
      watch,
    );
  }
}

/** Runs a task with connections of its own, which are closed when it and its background work are over. */
export async function inOwnScope<T>(
  client: ClientState,
  task: (scope: RequestScope) => Promise<T>,
): Promise<T> {
  const kept: Promise<unknown>[] = [];
  const scope = new RequestScope(client, (work) => kept.push(work));
  try {
    return await task(scope);
  } finally {
    await Promise.all(kept);
    await scope.close();
  }
}

function usesFetch({ transport, hasPoolObject }: Connector): boolean {
  return transport === "http" && hasPoolObject !== true;
}

function requestCheck({ here }: Runtime): () => boolean {
  if (here === undefined) return () => true;
  try {
    return here();
  } catch (cause) {
    throw new UsageError(
      "There is no request here, and in Workers a connection belongs to one. Create the client at module scope, " +
        "and run its statements in a handler",
      { cause },
    );
  }
}
