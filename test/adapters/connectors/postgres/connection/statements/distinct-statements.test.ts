/** A connection that sees thousands of texts: what it prepares, and by which types it sends a new one. */

import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import {
  postgres,
  type PostgresConnector,
} from "../../../../../../adapters/connectors/postgres/mod.ts";
import type { Connection, RunOptions } from "../../../../../../src/ports/connector.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../../support/cluster/mod.ts";
import { countRoundTrips, type RoundTrips } from "../../../../../system/workerd/round-trips.ts";

const ONE_OFF: RunOptions = { prepare: true, isOneOff: true };

describe.skipIf(whyNoCluster())("many distinct SQL texts", () => {
  let cluster: Cluster, trips: RoundTrips, connector: PostgresConnector, connection: Connection;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    trips = await countRoundTrips(cluster.primary.port);
  });
  beforeEach(async () => {
    connector = postgres(trips.via(cluster.primary.url())).renew();
    connection = await connector.connect({ timeoutMs: 10_000 });
  });
  afterEach(async () => {
    vi.restoreAllMocks();
    await connection.close();
  });
  afterAll(async () => {
    await trips?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  /** About 100 of these fill the cache. */
  const long = (n: number) => `select ${n} as n ${" ".repeat(10_000)}`;
  async function run(from: number, to: number, times = 1, on = connection): Promise<void> {
    for (let n = from; n < to; n++) {
      for (let left = times; left > 0; left--) {
        expect((await on.run(long(n), [], { prepare: true })).rows).toEqual([{ n }]);
      }
    }
  }
  async function prepared(): Promise<{ name: string; n: number }[]> {
    const text =
      "select name, split_part(statement, ' ', 2)::int as n from pg_prepared_statements order by n";
    return [
      ...(await connection.run<{ name: string; n: number }>(text, [], { prepare: false })).rows,
    ];
  }

  test("a full statement cache admits a new statement only if it runs often", async () => {
    await run(0, 150, 2);
    const before = await prepared();
    expect(before).toHaveLength(102);
    await run(0, 300, 2);
    expect(await prepared()).toEqual(before);
    await run(999, 1_000, 20);
    const now = await prepared();
    expect([now.length, now.at(-1)?.n]).toEqual([102, 999]);
  });

  test("statements are closed after a minute", async () => {
    await run(0, 10, 2);
    vi.spyOn(Date, "now").mockReturnValue(Date.now() + 61_000);
    await run(10, 11, 2);
    expect(await prepared()).toMatchObject([{ n: 10 }]);
  });

  test("a statement is prepared on its second run, counting runs on other connections", async () => {
    await run(1_000, 1_100);
    const other = await connector.connect({ timeoutMs: 10_000 });
    await run(2_000, 2_001, 1, other);
    await other.close();
    await run(2_000, 2_002);
    expect(await prepared()).toMatchObject([{ n: 2_000 }]);
  });

  test("a new text is described first only if a value's type cannot be assumed", async () => {
    const counts = [];
    for (const [n, v] of [{ a: 1 }, 2, 3].entries()) {
      trips.count = 0;
      const { rows } = await connection.run(
        `select $1::jsonb as v, ${n} as n /* ${n} */`,
        [v],
        ONE_OFF,
      );
      expect(rows).toEqual([{ v, n }]);
      counts.push(trips.count);
    }
    expect(counts).toEqual([2, 1, 1]);
  });

  test.each([
    ["text", "jsonb using null", "5", '"5"'],
    ["int", "timestamptz using null", 0, expect.stringMatching(/^19(69|70)-/)],
    ["int[]", "jsonb using null", [1], "[1]"],
  ])(
    "a similar text has the new type after a column changed from %s to %s",
    async (from, to, value, stored) => {
      await cluster.primary.query(`drop table if exists t; create table t (n int, v ${from})`);
      await connection.run("insert into t values (1, $1)", [value], ONE_OFF);
      await cluster.primary.query(`alter table t alter v type ${to}`);
      await connection.run("insert into t values (2, $1)", [value], ONE_OFF);
      expect(await cluster.primary.query("select v::text from t where n = 2")).toEqual([{
        v: stored,
      }]);
    },
  );

  test("the outdated type of a similar text does not abort a transaction", async () => {
    await cluster.primary.query("create table moved (n int, v text)");
    await connection.run("insert into moved values (1, $1)", ["5"], ONE_OFF);
    await cluster.primary.query("alter table moved alter v type int using 0");
    await connection.run("begin", [], { prepare: false });
    const answer = await connection.run("insert into moved values (2, $1)", ["5"], ONE_OFF);
    expect(answer.rowsAffected).toBe(1);
  });
});
