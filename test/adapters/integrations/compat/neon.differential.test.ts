/** `holdfast/compat/neon` beside Neon's driver. The process, the session and UTC are three different time zones. */

import * as model from "@neondatabase/serverless";
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { neon, neonConfig } from "../../../../adapters/integrations/compat/neon/mod.ts";
import type { Holdfast } from "../../../../mod.ts";
import { replaceExactNumbers } from "../../../../src/model/values/exact-number.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import {
  type Driver,
  type Program,
  programs,
  run,
  TABLES,
} from "../../../support/lazy-programs.ts";
import { type Double, startDouble } from "../../connectors/neon/double.ts";
import { SCHEMA, serverError, shown, template, TYPES, VALUES } from "./statements.ts";
import { commented, type Comments, POSTGRES_COMMENTS } from "../../../support/comments.ts";

type Sql = model.NeonQueryFunction<boolean, boolean>;
type Case = (sql: Sql) => PromiseLike<unknown>;

const CUT = "See you 😀".slice(0, 9);

const CASES: Record<string, Case> = {
  "a select": (sql) => sql`select *, 1 as id from users where id = ${1}`,
  "an insert": (sql) =>
    sql`insert into users values (${2}, ${undefined}, ${3}, ${["a", null, undefined]}, ${{
      a: 1,
    }}) returning *`,
  "an update": (sql) => sql`update users set age = ${2}`,
  "a command without a count": (sql) => sql`comment on table users is 'x'`,
  "a procedure": (sql) => sql`call grow()`,
  "an empty text": (sql) => sql``,
  "bytes without a cast": (sql) => sql`select ${Buffer.from("a")} a, ${new Uint16Array([1])} b`,
  "bytes in query()": (sql) =>
    sql.query("select $1 a, $2::bytea b", [Buffer.from("a"), Buffer.from("b")]),
  "the operator ?": (sql) => sql.query("select id from users where details ? 'a'"),
  "fragments": (sql) =>
    sql`select ${sql.unsafe("id")} from users where ${sql`age > ${sql`${1}`}`} ${
      sql.query("limit 1")
    }${sql``}`,
  "a nested query() with values": (sql) => sql`select 1 ${sql.query("limit $1", [1])}`,
  "a forgotten tag": (sql) => sql("delete from users" as never),
  "a statement that is awaited twice": async (sql) => {
    const grow = sql`update users set age = age + 1 returning age`;
    return [await grow, await grow];
  },
  "a statement that is awaited twice at once": async (sql) => {
    const grow = sql`update users set age = age + 1 returning age`;
    return (await Promise.all([grow, grow])).map(described).map(shown).toSorted();
  },
  "the options of query()": (sql) =>
    sql.query("select 1 a, $1::int a", [2], { arrayMode: true, fullResults: false }),
  "the parsers of query()": (sql) =>
    sql.query("select 1 a, now() > now() b", [], {
      types: { getTypeParser: () => (text: string) => `<${text}>` },
    }),
  "execute() of a statement": (sql) => {
    const { queryData } = sql`select ${1} a`, statement = sql``;
    return Promise.all([
      statement.execute(queryData, { arrayMode: true }),
      statement.execute([queryData, queryData], [{ fullResults: false }, { arrayMode: true }]),
    ]);
  },
  "a cut emoji in a text, a list and JSON": (sql) =>
    Promise.all([
      sql`select ${CUT}::text`,
      sql`select ${[[CUT]]}::text[]`,
      sql`select ${{ CUT }}::json`,
      sql`select ${[{ CUT }]}::json[]`,
      sql`select ${{ CUT }}::jsonb`,
      sql.query(`select '${CUT}'`),
    ].map((one) => one.catch(({ name, code }) => ({ name, code })))),
  "several statements": (sql) => sql.query("delete from users; select 1"),
  "a duplicate key": (sql) => sql`insert into users values (${2}, ${"Ann"})`,
  "a check of a domain": (sql) => sql`update users set age = ${-1}`,
  "a syntax error": (sql) => sql`select ${1} frm users wher`,
  "a list": (sql) =>
    sql.transaction([
      sql`update users set age = 5`,
      sql.query("select age from users", [], { arrayMode: true }) as never,
    ]),
  "a function": (sql) =>
    sql.transaction((tx) => [tx`select set_config('app.id', ${"7"}, true)`, tx`show app.id`], {
      fullResults: true,
    }),
  "a list that leaves session state": (sql) =>
    sql.transaction([
      sql`set work_mem = '5MB'`,
      sql`create temp table t2 on commit drop as select 1 a`,
      sql`select a + 0 b from t2`,
      sql`reset work_mem`,
    ]),
  "an empty list": (sql) => sql.transaction([]),
  "a list that fails": (sql) =>
    sql.transaction([sql`delete from users`, sql`insert into users values (${null})`]),
  "a list with a promise": (sql) => sql.transaction([Promise.resolve() as never]),
  "the modes of a transaction": (sql) =>
    sql.transaction([
      sql`show transaction_isolation`,
      sql`show transaction_read_only`,
      sql`show transaction_deferrable`,
    ], {
      isolationLevel: "Serializable",
      readOnly: true,
      deferrable: true,
    }),
  "a write in a read-only transaction": (sql) =>
    sql.transaction([sql`delete from users`], { readOnly: true }),
  "values of rare types": (sql) =>
    sql`select '9007199254740992'::json a, array['1e30'::json] b, 'infinity'::date c, '<(1,2),3>'::circle d, array[1, null] e,
      array['a'::"char"] f, array[1::oid] g, array['1'::money] h, array['now'::regproc] i, array[numrange(1, 2)] j, '0044-03-15 BC'::date k`,
};

