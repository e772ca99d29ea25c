/** The round trips of `holdfast/compat/postgres` and the requests of `holdfast/compat/neon`, beside the real drivers'. */

import * as realNeon from "@neondatabase/serverless";
import realPostgres from "postgres";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import * as compatNeon from "../../../../adapters/integrations/compat/neon/mod.ts";
import compatPostgres, { type Sql } from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { requestCounter } from "../../../system/request-counts/counter.ts";
import { countRoundTrips, type RoundTrips } from "../../../system/workerd/round-trips.ts";
import { startWorkerd, type Workerd } from "../../../system/workerd/workerd.ts";
import { type Double, startDouble } from "../../connectors/neon/double.ts";
import { oneQuery, SCHEMA } from "./runtime-programs.ts";
import { ask, NEON_WORKER, POSTGRES_WORKER, runScript } from "./runtime-start.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** The count of each step. */
type Counts = readonly number[];
type Both = Readonly<Record<"driver" | "holdfast", Counts>>;

async function both(count: (isReal: boolean) => Promise<Counts>): Promise<Both> {
  return { driver: await count(true), holdfast: await count(false) };
}

/** The steps in which holdfast takes more than the driver, or in which nothing was counted. */
function excess({ driver, holdfast }: Both): string[] {
  return holdfast.flatMap((count, step) =>
    count > 0 && count <= (driver[step] ?? 0) ? [] : [`step ${step}: ${count}, not ${driver[step]}`]
  );
}

type Work = (sql: Sql) => Promise<unknown>;

const STATEMENTS: Readonly<Record<string, Work>> = {
  "a query without values": (sql) => sql`select n from items`,
  "a query with a number": (sql) => sql`select n from items where n > ${2}`,
  // This value may also be a boolean, so the parameter's type has to be known.
  "a query with the number 1": (sql) => sql`select n from items where n > ${1}`,
  "a query with a string": (sql) => sql`select n from items where id = ${"ann"}`,
  "a query with a date string": (sql) => sql`select now() > ${"2026-01-02 03:04"}`,
  "a query with sql.json()": (sql) => sql`select ${sql.json({ a: 1 })} -> 'a'`,
  "a query with an object for JSON": (sql) => sql`select ${{ a: 1 }}::jsonb`,
  "a write": (sql) => sql`update items set n = ${2}`,
  "a transaction with awaited statements": (sql) =>
    sql.begin(async (tx) => {
      await tx`update items set n = ${2}`;
      await tx`delete from items where n = ${3}`;
    }),
  "a transaction with a returned list": (sql) =>
    sql.begin((tx) => [tx`update items set n = ${2}`, tx`delete from items where n = ${3}`]),
  "a transaction with a savepoint": (sql) =>
    sql.begin(async (tx) => {
      await tx`update items set n = ${2}`;
      await tx.savepoint((inner) => inner`delete from items where n = ${3}`);
    }),
};

const script: Work = (sql) => sql.unsafe("update items set n = 2; select n from items");

function cursorOver(rows: number): Work {
  return async (sql) => {
    for await (const _ of sql`select generate_series(2, ${rows + 1}::int)`.cursor(10));
  };
}

