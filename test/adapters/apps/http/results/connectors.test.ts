/** The limits of a response, and values that are converted in pieces, over each PostgreSQL connector. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { neon } from "../../../../../adapters/connectors/neon/mod.ts";
import { postgresJs } from "../../../../../adapters/connectors/postgres-js/mod.ts";
import type { HttpApiOptions } from "../../../../../adapters/apps/http/mod.ts";
import { ResponseLimit } from "../../../../../adapters/apps/http/results/response-limit.ts";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { tokenTableSql } from "../../../../../mod.ts";
import {
  type Cluster,
  startCluster,
  until,
  whyNoCluster,
} from "../../../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../../connectors/neon/double.ts";
import { startHttpApi } from "../fixture.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const LINES = { accept: "application/x-ndjson" };
const ENDLESS = "select repeat('x', 5000), generate_series(1, 1000000000)";
const TEXT = '\uFEFFa "b" \\ {c}, \n€😀'.repeat(5_000);
const times = <T>(length: number, value: T): T[] => Array.from({ length }, () => value);
/** Expressions of `TEXT`, which is `t`, and their JSON. */
const LARGE: readonly (readonly [string, unknown])[] = [
  ["t", TEXT],
  ["convert_to(t, 'UTF8')", `\\x${Buffer.from(TEXT).toString("hex")}`],
  ["array[repeat('a', 40000)::bytea, null]", [`\\x${"61".repeat(40_000)}`, null]],
  ["jsonb_pretty(jsonb_build_object('a b', t, 'list', array[1, 2]))::json", {
    "a b": TEXT,
    list: [1, 2],
  }],
  ["to_jsonb(t)", TEXT],
  ["array[[t, 'NULL'], [null, t], ['', 'a'], [t, t]]", [[TEXT, "NULL"], [null, TEXT], ["", "a"], [
    TEXT,
    TEXT,
  ]]],
  ["array['[1]', jsonb_build_array(t), null]", [[1], [TEXT], null]],
  ["array_fill(-12, array[3, 3000, 5], array[0, 2, 4])", times(3, times(3_000, times(5, -12)))],
  [`array_fill('"},{\\'::text, array[20000])`, times(20_000, '"},{\\')],
];

