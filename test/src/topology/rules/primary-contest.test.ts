/**
 * Two servers of one database say that they are the primary. `a` was it, on timeline 1; `b` and `c` followed it.
 */

import { describe, expect, test } from "vitest";
import { secondPrimaries, stillPrimary } from "../../../../src/topology/rules/rejoin-status.ts";
import { undecidedBy } from "../../../../src/topology/rules/primary-claims.ts";
import { stepTopology, type TopologyEvent } from "../../../../src/topology/rules/topology.ts";
import {
  after,
  BYTES,
  cluster,
  primary,
  promoted,
  replica,
  roles,
  SECOND,
  type Word,
} from "./words.ts";

/** All three in use, and all that was written is everywhere. */
const three = after(
  cluster("a", "b", "c"),
  [0, "a", primary(1, 500, { followers: 2 })],
  [0, "b", replica(1, 500)],
  [0, "c", replica(1, 500)],
);
const two = after(
  cluster("a", "b"),
  [0, "a", primary(1, 500, { followers: 1 })],
  [0, "b", replica(1, 500)],
);

describe("a restored backup beside a running primary", () => {
  test("is outdated while replicas follow the primary, however much is written to it", () => {
    const claimed = after(three, [60, "c", promoted(2, 400, 200)]);
    expect(roles(claimed)).toEqual({ a: "primary", b: "replica", c: "replica" });
    expect(undecidedBy(claimed, "c")).toEqual(["a", "b"]);
    const heard = after(
      claimed,
      [60, "a", primary(1, 550, { followers: 1 })],
      [60, "b", replica(1, 550)],
      [90, "c", promoted(2, 400, 9_000)],
    );
    expect(roles(heard)).toEqual({ a: "primary", b: "replica", c: "outdated" });
    expect(heard.epoch).toBe(1);
  });

  test("is detected by the primary's follower count if replicas report no timeline", () => {
    const heard = after(
      three,
      [60, "c", promoted(2, 500)],
      [60, "b", replica(undefined, 500)],
      [60, "a", primary(1, 500, { followers: 1 })],
    );
    expect(roles(heard)).toMatchObject({ a: "primary", c: "outdated" });
  });

  test("is outdated if it lacks a single transaction, even with no replica to compare", () => {
    const heard = after(two, [60, "b", promoted(2, 500)], [60, "a", primary(1, 501)]);
    expect(roles(heard)).toEqual({ a: "primary", b: "outdated" });
  });

  test("is outdated despite more transactions if the primary's WAL is far ahead", () => {
    const heard = after(
      two,
      [60, "b", { ...promoted(2, 300), transactions: 900 }],
      [60, "a", primary(1, 600, { position: 600 * BYTES + 2_000_000 })],
    );
    expect(roles(heard)).toEqual({ a: "primary", b: "outdated" });
  });

  test("stays outdated while the primary is unresponsive, and the primary keeps its role", () => {
    const down = after(
      three,
      [59, "a", primary(1, 900, { followers: 1 })],
      [60, "a", "silence", 880 * BYTES],
      [60, "c", promoted(2, 400)],
      [60, "b", replica(1, 900, false)],
    );
    expect(roles(down)).toEqual({ a: "primary", b: "replica", c: "outdated" });
    const alone = after(
      two,
      [59, "a", primary(1, 900)],
      [60, "a", "silence", 880 * BYTES],
      [60, "b", promoted(2, 400)],
    );
    expect(roles(alone)).toEqual({ a: "primary", b: "outdated" });
    expect(roles(after(alone, [70, "a", primary(1, 900)])).a).toBe("primary");
  });

  test("is reported with both timelines, the missing transactions and advice", () => {
    const heard = after(
      three,
      [60, "c", promoted(2, 400)],
      [60, "a", primary(1, 550, { followers: 1 })],
      [60, "b", replica(1, 550)],
    );
    const [second] = secondPrimaries(heard);
    if (second === undefined) throw new Error("Nobody is told of");
    expect(stillPrimary(heard, second)).toMatch(
      /timeline 2, and so does "a", of 1\. It counts as a copy and lacks 150 transactions.*restored backup.*stop "a", or remove its endpoint/,
    );
  });
});

