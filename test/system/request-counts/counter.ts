/** Counts the HTTP requests of clients, those in the background too. */

import { afterEach, beforeEach, vi } from "vitest";
import type { Holdfast } from "../../../mod.ts";

export interface Counter {
  /** A `fetch` whose requests are counted under that name. */
  fetchAs(name: string): (url: string, init?: object) => Promise<Response>;
  /** The requests by name, during `work` and in 30 idle seconds of virtual time after it. */
  during(work: () => PromiseLike<unknown>): Promise<Record<string, number>>;
  /** Lets virtual time pass. It stands still while a request is under way. */
  pass(ms: number): Promise<void>;
  /** Closes the client after the test. */
  keep(db: Holdfast): Holdfast;
}

const STEP_MS = 100;

/** Sets up virtual time for each test of a `describe`. */
export function requestCounter(): Counter {
  let counts: Record<string, number> = {};
  let underWay = 0;
  const open: Holdfast[] = [];
  beforeEach(() => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance", "Date"] });
    // Neon's driver writes to its WebSocket in a timer without a delay.
    const ticker = setInterval(() => vi.isFakeTimers() && vi.advanceTimersByTime(0), 1);
    return () => clearInterval(ticker);
  });
  afterEach(async () => {
    vi.useRealTimers();
    await Promise.all(open.splice(0).map((db) => db.close()));
  });
  const isBusy = (): boolean => underWay > 0;
  async function pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= STEP_MS) {
      vi.advanceTimersByTime(STEP_MS);
      do await new Promise((resolve) => setImmediate(resolve)); while (isBusy());
    }
  }
  return {
    pass,
    keep(db) {
      open.push(db);
      return db;
    },
    fetchAs: (name) => async (url, init) => {
      counts[name] = (counts[name] ?? 0) + 1;
      underWay++;
      try {
        const response = await fetch(url, init);
        return new Response(await response.text(), response);
      } finally {
        underWay--;
      }
    },
    async during(work) {
      counts = {};
      await work();
      await pass(30_000);
      return counts;
    },
  };
}