/** Each statement of these has the comments around it. */
function commentedCases(comments: Comments): [string, Case][] {
  const query = (sql: Sql, text: string, ...values: unknown[]) =>
    sql.query(commented(text, comments), values);
  return Object.entries<Case>({
    "a select": (sql) => query(sql, "select * from users where id = $1", 1),
    "a procedure": (sql) => query(sql, "call grow()"),
    "a list": (sql) =>
      sql.transaction([
        query(sql, "set local work_mem = '5MB'"),
        query(sql, "update users set age = $1", 5),
        query(sql, "show work_mem"),
      ]),
  }).map(([title, work]) => [`${title} between ${JSON.stringify(comments)}`, work]);
}

/** The driver's parsers are no data. */
function described(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(described);
  if (typeof value !== "object" || value === null || !("viaNeonFetch" in value)) return value;
  const { _parsers, _types, fields, ...rest } = value as Record<string, unknown>;
  return { ...rest, fields };
}

/**
 * A Neon transaction is a list that is known in advance, and a list in a template is a value. A statement that is awaited
 * twice at once is two requests, which reach the server in any order.
 */
const LEFT_OUT = ["transaction", "returned list", "list of conditions", "await twice at once"];

function forNeon(program: Program): Program {
  return program.filter((step) => "name" in step && !LEFT_OUT.includes(step.name));
}

function driverOf(sql: Sql): Driver {
  return {
    sql: sql as never,
    begin: undefined as never,
    batch: (list) => sql.transaction(list as never) as never,
  };
}

describe.skipIf(whyNoCluster())(
  `holdfast/compat/neon beside Neon's driver ${whyNoCluster() ?? ""}`,
  () => {
    let cluster: Cluster, double: Double, db: Holdfast, url: string;

    beforeAll(async () => {
      vi.stubEnv("TZ", "Asia/Tokyo");
      cluster = await startCluster({ replicas: 0, settings: { timezone: "America/New_York" } });
      double = await startDouble(cluster.primary.port);
      double.reusesConnections = true;
      ({ url } = double.options());
      model.neonConfig.fetchEndpoint = neonConfig.fetchEndpoint = double.options().sqlUrl;
      db = connect(cluster.primary.url());
      await db.execute(
        `${SCHEMA}; ${TABLES}; create procedure grow() language sql as 'update users set age = age + 1'`,
      );
      await db.execute(
        `create unlogged table typed (${TYPES.map((type, at) => `c${at} ${type}`).join()})`,
      );
    });
    afterAll(async () => {
      await db?.close();
      await double?.close();
      await cluster?.stop();
      vi.unstubAllEnvs();
    });

    const failure = (error: Error): object =>
      error.name === "NeonDbError" && "code" in error && error.code
        ? serverError(error)
        : { failed: true };

    async function outcome(sql: Sql, work: Case): Promise<string> {
      await db.execute(
        `delete from users; insert into users values (1, 'Ann', 30, '{a}', '{"a": 1}')`,
      );
      const result = await Promise.resolve().then(() => work(sql)).then(described, failure);
      return shown({ result, users: (await db.query("select * from users order by id")).rows });
    }

    describe.each(
      [
        ["a URL", {}],
        ["a URL", { arrayMode: true, fullResults: true, isolationLevel: "RepeatableRead" }],
        ["a client of holdfast/postgres", { fullResults: true }],
      ] as const,
    )("with %s and %j", (target, options) => {
      const ours = () => neon(target === "a URL" ? url : db, options) as never as Sql;

      test.each([...Object.entries(CASES), ...POSTGRES_COMMENTS.flatMap(commentedCases)])(
        "%s gives the same result or error, and leaves the same rows",
        async (_, work) => {
          expect(await outcome(ours(), work)).toBe(
            await outcome(model.neon(url, options) as Sql, work),
          );
          expect(double.sockets).toBe(0);
        },
      );
    });

    test("each generated program returns the same, and leaves the same rows", async () => {
      await fc.assert(
        fc.property(programs.map(forNeon), async (program) => {
          expect(await run(driverOf(neon(url) as never), program)).toEqual(
            await run(driverOf(model.neon(url) as Sql), program),
          );
        }),
        { numRuns: 30 },
      );
    });

    test("each value is stored in each type and read the same, or gives the same error", async () => {
      const differences: string[] = [];
      for (const [at, type] of TYPES.entries()) {
        const text = template(
          `insert into typed (c${at}) values (`,
          `) returning c${at}::text as stored, c${at} as read`,
        );
        await Promise.all(VALUES.map(async (value) => {
          // Neon's driver rounds a large integer in JSON.
          const write = async (sql: Sql) =>
            shown(replaceExactNumbers(await sql(text, value).catch(failure), Number));
          const expected = await write(model.neon(url) as Sql),
            actual = await write(neon(url) as never);
          if (actual !== expected) {
            differences.push(`${shown(value)} as ${type}: ${actual}, not ${expected}`);
          }
        }));
      }
      expect(differences).toEqual([]);
    });
  },
);
