/** A committed key is replayed to a repeat of its work, and refused to other work. */

import { integer, pgTable, text } from "drizzle-orm/pg-core";
import { beforeAll, beforeEach, describe, expect, test } from "vitest";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import { postgresJs } from "../../../../adapters/connectors/postgres-js/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { copyFrom } from "../../../../adapters/integrations/copy/mod.ts";
import { drizzle } from "../../../../adapters/integrations/drizzle/mod.ts";
import {
  createHoldfast,
  type Holdfast,
  lazySql,
  type SessionOptions,
  sql,
  type Transaction,
  type TransactionOptions,
} from "../../../../mod.ts";
import { fingerprintsV1 } from "../../../../src/exactly-once/rules/fingerprint-v1.ts";
import { type Double, startDouble } from "../../../adapters/connectors/neon/double.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";

const missing = whyNoCluster();
const KEY = { idempotencyKey: "message" } as const;
const REUSED = { code: "KEY_REUSED", executed: "no", token: "message" };

let cluster: Cluster, double: Double;
beforeAll(async () => {
  if (missing) return;
  cluster = await startCluster({ replicas: 0 });
  double = await startDouble(cluster.primary.port);
  await cluster.primary.query(
    "create table orders (id text, n int); create table invoices (id text, n int)",
  );
  return () => double.close().then(() => cluster.stop());
}, 60_000);

