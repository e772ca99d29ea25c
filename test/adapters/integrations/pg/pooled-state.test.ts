/** Behind a transaction pooler, state that a transaction removes itself runs as with `pg`. */

import pg from "pg";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { Client } from "../../../../adapters/integrations/pg/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { startPooler, whyNoPooler } from "../../../support/cluster/pooler.ts";
import { ground, valueOf } from "./ground.ts";

const the = ground("create table written (n int)");
const clients: pg.Client[] = [];
afterEach(() => Promise.all(clients.splice(0).map((client) => client.end())));

const LOOK = `select concat_ws(' ', current_setting('role'), current_setting('search_path'),
  nullif(current_setting('app.tenant', true), ''), current_setting('lock_timeout'), to_regclass('work'),
  (select count(*) from pg_cursors where is_holdable), (select count(*) from public.written))`;
const CLEAN = 'none "$user", public 0 0 0';
const LOCK = "select pg_advisory_lock(7)";
const UNLOCK = "select pg_advisory_unlock(7)";
const TENANT = "set app.tenant = 'a'";
const TEMP = "create temp table work (n int)";

async function behindPooler(mode: "transaction" | "session" = "transaction") {
  const pooler = await startPooler(the.cluster, { mode, size: 5 });
  const warned = vi.spyOn(console, "warn").mockImplementation(() => {});
  const bare = new pg.Client(pooler.url());
  await bare.connect();
  onTestFinished(async () => {
    warned.mockRestore();
    await bare.end();
    await pooler[Symbol.asyncDispose]();
  });
  const endpoints = [{ id: "a", connector: postgres(pooler.url()) }];
  const db = the.holdfast({ endpoints, warnings: true });
  const client = new Client(db).on("error", () => {});
  await client.connect();
  clients.push(client);
  return { db, bare, warned, client };
}

async function outcomes(client: pg.ClientBase, texts: readonly string[]): Promise<unknown[]> {
  const all = [];
  for (const text of texts) {
    const outcome = client.query(text.replace("$user", the.cluster.user)).then(
      (results) => [results].flat().map(({ command, rows }) => [command, rows]),
      (error: pg.DatabaseError) => error.code,
    );
    all.push(await outcome);
  }
  return all;
}

describe.skipIf(whyNoPooler())("session state of holdfast/pg behind PgBouncer", () => {
  test.each([
    [LOCK, "begin", "commit", UNLOCK, "select pg_try_advisory_lock(7)", UNLOCK],
    ["begin", LOCK, "commit", "select pg_advisory_unlock_all()"],
    ["begin", TEMP, "insert into work values (1)", "table work", "drop table work", "commit"],
    ["begin", TEMP, "drop table pg_temp.work", "commit"],
    [`begin; ${TEMP}`, "discard temp; commit"],
    ["begin", "declare c cursor with hold for select 1", "fetch c", "close c", "commit"],
    ["begin", "prepare p as select 1", "execute p", "deallocate p", "commit"],
    ["begin", "set lock_timeout = 5", "show lock_timeout", "set lock_timeout to default", "end"],
    ["begin", "set search_path = a", TENANT, "show search_path", "reset all", "commit"],
    ["begin", "set role $user", "show role", "reset role", "commit"],
    ["begin", TENANT, TEMP, "rollback", "begin", "select 1", "commit"],
    ["begin", TENANT, "select 1 / 0", "commit"],
    ["begin", TEMP, "drop table work", "savepoint a", "select 1 / 0", "rollback to a", "commit"],
  ].map((texts) => [texts]))("runs without a warning: %j", async (texts) => {
    const { client, bare, warned } = await behindPooler();
    expect(await outcomes(client, texts)).toEqual(await outcomes(the.other, texts));
    expect(await valueOf(bare, LOOK)).toBe(CLEAN);
    expect(warned).not.toHaveBeenCalled();
  });

  test.each([
    ["set role $user", "reset all", "commit"],
    ["set role $user", "set local role none", "commit and chain"],
    ["set search_path = a", "select 1; commit"],
    ["select set_config('app.tenant', 'a', false), 1", "end"],
    [TENANT, "savepoint a", "reset app.tenant", "rollback to a", "commit"],
    [TENANT, "savepoint a", "select 1 / 0", "reset all", "rollback to a; commit"],
    [TENANT, "commit; begin"],
    [TENANT, "prepare transaction 'a'"],
    [TEMP, "commit"],
    [TEMP, "drop table if exists public.work", "commit"],
    ["declare c cursor with hold for select 1", "commit"],
  ].map((texts) => [texts]))("refuses the commit, and rolls back: %j", async (texts) => {
    const { client, bare } = await behindPooler();
    const all = await outcomes(client, ["begin", "insert into written values (1)", ...texts]);
    expect(all.indexOf("USAGE")).toBe(all.length - 1);
    expect([await valueOf(bare, LOOK), await valueOf(client, LOOK)]).toEqual([CLEAN, CLEAN]);
    expect(await outcomes(client, ["begin", "select 1", "commit"])).not.toContain("USAGE");
  });

  test.each([
    [TEMP],
    [`${LOCK}; ${TENANT}; select 1`],
    [`begin; ${TENANT}; commit; begin`],
    ["begin", "listen news"],
    ["begin", "select set_config('app.tenant', 'a', false), pg_advisory_lock(8)"],
    ["begin", "select set_config('ro' || 'le', '$user', false)"],
  ].map((texts) => [texts]))("refuses at once: %j", async (texts) => {
    const { client, bare } = await behindPooler();
    expect((await outcomes(client, texts)).at(-1)).toBe("USAGE");
    await client.query("commit");
    expect(await valueOf(bare, LOOK)).toBe(CLEAN);
  });

  test("a client that ends in its transaction leaves nothing", async () => {
    const { client, bare } = await behindPooler();
    await outcomes(client, ["begin", TENANT, TEMP]);
    await client.end();
    expect(await valueOf(bare, LOOK)).toBe(CLEAN);
  });

  test("the test for a pooler and the end of a client keep another client's lock", async () => {
    const { client, bare } = await behindPooler();
    await bare.query(LOCK);
    await outcomes(client, ["select pg_advisory_lock(9)", "select pg_advisory_unlock(9)"]);
    await client.end();
    expect(await valueOf(the.other, "select pg_try_advisory_xact_lock(7)")).toBe(false);
  });

  test("holdfast's own methods still refuse", async () => {
    const { client, db } = await behindPooler();
    await outcomes(client, [LOCK, UNLOCK]);
    for (const text of [LOCK, TEMP]) {
      await expect(db.transaction((tx) => tx.query(text))).rejects.toMatchObject({ code: "USAGE" });
    }
  });

  test("in session mode state stays, without a warning", async () => {
    const { client, warned } = await behindPooler("session");
    expect(await outcomes(client, ["begin", TENANT, "commit", LOCK, UNLOCK])).not.toContain(
      "USAGE",
    );
    expect(await valueOf(client, "show app.tenant")).toBe("a");
    expect(warned).not.toHaveBeenCalled();
  });
});
