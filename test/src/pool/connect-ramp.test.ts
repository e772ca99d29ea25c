/** How many connects a pool has under way at once. */

import { describe, expect, test } from "vitest";
import type { PoolLimits } from "../../../src/pool/pool-limits.ts";
import { failure } from "../../support/stage/mod.ts";
import { Bench } from "./pool-bench.ts";

/** A pool of 50 whose logins end only when the test says so. */
function poolWith(limits: Partial<PoolLimits>) {
  const b = new Bench({
    max: 50,
    maxQueue: 100,
    connectTimeoutMs: 60_000,
    isMaxConnectingDefault: true,
    ...limits,
  });
  const logins: ((isAccepted: boolean) => void)[] = [];
  const connect = b.endpoint.connect.bind(b.endpoint);
  b.endpoint.connect = async (options) => {
    if (await new Promise((resolve) => logins.push(resolve))) return await connect(options);
    throw failure({ origin: "network", phase: "connecting", code: "ECONNREFUSED" });
  };
  const pending = async (ms: number): Promise<number> => {
    await b.clock.advance(ms);
    return b.pool.permits.connecting;
  };
  const callers: ReturnType<Bench["ask"]>[] = [];
  return {
    pool: b.pool,
    callers,
    /** Each of these returns the number of connects that are under way afterwards. */
    pending,
    ask: (count: number): Promise<number> => {
      for (let n = 0; n < count; n++) callers.push(b.ask("call"));
      return pending(50);
    },
    answer: (isAccepted = true): Promise<number> => {
      for (const end of logins.splice(0)) end(isAccepted);
      return pending(50);
    },
  };
}

describe("by default", () => {
  test("two connects begin, and each quick login allows three more", async () => {
    const { ask, answer } = poolWith({});
    expect([await ask(50), await answer(), await answer(), await answer()]).toEqual([2, 8, 32, 8]);
  });

  test("slow logins allow no more", async () => {
    const { ask, answer, pending } = poolWith({});
    expect([await ask(50), await pending(1_000), await answer()]).toEqual([2, 2, 2]);
  });

  test("a failed login lowers the limit again", async () => {
    const { ask, answer, pending } = poolWith({});
    await ask(50);
    expect([await answer(), await answer(false), await pending(12_000)]).toEqual([8, 0, 2]);
  });

  test("logins that succeeded a second ago allow no more, because the password may have changed", async () => {
    const { ask, answer, pending } = poolWith({});
    await ask(2);
    await answer();
    await pending(1_000);
    expect(await ask(20)).toBe(2);
  });

  test("the connections of calls that were given up are replaced two at a time", async () => {
    const { ask, answer, pending, pool, callers } = poolWith({ max: 10 });
    await ask(30);
    await answer();
    await answer();
    for (const { lease } of callers.slice(0, 10)) pool.destroy(lease!, "abandoned");
    expect([await pending(50), await answer()]).toEqual([2, 2]);
  });
});

describe("for a drop-in", () => {
  test("all connects of a later burst begin at once", async () => {
    const { ask, answer, pending } = poolWith({ opensAtOnce: true });
    expect([await ask(2), await answer(), await pending(5_000), await ask(20)])
      .toEqual([2, 0, 0, 20]);
  });

  test("all begin at first, two after failed logins, and all again after a second without one", async () => {
    const { ask, answer, pending } = poolWith({ opensAtOnce: true });
    expect(await ask(10)).toBe(10);
    await answer(false);
    expect([await ask(30), await pending(950), await answer(false)]).toEqual([2, 2, 2]);
    expect([await pending(920), await answer()]).toEqual([2, 2]);
    expect(await answer()).toBe(24);
  });

  test("none begins beside logins that are slow", async () => {
    const { ask, pending } = poolWith({ opensAtOnce: true });
    expect([await ask(5), await pending(1_000), await ask(20)]).toEqual([5, 5, 5]);
  });
});

test.each([false, true])(
  "a given maxConnecting stays as it is (drop-in: %s)",
  async (opensAtOnce) => {
    const given = { maxConnecting: 4, isMaxConnectingDefault: false, opensAtOnce };
    const { ask, answer } = poolWith(given);
    expect([await ask(50), await answer(), await answer()]).toEqual([4, 4, 4]);
  },
);
