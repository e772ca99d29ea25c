/** The way to a store: a round trip, and a queue in front of a limited capacity. */

import type { World } from "./world.ts";

/** A store refuses a request that would wait longer. */
const MAX_QUEUE_MS = 1_000;

/** Sends one request, which runs `work` at the store. */
export type Link = <T>(work: () => T | Promise<T>) => Promise<T>;

/** Nearby, a round trip takes 10 to 30 ms. A request is served even if its sender has ended meanwhile. */
export function link(world: World, requestsPerSecond: number): Link {
  let freeAt = 0;
  async function send<T>(work: () => T | Promise<T>): Promise<T> {
    world.usage.storeRequests++;
    const { storeRoundTripMs = 10 + 2 * Math.round(world.random() * 10) } = world;
    const oneWayMs = storeRoundTripMs / 2;
    await world.delay(oneWayMs);
    try {
      const { now } = world.agenda;
      const queueMs = Math.max(0, freeAt - now);
      if (queueMs > MAX_QUEUE_MS) {
        throw Object.assign(new Error("429 Too many requests"), { overloaded: true });
      }
      freeAt = now + queueMs + 1_000 / requestsPerSecond;
      if (queueMs >= 1) await world.delay(Math.floor(queueMs));
      return await work();
    } finally {
      await world.delay(oneWayMs);
    }
  }
  return (work) => {
    world.current.storeRequests++;
    return world.current.during(send(work));
  };
}
