/** Statements that are sent together, and first runs that are sent before their types are known, do what lone ones do. */

import { Buffer } from "node:buffer";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { postgres } from "../../../../../../adapters/connectors/postgres/mod.ts";
import type {
  Connection,
  RunOptions,
  StepsOutcome,
} from "../../../../../../src/ports/connector.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../../support/cluster/mod.ts";
import {
  type Pooler,
  poolerFollows,
  startPooler,
  whyNoPooler,
} from "../../../../../support/cluster/pooler.ts";
import { countRoundTrips, type RoundTrips } from "../../../../../system/workerd/round-trips.ts";

const missing = whyNoCluster() ?? whyNoPooler();
if (missing) console.error(missing);

type Given = string | readonly [string, ...unknown[]];
const WRITE: RunOptions = { prepare: true, safety: "write" };
const READ: RunOptions = { prepare: true, safety: "read" };

describe.skipIf(missing).each(["directly", "through PgBouncer"])(
  `pipelined steps %s ${missing ?? ""}`,
  (way) => {
    let cluster: Cluster;
    let pooler: Pooler | undefined;
    let trips: RoundTrips;
    let connection: Connection;
    beforeAll(async () => {
      cluster = await startCluster({ replicas: 0 });
      const prepared = poolerFollows() ? 200 : 0;
      if (way !== "directly") {
        pooler = await startPooler(cluster, { mode: "transaction", prepared });
      }
      trips = await countRoundTrips(pooler?.port ?? cluster.primary.port);
    });
    beforeEach(async () => {
      const connector = postgres(trips.via(cluster.primary.url())).renew();
      connection = await connector.connect({ timeoutMs: 10_000 });
      await connection.runScript?.(`drop table if exists t;
      create table t (n int unique deferrable initially deferred, s text, j jsonb, b bytea, at timestamptz)`);
      trips.count = 0;
    });
    afterEach(() => connection.close());
    afterAll(async () => {
      await trips?.[Symbol.asyncDispose]();
      await pooler?.[Symbol.asyncDispose]();
      await cluster?.stop();
    });

    async function send(...given: Given[]): Promise<StepsOutcome> {
      const steps = given.map((one) => {
        const [text, ...params] = typeof one === "string" ? [one] : one;
        return { text, params, options: WRITE };
      });
      return await connection.runSteps?.(steps) ?? { answers: [] };
    }
    const stored = (column: string) =>
      cluster.primary.query(`select ${column} as v from t order by 1`);
    const rowsOf = ({ answers }: StepsOutcome) => answers.flatMap(({ rows }) => rows);

    test("BEGIN and two inserts take one round trip, even on the first run", async () => {
      for (let n = 1; n <= 3; n++) {
        const insert = "insert into t (n, s) values ($1, $2) returning n";
        trips.count = 0;
        const outcome = await send("begin", [insert, n, "a"], [insert, -n, "b"]);
        expect([rowsOf(outcome), outcome.failure, trips.count]).toEqual([
          [{ n }, { n: -n }],
          undefined,
          1,
        ]);
        await send("commit");
      }
    });

    test("set_config() of an application variable costs no extra round trip", async () => {
      const outcome = await send(
        "begin",
        ["select set_config($1, $2, true)", "app.style", "datestyle"],
        "select current_setting('app.style') as v",
      );
      expect([rowsOf(outcome).at(-1), trips.count]).toEqual([{ v: "datestyle" }, 1]);
    });

    // Other callers' requests may follow it at once, and must not land inside its transaction.
    test("a read-only step takes one round trip even with a non-ISO DateStyle", async () => {
      await connection.run("set datestyle = 'German'", [], { prepare: false });
      trips.count = 0;
      const query = { text: "select date '2026-03-04' as v", params: [] };
      const options = { prepare: true, readOnly: true };
      const answer = (await connection.runSteps?.([{ ...query, options }]))?.answers[0];
      expect([answer, trips.count]).toMatchObject([{ rows: [{ v: new Date("2026-03-04") }] }, 1]);
    });

    test("the steps after a failure are skipped, and succeed when sent again", async () => {
      const last: Given = ["insert into t (s) values ($1)", "last"];
      await send("begin", last, "rollback");
      const { answers, failure } = await send(
        "begin",
        "select 1 / (random() * 0)::int",
        last,
        "commit",
      );
      expect([answers.length, failure?.code, connection.transactionState]).toEqual([
        1,
        "22012",
        "failed",
      ]);
      await send("rollback");
      expect(await stored("s")).toEqual([]);
      expect((await send("begin", last, "commit")).failure).toBeUndefined();
      expect(await stored("s")).toEqual([{ v: "last" }]);
    });

    test("nothing runs if BEGIN fails", async () => {
      const { answers, failure } = await send("begin no such mode", "insert into t (n) values (1)");
      expect([answers, failure?.code, await stored("n")]).toEqual([[], "42601", []]);
    });

    test("a deferred constraint violation fails the COMMIT, or the autocommit statement", async () => {
      const insert = "insert into t (n) values (1), (1)";
      expect(await send("begin", insert, "commit")).toMatchObject({
        answers: { length: 2 },
        failure: { code: "23505" },
      });
      await expect(connection.run(insert, [], WRITE)).rejects.toMatchObject({ code: "23505" });
    });

    test.each<[string, unknown, unknown]>([
      ["j", "rope", "rope"],
      ["j", "7", "7"],
      ["b", "a\\101", Buffer.from("a\\101")],
      ["b", "é", Buffer.from("é")],
      ["at", 20260304, new Date(20260304)],
      ["at", 7, new Date(7)],
    ])(
      "a first run stores the same value once, alone or in a transaction: %s %j",
      async (column, value, expected) => {
        const insert = `insert into t (${column}) values ($1)`;
        await connection.run(`${insert} -- alone`, [value], WRITE);
        await send("begin", [`${insert} -- open`, value]);
        await send([`${insert} -- inside`, value], "commit");
        await send("begin", [`${insert} -- whole`, value], "commit");
        expect(await stored(column)).toEqual(Array.from({ length: 4 }, () => ({ v: expected })));
      },
    );

    test("a number for bytea is refused on a first run, and nothing is stored", async () => {
      const insert = "insert into t (b) values ($1)";
      await expect(connection.run(insert, [7], WRITE)).rejects.toMatchObject({ origin: "client" });
      await expect(connection.run("select $1::bytea", [7], READ)).rejects.toMatchObject({
        origin: "client",
      });
      expect(await send("begin", [`${insert} -- open`, 7])).toMatchObject({
        failure: { origin: "client" },
      });
      await send("commit");
      expect(await stored("b")).toEqual([]);
    });

    test("a step sees the search_path and schema changes of earlier steps", async () => {
      await connection.runScript?.("create schema a; create table a.t (n text)");
      const insert: Given = ["insert into t (n) values ($1) returning n", "007"];
      for (let run = 0; run < 3; run++) await send("begin", insert, "rollback");
      expect(rowsOf(await send("begin", "set local search_path = a", insert, "rollback"))).toEqual([
        { n: "007" },
      ]);
      expect(rowsOf(await send("begin", "alter table t alter n type text", insert, "rollback")))
        .toEqual([{ n: "007" }]);
      expect(rowsOf(await send("begin", insert, "rollback"))).toEqual([{ n: 7 }]);
    });

    test("a transaction with a stale prepared statement restarts and writes once", async () => {
      const steps: Given[] = ["begin", "insert into t (s) values ('a')", "select * from t limit 1"];
      for (let run = 0; run < 3; run++) await send(...steps, "rollback");
      await cluster.primary.query("alter table t add more int");
      const outcome = await send(...steps, "commit");
      expect(rowsOf(outcome)).toMatchObject([{ s: "a", more: null }]);
      expect(await stored("s")).toEqual([{ v: "a" }]);
    });

    test("an array of an unknown type is decoded in a step that is not the last", async () => {
      await connection.runScript?.("create type mood as enum ('ok')");
      const outcome = await send(
        "begin",
        "select array['ok'::mood] as a",
        "select 1 as b",
        "commit",
      );
      expect(rowsOf(outcome)).toEqual([{ a: ["ok"] }, { b: 1 }]);
    });

    test("results received before a lost connection are returned with the failure", async () => {
      const { answers, failure } = await send(
        "begin",
        "select 1",
        "select pg_terminate_backend(pg_backend_pid()), pg_sleep(9)",
        "commit",
      );
      expect([answers.length, failure?.connection]).toEqual([2, "broken"]);
    });
  },
);
