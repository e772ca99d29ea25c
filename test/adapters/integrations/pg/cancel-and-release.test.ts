/** Clients of `holdfast/pg` that are cancelled, destroyed, or released before their statements have ended. */

import type { EventEmitter } from "node:events";
import type pg from "pg";
import { describe, expect, test } from "vitest";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { FROM_REPLICA, ground, valueOf } from "./ground.ts";

describe.skipIf(whyNoCluster() !== undefined)("cancelling statements and releasing clients", () => {
  const at = ground("create table note (id int)");
  const sleepers = (count: number) =>
    until(async () => {
      const text = "select count(*)::int from pg_stat_activity where wait_event = 'PgSleep'";
      return await valueOf(at.other, text) === count;
    }, { what: `${count} statements that sleep` });
  const notes = (id: number) =>
    valueOf(at.other, "select count(*)::int from note where id = $1", [id]);

  test.each([
    [[], "select pg_sleep(600)"],
    [[], "insert into note select 1 from pg_sleep(600)"],
    [["begin"], "select pg_sleep(600)"],
  ])("a destroyed client's statement is cancelled: %j, %s", async (before, text) => {
    const db = at.holdfast({ pool: { max: 1 } });
    const pool = new Pool(db);
    const client = await pool.connect();
    for (const one of before) await client.query(one);
    const running = client.query(text).catch(({ message }) => message);
    await sleepers(1);
    client.release(true);
    expect(await running).toBe("Connection terminated");
    await sleepers(0);
    expect(await valueOf(pool, "select 1")).toBe(1);
    expect(db.stats().endpoints[0]?.circuit).toBe("closed");
  });

  test.each(["insert into note values (2)", "insert into note values (2); select 1"])(
    "a destroyed client's queued statement is never sent: %s",
    async (text) => {
      const pool = at.pool({}, { pool: { max: 1 } });
      const [holder, client] = [await pool.connect(), await pool.connect()];
      await holder.query("begin");
      const waiting = client.query(text).catch(({ message }) => message);
      await holder.query("select 1");
      client.release(true);
      expect(await waiting).toBe("Connection terminated");
      await holder.query("commit");
      holder.release();
      await pool.query("insert into note values (3)");
      expect(await notes(2)).toBe(0);
    },
  );

  test.each(["begin", "begin; set app.a = 1"])(
    "a client released during its COMMIT still commits and frees its connection: %s",
    async (begin) => {
      await at.other.query("delete from note");
      const pool = at.pool({ idleTimeoutMillis: 0 }, { pool: { max: 1 } });
      const [first, second] = [await pool.connect(), await pool.connect()];
      await first.query(begin);
      void first.query("insert into note values (4)");
      void first.query("commit");
      first.release();
      expect(await valueOf(second, "select count(*)::int from note where id = 4")).toBe(1);
    },
  );

  test("a statement queued behind a BEGIN that got no connection does not run", async () => {
    const pool = at.pool({}, { pool: { max: 1, acquireTimeoutMs: 50 } });
    const [holder, client] = [await pool.connect(), await pool.connect()];
    await holder.query("begin");
    const begun = client.query("begin").catch(() => holder.query("commit").then(() => "failed"));
    await expect(client.query("insert into note values (5)")).rejects.toThrow(/connection/i);
    expect(await begun).toBe("failed");
    expect(await notes(5)).toBe(0);
  });

  test("processID is each client's backend PID, even before its first statement", async () => {
    const pool = at.pool();
    const clients = await Promise.all([pool.connect(), pool.connect(), pool.connect()]);
    const ids = clients.map((client) => Reflect.get(client, "processID"));
    const asked = await Promise.all(clients.map((one) => valueOf(one, "select pg_backend_pid()")));
    expect(ids).toEqual(asked);
  });

  test.each(["promise", "callback"])(
    "processID is known at a checkout by %s, after the client's connection was closed in the pool",
    async (form) => {
      const db = at.holdfast();
      const pool = new Pool(db);
      await pool.query("select 1");
      await at.other.query(
        `select pg_terminate_backend(pid, 5000) from pg_stat_activity
          where usename = current_user and pid <> pg_backend_pid()`,
      );
      await until(() => db.stats().endpoints[0]?.pool.idle === 0, { what: "the close" });
      const client = form === "promise"
        ? await pool.connect()
        : await new Promise<pg.PoolClient>((resolve) => pool.connect((_, one) => resolve(one!)));
      const id = Reflect.get(client, "processID");
      expect(id).toBe(await valueOf(client, "select pg_backend_pid()"));
      client.release(true);
    },
  );

  test.each(["client", "pool"])(
    "the %s emits the server's error when an idle session is terminated",
    async (who) => {
      const [expected, outcome] = await at.both(async (pool) => {
        const client = await pool.connect();
        await client.query("listen news");
        const id = await valueOf(client, "select pg_backend_pid()");
        if (who === "pool") client.release();
        const heard: unknown[] = [];
        const ended = new Promise((resolve) => client.once("end", () => resolve(undefined)));
        const hearer: EventEmitter = who === "pool" ? pool : client;
        hearer.on("error", (error: pg.DatabaseError) => {
          heard.push([error.code, error.severity, error.message]);
        });
        await at.other.query("select pg_terminate_backend($1)", [id]);
        await ended;
        if (who === "client") {
          pool.on("error", () => heard.push("the pool's error"));
          client.release();
          await pool.query("select 1");
        }
        return heard;
      });
      expect(outcome).toEqual(expected);
      expect(JSON.stringify(outcome)).toContain("57P01");
    },
  );

  test("each client has a processID, although their reads shared connections", async () => {
    const pool = at.pool();
    const clients: pg.PoolClient[] = [];
    for (let count = 0; count < 4; count++) {
      clients.push(await pool.connect());
      await clients.at(-1)?.query("select 1");
    }
    const ids = clients.map((client) => Reflect.get(client, "processID"));
    const asked = await Promise.all(clients.map((one) => valueOf(one, "select pg_backend_pid()")));
    for (const client of clients) client.release(true);
    expect(ids).toEqual(asked);
  });

  test("processID is known while the query of a connect listener runs", async () => {
    const pool = at.pool({}, FROM_REPLICA).on("connect", (one) => void one.query("set app.a = 1"));
    const client = await pool.connect();
    expect(Reflect.get(client, "processID")).toBe(await valueOf(client, "select pg_backend_pid()"));
  });

  test.each([
    ["before", {}],
    ["before", FROM_REPLICA],
    ["during", {}],
  ])("a processID read %s a statement can be used to cancel it, with %j", async (when, options) => {
    const db = at.holdfast(options), pool = new Pool(db);
    await pool.query("select 1");
    // A replica may have answered that, and `processID` needs an idle connection to the primary.
    await db.query("select 1", [], { readPreference: "primary" });
    const client = await pool.connect();
    const early = when === "before" ? Reflect.get(client, "processID") : undefined;
    expect(early).not.toBeNull();
    const running = client.query("select pg_sleep(600)").catch(({ code }) => code);
    await sleepers(1);
    const id = early ?? Reflect.get(client, "processID");
    await at.other.query("select pg_cancel_backend($1)", [id]);
    expect(await running).toBe("57014");
    expect(await valueOf(client, "select pg_backend_pid()")).toBe(id);
  });
});