describe.skipIf(missing)(`results ${missing ?? ""}`, { timeout: 60_000 }, () => {
  let cluster: Cluster, double: Double;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    double = await startDouble(cluster.primary.port);
    await cluster.primary.query(
      `create table t (id int); create type mood as enum ('a'); ${tokenTableSql("postgres")}`,
    );
  }, 60_000);
  afterAll(async () => {
    await double?.close();
    await cluster?.stop();
  });
  function start(way: string, limits: HttpApiOptions["limits"] = {}) {
    const connector = way === "neon"
      ? neon(double.options())
      : (way === "postgres" ? postgres : postgresJs)(cluster.primary.url());
    return startHttpApi(cluster, { limits }, { endpoints: [{ id: "a", connector }] });
  }

  describe.each(["postgres", "postgres-js", "neon"])("over %s", (way) => {
    test.each(["read", "write"] as const)(
      "large values arrive unchanged with a %s token",
      async (as) => {
        await using api = await start(way);
        const columns = LARGE.map(([text], at) => `${text} as c${at}`).join(", ");
        const statement = `select ${columns} from (values ($1::text)) given (t)`, params = [TEXT];
        const row = Object.fromEntries(LARGE.map(([, value], at) => [`c${at}`, value]));
        const responses = [
          await api.request("POST /query", { statement, params }, { as }),
          await api.request("POST /query", { statement, params }, { as, headers: LINES }),
          await api.request("POST /sql", { query: statement, params }, { as }),
        ];
        for (const { text, body } of responses) {
          expect(body.error).toBeUndefined();
          const [got] = body["rows"] as object[] ?? [JSON.parse(text.split("\n")[1] ?? "")];
          // The names of the columns that differ, since their values are too long to show.
          expect(
            Object.keys(row).filter((name) =>
              JSON.stringify(Reflect.get(got ?? {}, name)) !== JSON.stringify(row[name])
            ),
          ).toEqual([]);
        }
      },
    );

    test("a script is answered with the rows of its last statement", async () => {
      await using api = await start(way);
      expect((await api.request("POST /query", { statement: "select 1 as a; select 2 as b" })).body)
        .toMatchObject({ rows: [{ b: 2 }] });
    });

    test("an endless result is refused, and does not count against the endpoint", async () => {
      await using api = await start(way, { maxResultBytes: 10_000 });
      const statements = [{ statement: "select 1" }, { statement: ENDLESS }];
      for (const as of ["read", "write"] as const) {
        expect(await api.request("POST /transaction", { statements, readOnly: true }, { as }))
          .toMatchObject({ status: 413 });
      }
      expect((await api.request("POST /query", statements[0])).body).toMatchObject({ attempts: 1 });
    });

    test.each([20, 30_000])(
      "a write that returns %i rows too many says whether it is committed",
      async (count) => {
        await using api = await start(way, { maxRows: 10 });
        const statement = `insert into t select generate_series(1, ${
          10 + count
        }) returning repeat('x', 150)`;
        for (
          const [route, body] of [
            ["POST /query", { statement }],
            ["POST /query", { statement: `select 1; ${statement}` }],
            ["POST /query", { statement, idempotencyKey: way + count }],
            ["POST /transaction", { statements: [{ statement }] }],
          ] as const
        ) {
          const { error } = (await api.request(route, body)).body;
          const kept = await cluster.primary.query(
            "with gone as (delete from t returning 1) select from gone limit 1",
          );
          expect(error).toMatchObject({
            code: "TOO_LARGE",
            executed: kept.length > 0 ? "yes" : "no",
          });
        }
      },
    );

    test("a write keeps its lastInsertId, and its large value with an idempotency key", async () => {
      await using api = await start(way);
      const statement =
        "insert into t values (7) returning id, array_fill(1, array[40000]) as list";
      const result = {
        lastInsertId: 7,
        rowsAffected: 1,
        rows: [{ id: 7, list: times(40_000, 1) }],
      };
      for (const more of [{}, { idempotencyKey: way }, { idempotencyKey: way }]) {
        expect((await api.request("POST /query", { statement, ...more })).body).toMatchObject(
          result,
        );
      }
      expect(await cluster.primary.query("delete from t returning id")).toHaveLength(2);
    });

    test("a streamed read is limited by maxStreamBytes only", async () => {
      await using api = await start(way, {
        maxRows: 1,
        maxResultBytes: 10,
        maxStreamBytes: 103_000,
      });
      const { text } = await api.request("POST /query", { statement: ENDLESS }, { headers: LINES });
      const lines = text.trimEnd().split("\n");
      expect(lines).toHaveLength(22);
      expect(JSON.parse(lines.at(-1) ?? "")).toMatchObject({ error: { code: "TOO_LARGE" } });
    });
  });

  test("rows whose type has to be looked up are limited too", async () => {
    await using api = await start("postgres", { maxRows: 2 });
    const ask = async (count: number) =>
      (await api.request("POST /query", {
        statement: `select array['a'::mood] as m from generate_series(1, ${count})`,
      })).body;
    expect(await ask(3)).toMatchObject({ error: { code: "TOO_LARGE" } });
    expect(await ask(2)).toMatchObject({ rows: times(2, { m: ["a"] }) });
  });

  test("a stream leaves no statement running, for a statement_timeout to end, while its reader pauses", async () => {
    await using api = await start("postgres");
    const response = await api.app.request("/query", {
      method: "POST",
      headers: { ...LINES, authorization: `Bearer ${api.tokens.read}` },
      body: JSON.stringify({ statement: ENDLESS }),
    });
    const reader = response.body?.getReader();
    for (let chunk = 0; chunk < 30; chunk++) expect((await reader?.read())?.done).toBe(false);
    const idle = "select from pg_stat_activity where state = 'idle in transaction'";
    await until(async () => (await cluster.primary.query(idle)).length === 1, {
      what: "the end of the fetch",
    });
    await reader?.cancel();
  });

  test("a cancelled read harms no other statement of its pipeline, and no write may follow it", async () => {
    const connection = await postgres(cluster.primary.url()).connect({ timeoutMs: 30_000 });
    const text = "select repeat('x', $1)", write = "insert into t values (-1)";
    const limit = new ResponseLimit({ maxRows: 1, maxResultBytes: 99 }, {
      ifCancelled: () => "yes",
    });
    const outcomes: Promise<unknown>[] = [];
    const receiver = () => {
      let resolve!: (outcome: unknown) => void;
      outcomes.push(new Promise((settle) => resolve = settle));
      return { expectsMore: true, resolve, reject: resolve };
    };
    const options = { prepare: true, readOnly: true, limit };
    // Only prepared statements are pipelined.
    for (let run = 0; run < 3; run++) {
      await connection.runSteps?.([{ text, params: [1], options }]);
      await connection.run(write, [], { prepare: true });
    }
    const sendWrite = () => connection.runPipelined?.(write, [], { prepare: true }, receiver());
    const sendRead = (size: number) => connection.runPipelined?.(text, [size], options, receiver());
    expect([sendWrite(), sendRead(9_000_000), sendRead(1), sendWrite()]).toEqual([
      true,
      true,
      true,
      false,
    ]);
    connection.flush?.();
    expect(await Promise.all(outcomes.slice(0, 3))).toMatchObject([
      { rowsAffected: 1 },
      { passOn: { code: "TOO_LARGE" } },
      { code: "NOT_RUN", passOn: undefined },
    ]);
    expect(await cluster.primary.query("delete from t where id = -1 returning id")).toHaveLength(4);
  });

  test("concurrent callers on one connection get their own outcomes beside cancelled reads", async () => {
    await using api = await startHttpApi(cluster, { limits: { maxResultBytes: 99 } }, {
      pool: { max: 1 },
    });
    const read = async (size: number, as: "read" | "write") =>
      (await api.request(
        "POST /query",
        { statement: "select repeat('xxxxx', $1)", params: [size] },
        { as },
      )).status;
    const write = async () => (await api.db.query("insert into t values (-2)")).rowsAffected;
    for (
      const [size, status] of [
        ...times(8, [1, 200] as const),
        ...times(3, [1_000_000, 413] as const),
      ]
    ) {
      const calls = [
        write(),
        read(1, "read"),
        read(size, "read"),
        read(1, "read"),
        read(size, "write"),
        read(1, "write"),
        write(),
      ];
      expect(await Promise.all(calls)).toEqual([1, 200, status, 200, status, 200, 1]);
    }
    expect(await cluster.primary.query("delete from t where id = -2 returning id")).toHaveLength(
      22,
    );
  });

  test.each([["postgres", "query"], ["postgres", "sql"], ["neon", "transaction"]] as const)(
    "a committed write with a refused result has a bookmark (%s, %s)",
    async (way, route) => {
      await using api = await start(way, { maxRows: 1 });
      const statement = "insert into t values (1), (2) returning id";
      const sent = {
        query: { statement },
        sql: { query: statement },
        transaction: { statements: [{ statement }] },
      };
      const { body, headers } = await api.request(`POST /${route}`, sent[route], {
        headers: { "holdfast-bookmark": "" },
      });
      expect(body.error).toMatchObject({ code: "TOO_LARGE", executed: "yes" });
      expect(headers.get("holdfast-bookmark")).toMatch(/^hf1\./);
    },
  );

  test("NDJSON carries the bookmark of a write, and a stream hands it on", async () => {
    await using api = await start("postgres");
    const ask = async (statement: string, bookmark: string) =>
      (await api.request("POST /query", { statement }, {
        headers: { ...LINES, "holdfast-bookmark": bookmark },
      })).headers.get("holdfast-bookmark") ?? "";
    const bookmark = await ask("insert into t values (1) returning id", "");
    expect(bookmark).not.toBe("");
    expect(await ask("table t", bookmark)).toBe(bookmark);
  });
});
