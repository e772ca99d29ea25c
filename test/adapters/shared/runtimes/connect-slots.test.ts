/** The slots for pending connects, on virtual time. A connect to a lost host is pending for 21 s. */

import { beforeEach, describe, expect, test } from "vitest";
import { limitConnects } from "../../../../adapters/shared/runtimes/connect-slots.ts";
import type { ConnectSlot, ConnectSlots, SlotUse } from "../../../../src/ports/connect-slots.ts";

let now: number;
let request: string;
let newScope: ReturnType<typeof limitConnects>;
beforeEach(() => {
  now = 0;
  request = "one";
  newScope = limitConnects({ now: () => now }, () => {
    const own = request;
    return () => request === own;
  });
});

/** The slots of a new client's endpoints. */
function endpoints(size: number, ifHeldUp?: (task: () => void) => void): ConnectSlots[] {
  const slotsOf = newScope(ifHeldUp);
  return Array.from({ length: size }, (_, at) => slotsOf(`db${at + 1}`, { size }));
}

const take = (slots: ConnectSlots | undefined, use: SlotUse, count: number): ConnectSlot[] =>
  Array.from({ length: count }, () => slots!.take(use));
const begun = (slots: readonly ConnectSlot[]): number => slots.filter((one) => !one.queued).length;

/** Probes a lost host once a second. Returns the seconds at which a connect began. */
function probeLost(slots: () => ConnectSlots | undefined, seconds: number): number[] {
  const beganAt: number[] = [];
  for (let second = 0; second < seconds; second++) {
    const slot = slots()!.take("socket");
    if (!slot.queued) beganAt.push(second);
    now += 1_000;
    slot.abandon();
  }
  return beganAt;
}

describe("nothing waits", () => {
  test.each([1, 2, 3, 8])("for three logins to one of %i servers", (size) => {
    expect(begun(take(endpoints(size)[0], "socket", 3))).toBe(3);
  });

  test("for one login to each of eight servers", () => {
    expect(begun(endpoints(8).map((one) => one.take("socket")))).toBe(8);
  });

  test("at a frozen server, whose connects are accepted", () => {
    const [frozen] = endpoints(2);
    for (let probe = 0; probe < 30; probe++) {
      const slot = frozen!.take("socket");
      expect(slot.queued).toBeUndefined();
      slot.release();
      slot.abandon();
    }
  });

  test("for an open transaction, whose locks the pending statements may need", () => {
    const [server] = endpoints(2);
    take(server, "statement", 10);
    expect(begun(take(server, "transaction", 2))).toBe(2);
  });

  test("for the connects of another request", () => {
    const [lost] = endpoints(1);
    probeLost(() => lost, 10);
    request = "another";
    expect(begun(take(endpoints(1)[0], "socket", 3))).toBe(3);
  });
});

describe("a lost host", () => {
  test.each([
    [1, [0, 1, 2, 3, 5]],
    [2, [0, 1, 2, 4]],
    [3, [0, 1, 3]],
    [5, [0]],
  ])(
    "among %i servers leaves a slot for each other one, and one for the application",
    (size, seconds) => {
      const [lost] = endpoints(size);
      expect(probeLost(() => lost, 21)).toEqual(seconds);
    },
  );

  test("does so with a new scope or client for each call too", () => {
    expect(probeLost(() => endpoints(2)[0], 21)).toEqual([0, 1, 2, 4]);
  });

  test("and two more leave the application's slot", () => {
    const all = endpoints(3);
    expect(all.flatMap((lost) => probeLost(() => lost, 6))).toHaveLength(5);
  });

  test("gets its next connect as soon as a pending one has ended", async () => {
    const pending = take(endpoints(1)[0], "socket", 5);
    for (const slot of pending) slot.abandon();
    now = 3_000;
    const next = endpoints(1)[0]!.take("socket");
    expect(next.queued).toBeDefined();
    pending[0]!.release();
    await expect(next.queued).resolves.toBeUndefined();
  });

  test("is probed again if the end of its connects is never reported", () => {
    const [lost] = endpoints(1);
    expect(probeLost(() => lost, 23)).toEqual([0, 1, 2, 3, 5, 22]);
  });
});

describe("fetches", () => {
  test("to a lone server are five, and its health check waits for one of them", () => {
    const [lone] = endpoints(1);
    const statements = take(lone, "statement", 10), check = lone!.take("check");
    expect([begun(statements), begun([check])]).toEqual([5, 0]);
    now = 100;
    statements[0]!.release();
    expect([check.since, statements[5]!.since], "it goes before the statements").toEqual([100, 0]);
  });

  test("to one of several servers are four, beside its health check and another server's statement", () => {
    const [one, other] = endpoints(2);
    const counts = [take(one, "statement", 10), take(one, "check", 2), take(other, "statement", 2)];
    expect(counts.map(begun)).toEqual([4, 1, 1]);
  });

  test("begin in their order, without those that were given up", async () => {
    const slots = take(endpoints(1)[0], "statement", 8);
    const order: number[] = [];
    slots.forEach((slot, at) => void slot.queued?.then(() => order.push(at)));
    slots[5]!.abandon();
    for (const slot of slots.slice(0, 3)) slot.release();
    await slots[7]!.queued;
    expect(order).toEqual([6, 7]);
  });

  test("in a critical section do not wait for those from before it", async () => {
    const [lone] = endpoints(1, (task) => void Promise.resolve().then(task));
    const [inside] = take(lone, "statement", 6).slice(5);
    expect(inside?.queued).toBeDefined();
    await expect(inside?.queued).resolves.toBeUndefined();
  });
});
