/** A list of statements that a transaction's function returns is committed whole or not at all. */

import { sql as drizzleSql } from "drizzle-orm";
import { beforeAll, beforeEach, describe, expect, test } from "vitest";
import { drizzle } from "../../../../adapters/integrations/drizzle/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { type Holdfast, lazySql, sql as fragment, type Transaction } from "../../../../mod.ts";
import { startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";

describe.skipIf(whyNoCluster())(`a returned list ${whyNoCluster() ?? ""}`, () => {
  let db: Holdfast;
  beforeAll(async () => {
    const cluster = await startCluster({ replicas: 0 });
    db = connect(cluster.primary.url());
    await db.execute("create table t (id int unique)");
    return () => db.close().then(() => cluster.stop());
  });
  beforeEach(() => db.execute("delete from t"));
  const stored = async () => (await db.query("table t order by id")).rows.map(({ id }) => id);

  describe.each(Object.entries<(tx: Transaction, id: unknown) => unknown>({
    "tx.sql": (tx, id) => tx.sql`insert into t values (${id})`,
    "tx.query": (tx, id) => tx.query("insert into t values ($1)", [id]),
    "lazySql(tx)": (tx, id) => lazySql(tx)`insert into t values (${id})`,
    "lazySql(db)": (_tx, id) => lazySql(db)`insert into t values (${id})`,
    "async functions": async (tx, id) => {
      if (id === 2) await tx.sql`select 1`;
      await tx.sql`insert into t values (${id})`;
    },
  }))("of %s", (_, add) => {
    test.each(Object.entries<(list: (tx: Transaction) => unknown[]) => Promise<unknown>>({
      "a function": (list) => db.transaction(list),
      "an async function": (list) => db.transaction(async (tx) => list(tx)),
      "a list with other values": (list) => db.transaction((tx) => [false, null, list(tx)]),
      "a savepoint whose error is caught": async (list) => {
        const { outcome } = await db.transaction(async (tx) => {
          const outcome = tx.savepoint(async (inner) => list(inner));
          await outcome.catch(() => tx.sql`select 1`);
          return { outcome };
        });
        await outcome;
      },
    }))("in %s", async (_in, run) => {
      const addAll = (...ids: unknown[]) => run((tx) => ids.map((id) => add(tx, id)));
      await expect(addAll(1, undefined, 2)).rejects.toMatchObject({ code: "PARAMETER" });
      await expect(addAll(1, new Set([1]), 2)).rejects.toMatchObject({ executed: "no" });
      await expect(addAll(1, 1, 2)).rejects.toMatchObject({ sqlState: "23505" });
      expect(await stored()).toEqual([]);
      await addAll(1, 2);
      expect(await stored()).toEqual([1, 2]);
    });
  });

  test("resolves to the results, and that of an async function to itself", async () => {
    const list = (tx: Transaction) => [tx.sql`select 1 as n`, lazySql(tx)`select 2 as n`, 3];
    const results = [{ rows: [{ n: 1 }] }, [{ n: 2 }], 3];
    expect(await db.transaction(list)).toMatchObject(results);
    const promises = await db.transaction(async (tx) => list(tx));
    expect(promises[0]).toBeInstanceOf(Promise);
    expect(await Promise.all(promises as Promise<unknown>[])).toMatchObject(results);
  });

  test("data stays as it is, and an ORM's query in it does not run", async () => {
    const data: unknown[] = [drizzle(db).execute(drizzleSql`insert into t values (1)`)];
    data.push(data);
    expect(await db.transaction(async () => data)).toBe(data);
    expect(await stored()).toEqual([]);
  });

  test("a statement that awaiting would not run rolls the others back", async () => {
    const text = "insert into t values (2)";
    for (const unsent of [fragment.raw(text), drizzleSql.raw(text), { text, params: [] }]) {
      await expect(db.transaction((tx) => [tx.sql`insert into t values (1)`, unsent]))
        .rejects.toMatchObject({ code: "USAGE", executed: "no" });
      expect(await db.transaction(async () => [unsent])).toEqual([unsent]);
    }
    await expect(db.batch([drizzleSql.raw(text) as never])).rejects.toThrow("another library");
    expect(await stored()).toEqual([]);
  });

  test("a single lazy statement of the client belongs to the transaction too", async () => {
    const add = () => lazySql(db)`insert into t values (1)`;
    await expect(db.transaction(add, { readOnly: true })).rejects.toMatchObject({
      sqlState: "25006",
    });
  });

  test("a lazy statement runs once in each attempt, unless it has run alone", async () => {
    const sql = lazySql(db);
    const early = sql`insert into t values (1)`, kept = sql`insert into t values (2)`;
    await early;
    const conflicts = [sql`do $$ begin raise serialization_failure; end $$`];
    await db.transaction(() => [early, kept, kept, conflicts.pop()], { attempts: 2 });
    expect((await kept).count).toBe(1);
    expect(await stored()).toEqual([1, 2]);
  });

  test("a repeated idempotency key gives the rows their count", async () => {
    await db.tokens.prepare();
    for (let run = 0; run < 2; run++) {
      const [added] = await db.transaction((tx) => [lazySql(tx)`insert into t values (1), (2)`], {
        idempotencyKey: "k",
      });
      expect([added, added?.count]).toEqual([[], 2]);
    }
  });
});
