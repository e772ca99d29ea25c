/**
 * The subscriptions of one process or request, from the first `listen()` to the last `unlisten()`. Callers only change
 * which channels are wanted. One loop makes the connection listen on those, and replaces it when it is lost.
 *
 * A critical section holds up a loop that waits for I/O from before it. A `listen()` in that section then begins another
 * set, with its own connection: replacing the first connection would lose the notifications of its subscribers.
 *
 * @module
 */

import { outsideRender } from "../async/background.ts";
import { cancelAll, type CancelSet, wait } from "../async/wait.ts";
import { ClosedError, type HoldfastError } from "../errors.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { Runtime } from "../ports/runtime.ts";
import { isLasting, listenError, showsWaking } from "./listen-errors.ts";
import { ListeningConnection, selectPrimary } from "./listening-connection.ts";
import type { ListeningScope, SubscriptionSet } from "./state.ts";
import type { Subscriber } from "./subscriber.ts";
import { isWaking } from "../pool/reached.ts";
import { backoffMs } from "../time/backoff.ts";
import { emitFailed } from "../health/record-attempt.ts";

/** Exponential backoff between reconnects, of which one half is jitter (our choice). */
const RECONNECTS = { firstMs: 50, maxMs: 5_000 };
/** How often the connection is compared with the topology: not every change is an event here (our choice). */
const CHECK_MS = 1_000;
/** Where no server is expected, `listen()` fails after so many attempts. */
const MAX_FIRST_ATTEMPTS = 3;
/** The most channels in one message (our choice). */
const MAX_BATCH = 500;

/** Outside the class: if that names itself, TypeScript emits an assignment that keeps it in every bundle. */
function anotherSet(scope: ListeningScope, sets: Set<Subscriptions>): Subscriptions {
  return new Subscriptions(scope, sets);
}

export class Subscriptions implements SubscriptionSet {
  readonly runtime: Runtime;
  readonly cancels: CancelSet = new Set();
  over = false;
  lastError: HoldfastError | undefined;
  readonly #scope: ListeningScope;
  /** The scope's sets that have not ended, this one among them. The last one takes new subscribers. */
  readonly #sets: Set<Subscriptions>;
  readonly #byChannel = new Map<string, Set<Subscriber>>();
  /** The channels whose subscribers the connection has yet to be compared with. */
  readonly #changed = new Set<string>();
  #connection: ListeningConnection | undefined;
  readonly #startedAt: number;
  #failures = 0;
  #foundWaking = false;
  /** Whether the loop waits for something that a new subscriber cannot end: a login, an answer or a backoff. */
  #isBusy = false;
  #running: Promise<void> | undefined;
  #wake: (() => void) | undefined;

  constructor(scope: ListeningScope, sets: Set<Subscriptions> = new Set()) {
    this.#sets = sets.add(this);
    this.#scope = scope;
    this.runtime = scope.runtime;
    this.#startedAt = scope.runtime.clock.now();
  }

