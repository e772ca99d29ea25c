/** A call waits only while that can help, and at a bounded cost: each incident, with a warm client and new ones on each store. */

import { describe, expect, test } from "vitest";
import { STORES } from "./stores.ts";
import { type Call, type Fleet, playJob, playOutage, playReplicaPause } from "./waits.ts";

const MINUTE_MS = 60_000;
/** Two windows of waiting, and the time in which a store records an outage. */
const LONG_MS = 2 * MINUTE_MS;
const READ = "select 1";

const FLEETS: readonly Fleet[] = STORES.flatMap((store) =>
  (["warm", "new"] as const).map((clients) => ({ store, clients }))
);
/** Without a store, a new client cannot know how long an outage has lasted. */
const INFORMED = FLEETS.filter(({ store, clients }) => store !== "none" || clients === "warm");

function costOf(calls: readonly Call[]): Record<"tookMs" | "logins" | "storeRequests", number> {
  expect(calls).not.toHaveLength(0);
  const most = (read: (call: Call) => number): number => Math.max(...calls.map(read));
  return {
    tookMs: most(({ tookMs }) => tookMs),
    logins: most(({ logins }) => logins),
    storeRequests: most(({ storeRequests }) => storeRequests),
  };
}

function expectAtMost(calls: readonly Call[], bounds: ReturnType<typeof costOf>): void {
  const cost = costOf(calls);
  const names = ["tookMs", "logins", "storeRequests"] as const;
  expect(names.filter((name) => cost[name] > bounds[name]).map((name) => [name, cost[name]]))
    .toEqual([]);
}

function errorsOf(calls: readonly Call[]): string[] {
  expect(calls).not.toHaveLength(0);
  return calls.flatMap(({ error }) => error?.message ?? []);
}

function expectAllFail(calls: readonly Call[], words: RegExp): void {
  expect(errorsOf(calls)).toEqual(calls.map(() => expect.stringMatching(words)));
}

describe.each(FLEETS)("a $clients client with the store $store", (fleet) => {
  test.each([2_000, 12_000])("a restart of %d ms fails no call", async (lastsMs) => {
    const { during } = await playOutage({ ...fleet, fault: "stopped", lastsMs, everyMs: 900 }, 1);
    expect(errorsOf(during)).toEqual([]);
    const seconds = lastsMs / 1_000;
    // A warm process tries ten times a second for all its calls. A new client slows down to about one.
    const logins = 16 + seconds * (fleet.clients === "warm" ? 12 : 1);
    expectAtMost(during, { tookMs: lastsMs + 2_100, logins, storeRequests: 10 + 4 * seconds });
  });

  test.each(
    [
      { before: "a call gives up", everyMs: 60 * MINUTE_MS },
      { before: "a long outage", everyMs: 15 * MINUTE_MS },
    ] as const,
  )("after $before, a job every $everyMs ms waits for a database that sleeps", async (job) => {
    const calls = await playJob({ ...fleet, ...job }, 1);
    expect(errorsOf(calls)).toEqual([]);
    expect(calls).toHaveLength(4);
    expect(costOf(calls).tookMs).toBeLessThan(5_200);
  });

  test("a server that is full for 12 s fails no call", async () => {
    const outage = { fault: "full", lastsMs: 12_000, everyMs: 900 } as const;
    const { during, restart } = await playOutage({ ...fleet, ...outage }, 1);
    expect(errorsOf([...during, ...restart])).toEqual([]);
    expectAtMost(during, { tookMs: 14_100, logins: 80, storeRequests: 58 });
  });

  // The outage ends at different moments of the second in which KV takes one write.
  test.each([12_000, 50_000, 180_700, 181_400])(
    "a restart 4 s after an outage of %d ms fails no call",
    async (lastsMs) => {
      const outage = { fault: "stopped", lastsMs, everyMs: 2_000, upForMs: 4_000 } as const;
      const { after, restart } = await playOutage({ ...fleet, ...outage }, 4);
      expect(errorsOf([...after, ...restart])).toEqual([]);
    },
  );

  test.each(
    [
      { fault: "quota", advice: /until its quota renews or is raised$/ },
      { fault: "blocked", advice: /stop every client that has an old one$/ },
    ] as const,
  )("a lasting refusal ($fault) fails at once, with advice", async ({ fault, advice }) => {
    const { during, after } = await playOutage({
      ...fleet,
      fault,
      lastsMs: LONG_MS,
      everyMs: 3_000,
    }, 1);
    expectAtMost(during, { tookMs: 200, logins: 3, storeRequests: 5 });
    expectAllFail(during, advice);
    expect(errorsOf(after)).toEqual([]);
  });
});

