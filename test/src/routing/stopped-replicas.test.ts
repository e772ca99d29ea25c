/** A replica that stopped while its primary answered gets no reads that the primary can serve, also while that is away. */

import { describe, expect, test } from "vitest";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import { type Fault, replicate } from "../../support/stage/replication.ts";
import { sharedStage } from "../../support/stage/shared.ts";
import { statsOf } from "../../support/stage/watch.ts";

const MODES = ["primaryPreferred", "secondaryPreferred", "nearest"] as const;
const FAULTS: readonly Fault[] = ["stalled", "disconnected", "paused"];
const PLACES = [
  ["a process", { background: true }],
  ["a Worker", { background: false, persistentIO: false }],
] as const;

/** A primary `a`, on which another process writes, and a replica `b`. */
function pair(allows: Parameters<typeof sharedStage>[0], options: Partial<HoldfastOptions>) {
  const s = sharedStage(allows);
  const replication = replicate(s);
  const open = (more: Partial<HoldfastOptions> = {}): Holdfast =>
    s.isolate({
      endpoints: [
        { id: "a", role: "primary", connector: s.a },
        { id: "b", role: "replica", connector: s.b, tags: { use: "reports" } },
      ],
      store: undefined,
      ...options,
      ...more,
    } as Partial<HoldfastOptions>);
  const db = open();
  async function read(by = db, call: Parameters<Holdfast["query"]>[2] = {}): Promise<string> {
    const session = by.session({ waitUntil: () => {} });
    try {
      return (await session.query("select 1", [], call)).servedBy;
    } finally {
      await session.close();
    }
  }
  /** A read each second, until `isOver`. Returns who served them. */
  async function reads(seconds: number, isOver = () => false): Promise<string[]> {
    const served = new Set<string>();
    for (let n = 0; n < seconds && !isOver(); n++) {
      served.add(await s.clock.runUntil(read()));
      await s.clock.advance(1_000);
    }
    return [...served].toSorted();
  }
  /** Stops the replica, and reads no longer than until the client knows that. */
  async function findStop(fault: Fault = "stalled"): Promise<void> {
    const isKnown = () => statsOf({ db }, "b").replicationStopped === true;
    await reads(3);
    replication.stop(s.b, fault);
    replication.write();
    await reads(30, isKnown);
    expect(isKnown(), "the stop is known").toBe(true);
  }
  /** The result of work that begins in an outage of the primary. */
  async function inOutage<T>(work: () => Promise<T>, outage: "dead" | "silent" = "dead") {
    if (outage === "dead") s.a.die();
    else s.a.condition = "silent";
    const result = work();
    await s.clock.advance(4_000);
    s.a.revive();
    return await s.clock.runUntil(result);
  }
  return { ...s, ...replication, db, open, read, reads, findStop, inOutage };
}

