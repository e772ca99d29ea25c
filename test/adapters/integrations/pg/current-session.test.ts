/** A pool and a client at module scope, in the current session of each caller, over a replica that replays nothing. */

import { AsyncLocalStorage } from "node:async_hooks";
import { sql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import type pg from "pg";
import { describe, expect, test } from "vitest";
import { Client, Pool, type PoolOptions } from "../../../../adapters/integrations/pg/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { sessionPerRequest } from "../../../../mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { pausedReplica } from "../requests/paused-replica.ts";
import { valueOf } from "./ground.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const INSERT = "insert into orders values ($1)";
const COUNT = "select count(*)::int from orders where id = $1";
const WHERE = "select pg_is_in_recovery()";
const FROM_PRIMARY = { readPreference: "primary" } as const;

describe.skipIf(missing)(`holdfast/pg in the current session ${missing ?? ""}`, () => {
  const urls = pausedReplica();

  function open(options: PoolOptions = {}) {
    const db = connect(urls(), { readPreference: "secondary" });
    return { db, pool: new Pool(db, options), [Symbol.asyncDispose]: () => db.close() };
  }

  async function inTransaction(on: pg.ClientBase, id: number): Promise<void> {
    await on.query("begin");
    await on.query(INSERT, [id]);
    await on.query("commit");
  }

  test("callers that share one pooled client get read-your-writes only for their own session", async () => {
    await using at = open({ max: 1 });
    const { db, pool } = at;
    const seen = await Promise.all(Array.from({ length: 12 }, (_, n) =>
      db.withSession(async () => {
        if (n % 3 === 0) await pool.query(INSERT, [n]);
        if (n % 3 === 1) {
          const client = await pool.connect();
          await inTransaction(client, n).finally(() => client.release());
        }
        return [await valueOf(pool, COUNT, [n]), await valueOf(pool, WHERE)];
      })));
    expect(seen).toEqual(seen.map((_, n) => n % 3 === 2 ? [0, true] : [1, false]));
    expect(await valueOf(pool, WHERE)).toBe(true);
  });

  test("callbacks and listeners run in the context of the caller that is served", async () => {
    await using at = open({ max: 1, maxUses: 2 });
    const local = new AsyncLocalStorage<number>();
    const acquired: unknown[] = [];
    at.pool.on("acquire", () => acquired.push(local.getStore()));
    const callers = [0, 1, 2, 3, 4];
    const called = await Promise.all(
      callers.map((n) =>
        new Promise((resolve) =>
          local.run(n, () => at.pool.query("select 1", () => resolve(local.getStore())))
        )
      ),
    );
    expect({ acquired, called }).toEqual({ acquired: callers, called: callers });
  });

  test.each([false, true])(
    "queries in the queue of one client have their callers' defaults (pipeline: %s)",
    async (pipeline) => {
      await using at = open();
      const client = new Client(at.db, { pipeline } as object);
      await client.connect();
      const where = () => valueOf(client, WHERE);
      expect(await Promise.all([at.db.withSession(where, FROM_PRIMARY), where()])).toEqual([
        false,
        true,
      ]);
      expect(await Promise.all([where(), at.db.withSession(where, FROM_PRIMARY)])).toEqual([
        true,
        false,
      ]);
      await client.end();
    },
  );

  test("a write on a connection reserved by an aborted caller counts for the writer's session", async () => {
    await using at = open();
    const { db, pool } = at;
    const client = new Client(db);
    await client.connect();
    const aborter = new AbortController();
    await db.withSession(() => client.query("set app.kept = 1"), { signal: aborter.signal });
    aborter.abort();
    await db.withSession(async () => {
      await inTransaction(client, 20);
      expect(await valueOf(pool, COUNT, [20])).toBe(1);
    });
    await client.end();
  });

  test("the caller's next request reads its write by the cookie", async () => {
    await using at = open();
    const handler = sessionPerRequest(at.db, async (request: Request) => {
      if (request.method === "POST") await at.pool.query(INSERT, [30]);
      return Response.json(await valueOf(at.pool, COUNT, [30]));
    }, { bookmark: "cookie" });
    const url = "https://shop.example/";
    const { headers } = await handler(new Request(url, { method: "POST" }));
    const cookie = headers.get("set-cookie")?.split(";")[0] ?? "";
    const read = async (init: RequestInit) => await (await handler(new Request(url, init))).json();
    expect([await read({ headers: { cookie } }), await read({})]).toEqual([1, 0]);
  });

  test("outside any session, all pools share one session", async () => {
    await using at = open();
    await at.pool.query(INSERT, [40]);
    expect(await valueOf(new Pool(at.db), COUNT, [40])).toBe(1);
  });

  test("a session's timeout does not affect another caller's statement", async () => {
    await using at = open({ max: 1 });
    await at.pool.query("select 1");
    const slow = at.db.withSession(() => at.pool.query("select pg_sleep(600)"), { timeoutMs: 50 });
    const next = valueOf(at.pool, "select 1 from pg_sleep(0.1)");
    await expect(slow).rejects.toMatchObject({ kind: "timeout" });
    expect(await next).toBe(1);
  });

  test("a client without state serves the next caller after one was aborted", async () => {
    await using at = open();
    const client = new Client(at.db);
    await client.connect();
    const signal = AbortSignal.timeout(50);
    await expect(at.db.withSession(() => client.query("select pg_sleep(600)"), { signal }))
      .rejects.toMatchObject({ code: "ABORTED" });
    expect(await valueOf(client, "select 1")).toBe(1);
    await client.end();
  });

  test.each(["before", "inside"])(
    "a caller aborted %s its transaction leaks neither the transaction nor its client",
    async (when) => {
      await using at = open({ max: 1 });
      const errors: unknown[] = [];
      const orm = drizzle({ client: at.pool.on("error", (error) => errors.push(error)) });
      const aborter = new AbortController();
      const aborted = at.db.withSession(() => {
        if (when === "before") aborter.abort();
        return orm.transaction(async (tx) => {
          await tx.execute(sql`insert into orders values (50)`);
          aborter.abort();
          await tx.execute(sql`insert into orders values (50)`);
        });
      }, { signal: aborter.signal });
      await expect(aborted).rejects.toMatchObject({ cause: { code: "ABORTED" } });
      expect(await at.db.withSession(() => valueOf(at.pool, COUNT, [50]), FROM_PRIMARY)).toBe(0);
      expect(errors).toEqual([]);
    },
  );

  test("an aborted caller, which cannot unlock, leaves no lock on its client", async () => {
    await using at = open({ max: 1 });
    const aborter = new AbortController();
    await at.db.withSession(async () => {
      const client = await at.pool.connect();
      await client.query("select pg_advisory_lock(60)");
      aborter.abort();
      await expect(client.query("select pg_advisory_unlock(60)")).rejects.toMatchObject({
        code: "LOCKS_LOST",
      });
      client.release();
    }, { signal: aborter.signal });
    expect((await at.db.execute("select pg_advisory_xact_lock(60)")).rows).toHaveLength(1);
  });

  test("end() inside a session ends only a pool created in that session", async () => {
    await using at = open();
    const pools = [at.pool, new Pool(at.db.session(FROM_PRIMARY))];
    await at.db.withSession(async () => {
      pools.push(new Pool(at.db));
      for (const pool of pools) await pool.end();
      await new Promise<void>((resolve) => at.pool.end(resolve));
    });
    expect(pools.map(({ ended }) => ended)).toEqual([false, false, true]);
    expect(await valueOf(at.pool, "select 1")).toBe(1);
    await at.pool.end();
    expect(at.pool.ended).toBe(true);
  });
});