  add(subscriber: Subscriber): void {
    if (this.#isBusy) this.#scope.heartbeat?.ifInside(() => this.#moveToNewerSet(subscriber));
    this.#attach(subscriber);
  }

  #moveToNewerSet(subscriber: Subscriber): void {
    if (subscriber.state !== "starting") return;
    const last = [...this.#sets].at(-1);
    const newer = last && last !== this ? last : anotherSet(this.#scope, this.#sets);
    this.#scope.subscriptions = newer;
    newer.#attach(subscriber);
    void this.#detach(subscriber);
  }

  #attach(subscriber: Subscriber): void {
    const { channel } = subscriber;
    this.#byChannel.set(channel, (this.#byChannel.get(channel) ?? new Set()).add(subscriber));
    this.#noteChange(channel);
    this.#running ??= this.#run();
  }

  /** Ends a subscription. For the last one, it resolves when the connection is closed. */
  async remove(subscriber: Subscriber, error?: HoldfastError): Promise<void> {
    subscriber.end(error);
    await Promise.all([...this.#sets].map((set) => set.#detach(subscriber)));
  }

  async #detach(subscriber: Subscriber): Promise<void> {
    const { channel } = subscriber;
    const subscribers = this.#byChannel.get(channel);
    if (subscribers?.delete(subscriber) !== true || subscribers.size > 0) return;
    this.#byChannel.delete(channel);
    if (this.#byChannel.size > 0) return this.#noteChange(channel);
    this.over = true;
    this.#sets.delete(this);
    this.#scope.subscriptions = [...this.#sets].at(-1);
    cancelAll(this.cancels);
    await this.#running;
  }

  /** Ends all subscriptions. */
  async close(): Promise<void> {
    const error = new ClosedError("The client was closed before it listened");
    const subscribers = [...this.#sets].flatMap((set) => set.#subscribers());
    await Promise.all(subscribers.map((one) => this.remove(one, error)));
  }

  #subscribers(channels: Iterable<string> = this.#byChannel.keys()): Subscriber[] {
    return [...channels].flatMap((channel) => [...this.#byChannel.get(channel) ?? []]);
  }

  #noteChange(channel: string): void {
    if (!this.#connection) return;
    this.#changed.add(channel);
    this.#wake?.();
  }

  async #run(): Promise<void> {
    const { bus, usage } = this.#scope.client;
    this.#isBusy = true;
    if (usage) usage.listens++;
    // In Workers an event may come from another request, which must not resolve a promise of this one.
    const stops = !this.runtime.persistentIO ? [] : [
      bus.on("role", () => this.#wake?.()),
      bus.on("health", ({ to }) => {
        if (to === "alive") this.#wake?.();
      }),
    ];
    while (!this.over) {
      await this.#connectAndServe();
      await this.#pause(backoffMs(this.#failures, this.runtime.random(), RECONNECTS));
    }
    for (const stop of stops) stop();
    if (usage) usage.listens--;
  }

  /** The life of one connection. Never rejects. */
  async #connectAndServe(): Promise<void> {
    let endpoint: HealthEndpoint | undefined;
    try {
      endpoint = await selectPrimary(this.#scope, this, this.#failures > 0);
      if (this.over) return;
      const connection = await ListeningConnection.open(this.#scope, this, endpoint, {
        onLost: () => this.#wake?.(),
        onNotification: (notification) => {
          for (const one of this.#byChannel.get(notification.channel) ?? []) {
            one.notify(notification);
          }
        },
      });
      this.#connection = connection;
      await outsideRender(this.runtime, () => this.#serve(connection));
      await connection.close();
    } catch (thrown) {
      this.#connection?.destroy();
      this.#connection = undefined;
      this.#failures++;
      if (this.over) return;
      this.#foundWaking ||= showsWaking(thrown, endpoint);
      this.lastError = listenError(thrown, endpoint);
      this.#fail(this.#subscribers(), this.lastError);
    }
  }

  async #serve(connection: ListeningConnection): Promise<void> {
    const { clock } = this.runtime;
    // A connection that is lost at once does not reset the backoff.
    const stableAt = clock.now() + CHECK_MS;
    this.lastError = undefined;
    for (const channel of this.#byChannel.keys()) this.#changed.add(channel);
    while (!this.over) {
      connection.check();
      const now = clock.now();
      if (now >= stableAt) this.#failures = 0;
      if (now >= connection.heartbeatAt) await connection.heartbeat();
      else if (this.#changed.size > 0) {
        await this.#apply(connection, this.#takeDifferences(connection));
      } else {
        this.#isBusy = false;
        await this.#pause(Math.min(CHECK_MS, connection.heartbeatAt - now));
        this.#isBusy = true;
      }
    }
  }

  /** The changed channels that need a statement. The subscribers of the others are told that the server listens. */
  #takeDifferences({ channels, processId }: ListeningConnection): string[] {
    const differences: string[] = [];
    for (const channel of this.#changed) {
      const subscribers = this.#byChannel.get(channel);
      this.#changed.delete(channel);
      if (channels.has(channel) === (subscribers !== undefined)) {
        for (const one of subscribers ?? []) one.confirm(processId);
      } else if (differences.push(channel) === MAX_BATCH) break;
    }
    return differences;
  }

  async #apply(connection: ListeningConnection, channels: readonly string[]): Promise<void> {
    if (channels.length === 0 || this.over) return;
    try {
      await connection.toggle(channels);
      for (const channel of channels) this.#changed.add(channel);
    } catch (thrown) {
      const error = listenError(thrown, connection.endpoint);
      // A name that the database's encoding lacks (class 22) must not interrupt the other channels.
      if (error.sqlState?.startsWith("22") !== true) throw error;
      if (channels.length === 1) return this.#fail(this.#subscribers(channels), error);
      for (const channel of channels) await this.#apply(connection, [channel]);
    }
  }

  /** A subscriber that has listened is told and stays. A `listen()` under way rejects if waiting is of no use. */
  #fail(subscribers: readonly Subscriber[], error: HoldfastError): void {
    const isFinal = isLasting(error) ||
      (this.#failures >= MAX_FIRST_ATTEMPTS && !this.#isServerExpected);
    for (const one of subscribers) {
      if (one.state !== "starting") one.interrupt(error);
      else if (isFinal) void this.remove(one, error);
    }
    emitFailed(this.#scope.client, error, 1);
  }

  /** Whether the failures look like an outage, and not like a wrong address. */
  get #isServerExpected(): boolean {
    const { topology, endpoints, settings: { buffer, maxConnectWaitMs } } = this.#scope.client;
    const waitsForRestart = buffer.waitsForRecovery &&
      this.runtime.clock.now() - this.#startedAt < Math.min(buffer.windowMs, maxConnectWaitMs);
    return topology.lastPrimary !== undefined || this.#foundWaking ||
      [...endpoints.values()].some((one) =>
        isWaking(one) || (waitsForRestart && one.hasSeemedToRestart)
      );
  }

  async #pause(delayMs: number): Promise<void> {
    await wait(this, undefined, delayMs, new Promise<void>((resolve) => this.#wake = resolve));
    // Closing a client does not reach the scopes of its requests.
    if (this.#scope.over) void this.close();
  }
}
