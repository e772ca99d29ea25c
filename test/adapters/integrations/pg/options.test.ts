/** The options that an application keeps when it changes `new pg.Pool(options)` to `new Pool(db, options)`. */

import pg from "pg";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { Pool, type PoolOptions } from "../../../../adapters/integrations/pg/mod.ts";
import { createHoldfast, type HoldfastOptions } from "../../../../mod.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { withOriginal } from "./ground.ts";

describe.skipIf(whyNoCluster() !== undefined)("the options of pg.Pool", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
  });
  afterAll(() => cluster?.stop());

  const endpoint = () => ({ id: "a", connector: postgres(cluster.primary.url()) });
  const client = (options: Partial<HoldfastOptions> = {}) =>
    createHoldfast({ endpoints: [endpoint()], ...options });

  async function begin(pool: Pool) {
    const one = await pool.connect();
    await one.query("begin");
    return one;
  }

  test.each(["first", "added later"])(
    "max clients can be in a transaction at once, on an endpoint that was %s",
    async (when) => {
      await using db = client();
      const pool = new Pool(db, { max: 16, query_timeout: 10_000 });
      if (when === "added later") {
        db.addEndpoint({ ...endpoint(), id: "b" });
        await db.removeEndpoint("a");
      }
      const open = await Promise.all(Array.from({ length: 15 }, () => begin(pool)));
      expect((await pool.query("select 1 as one")).rows).toEqual([{ one: 1 }]);
      for (const one of open) one.release(true);
      await pool.end();
    },
  );

  test("max clients can run a statement at once", async () => {
    await using db = client();
    const pool = new Pool(db, { max: 16 });
    const holder = await begin(pool);
    await holder.query("select pg_advisory_xact_lock(1)");
    const all = Array.from(
      { length: 15 },
      () => pool.query("select pg_advisory_xact_lock_shared(1)"),
    );
    await until(
      async () =>
        (await cluster.primary.query("select from pg_locks where not granted")).length === 15,
      {
        what: "15 statements in the server",
      },
    );
    expect(db.stats().endpoints[0]?.pool).toMatchObject({ inUse: 16, waiting: 0 });
    holder.release(true);
    await Promise.all(all);
    await pool.end();
  });

  test("clients that only run single statements share a pool.max of one", async () => {
    await using db = client({ pool: { max: 1 } });
    const pool = new Pool(db);
    const one = await pool.connect();
    await one.query("select 1");
    expect((await pool.query("select 2 as two")).rows).toEqual([{ two: 2 }]);
    one.release();
    await pool.end();
  });

  test.each(["pool.max", "maxConnections"])("%s is never exceeded", async (limit) => {
    await using db = limit === "pool.max"
      ? client({ pool: { max: 2 } })
      : client({ endpoints: [{ ...endpoint(), maxConnections: 2 }] });
    const pool = new Pool(db, { max: 5, query_timeout: 1_000 });
    const clients = [await begin(pool), await begin(pool), await pool.connect()];
    await expect(clients[2]?.query("begin").catch(withOriginal)).resolves.toMatchObject({
      message: "Query read timeout",
      original: { timeoutMs: 1_000, message: expect.stringContaining("connections in use") },
    });
    for (const one of clients) one.release(true);
    await pool.end();
  });

  test("no client waits for a connection that an idle client holds for its settings", async () => {
    await using db = client({ pool: { max: 2 } });
    const pool = new Pool(db, {
      idleTimeoutMillis: 0,
      query_timeout: 10_000,
    });
    pool.on("connect", (one) => void one.query("set search_path = app"));
    const all = await Promise.all(Array.from({ length: 6 }, () => pool.query("show search_path")));
    expect(all.map(({ rows }) => rows[0].search_path)).toEqual(Array(6).fill("app"));
    await pool.end();
  });

  test("Client: the pool creates clients of the given class, which still run over holdfast", async () => {
    class Own extends pg.Client {}
    await using db = client();
    const connectionString = cluster.primary.url();
    const pool = new Pool(db, { Client: Own, connectionString } as PoolOptions);
    const one = await pool.connect();
    expect(one).toBeInstanceOf(Own);
    expect((await one.query("show application_name")).rows).toEqual([{
      application_name: "holdfast",
    }]);
    one.release();
    await pool.end();
  });

  test("Client: pg.native's class is rejected, because it would open its own connection", async () => {
    class Native extends pg.Client {
      readonly native = {};
    }
    await using db = client();
    const pool = new Pool(db, { Client: Native });
    expect(() => pool.connect()).toThrow(/pg.native/);
  });

  test("connectionTimeoutMillis: a client that starts to connect too late frees its slot", async () => {
    class Late extends pg.Client {
      override connect(callback?: unknown): never {
        this.connection.once("end", () => super.connect(callback as () => void));
        return undefined as never;
      }
    }
    await using db = client();
    const pool = new Pool(db, { Client: Late, connectionTimeoutMillis: 1 });
    await expect(pool.connect()).rejects.toThrow(/connection timeout/);
    expect(pool.totalCount).toBe(0);
  });
});
