/** The rows of the table of two primaries, for a client that has watched everything and for a new one. */

import { describe, expect, test } from "vitest";
import { errorOf } from "../../support/stage/mod.ts";
import { StagedStore } from "../../support/stage/shared.ts";
import { replicated, type Server } from "./history.ts";
import { INSERT, Platform, writesOn } from "./platform.ts";

const REFUSED = "UNAVAILABLE";

type Action =
  | "housekeep"
  | "archive"
  | "promote"
  | "stop"
  | "crash"
  | "freeze"
  | "resume"
  | "lead"
  | "toggleReadOnly";

/** Plays steps such as `b promote` or `a 20`, which makes 20 transactions. */
async function play(history: string, count = 2, hasStore = false) {
  const p = new Platform();
  const { servers, endpoints } = replicated(p, count);
  const options = hasStore ? { store: new StagedStore(p.clock) } : {};
  const watching = await p.open(endpoints(), {
    ...options,
    probe: { intervalMs: hasStore ? 0 : 1_000 },
  });
  for (const step of `a 1, ${history}`.split(", ")) {
    const [id = "", action] = step.split(" ");
    const server = servers["abc".indexOf(id)] as Server;
    if (Number(action) > 0) server.write(Number(action));
    else server[action as Action]();
    await p.clock.advance(6_000);
  }
  await p.clock.advance(20_000);
  return { p, servers, watching, create: () => p.create(endpoints(), options) };
}

test.each([
  ["b promote, a 1", 2, "a", "a"],
  ["b promote, a 300, b 5", 2, REFUSED, "a"],
  ["b promote, a 5, b stop, b resume", 2, "a", "a"],
  ["b promote", 2, REFUSED, "a"],
  ["b promote, a 20, b 900", 2, REFUSED, "a"],
  ["b promote, a 20, a stop, a resume", 2, REFUSED, "a"],
  ["b promote, a 20, a crash, a resume", 2, "b", REFUSED],
  ["b promote, a 20, a toggleReadOnly", 2, REFUSED, "QUERY"],
  ["a toggleReadOnly, b promote", 2, "b", "b"],
  ["a stop, b promote, a resume, a 300", 2, "b", "b"],
  ["a crash, b promote, a resume, a 300", 2, "b", "b"],
  ["a crash, b promote, b 5, a resume, b stop, b resume", 2, REFUSED, "b"],
  ["a freeze, b promote, b 50, a resume, a 10", 2, "b", "b"],
  ["a freeze, b promote, b 5, a resume, a 50", 2, REFUSED, "b"],
  ["a freeze, b promote, b 1, a resume, a 1", 2, "b", "b"],
  ["a archive, a freeze, b promote, b 5, a resume", 2, "b", "b"],
  ["a archive, a freeze, b promote, b 5, a resume, a housekeep", 2, REFUSED, "b"],
  ["a freeze, b promote, b 5, a resume, a housekeep", 3, REFUSED, "b"],
  ["b promote, b housekeep", 2, REFUSED, "a"],
  ["b promote, b housekeep, b archive, a 300", 2, "a", "a"],
  ["b promote", 3, "a", "a"],
  ["b promote, a 20, b 900", 3, REFUSED, "a"],
  ["b promote, b lead, a 300", 3, "b", "b"],
  ["a stop, b promote, b 300, a resume", 3, "b", "b"],
  ["a stop, b promote, b 5, a resume", 3, "b", "b"],
  ["b promote, c promote, a 1", 3, "a", "a"],
])(
  "after %s (%i servers) a new client gets %s, a watching one %s",
  async (history, count, ...expected) => {
    const { p, watching, create } = await play(history, count);
    expect([(await p.write(create())).by, (await p.write(watching)).by]).toEqual(expected);
  },
);

test("a primary that was silent is compared with its rival again before it gets a write", async () => {
  const p = new Platform();
  const { servers: [a, b], endpoints } = replicated(p, 2);
  b.promote();
  a.write(1);
  const db = await p.open(endpoints(), { probe: { intervalMs: 0 } });
  a.crash();
  await p.clock.runUntil(db.discover());
  await p.clock.advance(30_000);
  b.write(50);
  a.resume();
  expect((await p.write(db)).by).toBe(REFUSED);
});

describe("where the facts do not decide", () => {
  const BOTH_WRITTEN = "b promote, a 20, b 900";

  test("every kind of write is refused with both names and the command, and reads go on", async () => {
    const { p, servers, create } = await play(BOTH_WRITTEN);
    const db = create();
    for (
      const write of [
        () => db.transaction((tx) => tx.query(INSERT)),
        () => db.query(INSERT),
        () => db.batch([INSERT]),
        () => db.reserve((connection) => connection.query(INSERT)),
      ]
    ) {
      expect(await errorOf(p, write())).toMatchObject({
        code: REFUSED,
        executed: "no",
        message: expect.stringMatching(
          /"a" \(timeline 1\) and "b" \(timeline 2\).*db\.failover\("b", "a"\)/,
        ),
      });
    }
    expect(servers.map(({ node }) => writesOn(node))).toEqual([0, 0]);
    expect((await p.clock.runUntil(db.query("select 1"))).servedBy).toBe("a");
  });

  test("the warning, the alert and the statistics name both alike, with their timelines", async () => {
    const { p, servers } = await play(BOTH_WRITTEN);
    const warnings: string[] = [];
    const endpoints = servers.map(({ node }, i) => ({ id: "ab".charAt(i), connector: node }));
    const db = p.create(endpoints, { warnings: true }, (line) => warnings.push(line));
    await p.write(db);
    await p.clock.advance(15_000);
    const BOTH = '"a" (timeline 1) and "b" (timeline 2)';
    const { alertMessages, endpoints: rows } = db.stats();
    expect(warnings).toContainEqual(expect.stringContaining(`${BOTH} each run as a primary`));
    expect(warnings.join("\n")).not.toContain('endpoint "b"');
    expect(alertMessages?.["secondPrimary"]).toContain(BOTH);
    expect(rows.map(({ timeline, score }) => [timeline, score])).toEqual([[1, 0], [2, 0]]);
    expect((await errorOf(p, db.query(INSERT))).message).not.toContain("on endpoint");

    warnings.length = 0;
    await p.clock.runUntil(db.failover("a", "b"));
    await p.write(db);
    expect(warnings.filter((line) => line.includes('endpoint "b"')))
      .toEqual([expect.stringContaining("is now the primary")]);
  });

  test.each([["a", "b"], ["b", "a"]])(
    "failover(%s, %s) settles it for all",
    async (from, to) => {
      const { p, watching, create } = await play(BOTH_WRITTEN, 2, true);
      const [refused, operator] = [create(), create()];
      expect((await p.write(refused)).by).toBe(REFUSED);
      await p.clock.runUntil(operator.discover().then(() => operator.failover(from, to)));
      await p.clock.advance(60_000);
      for (const db of [create(), refused, operator, watching]) {
        expect((await p.write(db)).by)
          .toBe(to);
      }
    },
  );

  test.each([[0, "b"], [1, "a"]])("stopping server %i settles it", async (stopped, by) => {
    const { p, servers, create } = await play(BOTH_WRITTEN);
    const db = create();
    await p.write(db);
    servers[stopped]?.stop();
    await p.clock.advance(5_100);
    expect((await p.write(db)).by).toBe(by);
  });
});
