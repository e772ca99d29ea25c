/** First runs whose values are sent before their types are known, and checked by the server. */

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { postgres } from "../../../../../../adapters/connectors/postgres/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../../support/cluster/mod.ts";
import { countRoundTrips } from "../../../../../system/workerd/round-trips.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const PREPARE = { prepare: true };

describe.skipIf(missing)(`the check of parameter types ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
  });
  afterAll(() => cluster?.stop());

  let tables = 0;
  /** A table with one column `v` of the type, and a way to connections that know nothing of it. */
  async function table(type: string) {
    const name = `t${++tables}`;
    await cluster.primary.query(`create table ${name} (id serial, v ${type})`);
    const trips = await countRoundTrips(cluster.primary.port);
    onTestFinished(() => trips[Symbol.asyncDispose]());
    const connector = postgres(trips.via(cluster.primary.url())).renew();
    const open = async (inTransaction: boolean) => {
      const connection = await connector.connect({ timeoutMs: 10_000 });
      onTestFinished(() => connection.close());
      const run = async (text: string, ...params: unknown[]) =>
        (await connection.run(text, params, PREPARE)).rows;
      if (inTransaction) await run("begin");
      trips.count = 0;
      return { connection, run };
    };
    return { name, trips, open, insert: `insert into ${name} (v) values ($1) returning id, v` };
  }

  describe.each([false, true])("in a transaction: %s", (inTransaction) => {
    test.each<[string, unknown]>([["int", 7], ["text", "seven"], ["jsonb", 7]])(
      "%s takes one round trip, and leaves no statement behind",
      async (type, v) => {
        const { open, insert, trips } = await table(type);
        const { run } = await open(inTransaction);
        expect([await run(insert, v), trips.count]).toEqual([[{ id: 1, v }], 1]);
        expect(await run("select name from pg_prepared_statements")).toEqual([]);
      },
    );

    // As a text, PostgreSQL would read these digits as a day in 2024.
    test.each<[string, unknown, unknown]>([
      ["timestamptz", 20_240_101, new Date(20_240_101)],
      ["jsonb", "seven", "seven"],
    ])(
      "a %s column stores %s as it would after a Describe, in one execution",
      async (type, given, v) => {
        const { open, insert } = await table(type);
        const { connection, run } = await open(inTransaction);
        expect(await run(insert, given)).toEqual([{ id: 1, v }]);
        expect(connection.transactionState).toBe(inTransaction ? "open" : "idle");
        expect(await run("select name from pg_prepared_statements")).toEqual([]);
      },
    );

    test("a number for bytea is rejected by the client, and nothing is stored", async () => {
      const { open, insert, name } = await table("bytea");
      const { run } = await open(inTransaction);
      await expect(run(insert, 7)).rejects.toMatchObject({ origin: "client" });
      expect(await run(`select * from ${name}`)).toEqual([]);
    });

    test.each([["select $1 from nowhere", "42P01"], ["select 1 / ($1::int - 7)", "22012"]])(
      "%s rejects with its own SQLSTATE",
      async (text, code) => {
        const { connection, run } = await (await table("int")).open(inTransaction);
        await expect(run(text, 7)).rejects.toMatchObject({ code });
        expect(connection.transactionState).toBe(inTransaction ? "failed" : "idle");
      },
    );
  });

  test("the statement runs in no subtransaction", async () => {
    const { open, insert, name } = await table("int");
    const { run } = await open(true);
    await run(insert, 7);
    expect(await run(`select xmin::text = txid_current()::text as own from ${name}`))
      .toEqual([{ own: true }]);
  });

  test("parameter types cached by another connection are reused, and a change is detected", async () => {
    const { open, insert, name, trips } = await table("jsonb");
    await (await open(false)).run(insert, ["a"]);
    const second = await open(true);
    expect([await second.run(insert, ["a"]), trips.count]).toEqual([[{ id: 2, v: ["a"] }], 1]);
    await second.run("commit");
    await cluster.primary.query(`alter table ${name} alter v type text[] using null`);
    const third = await open(true);
    expect(await third.run(insert, ["a"])).toEqual([{ id: 3, v: ["a"] }]);
  });

  test("steps around a wrongly assumed parameter type run once and in order", async () => {
    const { open, name } = await table("timestamptz");
    const { connection, run } = await open(true);
    const texts = ["to_timestamp($1)", "$1", "to_timestamp($1 + 1)"];
    const steps = texts.map((value) => ({
      text: `insert into ${name} (v) values (${value})`,
      params: [5],
      options: PREPARE,
    }));
    expect((await connection.runSteps?.(steps))?.failure).toBeUndefined();
    expect(await run(`select id, v from ${name} order by id`))
      .toEqual([5_000, 5, 6_000].map((ms, i) => ({ id: i + 1, v: new Date(ms) })));
  });

  test("a user who may not run the check falls back to Describe", async () => {
    const right = "execute on function pg_prepared_statement()";
    await cluster.primary.query(`revoke ${right} from public`);
    onTestFinished(async () => void await cluster.primary.query(`grant ${right} to public`));
    const { open, insert, trips } = await table("int");
    const { run } = await open(true);
    expect(await run(insert, 7)).toEqual([{ id: 1, v: 7 }]);
    trips.count = 0;
    expect([await run(`${insert} as w`, 8), trips.count]).toEqual([[{ id: 2, w: 8 }], 2]);
  });
});
