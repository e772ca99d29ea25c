/** Statements that leave session state and have another effect too: they run, and the state ends with the call. */

import { beforeEach, describe, expect, test } from "vitest";
import type { Holdfast } from "../../../mod.ts";
import { whyNoCluster } from "../../support/cluster/mod.ts";
import { oneServer } from "./one-server.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const WRITE = "insert into temp values (1)";
const LEFT = `select (select count(*)::int from pg_locks where locktype = 'advisory') as locks,
  (select count(*)::int from pg_listening_channels()) as channels,
  (select count(*)::int from pg_prepared_statements where from_sql) as prepared,
  (select count(*)::int from pg_cursors where is_holdable) as cursors,
  to_regclass('pg_temp.stage') is not null as tables`;
const NOTHING = { locks: 0, channels: 0, prepared: 0, cursors: 0, tables: false };
/** A session that has many temporary tables takes long to end, and keeps its locks until then. */
const SLOW_END =
  "do $$ begin for i in 1..200 loop execute format('create temp table t%s (a text)', i); end loop; end $$";

describe.skipIf(missing)(`session state on a pooled connection ${missing ?? ""}`, () => {
  const { sql, holdfast } = oneServer("create table temp (n int)");
  beforeEach(() => sql("truncate temp"));
  const left = async (db: Holdfast) => (await db.query(LEFT)).rows[0];

  test.each([
    "listen news",
    "prepare own as select 1",
    "create temp table stage (a int)",
    "declare held cursor with hold for select 1",
  ])("%s does not outlive a script, batch or transaction that also writes", async (text) => {
    const db = holdfast();
    for (const texts of [[text, WRITE], [WRITE, text]]) {
      await db.query(texts.join("; "));
      expect(await left(db)).toEqual(NOTHING);
      await db.batch(texts);
      expect(await left(db)).toEqual(NOTHING);
      await db.transaction(async (tx) => {
        for (const one of texts) await tx.query(one);
      });
      expect(await left(db)).toEqual(NOTHING);
    }
    expect(await sql("select * from temp")).toHaveLength(6);
  });

  test("a transaction with only LISTEN is rejected", async () => {
    const listening = holdfast().transaction((tx) => tx.query("listen news"));
    await expect(listening).rejects.toMatchObject({ code: "USAGE", executed: "no" });
  });

  test("an advisory lock taken by a failed statement in a transaction is released", async () => {
    const db = holdfast();
    const failing = "select pg_advisory_lock(n), 1 / (n - 1) from generate_series(1, 1) n";
    await expect(db.transaction((tx) => tx.query(failing))).rejects.toThrow("division by zero");
    expect(await left(db)).toEqual(NOTHING);
  });

  test("a transaction's advisory lock is released before the transaction returns", async () => {
    const db = holdfast();
    await db.transaction((tx) => [tx.query(WRITE), tx.query("select pg_advisory_lock(1)")]);
    expect(await left(db)).toEqual(NOTHING);
  });

  test("a batch's advisory lock is released before the batch returns", async () => {
    const db = holdfast();
    await db.batch(["select pg_advisory_lock(1)", SLOW_END]);
    expect(await left(db)).toEqual(NOTHING);
  });

  test("a query's advisory lock is released before the query returns", async () => {
    const db = holdfast();
    await db.query(`select pg_advisory_lock(1); ${SLOW_END}`);
    expect(await left(db)).toEqual(NOTHING);
  });
});
