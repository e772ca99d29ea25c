import { describe, expect, test } from "vitest";
import {
  admission,
  allow,
  connectsToBegin,
  countReserved,
  countUse,
  freshPermits,
  mayGrow,
  mayServe,
  mayValidate,
  type PermitLimits,
  type Permits,
  restartPeak,
  sizeOf,
} from "../../../../src/pool/rules/permits.ts";

const LIMITS: PermitLimits = { min: 0, max: 4, maxQueue: 2, maxConnecting: 2 };

/** Permits of a pool of four, with what is said of them. */
function permits(said: Partial<Permits> = {}): Permits {
  return { ...freshPermits(LIMITS), ...said };
}

function always(): boolean {
  return true;
}

function never(): boolean {
  return false;
}

describe("admission()", () => {
  test("grants an idle connection at once, and otherwise queues the caller", () => {
    expect(admission(permits({ idle: 1 }), LIMITS)).toBe("now");
    expect(admission(permits({ inUse: 4 }), LIMITS)).toBe("wait");
    expect(admission(permits(), LIMITS)).toBe("wait");
  });

  test("queues a new caller behind waiting callers", () => {
    expect(admission(permits({ idle: 1, waiting: 1 }), LIMITS)).toBe("wait");
  });

  test("refuses when the queue is full, or with maxQueue: 0 when the pool is busy", () => {
    expect(admission(permits({ inUse: 4, waiting: 2 }), LIMITS)).toBe("refuse");
    const without = { ...LIMITS, maxQueue: 0 };
    expect(admission(permits({ inUse: 4 }), without)).toBe("refuse");
    expect(admission(permits({ idle: 1 }), without)).toBe("now");
  });

  test("does not count a waiter against maxQueue if a connection can be opened for it", () => {
    const without = { ...LIMITS, maxQueue: 0 };
    expect(admission(permits(), without)).toBe("wait");
    expect(admission(permits({ inUse: 2, waiting: 1, connecting: 1 }), without)).toBe("wait");
    expect(admission(permits({ inUse: 2, waiting: 2, connecting: 2 }), without)).toBe("refuse");
    expect(admission(permits({ inUse: 2, checking: 2, waiting: 1 }), without)).toBe("wait");
    // What is not allowed just now is nothing to wait for.
    expect(admission(permits({ inUse: 2, allowed: 2 }), without)).toBe("refuse");
    expect(admission(permits({ inUse: 3, allowed: 2 }), without)).toBe("refuse");
  });

  test("grants no idle connection above the concurrency limit", () => {
    const busy = permits({ idle: 2, inUse: 2, allowed: 2 });
    expect(admission(busy, LIMITS)).toBe("wait");
    expect(admission({ ...busy, allowed: 3 }, LIMITS)).toBe("now");
    // The limit fell while more were in use: those go on, and nobody joins them.
    expect(admission({ ...busy, allowed: 1 }, LIMITS)).toBe("wait");
  });
});

describe("mayServe()", () => {
  test.each([
    [{ waiting: 1, idle: 1, inUse: 1, allowed: 2 }, true],
    [{ waiting: 0, idle: 1, inUse: 1, allowed: 2 }, false],
    [{ waiting: 1, idle: 0, inUse: 1, allowed: 2 }, false],
    [{ waiting: 1, idle: 1, inUse: 2, allowed: 2 }, false],
  ])("mayServe() of %j is %s", (said, may) => {
    expect(mayServe(permits(said))).toBe(may);
  });
});

describe("mayValidate()", () => {
  test.each([
    [{ waiting: 1, checking: 0, inUse: 1, allowed: 2 }, true],
    [{ waiting: 2, checking: 1, inUse: 0, allowed: 2 }, true],
    [{ waiting: 1, checking: 1, inUse: 0, allowed: 4 }, false],
    [{ waiting: 3, checking: 1, inUse: 1, allowed: 2 }, false],
  ])("mayValidate() of %j is %s", (said, may) => {
    expect(mayValidate(permits(said))).toBe(may);
  });
});