describe.each(INFORMED)("a $clients client with the store $store", (fleet) => {
  test.each(
    [
      { name: "ten minutes", lastsMs: 10 * MINUTE_MS, everyMs: 5_000 },
      { name: "ten minutes, with reads", lastsMs: 10 * MINUTE_MS, everyMs: 5_000, text: READ },
      { name: "ten minutes, with a replica", lastsMs: 10 * MINUTE_MS, everyMs: 5_000, replicas: 1 },
      { name: "ten minutes, with a call a minute", lastsMs: 10 * MINUTE_MS, everyMs: MINUTE_MS },
    ],
  )("in an outage of $name, calls fail at once, until the server is back", async (outage) => {
    const { during, after, restart } = await playOutage(
      { ...fleet, ...outage, fault: "stopped" },
      1,
    );
    const late = during.filter(({ at }) => at > LONG_MS);
    expectAtMost(late, { tookMs: 200, logins: 6, storeRequests: 5 });
    expectAllFail(late, /"db1" went down \d+ (?:s|min|h) ago and has not answered since$/);
    expect(errorsOf([...after, ...restart])).toEqual([]);
  });

  test("a server that is frozen for ten minutes costs a call one connect's timeout", async () => {
    const outage = { fault: "frozen", lastsMs: 10 * MINUTE_MS, everyMs: 5_000 } as const;
    const { during, after, restart } = await playOutage({ ...fleet, ...outage }, 1);
    const late = during.filter(({ at }) => at > LONG_MS);
    expectAtMost(late, { tookMs: 5_200, logins: 6, storeRequests: 25 });
    // The first call may join a connect that began before the return.
    expect(errorsOf([...after.slice(1), ...restart])).toEqual([]);
  });
});

/** A process goes on with its health checks. Elsewhere nobody sees the server between two calls. */
const isChecked = ({ clients, store }: Fleet): boolean =>
  clients === "warm" && ["none", "redis", "deno-kv"].includes(store);

describe.each(INFORMED.filter(isChecked))("a process with the store $store", (fleet) => {
  test("in an outage of a day, a call every 20 minutes fails at once", async () => {
    const outage = { lastsMs: 1_440 * MINUTE_MS, everyMs: 20 * MINUTE_MS };
    const { during, after, restart } = await playOutage(
      { ...fleet, ...outage, fault: "stopped" },
      1,
    );
    const late = during.filter(({ at }) => at > LONG_MS);
    expectAtMost(late, { tookMs: 200, logins: 6, storeRequests: 5 });
    expectAllFail(late, /"db1" went down \d+ (?:min|h) ago and has not answered since$/);
    expect(errorsOf([...after, ...restart])).toEqual([]);
  });
});

describe.each(INFORMED.filter((one) => !isChecked(one)))(
  "a $clients client with the store $store",
  (fleet) => {
    test("a call 20 minutes after the last failure waits again", async () => {
      const outage = { lastsMs: 120 * MINUTE_MS, everyMs: 20 * MINUTE_MS };
      const { during, after, restart } = await playOutage(
        { ...fleet, ...outage, fault: "stopped" },
        1,
      );
      expectAtMost(during, { tookMs: 29_100, logins: 45, storeRequests: 126 });
      expectAllFail(during.slice(-3), /The call waited 2\d{4} ms for a server in vain$/);
      expect(errorsOf([...after, ...restart])).toEqual([]);
    });
  },
);

test.each(["object", "redis"] as const)(
  "with a buffer of the user's, a new client on the store %s still waits in a long outage",
  async (store) => {
    const options = { buffer: { windowMs: 10_000 } };
    const outage = { fault: "stopped", lastsMs: 5 * MINUTE_MS, everyMs: 7_000 } as const;
    const { during } = await playOutage({ store, clients: "new", options, ...outage }, 1);
    const late = during.filter(({ at }) => at > LONG_MS && at < outage.lastsMs - 10_000);
    expectAllFail(late, /within the 10000 ms that a call may wait/);
    expect(Math.min(...late.map(({ tookMs }) => tookMs))).toBeGreaterThanOrEqual(10_000);
  },
);

describe.each(["none", "redis", "deno-kv"] as const)(
  "a replica's pause, with the store %s",
  (store) => {
    test.each([1_000, 2_000])("after %d ms it keeps most of its queue", async (pauseMs) => {
      const { servedBy: { db1 = 0, db2 = 0 }, writes } = await playReplicaPause(
        { store, pauseMs },
        1,
      );
      expect(db1 + db2).toBe(600);
      expect(db2).toBeGreaterThan(300);
      expect(errorsOf(writes)).toEqual([]);
      expect(writes.filter(({ tookMs }) => tookMs > 1_000).length).toBeLessThan(writes.length / 3);
      expect(costOf(writes).tookMs).toBeLessThan(6_000);
    });

    test("if it lasts, the primary serves every read", async () => {
      const { servedBy: { db1 = 0, db2 = 0 } } = await playReplicaPause(
        { store, pauseMs: 60_000 },
        1,
      );
      expect(db1 + db2).toBe(600);
      expect(db2).toBeLessThan(50);
    });
  },
);