describe.each(PLACES)("in %s", (_, allows) => {
  describe.each(MODES)("a read with %s", (readPreference) => {
    test.each(FAULTS)("waits for a restart, if the replica is %s", async (fault) => {
      const s = pair(allows, { readPreference });
      await s.findStop(fault);
      expect(await s.inOutage(s.read)).toBe("a");
    });

    test("is not copied to it from a primary that is frozen", async () => {
      const s = pair(allows, { readPreference });
      await s.findStop();
      expect(await s.inOutage(s.read, "silent")).toBe("a");
    });

    test("waits in a new client that learns of the stop from a store", async () => {
      const s = pair(allows, { readPreference });
      const first = s.open({ store: s.store });
      s.stop(s.b, "stalled");
      s.write();
      for (let n = 0; n < 25; n++) {
        await s.clock.runUntil(s.read(first));
        await s.clock.advance(1_000);
      }
      await s.clock.runUntil(first.close());
      // By now a new client checks the replica, whose own figure is 0.
      await s.clock.advance(60_000);
      const readTwice = async () => {
        const early = s.read(s.open({ store: s.store }));
        await new Promise<void>((resolve) => s.clock.after(3_000, resolve));
        return await Promise.all([early, s.read(s.open({ store: s.store }))]);
      };
      expect(await s.inOutage(readTwice)).toEqual(["a", "a"]);
    });

    test.each(["dead", "silent"] as const)(
      "stays on a replica that lacks the last commit of a primary that is %s",
      async (outage) => {
        const s = pair(allows, { readPreference });
        await s.reads(12);
        s.stop(s.b, "disconnected");
        s.write();
        await s.clock.runUntil(s.db.discover());
        if (outage === "dead") s.a.die();
        else s.a.condition = "silent";
        expect(await s.reads(120)).toEqual(["b"]);
      },
    );
  });

  test("a read-only transaction waits too", async () => {
    const s = pair(allows, { readPreference: "secondaryPreferred" });
    await s.findStop();
    const transaction = () =>
      s.db.session({ waitUntil: () => {} })
        .transaction(async (tx) => (await tx.query("select 1")).servedBy, { readOnly: true });
    expect(await s.inOutage(transaction)).toBe("a");
  });

  test("a read fails if the primary stays away", async () => {
    const s = pair(allows, { readPreference: "primaryPreferred" });
    await s.findStop();
    s.a.die();
    for (let n = 0; n < 8; n++) {
      await expect(s.clock.runUntil(s.read())).rejects.toMatchObject({ executed: "no" });
      await s.clock.advance(30_000);
    }
  });

  test.each(
    [
      ["the mode secondary", "secondary"],
      ["tags that the primary lacks", { mode: "nearest", tags: [{ use: "reports" }] }],
    ] as const,
  )("a read with %s gets the old rows", async (__, readPreference) => {
    const s = pair(allows, { readPreference: "secondaryPreferred" });
    await s.findStop();
    expect(await s.clock.runUntil(s.read(s.db, { readPreference })), "beside the primary").toBe(
      "b",
    );
    expect(await s.inOutage(() => s.read(s.db, { readPreference })), "without it").toBe("b");
  });

  test("a waiting read goes to a replica that has replicated since its last figure", async () => {
    const s = pair(allows, { readPreference: "secondaryPreferred" });
    await s.findStop();
    s.faults.clear();
    s.a.die();
    const since = s.clock.now();
    expect(await s.clock.runUntil(s.read())).toBe("b");
    expect(s.clock.now() - since).toBeLessThan(1_000);
  });

  test("a primary that runs for a moment between two crashes bars no replica", async () => {
    const s = pair(allows, { readPreference: "secondaryPreferred" });
    await s.reads(12);
    s.stop(s.b, "disconnected");
    s.write();
    const discover = () => s.clock.runUntil(s.db.discover());
    await discover();
    for (let crash = 0; crash < 8; crash++) {
      s.a.die();
      await discover();
      expect(await s.reads(8)).toEqual(["b"]);
      s.a.revive();
      await discover();
      await s.reads(3);
    }
  });
});

test("a client without the primary's address keeps reading from a replica that its store calls stopped", async () => {
  const s = pair({}, { readPreference: "secondaryPreferred" });
  s.store.hear("other", {
    id: "b",
    lag: { lagMs: 6_000, agoMs: 0, stoppedForMs: 0, primaryAnswered: true },
  });
  const db = s.open({ store: s.store, endpoints: [{ id: "b", connector: s.b }] });
  expect(await s.clock.runUntil(s.read(db))).toBe("b");
});

test("a stopped replica is not logged as back when the primary goes down", async () => {
  const lines: string[] = [];
  const s = pair({ background: true, warn: (line) => void lines.push(line) }, {
    readPreference: "secondaryPreferred",
    warnings: true,
  });
  await s.findStop();
  await s.inOutage(s.read);
  await s.reads(15);
  expect(lines.filter((line) => line.includes('"b"'))).toEqual([
    'holdfast: endpoint "b" has stopped replicating',
  ]);
});
