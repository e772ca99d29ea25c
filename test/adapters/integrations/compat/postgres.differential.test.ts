/** `holdfast/compat/postgres` beside postgres.js 3. The process, the session and UTC are three different time zones. */

import * as fc from "fast-check";
import model from "postgres";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import postgres from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { postgresJsDriver, programs, run, TABLES } from "../../../support/lazy-programs.ts";
import { SCHEMA, serverError, shown, template, TYPES, VALUES } from "./statements.ts";
import {
  commented,
  commentedTemplate,
  type Comments,
  POSTGRES_COMMENTS,
} from "../../../support/comments.ts";

type Sql = model.Sql;
type Case = (sql: Sql) => PromiseLike<unknown>;

const ANN = {
  id: 1,
  user_name: "Ann",
  age: 30,
  tags: ["a"],
  details: { first_key: [{ second_key: 1 }] },
};
const CUT = "See you 😀".slice(0, 9);
const BOB = { ...ANN, id: 2, user_name: "Bob" };

async function collect(batches: AsyncIterable<unknown[]>): Promise<unknown[]> {
  const all = [];
  for await (const rows of batches) all.push([...rows]);
  return all;
}

const CASES: Record<string, Case> = {
  "insert of an object": (sql) => sql`insert into users ${sql(BOB)} returning *`,
  "insert of rows with columns": (sql) =>
    sql`insert into users ${sql([BOB, { ...BOB, id: 3 }], "id", "age")} returning *`,
  "insert with a list of columns": (sql) =>
    sql`INSERT INTO users ${sql(BOB, ["id"])} returning ${sql(["id", "age"])}`,
  "insert takes the keys of the first row": (sql) =>
    sql`insert into users ${sql([{ id: 2 }, BOB])} returning *`,
  "insert of a row that lacks a key": (sql) =>
    sql`insert into users ${sql([BOB, { id: 3 }] as never)}`,
  "insert with names and values": (sql) =>
    sql`insert into users (${sql(["id", "age"])}) values ${sql([[2, 3], [4, 5]])}`,
  "insert with fragments and typed values": (sql) =>
    sql`insert into users ${
      sql({ id: sql`1 + ${4}`, details: sql.json([1]), tags: sql.array(["x"]) } as never)
    } returning *`,
  "upsert": (sql) =>
    sql`insert into users ${sql(ANN)} on conflict (id) do update set ${
      sql({ age: 5 })
    } returning age`,
  "update": (sql) =>
    sql`update users set ${sql(BOB, "age", "user_name")} where id in ${sql([1, 5])} returning *`,
  "update after a nested keyword": (sql) => sql`${sql`update users set`} ${sql({ age: 2 })}`,
  "update with a name as value": (sql) =>
    sql`update users set ${sql({ age: sql("id") } as never)} returning age`,
  "update of nothing but what follows": (sql) => sql`update users set ${sql({})} age = 2`,
  "in an empty list": (sql) =>
    sql`select id from users where id in ${sql([])} or id not in ${sql([])}`,
  "in a list of rows": (sql) =>
    sql`select id from users where (id, age) in (values ${sql([[sql`1`, sql`30`]] as never)})`,
  "names": (sql) =>
    sql`select ${sql("id", "age")}, ${sql("public.users.tags")} as ${sql('a"b')} from ${
      sql("users")
    }`,
  "names in a fragment of their own": (sql) =>
    sql`select id from users where id in (1) order by ${sql`${sql(["age"])}`}`,
  "select of an object": (sql) => sql`select ${sql({ a: 1, b: "x", c: true }, "a", "c")}`,
  "a forgotten tag": async (sql) => await (sql("delete from users") as never as Promise<unknown>),
  "json": (sql) =>
    sql`select ${sql.json(true)} a, ${sql.json("x")} b, ${sql.json(null)} c, ${sql.json([1])} d, ${
      sql.json(1)
    } e`,
  "a string that is cut inside an emoji": (sql) =>
    sql`select ${CUT} a, ${CUT}::varchar b, ${CUT}::json::text e, ${{
      a: CUT,
    } as never}::json::text f, ${CUT}::bytea g`,
  "such a string for jsonb": (sql) => sql`select ${CUT}::jsonb`,
  "such a string in a row": (sql) =>
    sql`insert into users ${sql({ id: 2, user_name: CUT })} returning *`,
  "such a string in a text": (sql) => sql.unsafe(`select '${CUT}' a`),
  "json of undefined": (sql) => sql`select ${sql.json(undefined as never)}`,
  "arrays": (sql) =>
    sql`select ${sql.array([1])} a, ${sql.array([true])} b, ${sql.array([[new Date(0)]])} c, ${
      sql.array([1], 20)
    } d, ${sql.array([])}::int[] e`,
  "an array with undefined": (sql) => sql`select ${[1, undefined] as never}::int[]::text a`,
  "typed": (sql) => sql`select ${sql.typed("5", 23)} a, ${sql.types("2026-03-01 10:00", 1184)} b`,
  "unsafe with values": (sql) => sql.unsafe("select $1::jsonb a, $2::int b", ["x", 2]),
  "unsafe with undefined": (sql) => sql.unsafe("select $1::text a", [undefined as never]),
  "unsafe as a fragment": (sql) =>
    sql`select id from users where ${sql.unsafe("details ? 'first_key'")} and id = ${1}`,
  "a list of fragments": (sql) => sql`select ${[sql`1`, sql`+ ${2}`]} a`,
  "values()": (sql) => sql`select 1 a, 2 a, details from users`.values(),
  "raw()": (sql) => sql`select ${"x"}::jsonb, null, id from users`.raw(),
  "an empty text": (sql) => sql``,
  "a row without columns": (sql) => sql`select from users`,
  "a command without a count": (sql) => sql`comment on table users is 'x'`,
  "show": (sql) => sql`show application_name`,
  "a script of selects": (sql) => sql.unsafe("select 1 a; select 2 b where false; select 3 c"),
  "a script of commands": (sql) =>
    sql.unsafe(
      "comment on table users is 'x'; delete from users; insert into users values (1), (2)",
    ),
  "a script that mixes them": (sql) =>
    sql`delete from users; select 1 a; insert into users values (7), (8); select 2 b`.simple(),
  "a script that fails": (sql) => sql.unsafe("delete from users; select 1 / 0"),
  "a script in a transaction": (sql) =>
    sql.begin((tx) => tx.unsafe("update users set age = 2; select age from users")),
  "several statements in a template": (sql) => sql`delete from users; select 1`,
  "a duplicate key": (sql) => sql`insert into users ${sql({ ...BOB, user_name: "Ann" })}`,
  "a null key": (sql) => sql`insert into users ${sql({ id: null, user_name: "secret" })}`,
  "a check of a domain": (sql) => sql`update users set age = ${-1}`,
  "a syntax error": (sql) => sql`select ${1} frm users wher`,
  "an exception": (sql) =>
    sql`do $$ begin raise 'no' using errcode = 'P0042', hint = 'h', detail = 'd'; end $$`,
  "cursor": (sql) =>
    collect(
      sql`select n, ${"2026-03-01 10:00"}::timestamptz at_time from generate_series(1, 5) n`.cursor(
        2,
      ),
    ),
  "cursor without rows": (sql) => collect(sql`select 1 where false`.cursor()),
  "cursor that fails": (sql) =>
    collect(sql`select 1 / (2 - n) from generate_series(1, 3) n`.cursor()),
  "cursor that is closed": async (sql) => {
    const seen: unknown[] = [];
    await sql`select generate_series(1, 9) n`.cursor(
      2,
      (rows) => seen.push([...rows]) === 2 ? sql.CLOSE : undefined,
    );
    return seen;
  },
  "cursor that is left": async (sql) => {
    for await (const [row] of sql`select generate_series(1, 9) n`.cursor()) return row;
    return undefined;
  },
  "cursor of a write that is closed": (sql) =>
    sql`insert into users values (2), (3) returning id`.cursor(() => sql.CLOSE).then(() => 0),
  "cursor in a transaction": (sql) => sql.begin((tx) => collect(tx`select * from users`.cursor())),
  "forEach": async (sql) => {
    const seen: unknown[] = [];
    return [await sql`select * from users`.forEach((row) => seen.push(row)), seen];
  },
  "execute": async (sql) => [await sql`update users set age = age + 1`.execute()],
  "begin with a mode": (sql) =>
    sql.begin(
      "ISOLATION LEVEL repeatable read, read only",
      (tx) => [tx`show transaction_isolation`, tx`show transaction_read_only`],
    ),
  "begin with a rare mode": (sql) =>
    sql.begin(
      "read only isolation level serializable deferrable",
      (tx) => tx`show transaction_deferrable`,
    ),
  "begin with a caught error": (sql) =>
    sql.begin(async (tx) => [await tx`delete from users`, await tx`select 1 / 0`.catch(() => 0)]),
  "begin with a statement after an error": (sql) =>
    sql.begin(async (tx) => [await tx`select 1 / 0`.catch(() => 0), await tx`select 1`]),
  "begin with nested savepoints": (sql) =>
    sql.begin(async (tx) => {
      await tx.savepoint("named", async (outer) => {
        await outer`update users set age = 2`;
        await outer.savepoint((inner) => [inner`update users set age = 3`, inner`select 1 / 0`])
          .catch(() => 0);
      });
      await tx.savepoint(async (outer) => {
        await outer.savepoint((inner) => inner`update users set age = 4`);
        throw new Error("undo");
      }).catch(() => 0);
      return await tx`select age from users`;
    }),
  "begin without a statement": (sql) => sql.begin(() => 5),
  "reserve": async (sql) => {
    const reserved = await sql.reserve();
    try {
      await reserved`begin`;
      await reserved`delete from users`;
      return [await reserved`rollback`, await reserved.unsafe("select 1 a; select 2 b")];
    } finally {
      reserved.release();
    }
  },
};

