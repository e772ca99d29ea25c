/**
 * Writes with tokens on MySQL: MySQL behind PlanetScale's API.
 */

import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { createHoldfast } from "../../../../src/entries/create-holdfast.ts";
import type { Holdfast } from "../../../../src/holdfast.ts";
import type { Result } from "../../../../src/model/result.ts";
import { planetscaleGround } from "./ground.ts";
import { whyNoMysql } from "./mysql.ts";

const missing = whyNoMysql();
if (missing) console.error(missing);

const ONCE = { exactlyOnce: true } as const;
const ADD = "update counters set n = n + ? where id = ?";

describe.skipIf(missing)(`a write with a token is committed once ${missing ?? ""}`, () => {
  const ground = planetscaleGround([
    "create table counters (id int primary key, n int not null)",
    "create table notes (id bigint auto_increment primary key, body varchar(50) unique, at datetime(3))",
  ]);
  let db: Holdfast;
  beforeEach(async () => {
    await ground.pair.primary.query("delete from app.notes");
    await ground.pair.primary.query("replace into app.counters values (1, 0)");
    db = createHoldfast({
      endpoints: [{ id: "main", role: "primary", connector: planetscale(ground.double.url()) }],
      probe: { intervalMs: 3_600_000 },
      circuit: { consecutiveFailures: 1_000, minimumCalls: 1_000_000 },
      alerts: false,
    });
    await db.tokens.prepare();
  });
  afterEach(async () => {
    ground.double.heal();
    await db?.close();
  });

  async function counter(): Promise<number> {
    const [row] = await ground.pair.primary.query("select n from app.counters where id = 1");
    return Number(row?.["n"]);
  }

  /** Each message in turn: it is done, and its answer is lost. */
  const messages = [
    /^(start transaction|begin)/i,
    /^insert into `holdfast_token`/,
    /^update counters/,
    /^commit/i,
  ];

  test.each(messages)("a write is applied once when the response to %s is lost", async (on) => {
    ground.double.fault({ kind: "drop", afterBytes: 0, on, times: 1 });
    const results: Result[] = [];
    for (let n = 0; n < 3; n++) results.push(await db.query(ADD, [1, 1], ONCE));
    expect(results.map(({ rowsAffected }) => rowsAffected)).toEqual([1, 1, 1]);
    expect(await counter()).toBe(3);
    expect(results.some(({ recovered }) => recovered)).toBe(String(on) === "/^commit/i");
  });

  test.each(messages)(
    "a transaction is applied once when the response to %s is lost",
    async (on) => {
      ground.double.fault({ kind: "drop", afterBytes: 0, on, times: 1 });
      const value = await db.transaction(async (tx) => {
        await tx.query(ADD, [1, 1]);
        return "mine";
      }, ONCE);
      expect(value).toBe("mine");
      expect(await counter()).toBe(1);
    },
  );

  test("a repeated idempotency key returns the first result, with its generated id", async () => {
    const call = () =>
      db.query("insert into notes (body, at) values (?, ?)", ["x", "2026-11-25 10:00:00.5"], {
        idempotencyKey: "note:x",
      });
    const [first, second] = [await call(), await call()];
    expect(second).toMatchObject({ rowsAffected: 1, recovered: true });
    expect(second.lastInsertId).toEqual(first.lastInsertId);
    expect(await ground.pair.primary.query("select count(*) as n from app.notes")).toEqual([{
      n: 1,
    }]);
    const other = db.query("insert into notes (body, at) values (?, ?)", ["y", null], {
      idempotencyKey: "note:x",
    });
    await expect(other).rejects.toMatchObject({ code: "KEY_REUSED" });
  });

  test("idempotency keys are case-sensitive, and a key with a space is rejected", async () => {
    await db.query(ADD, [1, 1], { idempotencyKey: "Key" });
    await db.query(ADD, [1, 1], { idempotencyKey: "key" });
    expect(await counter()).toBe(2);
    const spaced = db.query(ADD, [1, 1], { idempotencyKey: "key " });
    await expect(spaced).rejects.toMatchObject({ code: "OPTION" });
  });

  test("eight concurrent transactions with one key commit once and return the same value", async () => {
    const values = await Promise.all(Array.from({ length: 8 }, () =>
      db.transaction(async (tx) => {
        await tx.query(ADD, [1, 1]);
        return (await tx.query("select n from counters where id = 1")).rows[0];
      }, { idempotencyKey: "race" })));
    expect(values).toEqual(values.map(() => ({ n: 1 })));
    expect(await counter()).toBe(1);
  });

  test("a transaction is replayed to its repeat, and refused with another first statement", async () => {
    const call = (text: string, request = "body") =>
      db.transaction(async (tx) => (await tx.query(text, [1, 1])).rowsAffected, {
        idempotencyKey: "message",
        request,
      });
    expect([await call(ADD), await call(`${ADD} # traced`)]).toEqual([1, 1]);
    await expect(call(ADD.replace("+", "-"))).rejects.toMatchObject({ code: "KEY_REUSED" });
    await expect(call(ADD, "other")).rejects.toMatchObject({ code: "KEY_REUSED" });
    expect(await counter()).toBe(1);
  });

  test("a transaction whose own commit got no answer is no replay", async () => {
    ground.double.fault({ kind: "drop", afterBytes: 0, on: /^commit/i, times: 1 });
    const steps: string[] = [];
    await db.transaction(async (tx) => {
      steps.push("run");
      await tx.query(ADD, [1, 1]);
    }, { idempotencyKey: "lost", onReplay: () => steps.push("replay") });
    expect([steps, await counter()]).toEqual([["run"], 1]);
  });

  test("a batch returns the classes of cast, also in a replay", async () => {
    class Cell {
      readonly parts: readonly unknown[];
      constructor(...parts: unknown[]) {
        this.parts = parts;
      }
    }
    const connector = planetscale({
      url: ground.double.url(),
      cast: (field, value) => new Cell(field.type, field.charset, value),
    });
    await using casting = createHoldfast({ endpoints: [{ id: "main", connector }] });
    const select = "select 1.50 as price, 'é' as word, x'00ff' as bytes, null as nothing";
    const { rows } = await casting.query(select);
    for (const recovered of [undefined, true]) {
      const [, result] = await casting.batch([{ text: ADD, params: [1, 1] }, select], {
        idempotencyKey: "cast",
      });
      expect([result?.rows, result?.recovered]).toStrictEqual([rows, recovered]);
    }
    expect(rows[0]?.["price"]).toBeInstanceOf(Cell);
    expect(await counter()).toBe(1);
  });

  test("db.tokens reports a token as committed, and as absent after pruning", async () => {
    await db.query(ADD, [1, 1], { idempotencyKey: "told" });
    expect(await db.tokens.outcome("told")).toBe("committed");
    expect(await db.tokens.outcome("untold")).toBe("absent");
    expect(await db.tokens.prune({ olderThanMs: 3_600_000 })).toBe(0);
    await ground.pair.primary.query("update app.holdfast_token set at = now() - interval 2 hour");
    expect(await db.tokens.prune({ olderThanMs: 3_600_000 })).toBeGreaterThan(0);
    expect(await db.tokens.outcome("told")).toBe("absent");
  });

  const committing = ["create table never (n int)", "truncate notes", "lock tables notes write"];
  test.each(committing)(
    "a statement that commits implicitly is rejected with a token: %s",
    async (text) => {
      await db.query("insert into notes (body) values ('stays')");
      const calls = [
        () => db.query(text, [], { idempotencyKey: "ddl", intent: "write" }),
        () => db.batch([{ text: ADD, params: [1, 1] }, text], { idempotencyKey: "ddl" }),
        () => db.transaction((tx) => tx.query(text), { idempotencyKey: "ddl" }),
      ];
      for (const call of calls) await expect(call()).rejects.toMatchObject({ code: "USAGE" });
      expect(await db.tokens.outcome("ddl")).toBe("absent");
      expect(await counter()).toBe(0);
    },
  );

  test("a transaction with a token can create a temporary table", async () => {
    await db.transaction(async (tx) => {
      await tx.query("create temporary table scratch (n int)");
      await tx.query(ADD, [1, 1]);
      await tx.query("drop temporary table scratch");
    }, ONCE);
    expect(await counter()).toBe(1);
  });
});
