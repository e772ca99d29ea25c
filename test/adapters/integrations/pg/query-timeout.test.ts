/** `query_timeout` of `holdfast/pg`: pg's message, with the statement cancelled and its outcome known. */

import Cursor from "pg-cursor";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../mod.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { withOriginal } from "./ground.ts";

const TIMED_OUT = { message: "Query read timeout" };

describe.skipIf(whyNoCluster() !== undefined)("query_timeout", () => {
  let cluster: Cluster;
  let db: Holdfast;
  let pool: Pool;
  const poolErrors: Error[] = [];
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    db = createHoldfast({ endpoints: [{ id: "a", connector: postgres(cluster.primary.url()) }] });
    await db.query("create table note (id int)");
    pool = new Pool(db, { max: 1, query_timeout: 1_000 });
    pool.on("error", (error) => poolErrors.push(error));
  });
  afterAll(async () => {
    await pool?.end();
    await db?.close();
    await cluster?.stop();
  });

  const cancelled = (): Promise<unknown> =>
    until(async () => {
      const { rows } = await db.query(
        "select 1 from pg_stat_activity where wait_event = 'PgSleep'",
      );
      return rows.length === 0;
    }, { what: "the statement to be cancelled" });

  test("cancels a single statement, and reports a write as ambiguous", async () => {
    await expect(pool.query("select pg_sleep(600)").catch(withOriginal)).resolves.toMatchObject({
      ...TIMED_OUT,
      original: { code: "DEADLINE" },
    });
    await expect(pool.query("insert into note select 1 from pg_sleep(600)").catch(withOriginal))
      .resolves.toMatchObject({
        ...TIMED_OUT,
        original: { code: "AMBIGUOUS_WRITE", executed: "unknown" },
      });
    await cancelled();
  });

  test.each([true, false])(
    "ends a transaction, and the next caller's write is committed (rollback sent: %s)",
    async (rollsBack) => {
      await db.query("truncate note");
      const client = await pool.connect();
      await client.query("begin");
      await client.query("insert into note values (1)");
      await expect(client.query("select pg_sleep(600)").catch(withOriginal)).resolves.toMatchObject(
        {
          ...TIMED_OUT,
          original: { code: "DEADLINE" },
        },
      );
      await cancelled();
      await expect(client.query("insert into note values (2)")).rejects.toThrow(
        /connection is gone/,
      );
      await expect(client.query("commit")).rejects.toThrow(/connection is gone/);
      if (rollsBack) expect((await client.query("ROLLBACK")).command).toBe("ROLLBACK");
      client.release();

      await pool.query("insert into note values (3)");
      expect((await db.query("select id from note")).rows).toEqual([{ id: 3 }]);
      expect(poolErrors).toEqual([]);
    },
  );

  test.each([
    [["begin", "savepoint a"], "select pg_sleep(600)"],
    [[], "begin; savepoint a; select pg_sleep(600)"],
  ])("is not hidden by the error of a rollback: %j, %s", async (before, slow) => {
    const client = await pool.connect();
    for (const text of before) await client.query(text);
    await expect(client.query(slow)).rejects.toMatchObject(TIMED_OUT);
    await expect(client.query("rollback to savepoint a")).rejects.toMatchObject(TIMED_OUT);
    expect((await client.query("rollback")).command).toBe("ROLLBACK");
    client.release();
  });

  test("is not hidden by the error of a rollback with comments", async () => {
    const client = await pool.connect();
    using _ = { [Symbol.dispose]: () => client.release() };
    for (const text of ["begin", "savepoint a"]) await client.query(text);
    await expect(client.query("select pg_sleep(600)")).rejects.toMatchObject(TIMED_OUT);
    await expect(client.query("/** a */ rollback to a")).rejects.toMatchObject(TIMED_OUT);
    expect((await client.query("/** a */ rollback; -- b")).command).toBe("ROLLBACK");
  });

  test.each([
    ["begin", "select pg_sleep(600)", TIMED_OUT],
    ["select 1", "select pg_sleep(600)", TIMED_OUT],
    ["begin", "select 1 / n from generate_series(0, 1) n", { code: "22012" }],
  ])("a cursor that failed can be closed: %s, %s", async (before, text, error) => {
    const client = await pool.connect();
    await client.query(before);
    const cursor = client.query(new Cursor(text));
    await expect(cursor.read(1)).rejects.toMatchObject(error);
    // An error passes through the application's own async functions first.
    for (let depth = 0; depth < 50; depth++) await Promise.resolve();
    await cursor.close();
    client.release(true);
  });

  test("emits an error on a client that loses its session state outside a transaction", async () => {
    const client = await pool.connect();
    const lost = new Promise((resolve) => client.once("error", resolve));
    await client.query("listen news");
    const slow = client.query("select pg_sleep(600)");
    await expect(slow).rejects.toMatchObject({ code: "LOCKS_LOST" });
    expect(await lost).toMatchObject({ message: "Connection terminated unexpectedly" });
    client.release();
  });
});