describe("a real failover", () => {
  test("is followed at once if the old primary is dead", () => {
    const dead = after(
      two,
      [59, "a", primary(1, 900)],
      [60, "a", "silence", 880 * BYTES],
    );
    // What was on its way is lost with asynchronous replication.
    expect(roles(after(dead, [60, "b", promoted(2, 895)]))).toEqual({
      a: "outdated",
      b: "primary",
    });
  });

  test("is followed if another replica is slightly ahead, but not seconds ahead", () => {
    const dead = after(three, [59, "a", "silence", 500 * BYTES], [60, "c", replica(1, 510, false)]);
    expect(roles(after(dead, [60, "b", promoted(2, 500)])).b).toBe("primary");
    expect(roles(after(dead, [60, "b", promoted(2, 400)])).b).toBe("outdated");
  });

  test("is followed if the old primary has lost its replicas but still accepts writes", () => {
    const heard = after(
      three,
      [60, "b", { ...promoted(2, 600), followers: 1 }],
      [60, "a", primary(1, 700, { followers: 0 })],
      [60, "c", replica(2, 600)],
    );
    expect(roles(heard)).toEqual({ a: "outdated", b: "primary", c: "replica" });
  });

  test("is followed if the old primary's extra commits are still waiting for a replica", () => {
    const heard = after(
      two,
      [60, "b", promoted(2, 600)],
      [60, "a", primary(1, 600, { position: 640 * BYTES })],
    );
    expect(roles(heard)).toEqual({ a: "outdated", b: "primary" });
  });

  test("by manual promotion is followed if no write is missing, and disputed if replicas move to a copy", () => {
    expect(roles(after(two, [60, "b", promoted(2, 500)], [60, "a", primary(1, 500)]))).toEqual({
      a: "outdated",
      b: "primary",
    });
    const forgotten = after(
      three,
      [60, "b", promoted(2, 500)],
      [60, "a", primary(1, 700, { followers: 1 })],
      [60, "c", replica(1, 700)],
    );
    expect(roles(forgotten)).toMatchObject({ a: "primary", b: "outdated" });
    const told = after(
      forgotten,
      [70, "b", { ...promoted(2, 500), followers: 1 }],
      [70, "c", replica(2, 500)],
      [70, "a", primary(1, 700)],
    );
    expect(told.disputed).toEqual(["a", "b"]);
  });

  test("is not undone when the old primary restarts and replicas reconnect to it", () => {
    const done = after(
      three,
      [59, "a", "silence", 500 * BYTES],
      [60, "b", promoted(2, 500)],
      [60, "c", replica(1, 500, false)],
    );
    const back = after(
      done,
      [90, "a", primary(1, 501, { followers: 1 })],
      [90, "c", replica(1, 501)],
      [95, "a", primary(1, 900, { followers: 1 })],
    );
    expect(roles(back)).toMatchObject({ a: "outdated", b: "primary" });
  });

  test("by operator command is followed without further evidence", () => {
    const refused = after(
      three,
      [60, "c", promoted(2, 400)],
      [60, "a", primary(1, 550, { followers: 1 })],
      [60, "b", replica(1, 550)],
    );
    const command: TopologyEvent = { type: "assigned", from: "a", to: "c" };
    const told = after(
      stepTopology(refused, command, 61 * SECOND),
      [62, "a", primary(1, 551, { followers: 1 })],
      [62, "c", promoted(2, 400)],
      [63, "a", primary(1, 552, { followers: 1 })],
    );
    expect(roles(told)).toMatchObject({ a: "outdated", c: "primary" });
    expect(told.epoch).toBe(2);
  });
});

describe("a process that starts when there are already two primaries", () => {
  const words: Readonly<Record<"restored" | "failedOver" | "forgotten", readonly Word[]>> = {
    restored: [
      [0, "a", primary(1, 9_000, { followers: 1 })],
      [0, "b", replica(1, 9_000)],
      [0, "c", promoted(2, 400, 50)],
    ],
    failedOver: [
      [0, "a", primary(1, 400)],
      [0, "b", primary(2, 9_000, { followers: 1 })],
      [0, "c", replica(2, 9_000)],
    ],
    // Nobody has told `c` of the failover, and `a` was started again.
    forgotten: [
      [0, "a", primary(1, 400, { followers: 1 })],
      [0, "b", primary(2, 9_000)],
      [0, "c", replica(1, 400)],
    ],
  };

  const orders = [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]];

  test.each(
    [
      ["restored", "a"],
      ["failedOver", "b"],
      ["forgotten", "b"],
    ] as const,
  )("%s: chooses %s, in any order of responses", (scene, expected) => {
    for (const order of orders) {
      const reports = order.flatMap((i) => words[scene].slice(i, i + 1));
      const all = after(cluster("a", "b", "c"), ...reports, ...reports);
      expect([order, roles(all)[expected]]).toEqual([order, "primary"]);
    }
  });

  test("chooses the newer timeline if there are no replicas, but no backup with fewer transactions", () => {
    const restored: readonly Word[] = [[0, "a", primary(1, 900)], [
      0,
      "b",
      promoted(2, 450),
    ]];
    const replaced: readonly Word[] = [[0, "a", primary(1, 900)], [0, "b", primary(2, 450)]];
    for (const reverse of [false, true]) {
      const order = (words: readonly Word[]): readonly Word[] =>
        reverse ? words.toReversed() : words;
      expect(roles(after(cluster("a", "b"), ...order(restored))).a).toBe("primary");
      expect(roles(after(cluster("a", "b"), ...order(replaced))).b).toBe("primary");
    }
  });

  test("distinguishes the primary from a restored backup with the same timeline number", () => {
    const all = after(
      cluster("a", "b", "c"),
      [0, "c", promoted(2, 400)],
      [0, "b", { ...promoted(2, 900), followers: 1 }],
      [0, "c", promoted(2, 400)],
    );
    expect(roles(all)).toMatchObject({ b: "primary", c: "outdated" });
  });
});

test("a primary wrongly marked as outdated is restored once no server has a newer timeline", () => {
  const mistaken = after(
    three,
    [59, "a", "silence", 500 * BYTES],
    [60, "b", replica(1, 500, false)],
    [60, "c", promoted(2, 500)],
  );
  expect(roles(mistaken)).toMatchObject({ a: "outdated", c: "primary" });
  const ended = after(
    mistaken,
    [90, "c", replica(1, 600)],
    [90, "b", replica(1, 600)],
    [91, "a", primary(1, 600, { followers: 2 })],
  );
  expect(roles(ended)).toMatchObject({ a: "primary" });
  expect(ended.epoch).toBe(1);
});

test("the highest generation wins if connectors report nothing else", () => {
  const bare = after(
    cluster("a", "b"),
    [0, "a", { role: "primary", generation: 1 }],
    [1, "b", { role: "primary", generation: 2 }],
  );
  expect(roles(bare)).toEqual({ a: "outdated", b: "primary" });
  expect(undecidedBy(bare, "b")).toEqual([]);
});