/** Runs the texts on a reserved connection, and goes on after an error. */
async function onReserved(sql: Sql, texts: readonly string[]): Promise<unknown[]> {
  const reserved = await sql.reserve();
  const results = [];
  for (const text of texts) results.push(await reserved.unsafe(text).catch(({ code }) => code));
  reserved.release();
  return results;
}

const GROW = "update users set age = age + 1 returning age";
const TRANSACTIONS: Record<string, readonly string[]> = {
  "a commit": ["begin", "set transaction isolation level serializable", GROW, "commit"],
  "a rollback": ["start transaction", "set local work_mem = '5MB'", GROW, "show work_mem", "abort"],
  "savepoints": [
    "begin",
    GROW,
    "savepoint a",
    GROW,
    "select 1 / 0",
    "rollback to a",
    "release a",
    "end",
  ],
  "a chain": ["begin", GROW, "commit and chain", GROW, "rollback"],
  "a commit after an error": ["begin", GROW, "select 1 / 0", GROW, "commit"],
};

/** Each statement of these has the comments around it. */
function commentedCases(comments: Comments): [string, Case][] {
  const tag = (sql: Pick<Sql, "unsafe">) => (strings: TemplateStringsArray, ...values: number[]) =>
    (sql as Sql)(commentedTemplate(strings, comments), ...values);
  return Object.entries<Case>({
    "a select": (sql) => tag(sql)`select * from users where id = ${1}`,
    "an update": (sql) => tag(sql)`update users set age = ${2}`,
    "a syntax error": (sql) => tag(sql)`select ${1} frm users wher`,
    "a cursor": (sql) => collect(tag(sql)`select generate_series(1, ${3}::int) n`.cursor(2)),
    "a script": (sql) =>
      onReserved(sql, [
        ["begin", GROW, "commit"].map((text) => commented(text, comments)).join(";"),
      ]),
    "begin": (sql) =>
      sql.begin(async (tx) => [
        await tag(tx)`set transaction isolation level repeatable read`,
        await tag(tx)`update users set age = ${2}`,
        await tx.savepoint((inner) => tag(inner)`update users set age = ${-1}`).catch(() => 0),
      ]),
    ...Object.fromEntries(
      Object.entries(TRANSACTIONS).map(([title, texts]) => [
        `reserve with ${title}`,
        (sql: Sql) => onReserved(sql, texts.map((text) => commented(text, comments))),
      ]),
    ),
  }).map(([title, work]) => [`${title} between ${JSON.stringify(comments)}`, work]);
}