describe.skipIf(missing).each(["postgres", "postgres-js", "neon"])("over %s", (way) => {
  let db: Holdfast;
  beforeAll(async () => {
    const connector = way === "neon"
      ? neon(double.options())
      : (way === "postgres" ? postgres : postgresJs)(cluster.primary.url());
    db = createHoldfast({ endpoints: [{ id: "a", connector }], pool: { max: 1 } });
    await db.tokens.prepare();
    return () => db.close();
  });
  beforeEach(() => cluster.primary.query("truncate orders, invoices, holdfast_token"));
  const written = async (): Promise<unknown[]> =>
    Object.values(
      (await cluster.primary.query(
        "select (select count(*) from orders)::int as orders, (select count(*) from invoices)::int as invoices",
      ))[0] ?? {},
    ).map(Number);
  const id = (): string => crypto.randomUUID();
  const add = (tx: Transaction, table = "orders") =>
    tx.query(`insert into ${table} values ($1)`, [id()]);

  /** Each writes one row the first time, and differs the second time as a repeat may. */
  const WAYS: Record<string, (tx: Transaction, table: string, turn: number) => unknown> = {
    "a new UUID": (tx, table) => add(tx, table),
    "a tracer's comment": (tx, table) =>
      tx.query(`/* ${id()} */ insert into ${table} values ('a') /*traceparent='${id()}'*/`),
    "a longer list": (tx, table, turn) =>
      tx.sql`insert into ${sql.identifier(table)} ${
        sql.insert(Array.from({ length: turn }, () => ({ id: id() })))
      }`,
    "a savepoint": (tx, table) => tx.savepoint((inner) => add(inner, table)),
    "lazySql": (tx, table) => lazySql(tx)`insert into ${sql.identifier(table)} values (${id()})`,
    "statements that start together": (tx, table) =>
      Promise.all([add(tx, table), tx.query("select 1")]),
    "a tag and a savepoint that are not awaited": async (tx, table) => {
      void tx.sql`insert into ${sql.identifier(table)} values (${id()})`;
      void tx.savepoint((inner) => inner.query("select 1"));
      await tx.query("select 2");
    },
    "an async function that is not awaited": (tx, table) => {
      void (async () => await add(tx, table))();
    },
    "a caught error": (tx, table) => add(tx, table).catch(() => add(tx, table)).catch(() => {}),
    "the same set-up": async (tx, table, turn) => {
      await tx.query(`set local statement_timeout = ${turn}000`);
      await tx.query("select set_config('app.user', $1, true)", ["a"]);
      await tx.query(`select set_config('application_name', '${id()}', true)`);
      await add(tx, table);
    },
    "a text of Drizzle": (tx, table, turn) => {
      const { sql: built, params } = drizzle(db).insert(
        pgTable(table, { id: text(), n: integer() }),
      )
        .values([{ id: id() }, { id: id(), n: 1 }].slice(0, turn)).toSQL();
      return tx.query(built, params);
    },
    "a stream": (tx, table) =>
      Array.fromAsync(tx.stream(`insert into ${table} values ($1) returning id`, [id()])),
    ...way === "postgres" && {
      "COPY": (tx, table) => copyFrom(tx, { table, columns: ["id"] }, [[id()]]),
    },
  };

  test.each(Object.entries(WAYS))(
    "a function with %s is replayed, and one for another table is refused",
    async (_, write) => {
      const replays: number[] = [];
      const call = (table: string, turn: number) =>
        db.transaction(async (tx) => (await write(tx, table, turn), turn), {
          ...KEY,
          onReplay: () => replays.push(turn),
        });
      expect([await call("orders", 1), await call("orders", 2)]).toEqual([1, 1]);
      await expect(call("invoices", 3)).rejects.toMatchObject(REUSED);
      expect(replays).toEqual([2]);
      expect(await written()).toEqual([1, 0]);
    },
  );

  test("a replay runs the function up to its first statement, and its finally blocks", async () => {
    const steps: string[] = [];
    const call = () =>
      db.transaction(async (tx) => {
        try {
          steps.push("before");
          await add(tx);
          steps.push("after");
        } finally {
          steps.push("finally");
        }
      }, { ...KEY, attempts: 1 });
    await call();
    const { failedCalls } = db.stats();
    await call();
    expect(steps).toEqual(["before", "after", "finally", "before", "finally"]);
    expect(db.stats().failedCalls).toBe(failedCalls);
  });

  test("an error before the first statement is the caller's, also for a committed key", async () => {
    await db.transaction((tx) => add(tx), KEY);
    await expect(db.transaction(() => Promise.reject(new RangeError()), KEY)).rejects
      .toThrow(RangeError);
  });

  test("a function that hangs before its first statement ends at the timeout", async () => {
    await db.transaction((tx) => add(tx), KEY);
    await expect(db.transaction(() => new Promise(() => {}), { ...KEY, timeoutMs: 1_000 })).rejects
      .toMatchObject({ code: "DEADLINE" });
    expect((await db.query("select 1")).rows).toHaveLength(1);
  });

  test("a function without a statement is replayed, but its key takes no later write", async () => {
    const addAll = (tables: string[]) =>
      db.transaction(async (tx) => {
        for (const table of tables) await add(tx, table);
        return id();
      }, KEY);
    expect(await addAll([])).toBe(await addAll([]));
    await expect(addAll(["orders"])).rejects.toMatchObject(REUSED);
  });

  test("a tenant that the function sets does not get another tenant's result", async () => {
    const call = (tenant: string) =>
      db.transaction(async (tx) => {
        await tx.sql`select set_config('app.tenant', ${tenant}, true)`;
        await add(tx);
        return tenant;
      }, KEY);
    expect([await call("a"), await call("a")]).toEqual(["a", "a"]);
    await expect(call("b")).rejects.toMatchObject(REUSED);
  });

  test("a batch may set another label in its repeat, but no other tenant", async () => {
    const call = (tenant: string) =>
      db.batch([
        sql`select set_config('application_name', ${id()}, true)`,
        sql`select set_config('app.tenant', ${tenant}, true)`,
        sql`insert into orders values ('a')`,
      ], KEY);
    await call("a");
    await call("a");
    await expect(call("b")).rejects.toMatchObject(REUSED);
    expect(await written()).toEqual([1, 0]);
  });

  test("a function that does not take the transaction runs once", async () => {
    let runs = 0;
    const call = () => db.transaction(async () => ++runs, KEY);
    expect([await call(), await call(), runs]).toEqual([1, 1, 1]);
  });

  test("a repeat that returns before its statement is replayed", async () => {
    await db.transaction(async (tx) => (await add(tx), 1), KEY);
    expect(await db.transaction(async () => 2, KEY)).toBe(1);
  });

  test("of concurrent calls, all but one are told of the replay", async () => {
    let replays = 0;
    const options = { ...KEY, onReplay: () => replays++ };
    await Promise.all([1, 2, 3, 4].map(() => db.transaction((tx) => add(tx), options)));
    expect([replays, await written()]).toEqual([3, [1, 0]]);
  });

  test("another request is refused before the function runs, and none is stored", async () => {
    let runs = 0;
    const call = (request: unknown) =>
      db.transaction(async (tx) => (runs++, await add(tx), "done"), { ...KEY, request });
    await call({ card: "secret", cents: 10 });
    await expect(call({ card: "secret", cents: 99 })).rejects.toMatchObject(REUSED);
    expect(runs).toBe(1);
    expect([await call({ cents: 10, card: "secret" }), await call(undefined)])
      .toEqual(["done", "done"]);
    expect(JSON.stringify(await cluster.primary.query("table holdfast_token")))
      .not.toContain("secret");
  });

  test("the same request does not excuse another first statement", async () => {
    const options = { ...KEY, request: "body" };
    await db.transaction((tx) => add(tx), options);
    await expect(db.transaction((tx) => add(tx, "invoices"), options)).rejects.toMatchObject(
      REUSED,
    );
  });

  test("a key without digests is replayed, and the function does not run", async () => {
    await cluster.primary.query(
      "insert into holdfast_token values ('message', 'transaction', '7')",
    );
    let replays = 0;
    const options = { ...KEY, request: "body", onReplay: () => replays++ };
    expect(await db.transaction(() => Promise.reject(new Error("ran")), options)).toBe(7);
    expect(replays).toBe(1);
  });

  test.each<TransactionOptions>([
    { request: "body" },
    { onReplay: () => {} },
    { ...KEY, onReplay: true as never },
    { ...KEY, request: new Request("http://a/") },
  ])("the options %o are refused", async (options) => {
    await expect(db.transaction((tx) => add(tx), options)).rejects.toMatchObject({
      code: "OPTION",
    });
    expect(await written()).toEqual([0, 0]);
  });

  const INSERT = "insert into orders values ('a')";
  describe.each(
    Object.entries<
      (on: Pick<Holdfast, "query" | "batch" | "transaction">, text: string) => Promise<unknown>
    >({
      "a statement": async (on, text) => (await on.query(text, [], KEY)).rowsAffected,
      "a statement with rows": async (on, text) =>
        (await on.query(sql`${sql.raw(text)} returning ${1}::int`, [], KEY)).rowsAffected,
      "a batch": async (on, text) => (await on.batch([text], KEY))[0]?.rowsAffected,
      "a function": (on, text) =>
        on.transaction(async (tx) => (await tx.query(text)).rowsAffected, KEY),
    }),
  )("%s", (_, call) => {
    const TENANT = { "app.tenant": 7, search_path: ["public"] };
    const labels = () => ({ application_name: id(), statement_timeout: 5_000 + turns++ });
    let turns = 0;

    test.each([[{}], [TENANT]])(
      "is replayed with other labels and timeouts beside %j",
      async (own) => {
        for (const order of [[labels(), labels(), {}], [{}, labels()]]) {
          await cluster.primary.query("truncate orders, holdfast_token");
          for (const settings of order) {
            expect(await call(db.session({ settings: { ...own, ...settings } }), INSERT)).toBe(1);
          }
          expect(await written()).toEqual([1, 0]);
        }
      },
    );

    test("is replayed with another comment, or none", async () => {
      for (const text of [`/* ${id()} */ ${INSERT}`, `/* ${id()} */ ${INSERT}`, INSERT]) {
        expect(await call(db, text)).toBe(1);
      }
      await expect(call(db, "/* a */ insert into orders values ('b')")).rejects.toMatchObject(
        REUSED,
      );
      expect(await written()).toEqual([1, 0]);
    });

    test("is refused for another tenant", async () => {
      await call(db.session({ settings: { ...TENANT, ...labels() } }), INSERT);
      const others: SessionOptions[] = [
        { settings: labels() },
        { settings: { ...TENANT, "app.tenant": 8, ...labels() } },
        { settings: { ...TENANT, "app.session_timeout": 1 } },
        { settings: { ...TENANT, search_path: ["other", "public"] } },
        { settings: TENANT, role: String((await db.query("select user")).rows[0]?.["user"]) },
      ];
      for (const other of others) {
        await expect(call(db.session(other), INSERT)).rejects.toMatchObject(REUSED);
      }
    });
  });

  test("a key with a label has the fingerprint and the result that earlier releases expect", async () => {
    const statements = [{ text: INSERT, params: [] }, {
      text: "\0settings",
      params: ["application_name\0api"],
    }];
    const [print] = fingerprintsV1({
      kind: "statement",
      statements,
      raw: false,
      dialect: "postgres",
    });
    const call = () => db.session({ settings: { application_name: "api" } }).query(INSERT, [], KEY);
    await call();
    const [row] = await cluster.primary.query("table holdfast_token");
    expect([row?.["print"], JSON.parse(String(row?.["outcome"]))]).toEqual([print, 1]);
    await cluster.primary.query("update holdfast_token set outcome = '1'");
    expect(await call()).toMatchObject({ rowsAffected: 1, recovered: true });
  });

  test("the advice of KEY_REUSED keeps a repeat from taking a new key", async () => {
    await db.query(INSERT, [], KEY);
    await expect(db.query("delete from orders", [], KEY)).rejects
      .toThrow("If this call repeats it, keep the key");
  });
});
