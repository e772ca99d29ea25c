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
      const blue = p.node("primary", { transactions: 520, followers: 1 });
      const green = Object.assign(p.node("primary"), kind);
      for (const node of [blue, green]) {
        const { answer } = node;
        node.answer = (text, params) =>
          text === INSERT && node.facts[mode] === true ? readOnlyRefusal() : answer(text, params);
      }
      const endpoints = [{ id: "blue", connector: blue }, { id: "green", connector: green }];
      const options = hasStore ? { store: new StagedStore(p.clock) } : {};
      const create = () => p.create(isReversed ? endpoints.toReversed() : endpoints, options);
      const fence = (fenced: Node): void => {
        for (const node of [blue, green]) node.facts[mode] = node === fenced;
      };
      return { p, blue, green, create, fence };
    }

    test.each(Object.entries(GREEN))(
      "%s gets the writes, and the replaced primary none",
      async (_, kind) => {
        const { p, blue, green, create, fence } = pair(kind);
        fence(green);
        const running = create();
        expect((await p.write(running, 2_000)).by).toBe("blue");
        await p.clock.advance(60_000);
        expect((await p.write(running, 2_000)).by).toBe("blue");
        fence(blue);
        for (const db of [create(), running, create()]) {
          expect((await p.write(db, 2_000)).by).toBe("green");
          await p.clock.runUntil(db.discover());
          expect((await p.write(db, 2_000)).by).toBe("green");
        }
        await p.clock.advance(60_000);
        const before = writesOn(blue);
        fence(green);
        expect((await p.write(running)).by).toBe("QUERY");
        expect(writesOn(blue)).toBe(before);
      },
    );

    test("a primary that has just been replaced does not win by its transactions", async () => {
      const { p, blue, green, create, fence } = pair({});
      fence(green);
      const db = create();
      await p.write(db);
      fence(blue);
      expect((await p.write(db)).by).toBe("green");
      blue.facts[mode] = false;
      await p.clock.runUntil(db.discover());
      expect((await p.write(db)).by).toBe("green");
    });

    test("a fresh client sends no write to an older timeline", async () => {
      const { p, blue, green, create, fence } = pair({ generation: 2 });
      blue.facts.followers = 0;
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