const numeric = {
  to: 1700,
  from: [1700],
  parse: Number,
  serialize: (value: number) => value.toFixed(1),
};
const OPTIONS: Record<string, (driver: typeof model) => model.Options<never>> = {
  "no option": () => ({}),
  "max: 1": () => ({ max: 1 }),
  "prepare: false, fetch_types: false": () => ({ prepare: false, fetch_types: false }),
  "transforms and types": ({ camel, BigInt }) =>
    ({ transform: { ...camel, undefined: null }, types: { numeric, BigInt } }) as never,
};

function described(value: unknown): unknown {
  if (!Array.isArray(value)) return value;
  if (!("command" in value)) return value.map(described);
  const { count, command, columns } = value as model.RowList<never[]>;
  const names = (columns ?? []).map(({ name, type, number }) => [name, type, number]);
  return { rows: [...value], count, command, names, class: value.constructor.name };
}

describe.skipIf(whyNoCluster())(
  `holdfast/compat/postgres beside postgres.js ${whyNoCluster() ?? ""}`,
  () => {
    let cluster: Cluster;
    let admin: Sql;
    const opened: Pick<Sql, "end">[] = [];
    const open = (driver: unknown, options: (driver: typeof model) => object = () => ({})): Sql => {
      const sql = (driver as typeof model)(cluster.primary.url(), options(driver as typeof model));
      opened.push(sql);
      return sql;
    };
    const onClient = (): Sql => {
      const db = connect({ url: cluster.primary.url(), applicationName: "postgres.js" });
      opened.push(db);
      return postgres(db) as never;
    };

    beforeAll(async () => {
      // In another zone postgres.js 3 shifts a `timestamp`.
      vi.stubEnv("TZ", "America/New_York");
      cluster = await startCluster({ replicas: 0, settings: { timezone: "America/New_York" } });
      admin = open(model, () => ({ max: 1 }));
      await admin.unsafe(`${SCHEMA}; ${TABLES}`);
      await admin.unsafe(
        `create unlogged table typed (${TYPES.map((type, at) => `c${at} ${type}`).join()})`,
      );
    });
    afterAll(async () => {
      await Promise.all(opened.map((one) => one.end({ timeout: 0 })));
      await cluster?.stop();
      vi.unstubAllEnvs();
    });

    async function outcome(sql: Sql, work: Case): Promise<string> {
      await admin`with gone as (delete from users where id <> 1) delete from users where id = 1`;
      await admin`insert into users ${admin(ANN)}`;
      const result = await Promise.resolve().then(() => work(sql)).then(
        described,
        (error) => error instanceof sql.PostgresError ? serverError(error) : { code: error.code },
      );
      return shown({ result, users: [...await admin`select * from users order by id`] });
    }

    describe.each([...Object.keys(OPTIONS), "a holdfast client"])("with %s", (name) => {
      let ours: Sql, theirs: Sql;
      beforeAll(async () => {
        theirs = open(model, OPTIONS[name]);
        ours = OPTIONS[name] ? open(postgres, OPTIONS[name]) : onClient();
      });
      // Without `fetch_types`, postgres.js cannot write an array.
      const writesArrays =
        /^(?:insert (of an|takes|of a row|with frag)|upsert|arrays|an array|a duplicate)/;
      const cases = Object.entries(CASES).filter(([title]) =>
        !(name.includes("fetch_types") && writesArrays.test(title))
      );

      test.each([...cases, ...POSTGRES_COMMENTS.flatMap(commentedCases)])(
        "%s gives the same result or error, and leaves the same rows",
        async (_, work) => {
          expect(await outcome(ours, work)).toBe(await outcome(theirs, work));
        },
      );

      test(
        "each generated program returns the same, and leaves the same rows",
        async () => {
          // With several connections postgres.js does not keep the order of statements that start together.
          const reference = postgresJsDriver(
            open(model, (driver) => ({ ...OPTIONS[name]?.(driver), max: 1 })),
          );
          await fc.assert(
            fc.property(programs, async (program) => {
              expect(await run(postgresJsDriver(ours), program)).toEqual(
                await run(reference, program),
              );
            }),
            { numRuns: 40 },
          );
        },
      );
    });

    /** Where postgres.js stores something else than the value, holdfast refuses it. */
    function losesValue(value: unknown, type: string, stored: unknown): boolean {
      return String(stored).includes("[object Object]") ||
        type.startsWith("bool") && /^[{},f]+$|^false$/.test(String(stored)) ||
        type === "bytea" && Array.isArray(value) ||
        /^(?:date|timestamp)/.test(type) && String(stored).startsWith("2001-");
    }

    /** Where postgres.js 3 changes the value, holdfast does not (`postgres-times.test.ts`, `postgres-values.test.ts`). */
    function isMended(value: unknown, type: string, stored: unknown): boolean {
      const isOtherTime = /^(?:date|timestamp)/.test(type) && !(value instanceof Date);
      const isNoFlatList = Array.isArray(value) &&
        value.some((one) => one === null || Array.isArray(one));
      return isOtherTime || String(stored).includes("[object Object]") ||
        isNoFlatList && /^(?:text|varchar|name|char)[^[]*$/.test(type) ||
        type.startsWith("bool") &&
          [value].flat().some((one) => /^(?:1|t|true|yes|on)$/.test(String(one)) && one !== true) ||
        type === "bytea" && value === "\\x00ff";
    }

    test.each([["a URL", () => open(postgres)], ["a holdfast client", onClient]])(
      "with %s, each value that postgres.js stores in a type is stored and read the same, or refused",
      async (_, create) => {
        const ours = create(),
          theirs = open(model),
          differences: string[] = [],
          refused: string[] = [];
        let count = 0;
        for (const [at, type] of TYPES.entries()) {
          for (const value of VALUES) {
            // A new text, whose types the driver would guess, and then a known one.
            const text = template(
              `insert into typed (c${at}) values (`,
              `) returning c${at}::text as stored, c${at} as read${count++}`,
            );
            const write = (sql: Sql) =>
              sql(text, value as never).then(([row]) => row, () => undefined);
            const expected = await write(theirs),
              first = await write(ours),
              second = await write(ours);
            const what = `${shown(value)} as ${type}: ${shown([expected, first, second])}`;
            if (expected === undefined || first === undefined && second === undefined) {
              if (expected !== undefined && !losesValue(value, type, expected["stored"])) {
                refused
                  .push(what);
              }
            } else if (shown(first) !== shown(expected) || shown(second) !== shown(expected)) {
              if (!isMended(value, type, expected["stored"])) differences.push(what);
            }
          }
        }
        expect(differences).toEqual([]);
        expect(refused).toEqual([]);
      },
    );
  },
);
