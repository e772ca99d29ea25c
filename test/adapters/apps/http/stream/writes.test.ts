/** NDJSON for a statement that may write. */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { postgresJs } from "../../../../../adapters/connectors/postgres-js/mod.ts";
import { holdfastApp, type HttpApiOptions } from "../../../../../adapters/apps/http/mod.ts";
import { connect, postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { type Holdfast, tokenTableSql } from "../../../../../mod.ts";
import {
  type Cluster,
  startCluster,
  until,
  whyNoCluster,
} from "../../../../support/cluster/mod.ts";
import { createTokens } from "../fixture.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const SCHEMA = `create table t (id int unique deferrable initially deferred); ${
  tokenTableSql("postgres")
};
create table numbers as select generate_series(1, 3000) as n;
create function export(n int) returns setof text language sql stable as 'select repeat(''x'', 1000) from generate_series(1, n)';
create function logged(n int, at int) returns text language plpgsql as
  'begin if n = at then insert into t values (n); end if; return repeat(''x'', 1000); end'`;
const insert = (rows: number): string =>
  `insert into t select generate_series(1, ${rows}) returning repeat('x', 1000)`;

describe.skipIf(missing)(`NDJSON with a write token ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await cluster.primary.migrate(SCHEMA);
    await cluster.waitCaughtUp();
  });
  beforeEach(() => cluster.primary.query("delete from t").then(() => {}));
  afterAll(() => cluster?.stop());
  const stored = async (): Promise<number> => (await cluster.primary.query("table t")).length;

  describe.each([["postgres", postgres], ["postgres.js", postgresJs]])(
    "over %s",
    (_, connector) => {
      let db: Holdfast;
      beforeAll(async () => {
        const connectors = cluster.nodes.map((node) => connector(node.url()));
        db = connect(connectors, { readPreference: "secondaryPreferred", pool: { max: 1 } });
        await db.discover();
      });
      afterAll(() => db.close());

      async function send(
        body: object,
        limits: HttpApiOptions["limits"] = {},
        signal: AbortSignal | null = null,
      ): Promise<Response> {
        const { tokens, entries } = await createTokens();
        const options = {
          tokens: entries,
          limits: { maxResultBytes: 50_000, maxRows: 100, ...limits },
        };
        return await holdfastApp(db, options).request("/query", {
          method: "POST",
          headers: {
            authorization: `Bearer ${tokens.write}`,
            accept: "application/x-ndjson",
            "holdfast-bookmark": "",
          },
          body: JSON.stringify(body),
          signal,
        });
      }
      const lastOf = async (response: Response): Promise<unknown> =>
        JSON.parse((await response.text()).trim().split("\n").at(-1) ?? "");
      const ask = async (...args: Parameters<typeof send>) => await lastOf(await send(...args));

      test("an export through a function exceeds the limits, and is routed as a query", async () => {
        expect(await ask({ statement: "select * from export($1)", params: [3_000] }))
          .toMatchObject({ done: true, rows: 3_000, servedBy: "db1" });
        expect(await ask({ statement: "select export(n) from numbers where n = 3000" }))
          .toMatchObject({ done: true, rows: 3_000, servedBy: "db2" });
      });

      test("a large write is committed, and its last line has the bookmark", async () => {
        expect(await ask({ statement: insert(3_000) }))
          .toEqual({
            done: true,
            rows: 3_000,
            servedBy: "db1",
            bookmark: expect.stringMatching(/^hf1/),
          });
        expect(await stored()).toBe(3_000);
      });

      test("a small write is committed before its response, which has the status of the commit", async () => {
        const response = await send({ statement: insert(2) });
        expect(await stored()).toBe(2);
        expect(response.headers.get("holdfast-bookmark")).toMatch(/^hf1/);
        expect(await lastOf(response)).toMatchObject({ done: true, rows: 2 });
        expect((await send({ statement: insert(2) })).status).toBe(400);
      });

      test.each([[1, 3_000], [20, 90]])(
        "a function that writes in row %i of %i does so once",
        async (at, rows) => {
          const statement = `select logged(n, ${at}) from numbers where n <= ${rows}`;
          expect(await ask({ statement })).toMatchObject({ done: true, rows, servedBy: "db1" });
          expect(await stored()).toBe(1);
        },
      );

      test("a key still prevents a second write, and a lock is still taken", async () => {
        const body = { statement: insert(2), idempotencyKey: crypto.randomUUID() };
        expect([await ask(body), await ask(body)]).toMatchObject([{ rows: 2 }, { rows: 2 }]);
        expect(await ask({ statement: "select pg_advisory_lock(1), logged(5, 5)" }))
          .toMatchObject({ done: true });
        expect(await stored()).toBe(3);
      });

      test("a script exceeds maxResultBytes, but not maxStreamBytes", async () => {
        const body = { statement: "select 1; select * from export(90)" };
        expect(await ask(body)).toMatchObject({ done: true, rows: 90 });
        expect((await send(body, { maxStreamBytes: 60_000 })).status).toBe(413);
      });

      test("a write above maxStreamBytes is rolled back, and says so", async () => {
        expect(await ask({ statement: insert(3_000) }, { maxStreamBytes: 500_000 }))
          .toMatchObject({ error: { code: "TOO_LARGE", executed: "no" } });
        expect(await stored()).toBe(0);
      });

      test.each(["disconnects", "stops reading"])(
        "a large write whose caller %s is rolled back",
        async (how) => {
          const isGone = how === "disconnects";
          const response = await send(
            { statement: insert(3_000) },
            isGone ? {} : { streamMs: 2_000 },
          );
          if (isGone) await response.body?.cancel();
          const OPEN = "select from pg_locks where relation = 't'::regclass";
          await until(async () => (await cluster.primary.query(OPEN)).length === 0, {
            what: "the rollback",
          });
          expect(await stored()).toBe(0);
          if (isGone) return;
          expect(await lastOf(response)).toMatchObject({
            error: { code: "DEADLINE", executed: "no" },
          });
        },
      );

      test("a caller who leaves before the first line cancels the statement", async () => {
        const caller = new AbortController();
        const sent = send({ statement: "select logged(1, 1), pg_sleep(600)" }, {}, caller.signal);
        const SLEEPING = "select from pg_stat_activity where wait_event = 'PgSleep'";
        await until(async () => (await cluster.primary.query(SLEEPING)).length > 0, {
          what: "the statement",
        });
        caller.abort();
        expect((await sent).ok).toBe(false);
        expect(await stored()).toBe(0);
      });

      test("a slow statement ends at timeoutMs", async () => {
        const statement = "select logged(1, 1), pg_sleep(60)";
        expect(await ask({ statement, timeoutMs: 300 })).toMatchObject({
          error: { code: "DEADLINE" },
        });
        expect(await stored()).toBe(0);
      });
    },
  );
});