describe("connectsToBegin()", () => {
  test("opens one connection per waiter in an empty pool, up to maxConnecting", () => {
    expect(connectsToBegin(permits({ waiting: 1 }), LIMITS, never)).toBe(1);
    expect(connectsToBegin(permits({ waiting: 9 }), LIMITS, never)).toBe(2);
    expect(connectsToBegin(permits({ waiting: 9, connecting: 1 }), LIMITS, never)).toBe(1);
    expect(connectsToBegin(permits({ waiting: 9, connecting: 2 }), LIMITS, never)).toBe(0);
  });

  test("opens no connection for a waiter that a pending connect will serve", () => {
    expect(connectsToBegin(permits({ waiting: 1, connecting: 1 }), LIMITS, always)).toBe(0);
  });

  test("opens connections only for overdue waiters once a connection is open", () => {
    const open = permits({ inUse: 1, waiting: 2 });
    expect(connectsToBegin(open, LIMITS, never)).toBe(0);
    expect(connectsToBegin(open, LIMITS, (place) => place === 0)).toBe(1);
    expect(connectsToBegin(open, LIMITS, always)).toBe(2);
  });

  test("stays within max and the concurrency limit", () => {
    expect(connectsToBegin(permits({ inUse: 4, waiting: 2 }), LIMITS, always)).toBe(0);
    expect(connectsToBegin(permits({ inUse: 2, checking: 1, waiting: 2 }), LIMITS, always)).toBe(1);
    expect(connectsToBegin(permits({ inUse: 2, waiting: 2, allowed: 2 }), LIMITS, always)).toBe(0);
  });

  test("opens min connections regardless of waiters and the concurrency limit", () => {
    const kept = { ...LIMITS, min: 3 };
    expect(connectsToBegin(permits(), kept, never)).toBe(2);
    expect(connectsToBegin(permits({ idle: 2 }), kept, never)).toBe(1);
    expect(connectsToBegin(permits({ idle: 3 }), kept, never)).toBe(0);
    expect(connectsToBegin(permits({ idle: 2, allowed: 1 }), kept, never)).toBe(1);
    // Those who wait count among it: more of them is not more of both.
    expect(connectsToBegin(permits({ idle: 1, waiting: 1 }), kept, always)).toBe(2);
  });

  test("mayGrow() returns whether another connect can start", () => {
    expect(mayGrow(permits(), 0, 2)).toBe(true);
    expect(mayGrow(permits({ connecting: 2 }), 0, 2)).toBe(false);
    expect(mayGrow(permits({ inUse: 1, idle: 2, checking: 1 }), 0, 2)).toBe(false);
    expect(mayGrow(permits({ inUse: 2, allowed: 2 }), 0, 2)).toBe(false);
  });
});

describe("permit counters", () => {
  test("sizeOf() counts open and opening connections, but not waiters", () => {
    expect(sizeOf(permits({ idle: 1, inUse: 2, checking: 3, connecting: 4, waiting: 5 }))).toBe(10);
  });

  test("countUse() records the peak number of connections in use", () => {
    const counts = permits();
    countUse(counts);
    countUse(counts);
    counts.inUse--;
    expect(counts).toMatchObject({ inUse: 1, peakInUse: 2 });
    restartPeak(counts);
    countUse(counts);
    expect(counts.peakInUse).toBe(2);
  });

  test("allow() adds reserved connections to the limit for calls", () => {
    const counts = freshPermits(LIMITS);
    allow(counts, 1);
    countReserved(counts, 1);
    countReserved(counts, 1);
    expect(counts.allowed).toBe(3);
    // Both are in their hands, and a call is served all the same.
    expect(admission({ ...counts, inUse: 2, idle: 1 }, LIMITS)).toBe("now");
    countReserved(counts, -1);
    expect(counts.allowed).toBe(2);
    allow(counts, LIMITS.max);
    expect(counts.allowed).toBe(LIMITS.max);
  });

  test("freshPermits() starts with the limit at max", () => {
    expect(freshPermits(LIMITS)).toEqual({
      idle: 0,
      pipelined: 0,
      heldBack: 0,
      pipelinedWrites: 0,
      inUse: 0,
      checking: 0,
      connecting: 0,
      waiting: 0,
      allowed: 4,
      forCalls: 4,
      reserved: 0,
      most: 4,
      peakInUse: 0,
    });
  });
});
