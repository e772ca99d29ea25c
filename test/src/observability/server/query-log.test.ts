import { inspect } from "node:util";
import { sql as drizzleSql } from "drizzle-orm";
import { Kysely, sql as kyselySql } from "kysely";
import { describe, expect, test, vi } from "vitest";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import { copyFrom, copyTo } from "../../../../adapters/integrations/copy/mod.ts";
import { drizzle } from "../../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import {
  createHoldfastOn,
  type Holdfast,
  type HoldfastOptions,
  type LoggedQuery,
  OptionError,
  type QueryLogOptions,
  sql,
  type Trace,
  type Tracer,
} from "../../../../mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { virtualRuntime } from "../../../support/virtual.ts";
import { startDouble } from "../../../adapters/connectors/neon/double.ts";
import { ground } from "../../../adapters/integrations/pg/ground.ts";

const ONE = "select $1::int";
const BEGIN = "on a: begin", COMMIT = "on a: commit", SELECT = `on a: ${ONE} -- [1]`;

async function drain(items: AsyncIterable<unknown>): Promise<void> {
  for await (const item of items) void item;
}

describe.skipIf(whyNoCluster())("logQueries", () => {
  const on = ground(`create table t (n int); create sequence tries;
    create function second_try() returns int language plpgsql as $$ begin
      if nextval('tries') = 1 then raise serialization_failure; end if; return 1;
    end $$`);
  function logged(options: QueryLogOptions = { values: true }, more?: Partial<HoldfastOptions>) {
    const records: LoggedQuery[] = [];
    const db = on.holdfast({
      endpoints: [{ id: "a", role: "primary", connector: postgres(on.cluster.primary.url()) }],
      logQueries: { write: (query) => records.push(query), ...options },
      ...more,
    });
    const lines = () =>
      records.map(({ message }) => message.replace(/^holdfast: [\d.]+ ms,? /, ""));
    return { db, records, lines };
  }

  test.each<[string, (db: Holdfast) => Promise<unknown>, string[]]>([
    ["a query", (db) => db.query(ONE, [1]), [SELECT]],
    ["a transaction", (db) => db.transaction((tx) => tx.query(ONE, [1])), [BEGIN, SELECT, COMMIT]],
    ["a batch", (db) => db.batch([{ text: ONE, params: [1] }, "table t"]), [
      BEGIN,
      SELECT,
      "on a: table t",
      COMMIT,
    ]],
    ["a batch of one", (db) => db.batch([{ text: ONE, params: [1] }]), [SELECT]],
    ["a reserved connection", (db) => db.reserve((it) => it.query(ONE, [1])), [SELECT]],
    ["a stream of a read", (db) => drain(db.stream(ONE, [1])), [SELECT]],
    ["a stream of a write", (db) => drain(db.stream(ONE, [1], { intent: "write" })), [
      BEGIN,
      SELECT,
      `on a, fetch: ${ONE} -- [1]`,
      COMMIT,
    ]],
    ["COPY FROM", (db) => copyFrom(db, "copy t from stdin", "1\n"), [
      BEGIN,
      "on a: copy t from stdin",
      COMMIT,
    ]],
    ["COPY TO", (db) => drain(copyTo(db, "copy t to stdout")), ["on a: copy t to stdout"]],
    ["a retry", (db) => db.execute("select second_try()"), [
      "on a, 2 attempts: select second_try()",
    ]],
    ["a failure", (db) => db.transaction((tx) => tx.query("select 1/0")).catch(String), [
      BEGIN,
      "on a, failed with 22012 (division by zero): select 1/0",
      "on a: rollback",
    ]],
    ["holdfast/pg", (db) => new Pool(db).query(ONE, [1]), [`on a: ${ONE} -- ["1"]`]],
    [
      "Kysely",
      (db) => kyselySql`table t`.execute(new Kysely({ dialect: new HoldfastDialect(db) })),
      ["on a: table t"],
    ],
    ["Drizzle", (db) => drizzle(db).execute(drizzleSql`table t`), ["on a: table t"]],
  ])("logs %s", async (_, work, expected) => {
    const { db, lines } = logged();
    await work(db);
    expect(lines()).toEqual(expected);
  });

  test("logs a write with an idempotency key once", async () => {
    await on.holdfast().tokens.prepare();
    const { db, lines } = logged();
    const texts = ["delete from t", "delete from t returning n"];
    for (const text of texts) await db.query(text, [], { idempotencyKey: `key${text.length}` });
    expect(lines()).toEqual(texts.map((text) => `on a: ${text}`));
  });

  test("logs each statement of a batch that is one request", async ({ onTestFinished }) => {
    const double = await startDouble(on.cluster.primary.port);
    onTestFinished(() => double.close());
    const { db, lines } = logged({}, {
      endpoints: [{ id: "a", connector: neon(double.options()) }],
    });
    await db.batch(["select 1", "select now()"]);
    expect(lines()).toEqual(["on a: select ?", "on a: select now()"]);
  });

  test.each([
    "select $1::text, 'hunter2', $$hunter2$$, E'\\'hunter2' /* hunter2 */ -- hunter2",
    "select $1::text, 'hunter2'::int",
    "select $1::text, 'hunter2",
    `select $1::text, '${"hunter2".repeat(2_000)}'`,
  ])("logs no value, literal or comment unless asked (%#)", async (text) => {
    const { db, records } = logged({});
    await db.query(text, ["hunter2"]).catch(String);
    expect(records).toHaveLength(1);
    expect(JSON.stringify(records)).not.toContain("hunter2");
  });

  test.each(["alter role nobody password 'hunter2'", "select 'postgres://a:hunter2@b'::int"])(
    "logs no login with values either: %s",
    async (text) => {
      const { db, lines } = logged();
      await db.query(text).catch(String);
      expect(lines()).toEqual([expect.not.stringContaining("hunter2")]);
    },
  );

  test("writes one line of limited length", async () => {
    const { db, lines } = logged();
    const odd = "a\nb\r\u001b[2J\u0085\u2028\u202e";
    await db.query(`select $1::text,\n '${odd}'::int as "${odd}"`, [odd]).catch(String);
    await db.sql`select 'a' ${sql.in(Array.from({ length: 3_000 }, () => "x".repeat(500)))}`;
    await db.sql`select ${1n}::int8, ${new Uint8Array(3)}::bytea, ${[2n]}::int8[], ${null}::int`;
    expect(lines()[0]).toMatch(/^[ -~]+$/);
    expect(lines()[1]?.length).toBeLessThan(21_000);
    expect(lines()[2]).toContain('-- [1, (3 bytes), ["2"], null]');
  });

  test("fails no call when the function throws or rejects", async () => {
    for (const write of [() => expect.unreachable(), () => Promise.reject(new Error("full"))]) {
      const { db } = logged({ write });
      expect((await db.transaction((tx) => tx.query(ONE, [1]))).rows).toHaveLength(1);
    }
  });

  test("changes nothing for a tracer, and gives it no value", async () => {
    const told: unknown[] = [];
    const tracer: Tracer = {
      begin(...given) {
        told.push(inspect(given));
        const trace: Trace = {
          within: (work) => work(),
          attempted: ({ endpoint }) => told.push(endpoint),
          end: (...failure) => told.push(failure),
        };
        return trace;
      },
    };
    const work = (db: Holdfast) => db.transaction((tx) => tx.sql`select ${"hunter2"}::text`);
    await work(logged({}, { tracer, logQueries: false }).db);
    const alone = told.splice(0);
    const { db, records } = logged({ values: true }, { tracer });
    await work(db);
    expect(told).toEqual(alone);
    expect(inspect(told)).not.toContain("hunter2");
    expect(records[1]?.params).toEqual(["hunter2"]);
  });

  test("prints with true", async ({ onTestFinished }) => {
    const print = vi.spyOn(console, "log").mockReturnValue();
    onTestFinished(() => print.mockRestore());
    await logged({}, { logQueries: true }).db.query("select 1");
    expect(print.mock.calls).toEqual([[
      expect.stringMatching(/^holdfast: \S+ ms on a: select \?$/),
    ]]);
  });

  test.each(
    ["yes", null, [], { slowMs: -1 }, { values: "no" }, { write: 1 }, { slow: 1 }].map((
      it,
    ) => [it]),
  )(
    "refuses %j",
    (logQueries) => expect(() => on.holdfast({ logQueries } as never)).toThrow(OptionError),
  );
});

