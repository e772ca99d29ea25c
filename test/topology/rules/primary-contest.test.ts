/**
 * Two servers of one database say that they are the primary. `a` was it, on timeline 1; `b` and `c` followed it.
 */

import { describe, expect, test } from "vitest";
import { secondPrimaries, stillPrimary } from "../../../src/topology/rules/rejoin-status.ts";
import { undecidedBy } from "../../../src/topology/rules/primary-claims.ts";
import { stepTopology, type TopologyEvent } from "../../../src/topology/rules/topology.ts";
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

describe("a restored backup beside a living primary", () => {
  test("gets nothing while replicas follow the primary, however much is written to it", () => {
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

  test("is known by the primary's own word where replicas do not tell what they receive", () => {
    const heard = after(
      three,
      [60, "c", promoted(2, 500)],
      [60, "b", replica(undefined, 500)],
      [60, "a", primary(1, 500, { followers: 1 })],
    );
    expect(roles(heard)).toMatchObject({ a: "primary", c: "outdated" });
  });

  test("gets nothing where there is no other replica either, if it lacks a single transaction", () => {
    const heard = after(two, [60, "b", promoted(2, 500)], [60, "a", primary(1, 501)]);
    expect(roles(heard)).toEqual({ a: "primary", b: "outdated" });
  });

  test("gets nothing although it has had more transactions, if the primary wrote far on", () => {
    const heard = after(
      two,
      [60, "b", { ...promoted(2, 300), transactions: 900 }],
      [60, "a", primary(1, 600, { position: 600 * BYTES + 2_000_000 })],
    );
    expect(roles(heard)).toEqual({ a: "primary", b: "outdated" });
  });

  test("gets nothing while the primary does not answer, and that is the primary when it is back", () => {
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

  test("is told of with both timelines, what it lacks and what to do", () => {
    const heard = after(
      three,
      [60, "c", promoted(2, 400)],
      [60, "a", primary(1, 550, { followers: 1 })],
      [60, "b", replica(1, 550)],
    );
    const [second] = secondPrimaries(heard);
    if (second === undefined) throw new Error("Nobody is told of");
    expect(stillPrimary(heard, second)).toMatch(
      /timeline 2, and so does "a", of 1\. It lacks 150 transactions.*restored backup.*stop "a", or remove its endpoint/,
    );
  });
});

describe("a real failover", () => {
  test("is followed at once when the primary is dead, without another question", () => {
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

  test("is followed although another replica is a moment ahead, and not if that is seconds", () => {
    const dead = after(three, [59, "a", "silence", 500 * BYTES], [60, "c", replica(1, 510, false)]);
    expect(roles(after(dead, [60, "b", promoted(2, 500)])).b).toBe("primary");
    expect(roles(after(dead, [60, "b", promoted(2, 400)])).b).toBe("outdated");
  });

  test("is followed when the old primary is cut off from the others, and still takes writes from here", () => {
    const heard = after(
      three,
      [60, "b", { ...promoted(2, 600), followers: 1 }],
      [60, "a", primary(1, 700, { followers: 0 })],
      [60, "c", replica(2, 600)],
    );
    expect(roles(heard)).toEqual({ a: "outdated", b: "primary", c: "replica" });
  });

  test("is followed where the old primary's commits wait for a replica: they do not count", () => {
    const heard = after(
      two,
      [60, "b", promoted(2, 600)],
      [60, "a", primary(1, 600, { position: 640 * BYTES })],
    );
    expect(roles(heard)).toEqual({ a: "outdated", b: "primary" });
  });

  test("by hand is followed if nothing was written since, else when the replicas are told of it", () => {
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
    );
    expect(roles(told)).toEqual({ a: "outdated", b: "primary", c: "replica" });
  });

  test("does not end when the old primary comes back and replicas find it again", () => {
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

  test("by a person's word needs nothing that speaks for it", () => {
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

describe("a process that begins after it happened", () => {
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
  )("%s: finds %s, in whatever order they answer", (scene, expected) => {
    for (const order of orders) {
      const said = order.flatMap((i) => words[scene].slice(i, i + 1));
      const all = after(cluster("a", "b", "c"), ...said, ...said);
      expect([order, roles(all)[expected]]).toEqual([order, "primary"]);
    }
  });

  test("finds the one that applications write to where there are only two", () => {
    const restored: readonly Word[] = [[0, "a", primary(1, 900)], [0, "b", primary(2, 450)]];
    const replaced: readonly Word[] = [[0, "a", primary(1, 450)], [0, "b", primary(2, 900)]];
    for (const reverse of [false, true]) {
      const order = (words: readonly Word[]): readonly Word[] =>
        reverse ? words.toReversed() : words;
      expect(roles(after(cluster("a", "b"), ...order(restored))).a).toBe("primary");
      expect(roles(after(cluster("a", "b"), ...order(replaced))).b).toBe("primary");
    }
  });

  test("tells two of one timeline apart: a backup restored before a failover bears its number", () => {
    const all = after(
      cluster("a", "b", "c"),
      [0, "c", promoted(2, 400)],
      [0, "b", { ...promoted(2, 900), followers: 1 }],
      [0, "c", promoted(2, 400)],
    );
    expect(roles(all)).toMatchObject({ b: "primary", c: "outdated" });
  });
});

test("a primary that was taken for an old one is the primary again when nobody has anything newer", () => {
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

test("connectors that tell nothing but a generation are believed as ever", () => {
  const bare = after(
    cluster("a", "b"),
    [0, "a", { role: "primary", generation: 1 }],
    [1, "b", { role: "primary", generation: 2 }],
  );
  expect(roles(bare)).toEqual({ a: "outdated", b: "primary" });
  expect(undecidedBy(bare, "b")).toEqual([]);
});
