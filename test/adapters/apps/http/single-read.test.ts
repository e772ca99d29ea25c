/** The fast path for a read token's single query: its round trips, and its equivalence to the cursor path. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import type { Connector } from "../../../../src/ports/connector.ts";
import {
  type Cluster,
  poolerFollows,
  startCluster,
  startPooler,
  until,
  whyNoCluster,
  whyNoPooler,
} from "../../../support/cluster/mod.ts";
import { countRoundTrips } from "../../../system/workerd/round-trips.ts";
import { type HttpApiFixture, type ParsedResponse, startHttpApi } from "./fixture.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const SCHEMA = `
  create table notes (id int);
  create type mood as enum ('good', 'bad');
  create function note(n int) returns int language plpgsql as $$
    begin insert into notes values (n); return n; end $$;
  create function lock_and_divide(n int) returns int language plpgsql as $$
    begin perform pg_advisory_lock(n); return 1 / n; end $$;
  create view locking as select lock_and_divide(0);
`;
const LOCKS = "select from pg_locks where locktype = 'advisory'";

function read(
  api: HttpApiFixture,
  statement: string,
  params: unknown[] = [],
  more = {},
): Promise<ParsedResponse> {
  return api.request("POST /query", { statement, params, ...more }, { as: "read" });
}

describe.skipIf(missing)(`a single query with a read token ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(SCHEMA);
  });
  afterAll(() => cluster?.stop());

  const apiOver = (connector: Connector): Promise<HttpApiFixture> =>
    startHttpApi(cluster, { limits: { maxRows: 1_000, maxResultBytes: 100_000 } }, {
      // No periodic probes: their round trips would be counted.
      endpoints: [{ id: "a", role: "primary", connector: { ...connector, scalesToZero: true } }],
      pool: { max: 1 },
    });

  const ways: [string, number | undefined][] = [["directly", undefined]];
  if (!whyNoPooler()) ways.push(["behind PgBouncer", 0]);
  if (!whyNoPooler() && poolerFollows()) ways.push(["behind PgBouncer that prepares", 100]);

  describe.each(ways)("%s", (_, prepared) => {
    const poolerIfAny = async () =>
      prepared === undefined ? undefined : await startPooler(cluster, {
        mode: "transaction",
        prepared,
        settings: { server_round_robin: 1 },
      });

    test("takes one round trip, and two after an error", async () => {
      await using pooler = await poolerIfAny();
      const server = pooler ?? cluster.primary;
      await using trips = await countRoundTrips(server.port);
      await using api = await apiOver(postgres(trips.via(server.url())));
      await api.db.discover();
      await read(api, "select 1");
      const counted = async (text: string, ...params: unknown[]): Promise<number[]> => {
        trips.count = 0;
        return [(await read(api, text, params)).status, trips.count];
      };
      expect(await counted("/* new */ select generate_series(1, 1000)")).toEqual([200, 1]);
      expect(await counted("select generate_series(1, 1000000000)")).toEqual([413, 1]);
      for (const count of [1, 1, 1]) {
        expect(await counted("select lock_and_divide($1)", 1)).toEqual([200, count]);
      }
      expect(await counted("select lock_and_divide($1)", 0)).toEqual([400, 2]);
      expect(await counted("select note(1)")).toEqual([403, 2]);
    });

    test("leaves no advisory lock after a success, an oversized result or an error", async () => {
      await using pooler = await poolerIfAny();
      await using api = await apiOver(postgres((pooler ?? cluster.primary).url()));
      const wide = "select lock_and_divide(1), repeat('x', $1), generate_series(1, $2::int)";
      const cases: [string, unknown[], number][] = [
        [wide, [1, 1], 200],
        [wide, [1, 2_000], 413],
        [wide, [1_000, 200], 413],
        ["table locking", [], 400],
      ];
      for (const [text, params, status] of cases) {
        expect((await read(api, text, params)).status).toBe(status);
        expect(await cluster.primary.query(LOCKS)).toEqual([]);
      }
      // This result is too large to drain, so the connection is closed.
      expect((await read(api, wide, [1_000_000, 1_000])).status).toBe(413);
      await until(async () => (await cluster.primary.query(LOCKS)).length === 0, {
        what: "no lock",
      });
      expect((await read(api, "select 1")).body).toMatchObject({ attempts: 1 });
    });

    test("is read-only also when it runs again after a table was changed", async () => {
      await using pooler = await poolerIfAny();
      await using api = await apiOver(postgres((pooler ?? cluster.primary).url()));
      await cluster.primary.query("drop table if exists t; create table t as select 1 as a");
      const text = "select *, current_setting('transaction_read_only') as ro from t where a = $1";
      for (let run = 0; run < 3; run++) await read(api, text, [1]);
      await cluster.primary.query("alter table t add b int default 2");
      expect((await read(api, text, [1])).body["rows"]).toEqual([{ a: 1, b: 2, ro: "on" }]);
    });
  });

  test("is read-only among calls that pipeline the same text", async () => {
    await using api = await apiOver(postgres(cluster.primary.url()));
    const text = "select current_setting('transaction_read_only') as ro";
    const both = async (): Promise<void> => {
      const [plain, { body }] = await Promise.all([api.db.query(text), read(api, text)]);
      expect([plain.rows, body["rows"]]).toEqual([[{ ro: "off" }], [{ ro: "on" }]]);
    };
    for (let round = 0; round < 5; round++) await Promise.all(Array.from({ length: 20 }, both));
  });

  test("returns the same results and errors as the cursor path", async () => {
    await using single = await apiOver(postgres(cluster.primary.url()));
    await using cursor = await apiOver({
      ...postgres(cluster.primary.url()),
      runsSteps: false,
    });
    const cases: [string, unknown[]?, object?][] = [
      ["select ?::int as a, ?::text as b, ?::bool as c, ?::int as d", [1, "ü", true, null]],
      ["select $1::jsonb as a, $2::bool[] as b, $3::date as c", [{ a: 1 }, [true], "2020-01-02"]],
      ["select $1::jsonb as a", [JSON.parse('{"then":1}')]],
      ["select $1::jsonb, 1, 1", ['{"a":1}'], { raw: true }],
      ["select $1::mood[] as moods, repeat('x', 90000)", [["good"]]],
      ["select repeat('語', 90000)"],
      ["select repeat('x', 100001)"],
      ["select generate_series(1, 1001)"],
      ["select"],
      ["table notes"],
      ["select nothing"],
      ["select ?::int, nothing", [1]],
      ["select 1 +"],
      ["select $1::int", ["secret"]],
      ["select $1::int", []],
      ["select $1::text", ["\0"]],
      ["select lock_and_divide($1)", [0]],
      ["select note($1)", [7]],
    ];
    const comparable = ({ status, body }: ParsedResponse) => ({ status, ...body, elapsedMs: 0 });
    for (const one of cases) {
      const expected = comparable(await read(cursor, ...one));
      // Three runs: the statement is first described, then prepared, then only bound.
      for (let run = 0; run < 3; run++) {
        expect.soft(comparable(await read(single, ...one)), one[0]).toEqual(expected);
      }
    }
    const { body } = await read(single, "select pg_sleep(60)", [], { timeoutMs: 50 });
    expect(body.error).toMatchObject({ code: "DEADLINE", executed: "no" });
  });
});