test("logQueries.slowMs leaves out faster statements", async () => {
  const runtime = virtualRuntime(), { clock } = runtime;
  const connector = scripted({ clock }), write = vi.fn<(query: LoggedQuery) => void>();
  await using db = createHoldfastOn(runtime, {
    endpoints: [{ id: "a", role: "primary", connector }],
    logQueries: { slowMs: 100, write },
  });
  for (connector.latencyMs of [10, 150]) {
    await Promise.all([
      db.query(`table t${connector.latencyMs}`),
      clock.advance(400),
    ]);
  }
  expect(write.mock.calls).toMatchObject([[{ text: "table t150", elapsedMs: 150, endpoint: "a" }]]);
});

test("a fragment shows its text and values", () => {
  const query = sql`update ${sql.identifier("t")} set ${sql.update({ n: 1 })}`;
  expect(sql.toSQL(query)).toEqual({ text: 'update "t" set "n" = $1', params: [1] });
  expect(sql.toSQL(query, "mysql")).toEqual({ text: "update `t` set `n` = ?", params: [1] });
  expect(inspect(query)).toBe(inspect(sql.toSQL(query)));
  expect(sql.toSQL(sql.in([]))).toEqual(sql.toSQL(sql`${sql.in([])}`));
  expect(sql.toSQL(sql`${{ ...query }}`)).toEqual(sql.toSQL(query));
  expect(JSON.stringify(sql`a${1}`)).toBe('{"kind":"text","parts":["a",""],"values":[1]}');
});
