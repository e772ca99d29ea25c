/**
 * Virtual time for code that takes no clock as an argument: `connect()`, the stores and the coordinator. While a world
 * exists it replaces the process's clocks, timers and random numbers, so there can be only one at a time.
 */

import { AsyncLocalStorage } from "node:async_hooks";
import { webRuntime } from "../../../../adapters/shared/runtimes/web.ts";
import {
  durableObjectRuntime,
  workersRuntime,
} from "../../../../adapters/shared/runtimes/workers.ts";
import type { Connection } from "../../../../src/ports/connector.ts";
import type { Clock, Random, Timer } from "../../../../src/ports/runtime.ts";
import { seeded, settled } from "../../../support/virtual.ts";
import { Agenda } from "../fleet/agenda.ts";

const EPOCH_MS = Date.UTC(2026, 0, 1);
/** How long Workers let `waitUntil` run after the response. */
const WAIT_UNTIL_MS = 30_000;

/** What a run has used. */
export class Usage {
  statements = 0;
  storeRequests = 0;
  objectRequests = 0;
  objectRows = 0;
  objectGbSeconds = 0;
  kvReads = 0;
  kvWrites = 0;
  redisCommands = 0;
  denoReadUnits = 0;
  denoWriteUnits = 0;
}

/** A request, a process or a Durable Object in memory: its timers and connections end with it. */
export class Invocation {
  readonly region: number;
  readonly connections: Set<Connection> = new Set();
  isOver = false;
  timers = 0;
  /** Its attempts to log in, and its requests to the store. */
  logins = 0;
  storeRequests = 0;
  /** The number of promises given to `waitUntil` that have not settled. */
  pending = 0;
  onSettled: (() => void) | undefined;

  constructor(region: number) {
    this.region = region;
  }

  readonly waitUntil = (work: Promise<unknown>): void => {
    this.pending++;
    const done = (): void => {
      if (--this.pending === 0) this.onSettled?.();
    };
    work.then(done, done);
  };

  get isIdle(): boolean {
    for (const one of this.connections) if (!one.usable) this.connections.delete(one);
    return this.timers + this.pending + this.connections.size === 0;
  }

  /** Settles as `work` does, or never if the invocation has ended by then. */
  async during<T>(work: Promise<T>): Promise<T> {
    await work.catch(() => {});
    return this.isOver ? new Promise(() => {}) : work;
  }

  end(): void {
    this.isOver = true;
    for (const connection of this.connections) connection.destroy();
  }
}

export class World implements Disposable {
  readonly agenda: Agenda = new Agenda();
  readonly usage: Usage = new Usage();
  readonly random: Random;
  readonly warnings: string[] = [];
  /** Its timers belong to the running invocation. */
  readonly clock: Clock = {
    now: () => this.agenda.now,
    after: (delayMs, wake) => this.#timer(delayMs, wake),
    background: (delayMs, wake) => this.#timer(delayMs, wake),
  };
  /** The round trip to a distant store. `undefined`: it is near. */
  storeRoundTripMs: number | undefined;
  /** Called when nothing more can happen before time passes. */
  onRest: (() => void) | undefined;
  readonly #current = new AsyncLocalStorage<Invocation>();
  /** The last event was a timer that no longer had anything to run. */
  #wasEmpty = false;
  readonly #restore: (() => void)[] = [];

  constructor(seed: number, platform: "workers" | "processes") {
    const { clock } = this;
    const random = this.random = seeded(seed);
    this.#replace(Date, { now: () => EPOCH_MS + Math.floor(clock.now()) });
    this.#replace(performance, { now: () => clock.now() });
    this.#replace(Math, { random });
    this.#replace(console, { warn: (line: string) => this.warnings.push(line) });
    this.#replace(globalThis, {
      navigator: { userAgent: platform === "workers" ? "Cloudflare-Workers" : "Node.js" },
      setTimeout: (wake: () => void, delayMs: number) => clock.after(delayMs, wake),
      clearTimeout: (timer: Timer) => timer.cancel(),
    });
    // Here the asynchronous context says to which process a timer belongs, so background work has to keep it.
    this.#replace(webRuntime, { clock, random, instances: undefined, outsideRequest: undefined });
    this.#replace(durableObjectRuntime, { clock, random });
    this.#replace(workersRuntime, {
      clock,
      random,
      waitUntil: (work: Promise<unknown>) => this.current.waitUntil(work),
      here: () => {
        const { current } = this;
        return () => this.#current.getStore() === current;
      },
    });
  }

  get current(): Invocation {
    const invocation = this.#current.getStore();
    if (invocation === undefined) throw new Error("I/O outside of any invocation");
    return invocation;
  }

  within<T>(invocation: Invocation, work: () => T): T {
    return this.#current.run(invocation, work);
  }

  /** Runs `handler` in a new invocation, which ends when it has returned and what it gave to `waitUntil` is done. */
  invoke(region: number, handler: (ctx: Invocation) => Promise<unknown>): void {
    const invocation = new Invocation(region);
    void this.within(invocation, async () => {
      await handler(invocation);
      const limit = this.clock.after(WAIT_UNTIL_MS, () => invocation.end());
      invocation.onSettled = () => {
        limit.cancel();
        invocation.end();
      };
      if (invocation.pending === 0) invocation.onSettled();
    });
  }

  /** Calls `work` at `fromMs`, and then at every interval before `untilMs`. */
  every(intervalMs: number, fromMs: number, untilMs: number, work: () => void): void {
    if (fromMs >= untilMs) return;
    this.agenda.at(Math.floor(fromMs), () => {
      this.every(intervalMs, fromMs + intervalMs, untilMs, work);
      work();
    });
  }

  /** A delay outside of the invocations: in the network, or in a store. */
  delay(ms: number): Promise<void> {
    return new Promise((resolve) => this.agenda.after(ms, resolve));
  }

  async runUntil(untilMs: number): Promise<void> {
    const { agenda } = this;
    agenda.at(untilMs, () => {});
    await settled();
    while (agenda.nextAt <= untilMs) {
      this.#wasEmpty = false;
      agenda.step();
      if (this.#wasEmpty) continue;
      await settled();
      this.onRest?.();
    }
  }

  [Symbol.dispose](): void {
    for (const restore of this.#restore) restore();
  }

  #timer(delayMs: number, wake: () => void): Timer {
    // Cleared by `cancel`, so that the agenda does not keep a client in memory.
    let waiting: { owner: Invocation; wake: () => void } | undefined = {
      owner: this.current,
      wake,
    };
    waiting.owner.timers++;
    const cancel = (): void => {
      if (waiting !== undefined) waiting.owner.timers--;
      waiting = undefined;
    };
    this.agenda.after(Math.max(1, Math.ceil(delayMs)), () => {
      const due = waiting;
      cancel();
      if (due?.owner.isOver === false) this.within(due.owner, due.wake);
      else this.#wasEmpty = true;
    });
    return { cancel };
  }

  #replace(target: object, values: Record<string, unknown>): void {
    for (const [key, value] of Object.entries(values)) {
      const before = Object.getOwnPropertyDescriptor(target, key);
      const enumerable = before?.enumerable ?? false;
      Object.defineProperty(target, key, { value, enumerable, configurable: true, writable: true });
      this.#restore.push(() => {
        if (before === undefined) Reflect.deleteProperty(target, key);
        else Object.defineProperty(target, key, before);
      });
    }
  }
}
