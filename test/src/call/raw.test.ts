import { describe, expect, test } from "vitest";
import { changed, type Reply, rows } from "../../../adapters/connectors/scripted/mod.ts";
import type { RawRow } from "../../../mod.ts";
import { errorOf, soloStage } from "../../support/stage/mod.ts";

const RAW = { raw: true } as const;

function scene() {
  const s = soloStage({});
  s.a.answer = (text): Reply => {
    if (text.startsWith("select")) {
      return { ...rows({ n: 1, ok: true, no: null }), command: "SELECT" };
    }
    return changed(1);
  };
  return s;
}

describe("the raw option", () => {
  test("returns text arrays and the command tag, for that call only", async () => {
    const { db, clock } = scene();
    const raw = await clock.runUntil(db.query<RawRow>("select 1", [], RAW));
    expect(raw).toMatchObject({ rows: [["1", "t", null]], command: "SELECT" });
    const usual = await clock.runUntil(db.query("select 1"));
    expect(usual.rows).toEqual([{ n: 1, ok: true, no: null }]);
    expect(usual.command).toBe("SELECT");
  });

  test("applies to a batch, and to a single statement of a transaction", async () => {
    const { db, clock } = scene();
    const [first] = await clock.runUntil(db.batch(["select 1"], RAW));
    expect(first?.rows).toEqual([["1", "t", null]]);
    const both = await clock.runUntil(db.transaction(async (tx) => [
      (await tx.query<RawRow>("select 1", [], RAW)).rows,
      (await tx.query("select 1")).rows,
    ]));
    expect(both).toEqual([[["1", "t", null]], [{ n: 1, ok: true, no: null }]]);
  });

  test("changes the fingerprint that is stored with an idempotency key", async () => {
    const { db, clock, a } = scene();
    const prints: unknown[] = [];
    const { answer } = a;
    a.answer = (text, params): Reply => {
      if (text.startsWith('insert into "holdfast_token"')) prints.push(params[1]);
      return answer(text, params);
    };
    const insert = "insert into t values (1) returning id";
    await clock.runUntil(db.query(insert, [], { idempotencyKey: "a" }));
    await clock.runUntil(db.query(insert, [], { idempotencyKey: "a", ...RAW }));
    expect(prints[1]).toBe(`raw:${String(prints[0])}`);
  });

  test("must be a boolean, and is rejected as an option of transaction()", async () => {
    const s = scene();
    const given = { raw: 1 } as never;
    expect(await errorOf(s, s.db.query("select 1", [], given))).toMatchObject({ code: "OPTION" });
    expect(await errorOf(s, s.db.transaction((tx) => tx.query("select 1", [], given))))
      .toMatchObject({ code: "OPTION" });
    expect(await errorOf(s, s.db.transaction(async () => {}, RAW as never)))
      .toMatchObject({ code: "OPTION" });
  });
});
