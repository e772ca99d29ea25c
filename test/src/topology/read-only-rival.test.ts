/** Two primaries, of which one is in read-only mode. */

import { describe, expect, test } from "vitest";
import { readOnlyRefusal } from "../../../adapters/connectors/scripted/mod.ts";
import { StagedStore } from "../../support/stage/shared.ts";
import { INSERT, type Node, Platform, writesOn } from "./platform.ts";

const GREEN = {
  "another cluster": { system: "2" },
  "a copy": {},
  "a newer timeline": { generation: 2 },
};

const CASES = (["refusesWrites", "isReadOnly"] as const).flatMap((mode) =>
  [false, true].flatMap((isReversed) =>
    [false, true].map((hasStore) => ({ mode, isReversed, hasStore }))
  )
);

describe.each(CASES)(
  "$mode, reversed: $isReversed, store: $hasStore",
  ({ mode, isReversed, hasStore }) => {
    function pair(kind: object) {
      const p = new Platform();
      const blue = p.node("primary", { transactions: 520, isSubscriber: false });
      const green = Object.assign(p.node("primary"), kind);
      if ("generation" in kind) green.facts.isSubscriber = true;
      for (const node of [blue, green]) {
        const { answer } = node;
        node.answer = (text, params) =>
          text === INSERT && node.facts[mode] === true ? readOnlyRefusal() : answer(text, params);
      }
      const endpoints = [{ id: "blue", connector: blue }, { id: "green", connector: green }];
      const options = hasStore ? { store: new StagedStore(p.clock) } : {};
      const create = () => p.create(isReversed ? endpoints.toReversed() : endpoints, options);
      const fence = (fenced?: Node, readOnlyMs = 0): void => {
        for (const { facts } of [blue, green]) {
          facts[mode] = false;
          delete facts.readOnlyMs;
        }
        Object.assign(fenced?.facts ?? {}, { [mode]: true, readOnlyMs });
      };
      return { p, blue, green, create, fence };
    }

    test.each(Object.entries(GREEN))("%s gets the writes in a lasting cutover", async (_, kind) => {
      const { p, blue, green, create, fence } = pair(kind);
      fence(green, 60_000);
      const running = create();
      expect((await p.write(running, 2_000)).by).toBe("blue");
      await p.clock.advance(60_000);
      expect((await p.write(running, 2_000)).by).toBe("blue");
      fence(blue);
      for (const db of [running, create(), running]) expect((await p.write(db)).by).toBe("green");
      fence(blue, 60_000);
      expect((await p.write(create(), 2_000)).by).toBe("green");
    });

    describe.each(isReversed ? [] : ["first"])("with blue listed %s", () => {
      test.each(Object.entries(GREEN))(
        "%s gets no write in moments of read-only mode",
        async (_, kind) => {
          const { p, blue, green, create, fence } = pair(kind);
          const running = create();
          for (let moment = 0; moment < 5; moment++) {
            expect((await p.write(running)).by).toBe("blue");
            fence(blue);
            p.clock.after(3_000, () => fence());
            await p.clock.runUntil(
              Promise.allSettled([running, create()].map((db) => db.query(INSERT))),
            );
            await p.clock.advance(4_000);
          }
          expect(writesOn(green)).toBe(0);
        },
      );

      async function afterCutover() {
        const stage = pair({ system: "2" });
        const { p, blue, create, fence } = stage;
        const running = create();
        await p.write(running);
        fence(blue, 60_000);
        expect((await p.write(running)).by).toBe("green");
        return { ...stage, running };
      }

      test("the first cluster does not get the role back by taking writes again", async () => {
        const { p, create, fence, running } = await afterCutover();
        fence();
        await p.clock.advance(60_000);
        // Only a store tells a new client of the cutover.
        for (const db of hasStore ? [create(), running] : [running]) {
          expect((await p.write(db)).by).toBe("green");
        }
      });

      test("a command does not choose it while it is read-only", async () => {
        const { p, create, running } = await afterCutover();
        await expect(p.clock.runUntil(running.failover("green", "blue"))).rejects.toMatchObject({
          code: "FAILOVER",
          message: expect.stringContaining("is read-only"),
        });
        for (const db of [running, create()]) expect((await p.write(db)).by).toBe("green");
      });

      test.each(["a cutover", "a command"])("it gets the role back by %s", async (way) => {
        const { p, green, create, fence, running } = await afterCutover();
        await p.clock.advance(5_100);
        fence(way === "a cutover" ? green : undefined, 60_000);
        if (way === "a command") await p.clock.runUntil(running.failover("green", "blue"));
        await p.clock.advance(5_100);
        for (const db of [running, create()]) expect((await p.write(db)).by).toBe("blue");
      });
    });

    test("a fresh client sends no write to an older timeline", async () => {
      const { p, blue, green, create, fence } = pair({ generation: 2 });
      green.facts.isSubscriber = false;
      fence(green);
      expect((await p.write(create())).by).toBe("QUERY");
      expect(writesOn(blue)).toBe(0);
    });

    test("a backup that lacks transactions gets no write", async () => {
      const { p, blue, green, create, fence } = pair({ generation: 2 });
      green.facts.forkedAt = 100;
      fence(blue);
      expect((await p.write(create())).by).toBe("QUERY");
      expect(writesOn(green)).toBe(0);
    });
  },
);

test("a read-only role moves nothing to another cluster", async () => {
  const p = new Platform();
  const [own, other] = [
    p.node("primary", { isReadOnly: true }),
    p.node("primary", { system: "2" }),
  ];
  const db = await p.open([{ id: "own", connector: own }, { id: "other", connector: other }]);
  await p.clock.advance(60_000);
  expect(db.stats().primary).toBe("own");
});
