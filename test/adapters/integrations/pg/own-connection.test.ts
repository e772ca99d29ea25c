/** Without replicas a client keeps its connection, and the catalog is asked only when that is lost or wanted. */

import { once } from "node:events";
import type pg from "pg";
import { afterEach, describe, expect, test, vi } from "vitest";
import { Client, Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { Catalog } from "../../../../adapters/integrations/pg/state/catalog.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import type { HoldfastOptions } from "../../../../mod.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { ground, valueOf } from "./ground.ts";

const SCHEMA = `
create table plain (id serial);
create function enter(t text) returns text language sql as $$ select set_config('app.tenant', t, false) $$;
create view entering as select enter('a');
create table defaulted (tenant text default enter('a'));
create function twice(n int) returns int language sql as $$ select 2 * n $$;
create function subscribe() returns void language plpgsql as $$ begin listen news; end $$;
create view waiting as select enter('a'), pg_advisory_xact_lock(4)::text;
create sequence attempts;
create function conflict_once() returns int language plpgsql as $$
  begin if nextval('attempts') = 1 then raise serialization_failure; end if; return 1; end $$`;

const TENANT = "select coalesce(current_setting('app.tenant', true), '') as tenant";
const HIDDEN = ["select enter('a')", "table entering", "insert into defaulted default values"];
const KILL = `select pg_terminate_backend(pid, 5000) from pg_stat_activity
  where usename = user and pid <> pg_backend_pid()`;

describe.skipIf(whyNoCluster() !== undefined)("a client of a single server", () => {
  const at = ground(SCHEMA);
  const single = (options?: Partial<HoldfastOptions>) =>
    at.holdfast({
      endpoints: [{ id: "a", connector: postgres(at.cluster.primary.url()) }],
      ...options,
    });
  afterEach(() => void vi.restoreAllMocks());

  test("sends no catalog query, and leaves its connection idle", async () => {
    const lookUp = vi.spyOn(Catalog.prototype, "lookUp");
    const db = single(), pool = new Pool(db);
    await Promise.all(Array.from({ length: 30 }, async (_, n) => {
      await pool.query("insert into plain values (twice($1))", [n]);
      await pool.query(`create table made_${n} as table plain`);
      await expect(pool.query("table missing")).rejects.toMatchObject({ code: "42P01" });
      const client = await pool.connect();
      for (const text of ["set timezone = 'Asia/Tokyo'", "begin", "table entering", "commit"]) {
        await client.query(text);
      }
      client.release();
    }));
    expect(db.stats().endpoints[0]?.pool.reserved).toBe(0);
    await pool.end();
    expect(lookUp).not.toHaveBeenCalled();
  });

  test.each(HIDDEN)("keeps the state of %s to itself", async (text) => {
    const db = single({ pool: { max: 2 } }), pool = new Pool(db);
    const others = async () =>
      (await Promise.all([1, 2, 3, 4].map(() => db.query(TENANT)))).map(({ rows }) => rows[0]);
    await pool.query(text);
    expect(await others()).not.toContainEqual({ tenant: "a" });
    expect(await valueOf(pool, TENANT)).toBe("a");
    await pool.end();
    expect(await others()).not.toContainEqual({ tenant: "a" });
  });

  test.each(HIDDEN)("runs nothing after it has lost the state of %s", async (text) => {
    const client = await new Client(single()).connect();
    await client.query(text);
    await at.other.query(KILL);
    await expect(client.query(TENANT)).rejects.toThrow(/lost|terminat|not queryable/i);
  });

  test.each([1, 2])("does not retry a read whose view sets state (servers: %i)", async (count) => {
    const client = await new Client(count === 1 ? single() : at.holdfast()).connect();
    await at.other.query("select pg_advisory_lock(4)");
    const outcome = client.query("table waiting").catch((error) => error);
    await until(() => valueOf(at.other, "select true from pg_locks where not granted"), {
      what: "the read to wait",
    });
    await at.other.query(`${KILL}; select pg_advisory_unlock(4)`);
    expect(await outcome).toBeInstanceOf(Error);
  });

  test("goes on with its settings after it has lost a connection without other state", async () => {
    const client = await new Client(single()).connect();
    await client.query("set app.tenant = 'b'");
    await client.query("insert into plain values (twice(1))");
    await at.other.query(KILL);
    expect(await valueOf(client, TENANT)).toBe("b");
    await client.end();
  });

  test("is replaced in its pool after a loss, so that the connect hook runs again", async () => {
    const pool = new Pool(single()).on("connect", (one) => void one.query("select enter('a')"));
    await pool.query("select 1");
    const reported = once(pool, "error");
    await at.other.query(KILL);
    expect(await reported).toMatchObject([{ code: "57P01" }, {}]);
    expect(await valueOf(pool, TENANT)).toBe("a");
  });

  test("gives a connection without state to a caller that can get no other", async () => {
    const db = single({ pool: { max: 1 } }), pool = new Pool(db);
    for (let round = 0; round < 3; round++) {
      await pool.query("insert into plain default values");
      expect((await db.query("select 1 as one")).rows).toEqual([{ one: 1 }]);
    }
    expect(db.stats().endpoints[0]?.pool.created).toBe(1);
  });

  test("outlives pool.maxLifetimeMs only with state", async () => {
    const pool = new Pool(single({ pool: { maxLifetimeMs: 1_000 } }));
    const [stateful, plain] = [await pool.connect(), await pool.connect()];
    const pidOf = (on: pg.ClientBase) =>
      valueOf(
        on,
        "select pid from pg_stat_activity where query = current_query() and state = 'active'",
      );
    await stateful.query("table entering");
    for (let round = 0; round < 2; round++) {
      const first = await pidOf(plain);
      await until(async () => await pidOf(plain) !== first, { what: "a new connection" });
    }
    expect(await valueOf(stateful, TENANT)).toBe("a");
    for (const client of [stateful, plain]) client.release();
  });

  test("has the latest value of a setting, whether a SET or a view gave it", async () => {
    const pool = new Pool(single()), seen = [];
    const set = "set app.tenant = 'b' -- again";
    for (const text of [set, "table entering", set, "table entering", "reset all"]) {
      await pool.query(text);
      seen.push(await valueOf(pool, TENANT));
    }
    expect(seen).toEqual(["b", "a", "b", "a", ""]);
  });

  test("hears the channel that a function listens on", async () => {
    const client = await new Client(single()).connect();
    const heard = once(client, "notification");
    await client.query("select subscribe()");
    await at.other.query("notify news, 'here'");
    expect(await heard).toMatchObject([{ payload: "here" }]);
    await client.end();
  });

  test("retries a conflict in its own session", async () => {
    const pool = new Pool(single());
    await pool.query("table entering");
    const text = `insert into plain values (conflict_once()) returning (${TENANT})`;
    expect(await valueOf(pool, text)).toBe("a");
  });
});
