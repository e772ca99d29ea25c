/** What libraries rely on in `pg` beyond results: timeouts, the server's version, the types and the module's classes. */

import pg from "pg";
import Cursor from "pg-cursor";
import { describe, expect, expectTypeOf, test } from "vitest";
import holdfast, { Client, Pool } from "../../../../adapters/integrations/pg/mod.ts";
import type { Holdfast } from "../../../../mod.ts";
import { ROOT, run } from "../../../../scripts/step.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { FROM_REPLICA, ground, valueOf } from "./ground.ts";

const IDLE = "idle_in_transaction_session_timeout";
const limited = (text: string, query_timeout: number) => ({ text, query_timeout });

test("the pools and clients of pg have our types", () => {
  expectTypeOf<pg.Pool>().toExtend<Pool>();
  expectTypeOf<pg.Client>().toExtend<Client>();
  const dbOf = (pool: Pool) => pool.holdfast;
  expectTypeOf(dbOf).returns.toEqualTypeOf<Holdfast>();
  expect(new class extends Pool {}()).toBeInstanceOf(pg.Pool);
});

describe.skipIf(whyNoCluster() !== undefined)("holdfast/pg", () => {
  const place = ground("select");

  test.each([{}, { Client: pg.Client }, { pipeline: true }])(
    "lets a query's longer query_timeout replace the pool's: %o",
    async (options) => {
      const client = await place.pool({ ...options, query_timeout: 500 }).connect();
      const slow = "select pg_sleep(0.7)";
      const outcomes = await Promise.allSettled([
        client.query(limited(slow, 60_000)),
        client.query(limited(`${slow}; select`, 60_000)),
        client.query("select pg_sleep(600)"),
      ]);
      expect(outcomes.map(({ status }) => status)).toEqual(["fulfilled", "fulfilled", "rejected"]);
      client.release(true);
    },
  );

  test.each([0, 60_000])(
    "keeps the transaction after a query's shorter query_timeout (the pool's: %i)",
    async (query_timeout) => {
      const client = await place.pool({ query_timeout }).connect();
      await client.query("begin");
      await expect(client.query(limited("select pg_sleep(0.3)", 1))).rejects.toThrow(
        "Query read timeout",
      );
      expect((await client.query("commit")).command).toBe("COMMIT");
      client.release();
    },
  );

  test.each([
    ["select", "1h"],
    ["begin", "1h"],
    [`begin; set local ${IDLE} = '2h'`, "2h"],
  ])("suspends the idle timeout only while a cursor is open: %s", async (before, after) => {
    const client = await place.pool().connect();
    await client.query(`set ${IDLE} = '1h'`);
    await client.query(before);
    const cursor = client.query(
      new Cursor(`select current_setting('${IDLE}') as ms from generate_series(1, 5)`),
    );
    await cursor.read(1);
    expect(await cursor.read(1)).toEqual([{ ms: "0" }]);
    await cursor.close();
    expect(await valueOf(client, `show ${IDLE}`)).toBe(after);
    await client.query("commit");
    expect(await valueOf(client, `show ${IDLE}`)).toBe("1h");
    client.release();
  });

  test("still reads from a replica after a cursor has suspended the idle timeout", async () => {
    const pool = place.pool({ ...FROM_REPLICA, max: 1 });
    const client = await pool.connect();
    await client.query(`set ${IDLE} = '1h'`);
    const cursor = client.query(new Cursor("select generate_series(1, 5)"));
    expect(await cursor.read(1)).toHaveLength(1);
    await cursor.close();
    client.release();
    await until(async () => await valueOf(pool, "select pg_is_in_recovery()") === true, {
      what: "the replica",
    });
  });

  test("reports the server's version while a client connects, as pg-promise expects", async () => {
    for (
      const client of [
        new Client(place.cluster.primary.url()),
        new Client(place.holdfast({ readPreference: "nearest" })),
      ]
    ) {
      const reported = new Map();
      client.connection.on(
        "parameterStatus",
        (one) => reported.set(one.parameterName, one.parameterValue),
      );
      await client.connect();
      expect(reported.get("server_version")).toBe(await valueOf(client, "show server_version"));
      await client.end();
    }
  });

  test.each([[true, 1], [false, 0]])(
    "ends the process for an unheard loss only if it must be heard: %s",
    async (mustBeHeard, code) => {
      const program = `import { Client } from "./adapters/integrations/pg/mod.ts";
      const client = new Client("${place.cluster.primary.url()}");
      await client.connect();
      client.connection.lost(undefined, ${mustBeHeard});`;
      const ended = await run("node", ["--input-type=module", "-e", program], ROOT);
      expect([ended.code, ended.stderr.includes("terminated unexpectedly")]).toEqual([
        code,
        mustBeHeard,
      ]);
    },
  );

  test("works when its classes replace those of pg", async () => {
    const originals = { Client: pg.Client, Pool: pg.Pool };
    const config = { connectionString: place.cluster.primary.url() };
    Object.assign(pg, { Client: holdfast.Client, Pool: holdfast.Pool });
    try {
      const client = new pg.Client(config);
      await client.connect();
      for (
        const one of [client, new pg.Pool(config), new pg.Pool({ ...config, Client: pg.Client })]
      ) {
        expect(await valueOf(one, "select 1")).toBe(1);
        await one.end();
      }
      const replication = { ...config, replication: "database" };
      expect(new pg.Client(replication).connection).toBeInstanceOf(pg.Connection);
    } finally {
      Object.assign(pg, originals);
    }
  });
});
