import { describe, expect, test } from "vitest";
import { Arrivals, type ReadRouting, type Ticker } from "../../bench/arrivals.ts";

/** A clock that the test advances manually. */
class ManualTicker implements Ticker {
  #now = 1_000;
  readonly #ticks = new Set<{ dueAt: number; readonly ms: number; readonly tick: () => void }>();

  now(): number {
    return this.#now;
  }

  every(ms: number, tick: () => void): () => void {
    const entry = { dueAt: this.#now + ms, ms, tick };
    this.#ticks.add(entry);
    return () => this.#ticks.delete(entry);
  }

  /** Advances the clock in steps of one millisecond, and runs pending promise callbacks after each step. */
  async pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed++) {
      this.#now++;
      for (const entry of this.#ticks) {
        if (entry.dueAt > this.#now) continue;
        entry.dueAt += entry.ms;
        entry.tick();
      }
      await new Promise(setImmediate);
    }
  }
}

describe("Arrivals", () => {
  test("starts 200 reads per second until stopped, even if none completes", async () => {
    const ticker = new ManualTicker();
    let started = 0;
    const never = (): Promise<ReadRouting> => {
      started++;
      return new Promise(() => {});
    };
    const arrivals = new Arrivals(never, 200, ticker);
    arrivals.start();
    await ticker.pass(1_000);
    expect(started).toBe(200);
    arrivals.stop();
    await ticker.pass(100);
    expect(started).toBe(200);
  });

  test("records the latency and the endpoint of a successful read", async () => {
    const ticker = new ManualTicker();
    const late = (): Promise<ReadRouting> =>
      new Promise((resolve) => {
        const stop = ticker.every(7, () => {
          stop();
          resolve({ servedBy: "replica1" });
        });
      });
    const arrivals = new Arrivals(late, 10, ticker);
    arrivals.start();
    await ticker.pass(150);
    expect(await arrivals.settle(1_000)).toEqual([
      { calledAt: 1_100, elapsedMs: 7, end: "answered", servedBy: "replica1" },
    ]);
  });

  test("records a rejected read as failed, and a read that outlasts the grace period as unanswered", async () => {
    const ticker = new ManualTicker();
    let n = 0;
    const read = (): Promise<ReadRouting> =>
      ++n === 1 ? Promise.reject(new Error("boom")) : new Promise(() => {});
    const arrivals = new Arrivals(read, 10, ticker);
    arrivals.start();
    await ticker.pass(200);
    const settled = arrivals.settle(50);
    await ticker.pass(50);
    expect(await settled).toEqual([
      { calledAt: 1_100, elapsedMs: 0, end: "failed", error: "boom" },
      { calledAt: 1_200, elapsedMs: 50, end: "unanswered" },
    ]);
  });

  test("settle() resolves when the last read completes, before the grace period ends", async () => {
    const ticker = new ManualTicker();
    let answer: (routing: ReadRouting) => void = () => {};
    const arrivals = new Arrivals(() => new Promise((resolve) => (answer = resolve)), 10, ticker);
    arrivals.start();
    await ticker.pass(100);
    const settled = arrivals.settle(1_000_000);
    answer({});
    expect(await settled).toEqual([{ calledAt: 1_100, elapsedMs: 0, end: "answered" }]);
  });
});