describe.skipIf(missing)(`holdfast/compat ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, auth: "scram-sha-256", password: "pw" });
    await cluster.primary.query(SCHEMA);
  });
  afterAll(() => cluster?.stop());

  /** A new proxy has a new address, of which holdfast knows nothing. */
  async function startCounting(): Promise<RoundTrips> {
    return Object.assign(await countRoundTrips(cluster.primary.port), { delayMs: 3 });
  }

  async function countEach(trips: RoundTrips, steps: (() => Promise<unknown>)[]): Promise<Counts> {
    const counts = [];
    for (const step of steps) {
      trips.count = 0;
      await step();
      counts.push(trips.count);
    }
    return counts;
  }

  /** Runs the steps on a new client of each driver, after its first query. That is step 0. */
  function tripsOf(options: object, ...steps: Work[]): Promise<Both> {
    return both(async (isReal) => {
      await using trips = await startCounting();
      const open = isReal ? realPostgres as unknown as typeof compatPostgres : compatPostgres;
      const sql = open(trips.via(cluster.primary.url()), options);
      try {
        return await countEach(trips, [oneQuery, ...steps].map((step) => () => step(sql)));
      } finally {
        await sql.end();
      }
    });
  }

  describe.each([{}, { max: 1 }, { prepare: false }])("postgres(url, %j)", (options) => {
    test.each(Object.entries(STATEMENTS))(
      "takes no more round trips than postgres.js for %s, new and known",
      async (_, work) => {
        expect(excess(await tripsOf(options, work, work))).toEqual([]);
      },
    );

    test("takes no more round trips than postgres.js for a script and the query after it", async () => {
      expect(excess(await tripsOf(options, script, oneQuery))).toEqual([]);
    });

    test("takes more round trips than postgres.js for a cursor with few rows", async () => {
      const counts = await tripsOf(options, cursorOver(5), cursorOver(5), cursorOver(25));
      expect(counts).toEqual({
        driver: "prepare" in options ? [6, 3, 3, 5] : [6, 3, 2, 4],
        holdfast: [4, 4, 4, 5],
      });
    });

    test("takes no more round trips than postgres.js for a cursor with many rows", async () => {
      expect(excess(await tripsOf(options, cursorOver(200)))).toEqual([]);
    });
  });

  test("a process with one query takes no more round trips than with postgres.js", async () => {
    const counts = await both(async (isReal) => {
      await using trips = await startCounting();
      const order = { url: trips.via(cluster.primary.url()), isReal, isOneQuery: true, ends: true };
      return await countEach(trips, [() => runScript("Node", "postgres", order)]);
    });
    expect(excess(counts)).toEqual([]);
  });

  describe("postgres(url) in every request of a Worker", () => {
    const OPTIONS = [{}, { max: 1 }, { prepare: false }, { fetch_types: false }];
    let place: Workerd;
    beforeAll(async () => {
      const bindings = { URL: cluster.primary.url() };
      place = await startWorkerd({ entry: POSTGRES_WORKER, bindings, isolates: OPTIONS.length });
    });
    afterAll(() => place?.dispose());

    test.each(OPTIONS)(
      "takes no more round trips than postgres.js with %j, in a new isolate and later",
      async (options) => {
        const counts = await both(async (isReal) => {
          await using trips = await startCounting();
          const url = trips.via(cluster.primary.url());
          const order = { url, options, isReal, isOneQuery: true, ends: true };
          const request = async () =>
            expect(await ask(place, "/", order, OPTIONS.indexOf(options))).toEqual([]);
          return await countEach(trips, [request, request]);
        });
        expect(excess(counts)).toEqual([]);
      },
    );
  });

  describe("neon()", () => {
    let double: Double;
    beforeAll(async () => {
      double = await startDouble(cluster.primary.port);
    });
    afterAll(() => double?.close());

    async function requestsOf(work: () => Promise<unknown>): Promise<number> {
      double.requests = 0;
      await work();
      return double.requests;
    }

    test("sends no more requests than the driver in a process with one query", async () => {
      const counts = await both(async (isReal) => {
        const order = { ...double.options(), isReal, isOneQuery: true };
        return [await requestsOf(() => runScript("Node", "neon", order))];
      });
      expect(excess(counts)).toEqual([]);
    });

    test("sends no more requests than the driver in a new isolate and later", async () => {
      const bindings = { URL: double.options().url };
      await using place = await startWorkerd({ entry: NEON_WORKER, bindings });
      const counts = await both(async (isReal) => {
        const request = (isOneQuery: boolean) =>
          requestsOf(() => ask(place, "/", { ...double.options(), isReal, isOneQuery }));
        return [await request(true), await request(true), await request(false)];
      });
      expect(excess(counts)).toEqual([]);
    });

    describe("with 30 idle seconds after each call", () => {
      const counter = requestCounter();
      type Tag = compatNeon.NeonQueryFunction<false, false>;
      type Call = (sql: Tag) => Promise<unknown>;
      const transaction = (sql: Tag, options?: object) =>
        sql.transaction([sql`select n from items`, sql`select ${2}::int`], options);
      let tokens = 0;

      /** The requests of four calls, each with a new tag. */
      async function callsOf(work: Call, options?: object): Promise<Both> {
        await using own = await startDouble(cluster.primary.port);
        const { url, sqlUrl } = own.options();
        return await both(async (isReal) => {
          const { neon, neonConfig } = isReal
            ? realNeon as unknown as typeof compatNeon
            : compatNeon;
          neonConfig.fetchEndpoint = sqlUrl;
          neonConfig.fetchFunction = counter.fetchAs("neon");
          const call = async () =>
            (await counter.during(() => work(neon(url, options))))["neon"] ?? 0;
          return [await call(), await call(), await call(), await call()];
        });
      }

      test.each<[string, Call, object?]>([
        ["reads", oneQuery],
        ["reads with an authToken", oneQuery, { authToken: "ann" }],
        ["transactions that read", transaction],
        ["writes", (sql) => sql`update items set n = ${2}`],
        [
          "transactions that write",
          (sql) => sql.transaction([sql`update items set n = ${2}`, sql`select 1`]),
        ],
        [
          "serializable transactions",
          (sql) => transaction(sql, { isolationLevel: "Serializable", readOnly: true }),
        ],
        ["reads with a new authToken each", oneQuery, { authToken: () => `user${++tokens}` }],
      ])("sends no more requests than the driver for %s", async (_, work, options) => {
        expect(excess(await callsOf(work, options))).toEqual([]);
      });
    });
  });
});
