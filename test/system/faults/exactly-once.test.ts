import { createHoldfast, type Holdfast, type Result } from "../../../mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import {
  type Cluster,
  startCluster,
  startProxy,
  type TcpProxy,
  until,
  whyNoCluster,
} from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const ONCE = { exactlyOnce: true } as const;
const ADD = "update counters set n = n + $1 where id = $2";

describe.skipIf(missing)(`an exactly-once write ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let proxy: TcpProxy;
  let db: Holdfast;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query("create table counters (id int primary key, n int not null)");
    await cluster.primary.query("create table notes (id serial primary key, body text unique)");
  });
  beforeEach(async () => {
    await cluster.primary.query("truncate counters, notes");
    await cluster.primary.query("insert into counters values (1, 0)");
    proxy = await startProxy(cluster.primary.port);
    db = createHoldfast({
      endpoints: [{ id: "a", connector: postgres({ url: proxy.via(cluster.primary.url()) }) }],
      circuit: { consecutiveFailures: 1_000, minimumCalls: 1_000_000 },
    });
    await db.tokens.prepare();
  });
  afterEach(async () => {
    await db?.close();
    await proxy?.close();
  });
  afterAll(() => cluster?.stop());

  async function counter(): Promise<number> {
    const [row] = await cluster.primary.query("select n from counters where id = 1");
    return Number(row?.["n"]);
  }

  /** Does it again and again, each time with the line cut a little later in what comes back. */
  async function cutEverywhere(work: (turn: number) => Promise<unknown>): Promise<number> {
    let turns = 0;
    for (let afterBytes = 0; afterBytes < 320; afterBytes += 5) {
      await proxy.behave({ kind: "cut", afterBytes }, "existing");
      await work(++turns);
      await proxy.behave({ kind: "pass" });
    }
    return turns;
  }

  const forms: Record<string, string> = {
    "in one statement": ADD,
    "in a transaction of its own": `with x as (${ADD} returning id) select id from x`,
    "with rows of its own": `${ADD} returning n`,
  };
  test.each(Object.entries(forms))(
    "a write %s commits once, wherever its response is truncated",
    async (_, text) => {
      const results: Result[] = [];
      const turns = await cutEverywhere(async () => {
        results.push(await db.query(text, [1, 1], { ...ONCE, intent: "write" }));
      });
      expect(await counter()).toBe(turns);
      for (const result of results) {
        expect(result.kind === "command" ? result.rowsAffected : result.rows.length).toBe(1);
      }
      expect(results.filter((result) => result.recovered).length).toBeGreaterThan(0);
    },
  );

  test("a transaction commits once, wherever its connection breaks", async () => {
    const values: number[] = [];
    const turns = await cutEverywhere(async (turn) => {
      values.push(
        await db.transaction(async (tx) => {
          await tx.query(ADD, [1, 1]);
          return turn;
        }, ONCE),
      );
    });
    expect(await counter()).toBe(turns);
    expect(values).toEqual(Array.from({ length: turns }, (_, at) => at + 1));
  });

  test("a batch commits once, wherever its connection breaks", async () => {
    const turns = await cutEverywhere(async () => {
      const results = await db.batch(
        [{ text: ADD, params: [1, 1] }, "select n from counters"],
        ONCE,
      );
      expect(results).toHaveLength(2);
    });
    expect(await counter()).toBe(turns);
  });

  test("without exactlyOnce, the same faults cause AMBIGUOUS_WRITE", async () => {
    const errors: unknown[] = [];
    await cutEverywhere(() => db.query(ADD, [1, 1]).catch((error: unknown) => errors.push(error)));
    expect(errors.length).toBeGreaterThan(0);
    expect(errors.map((error) => (error as { code: string }).code)).toContain("AMBIGUOUS_WRITE");
  });

  test("a write that still runs when its connection breaks is applied only once", async () => {
    await db.query(ADD, [0, 1], ONCE);
    // Holds the row, so that the write gets there and stays there.
    await using holder = createHoldfast({
      endpoints: [{ id: "a", connector: postgres({ url: cluster.primary.url() }) }],
    });
    let written: Promise<Result> | undefined;
    await holder.transaction(async (tx) => {
      await tx.query("select * from counters for update");
      written = db.query(ADD, [1, 1], ONCE);
      const isWaiting = async (count: number): Promise<boolean> => {
        const [row] = await cluster.primary.query(
          "select count(*)::int as n from pg_locks where not granted",
        );
        return Number(row?.["n"]) >= count;
      };
      await until(() => isWaiting(1), { what: "the write waits for the row" });
      await proxy.resetOpen();
      await until(() => isWaiting(2), { what: "the second one waits as well" });
    });
    expect((await written)?.rowsAffected).toBe(1);
    expect(await counter()).toBe(1);
  });

  describe("an idempotency key", () => {
    test("a second call returns the first call's result and does not write again", async () => {
      const idempotencyKey = "order:7";
      const first = await db.query(ADD, [5, 1], { idempotencyKey });
      const second = await db.query(ADD, [5, 1], { idempotencyKey });
      expect(first).toMatchObject({ kind: "command", rowsAffected: 1 });
      expect(first.recovered).toBeUndefined();
      expect(second).toMatchObject({ kind: "command", rowsAffected: 1, recovered: true });
      expect(await counter()).toBe(5);
    });

    test("a second call returns the same rows, value types and fields", async () => {
      const text =
        "insert into notes (body) values ($1) returning id, body, 12345678901234567890 as big, " +
        "timestamptz '2026-11-25 10:00:00.123Z' as at, null::int as nothing, '\\x00ff'::bytea as bytes";
      const call = () => db.query(text, ["once"], { idempotencyKey: "rows" });
      const [first, second] = [await call(), await call()];
      expect(second.rows).toStrictEqual(first.rows);
      expect(second.fields).toEqual(first.fields);
      expect(second.recovered).toBe(true);
    });

    test("a repeated insert is recovered even if it violates its own unique constraint", async () => {
      const call = () =>
        db.query("insert into notes (body) values ($1)", ["one"], { idempotencyKey: "note" });
      await call();
      expect(await call()).toMatchObject({ rowsAffected: 1, recovered: true });
      await expect(db.query("insert into notes (body) values ('one')", [], ONCE)).rejects
        .toMatchObject({ code: "QUERY", sqlState: "23505", table: "notes" });
    });

    test("concurrent transactions with one key commit once and return the same value", async () => {
      const calls = Array.from({ length: 20 }, () =>
        db.transaction(async (tx) => {
          const { rows } = await tx.query<{ n: number }>(`${ADD} returning n`, [1, 1]);
          return { n: rows[0]?.n, at: new Date(0) };
        }, { idempotencyKey: "race" }));
      const values = await Promise.all(calls);
      expect(values).toEqual(values.map(() => ({ n: 1, at: new Date(0) })));
      expect(await counter()).toBe(1);
    });

    test("reusing a key for another statement or other parameters is KEY_REUSED", async () => {
      await db.query(ADD, [5, 1], { idempotencyKey: "mine" });
      const others = [
        () => db.query(ADD, [6, 1], { idempotencyKey: "mine" }),
        () => db.query(`${ADD} returning n`, [5, 1], { idempotencyKey: "mine" }),
        () => db.transaction(() => Promise.resolve(1), { idempotencyKey: "mine" }),
        () => db.batch([ADD.replace("$1", "1").replace("$2", "1")], { idempotencyKey: "mine" }),
        // The very same statement, but in a batch, whose outcome is a list.
        () => db.batch([{ text: ADD, params: [5, 1] }], { idempotencyKey: "mine" }),
      ];
      for (const other of others) {
        await expect(other()).rejects.toMatchObject({ code: "KEY_REUSED", token: "mine" });
      }
      expect(await counter()).toBe(5);
    });

    test("a transaction whose return value cannot be stored is not committed", async () => {
      const work = db.transaction(async (tx) => {
        await tx.query(ADD, [1, 1]);
        return new Map();
      }, { idempotencyKey: "map" });
      await expect(work).rejects.toMatchObject({ code: "USAGE", executed: "no" });
      expect(await counter()).toBe(0);
    });
  });

  test("tokens.outcome() finds a committed token, and tokens.prune() deletes old tokens", async () => {
    await db.query(ADD, [1, 1], { idempotencyKey: "told" });
    expect(await db.tokens.outcome("told")).toBe("committed");
    expect(await db.tokens.outcome("untold")).toBe("absent");
    expect(await db.tokens.prune({ olderThanMs: 3_600_000 })).toBe(0);
    await cluster.primary.query("update holdfast_token set at = now() - interval '2 hours'");
    expect(await db.tokens.prune({ olderThanMs: 3_600_000 })).toBeGreaterThan(0);
    expect(await db.tokens.outcome("told")).toBe("absent");
  });

  test("a missing token table is reported with advice", async () => {
    await using other = createHoldfast({
      endpoints: [{ id: "a", connector: postgres({ url: cluster.primary.url() }) }],
      tokens: { table: "elsewhere" },
    });
    const message = /no table "elsewhere" for tokens: make it once with db\.tokens\.prepare\(\)/;
    await expect(other.query(ADD, [1, 1], ONCE)).rejects.toThrow(message);
    await expect(other.transaction((tx) => tx.query(ADD, [1, 1]), ONCE)).rejects.toThrow(message);
    expect(await counter()).toBe(0);
  });

  test("an error's position refers to the caller's SQL, not the rewritten statement", async () => {
    const text = "update counters set nobody = 1";
    const plain = await db.query(text).catch((error: unknown) => error);
    const error = await db.query(text, [], ONCE).catch((error: unknown) => error);
    expect(error).toMatchObject({
      code: "QUERY",
      sqlState: "42703",
      position: (plain as { position: number }).position,
    });
  });

  test("an insert into a table with a rule falls back to a transaction", async () => {
    await cluster.primary.query("create table ruled (n int)");
    await cluster.primary.query(
      "create rule also as on insert to ruled do also insert into notes (body) values ('ruled')",
    );
    const result = await db.query("insert into ruled values (1)", [], ONCE);
    expect(result).toMatchObject({ kind: "command", rowsAffected: 1 });
    const rows = await cluster.primary.query("select body from notes");
    expect(rows).toEqual([{ body: "ruled" }]);
  });
});
