/** Where the clients of a pool run their statements, on a primary with a replica that falls behind. */

import type pg from "pg";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const WHERE = "select pg_is_in_recovery() as replica";

describe.skipIf(missing)(`a pool over a primary and a replica ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let db: Holdfast;
  let pool: pg.Pool;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await cluster.primary.query("create table notes (id serial primary key, text text)");
    await cluster.waitCaughtUp();
    const [replica] = cluster.replicas;
    db = createHoldfast({
      endpoints: [
        { id: "a", role: "primary", connector: postgres(cluster.primary.url()) },
        { id: "b", role: "replica", connector: postgres(replica?.url() ?? "") },
      ],
      readPreference: "secondaryPreferred",
    });
    await db.discover();
    pool = new Pool(db);
  }, 120_000);
  afterAll(async () => {
    await pool?.end();
    await db?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  /** Runs `work` while the replica receives changes and replays none. */
  async function whileBehind(work: () => Promise<void>): Promise<void> {
    const [replica] = cluster.replicas;
    await replica?.query("select pg_wal_replay_pause()");
    try {
      await work();
    } finally {
      await replica?.query("select pg_wal_replay_resume()");
      await cluster.waitCaughtUp();
    }
  }

  async function isOnReplica(on: pg.Pool | pg.PoolClient): Promise<unknown> {
    return (await on.query<{ replica: boolean }>(WHERE)).rows[0]?.replica;
  }

  test("reads from the replica, also on a checked-out client", async () => {
    const fresh = new Pool(db.session());
    expect(await isOnReplica(fresh)).toBe(true);
    const client = await fresh.connect();
    expect(await isOnReplica(client)).toBe(true);
    client.on("notice", () => {});
    expect(await isOnReplica(client)).toBe(true);
    client.release();
    await fresh.end();
  });

  // Prisma 8 checks each client in this way that was idle for a second.
  test.each(["", "-- ping", ";"])("the empty query %j is no write", async (text) => {
    const session = db.session();
    const fresh = new Pool(session);
    const client = await fresh.connect();
    expect(await client.query({ text })).toMatchObject({ command: null, rowCount: null, rows: [] });
    expect([await isOnReplica(client), session["~hasWritten"]]).toEqual([true, false]);
    client.release();
    await fresh.end();
  });

  test("reads the earlier writes of any of its clients", async () => {
    await whileBehind(async () => {
      await pool.query("insert into notes (text) values ($1)", ["one"]);
      expect((await pool.query("select text from notes")).rows).toEqual([{ text: "one" }]);
      const client = await pool.connect();
      for (const text of ["begin", "insert into notes (text) values ('two')", "commit"]) {
        await client.query(text);
      }
      client.release();
      const { rows } = await pool.query("select text from notes order by id");
      expect(rows).toEqual([{ text: "one" }, { text: "two" }]);
    });
  });

  test.each([
    ["row", "insert into notes (id) values (-1)", "select from notes where id = -1", "23505"],
    ["table", "create table t ()", "select from pg_tables where tablename = 't'", "42P07"],
  ])("reads the existing %s after a write fails as a duplicate", async (_, write, read, code) => {
    const fresh = new Pool(db.session());
    await whileBehind(async () => {
      await cluster.primary.query(write);
      await expect(fresh.query(write)).rejects.toMatchObject({ code });
      expect((await fresh.query(read)).rowCount).toBe(1);
    });
    await fresh.end();
  });

  test("uses its own readPreference while sharing a session with other pools", async () => {
    const careful = new Pool(db, { readPreference: "primaryPreferred" });
    expect(await isOnReplica(careful)).toBe(false);
    await whileBehind(async () => {
      await careful.query("insert into notes (text) values ('careful')");
      expect((await pool.query("select from notes where text = 'careful'")).rowCount).toBe(1);
    });
    await careful.end();
  });

  test("reads the writes of another pool on the same holdfast client", async () => {
    const other = new Pool(db);
    await whileBehind(async () => {
      await other.query("insert into notes (text) values ('other')");
      expect((await pool.query("select from notes where text = 'other'")).rowCount).toBe(1);
    });
    await other.end();
  });

  test.each([
    ["a transaction", "begin"],
    ["a setting", "set application_name = 'mine'"],
    ["an advisory lock", "select pg_advisory_lock(1)"],
    ["pg_backend_pid()", "select pg_backend_pid()"],
  ])("pins a client to one connection to the primary after %s", async (_, text) => {
    const fresh = new Pool(db.session());
    const client = await fresh.connect();
    expect(await isOnReplica(client)).toBe(true);
    await client.query(text);
    const { rows: [first] } = await client.query("select pg_backend_pid() as id");
    const { rows: [second] } = await client.query("select pg_backend_pid() as id");
    expect(second).toEqual(first);
    expect(await isOnReplica(client)).toBe(false);
    expect((client as unknown as { readonly processID: number }).processID).toBe(first.id);
    client.release(true);
    await fresh.end();
  });

  test("emits notifications on a client after LISTEN", async () => {
    const client = await pool.connect();
    const heard = new Promise((resolve) => client.once("notification", resolve));
    await client.query("listen news");
    await pool.query("select pg_notify('news', 'hello')");
    expect(await heard).toMatchObject({ channel: "news", payload: "hello" });
    client.release();
  });

  test("emits notices on a client with its own connection", async () => {
    const client = await pool.connect();
    const heard: unknown[] = [];
    client.on("notice", ({ severity, message }) => heard.push([severity, message]));
    await client.query("do $$ begin raise notice 'careful'; end $$");
    await client.query("drop table if exists nowhere");
    expect(heard).toEqual([
      ["NOTICE", "careful"],
      ["NOTICE", 'table "nowhere" does not exist, skipping'],
    ]);
    client.release();
  });

  test("leaves no lock behind when its client ends", async () => {
    const client = await pool.connect();
    await client.query("select pg_advisory_lock(7)");
    client.release(true);
    const [free] = await cluster.primary.query("select pg_advisory_xact_lock(7), true as is");
    expect(free).toMatchObject({ is: true });
  });

  test("rolls back a transaction sent through pool.query() with max: 1, as pg does", async () => {
    const own = new Pool(db, { max: 1 });
    for (const text of ["begin", "insert into notes (text) values ('lost')", "rollback"]) {
      await own.query(text);
    }
    expect((await own.query("select from notes where text = 'lost'")).rowCount).toBe(0);
    // Nobody ends this one: the pool does.
    await own.query("begin");
    await own.query("insert into notes (text) values ('lost')");
    await own.end();
    expect((await pool.query("select from notes where text = 'lost'")).rowCount).toBe(0);
  });

  test("keeps a client's settings across checkouts, as pg does", async () => {
    const own = new Pool(db, { max: 1 });
    own.on("connect", (client) => void client.query("set application_name = 'shop'"));
    for (let i = 0; i < 3; i++) {
      const { rows } = await own.query("select current_setting('application_name') as name");
      expect(rows).toEqual([{ name: "shop" }]);
    }
    await own.end();
  });

  test("pins a client to its backend after pg_backend_pid(), for a later cancel", async () => {
    const own = new Pool(db, { max: 1 });
    const ask = async () => (await own.query("select pg_backend_pid()")).rows;
    const first = await ask();
    expect(await isOnReplica(own)).toBe(false);
    expect(await ask()).toEqual(first);
    await own.end();
  });

  test("emits an error on a client that loses its connection, and serves the next query", async () => {
    const client = await pool.connect();
    const told = new Promise((resolve) => client.once("error", resolve));
    await client.query("begin");
    const { rows: [{ id }] } = await client.query("select pg_backend_pid() as id");
    await cluster.primary.query("select pg_terminate_backend($1)", [id]);
    expect(await told).toMatchObject({ code: "57P01" });
    await expect(client.query("select 1")).rejects.toThrow("not queryable");
    client.release();
    expect((await pool.query("select 1 as one")).rows).toEqual([{ one: 1 }]);
  });
});
