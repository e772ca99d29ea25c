/**
 * A TCP proxy that counts the longest chain of dependent round trips over all connections of a client in this process.
 *
 * It works in steps. It holds every answer until the server and the client are idle, advances the client's clock by one
 * round-trip time, and releases the answers together. TCP's handshake takes a step too. The clock is virtual, so the
 * client sees a distant server whose statements take no time, however busy the machine is.
 *
 * @module
 */

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { webRuntime } from "../../adapters/shared/runtimes/web.ts";
import type { ClusterNode } from "./cluster/mod.ts";
import { IdleWatch } from "./idle.ts";
import { seeded, VirtualClock } from "./virtual.ts";

const ROUND_TRIP_MS = 20;
const MAX_STEPS = 1_000;

/** What the next step does for one connection. */
type Held = (() => void)[];

/** Replaces holdfast's clock and random source and `performance.now` in the whole process, until it is disposed. */
export class SteppingProxy implements Disposable {
  readonly #server: ClusterNode;
  readonly #watch: IdleWatch;
  readonly #clock = new VirtualClock();
  readonly #cleanUp = new DisposableStack();
  /** In the order in which the connections were opened. */
  readonly #held = new Set<Held>();
  #events = 0;

  constructor(server: ClusterNode) {
    this.#server = server;
    this.#watch = new IdleWatch(server);
    const clock = this.#clock;
    const now = (): number => clock.now();
    const after = clock.after.bind(clock);
    this.#replace(webRuntime.clock, { now, after, background: after });
    this.#replace(webRuntime, { random: seeded(1) });
    this.#replace(globalThis.performance, { now });
    subscribe("net.client.socket", turnOffNagle);
    this.#cleanUp.defer(() => void unsubscribe("net.client.socket", turnOffNagle));
  }

  /** The server's URL with a port that no earlier client had, because holdfast remembers facts about an address. */
  async newUrl(): Promise<string> {
    const listener = createServer({ noDelay: true }, (client) => this.#accept(client));
    await once(listener.listen(0, "127.0.0.1"), "listening");
    this.#cleanUp.defer(() => void listener.close());
    const url = new URL(this.#server.url());
    url.port = String((listener.address() as AddressInfo).port);
    return url.href;
  }

  /** Runs `work` and returns its number of steps. No answer passes outside this method. */
  async count(work: () => PromiseLike<unknown>): Promise<number> {
    let isSettled = false;
    const outcome = Promise.resolve(work()).finally(() => isSettled = true);
    outcome.catch(() => {});
    for (let steps = 0; steps < MAX_STEPS; steps++) {
      await this.#watch.untilIdle(async () => {
        await this.#clock.advance(0);
        return this.#events;
      });
      if (isSettled) return await outcome.then(() => steps);
      // What a timer sends during the step is answered in the next one.
      const due = [...this.#held].flatMap((held) => held.splice(0));
      await this.#clock.advance(ROUND_TRIP_MS);
      for (const release of due) release();
    }
    throw new Error(`Not done within ${MAX_STEPS} round trips`);
  }

  [Symbol.dispose](): void {
    this.#cleanUp.dispose();
  }

  #accept(client: Socket): void {
    const held: Held = [];
    const hold = (release: () => void): void => {
      this.#events++;
      held.push(release);
    };
    this.#held.add(held);
    this.#cleanUp.defer(() => void client.destroy());
    client.on("error", () => {}).on("close", () => this.#held.delete(held));
    hold(() => {
      const server = connect({ host: "127.0.0.1", port: this.#server.port, noDelay: true });
      server.on("data", (chunk: Uint8Array) => hold(() => client.write(chunk)));
      server.on("error", () => {}).on("close", () => hold(() => client.end()));
      client.on("data", () => this.#events++).on("close", () => server.end()).pipe(server);
    });
  }

  #replace<T extends object>(target: T, members: Partial<T>): void {
    const before = Object.keys(members).map((key) => [key, Reflect.get(target, key)] as const);
    this.#cleanUp.defer(() => void Object.assign(target, Object.fromEntries(before)));
    Object.assign(target, members);
  }
}

/** postgres.js 3 leaves Nagle's algorithm on, with which the kernel would hold a request back for some real time. */
function turnOffNagle(message: unknown): void {
  (message as { readonly socket: Socket }).socket.setNoDelay(true);
}
