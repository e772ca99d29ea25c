/** Makes each public call fail, in any runtime. A case awaits its call in a function that is named as the case. */

import { sql as drizzleSql } from "drizzle-orm";
import { Kysely, sql as kyselySql } from "kysely";
import { copyFrom, copyTo } from "../../../adapters/integrations/copy/mod.ts";
import { drizzle } from "../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../adapters/integrations/kysely/mod.ts";
import { connect, postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast, type HoldfastOptions, lazySql, sql } from "../../../mod.ts";

export type Cases = Record<string, (db: Holdfast) => Promise<unknown>>;

export const BAD = "select 1, from nowhere";
const SLOW = "select pg_sleep(2)";
const KILL = "select pg_terminate_backend(pg_backend_pid())";
const UNKNOWN = { unknown: 1 } as never;
const REFUSING = {
  "~standard": { version: 1, vendor: "test", validate: () => ({ issues: [{ message: "no" }] }) },
} as const;
const never = (): Promise<void> => new Promise(() => {});

export const OF_EVERY_CONNECTOR: Cases = {
  myQuery: async (db) => void await db.query(BAD),
  myExecute: async (db) => void await db.execute(BAD),
  myTag: async (db) => void await db.sql`${sql.raw(BAD)}`,
  myOne: async (db) => void await db.sql`select 1 union select 2`.one(),
  myMaybeOne: async (db) => void await db.sql`${sql.raw(BAD)}`.maybeOne(),
  myValidate: async (db) => void await db.sql`select 1`.validate(REFUSING),
  myTagOption: async (db) => void await db.sql`select 1`.options(UNKNOWN),
  myAfterCommit: async (db) =>
    await db.transaction(async (tx) => tx.afterCommit(() => Promise.reject(new Error("unsent")))),
  myLazyTag: async (db) => void await lazySql(db)`${sql.raw(BAD)}`,
  myReturnedList: async (db) => void await db.transaction((tx) => [tx.query(BAD)]),
  myParameter: async (db) => void await db.sql`select ${undefined}`,
  myParameterWithoutAwait: async (db) => [db.sql`select ${undefined}`][0],
  myOption: async (db) => void await db.query(BAD, [], UNKNOWN),
  myPreference: async (db) => void await db.query(BAD, [], { readPreference: UNKNOWN }),
  myAborted: async (db) => void await db.query(BAD, [], { signal: AbortSignal.abort() }),
  myNoEndpoint: async (db) => void await db.query(BAD, [], { readPreference: "secondary" }),
  mySession: async (db) => void await db.session().query(BAD),
  mySessionOption: async (db) => void db.session({ settings: { "": UNKNOWN } }),
  myBookmark: async (db) => void await db.session({ bookmark: "x" }).query(BAD),
  myAfterBookmark: async (db) => void await db.session({ bookmark: "hf1.t" }).query(BAD),
  myWithSession: async (db) => void await db.withSession(() => db.query(BAD)),
  myAll: async (db) => void await Promise.all([db.query(BAD), db.query("select 1")]),
  myBatch: async (db) => void await db.batch(["select 1", BAD]),
  myBatchParameter: async (db) => void await db.batch([sql`select ${undefined}`]),
  myTransaction: async (db) => void await db.transaction((tx) => tx.query(BAD)),
  myTransactionOption: async (db) => await db.transaction(never, { readPreference: UNKNOWN }),
  myTransactionTimeout: async (db) => await db.transaction(never, { timeoutMs: 20 }),
  myTransactionParameter: async (db) => void await db.transaction((tx) => tx.sql`${undefined}`),
  myEndedTransaction: async (db) => void await (await db.transaction(async (tx) => tx)).query(BAD),
  myNesting: async (db) =>
    void await db.withSession(() => db.transaction((tx) => tx.savepoint((it) => it.query(BAD)))),
  myStatement: (db) =>
    db.transaction(async function myStatement(tx) {
      await tx.query("select 1");
      await tx.query(BAD);
    }),
  mySavepoint: (db) =>
    db.transaction(async function mySavepoint(tx) {
      await tx.savepoint((inner) => inner.query(BAD));
    }),
  myReserve: async (db) => void await db.reserve((connection) => connection.query(BAD)),
  myReserveLimit: async (db) => await db.reserve(never, { maxDurationMs: 20 }),
  myReserved: (db) =>
    db.reserve(async function myReserved(connection) {
      await connection.query(BAD);
    }),
  myScript: (db) =>
    db.reserve(async function myScript(connection) {
      await connection.script(`select 1; ${BAD}`);
    }),
  myReleased: async (db) => void await (await db.reserve(async (it) => it)).query(BAD),
  myStream: async (db) => {
    for await (const row of db.stream(BAD)) void row;
  },
  myStreamOption: async (db) => void db.stream(BAD, [], UNKNOWN),
  myKey: async (db) => void await db.query("delete from nowhere", [], { idempotencyKey: "k" }),
  myKeyedBatch: async (db) => void await db.batch(["delete from nowhere"], { idempotencyKey: "k" }),
  myKeyedTransaction: async (db) =>
    void await db.transaction((tx) => tx.query(BAD), { idempotencyKey: "k" }),
  myTokens: async (db) => void await db.tokens.outcome("k"),
  myListenOption: async (db) => void await db.listen("c", () => {}, UNKNOWN),
  myFailover: async (db) => void await db.failover("a", "b"),
  myFailback: async (db) => void await db.failback(),
  myCommand: async (db) => void await db.command({ type: "isolate", endpoint: "b" }),
  myRemove: async (db) => await db.removeEndpoint("b"),
  myAdd: async (db) => db.addEndpoint(UNKNOWN),
  myUrl: async () => void connect("postgres://127.0.0.1/a?sslmode=maybe"),
  myPort: async () => void connect("postgres://127.0.0.1:port/a"),
  myClient: async () => void createHoldfast(UNKNOWN),
};

const OF_POSTGRES: Cases = {
  myTimeout: async (db) => void await db.query(SLOW, [], { timeoutMs: 20 }),
  myAbort: async (db) => void await db.query(SLOW, [], { signal: AbortSignal.timeout(20) }),
  myRole: async (db) => void await db.session({ role: "nobody" }).query("select 1"),
  myCommit: async (db) =>
    await db.transaction(async (tx) => {
      await tx.query("create temp table t (a int unique initially deferred) on commit drop");
      await tx.query("insert into t values (1), (1)");
    }),
  myRelease: (db) =>
    db.transaction(async function myRelease(tx) {
      await tx.savepoint((inner) => inner.query(BAD).catch(() => {}));
    }),
  myLateRow: async (db) => {
    for await (const row of db.stream("select 1 / (9 - n) from generate_series(1, 9) n")) void row;
  },
  myInnerStream: (db) =>
    db.transaction(async function myInnerStream(tx) {
      for await (const row of tx.stream(BAD)) void row;
    }),
  myCopyFrom: async (db) => void await copyFrom(db, "copy nowhere from stdin", "1\n"),
  myCopyRows: async (db) =>
    void await db.transaction((tx) => copyFrom(tx, { table: "nowhere", columns: ["a"] }, [[1]])),
  myCopyTo: async (db) => {
    for await (const chunk of copyTo(db, "copy nowhere to stdout")) void chunk;
  },
  myNotifications: (db) =>
    db.reserve(async function myNotifications(connection) {
      await connection.query("select 1");
      // Its error must be no unhandled rejection, which would end the process.
      void connection.query(KILL);
      for await (const notification of connection.notifications()) void notification;
    }),
};

const kysely = (db: Holdfast) => new Kysely<object>({ dialect: new HoldfastDialect(db) });

const OF_QUERY_BUILDERS: Cases = {
  myKysely: async (db) => void await kyselySql.raw(BAD).execute(kysely(db)),
  myKyselyTransaction: async (db) =>
    void await kysely(db).transaction().execute((tx) => kyselySql.raw(BAD).execute(tx)),
  myKyselyStream: async (db) => {
    for await (const row of kysely(db).selectFrom("no" as never).selectAll().stream()) void row;
  },
  myDrizzle: async (db) => void await drizzle(db).execute(drizzleSql.raw(BAD)),
  myDrizzleTransaction: (db) =>
    drizzle(db).transaction(async function myDrizzleTransaction(tx) {
      await tx.execute(drizzleSql.raw(BAD));
    }),
  myDrizzleBatch: async (db) => {
    const orm = drizzle(db);
    await orm.batch([orm.execute(drizzleSql.raw(BAD))]);
  },
};

const SOON = { timeoutMs: 30 };
const WITHOUT_SERVER: Cases = {
  myLostRead: async (db) => void await db.query("select 1", [], SOON),
  myLostWrite: async (db) => void await db.query("delete from t", [], SOON),
  myLostBegin: async (db) => void await db.transaction((tx) => tx.query(BAD), SOON),
  myLostBatch: async (db) => void await db.batch([BAD], SOON),
  myLostReserve: async (db) => void await db.reserve(SOON),
  myLostStream: async (db) => void await db.stream(BAD, [], SOON).next(),
  myLostListen: async (db) => void await db.listen("c", () => {}, SOON),
};

async function runCase(work: Cases[string], db: Holdfast): Promise<void> {
  await work(db);
}

/** The stack of each case that it does not name. */
export async function unnamed(options: HoldfastOptions, cases: Cases): Promise<object> {
  const db = createHoldfast({ alerts: false, ...options });
  const stacks: Record<string, string> = {};
  for (const [name, work] of Object.entries(cases)) {
    // Bun names no arrow function. A stack that reaches `runCase` has passed the case.
    const caller = String(work).includes(`function ${name}`) ? name : `${name}|runCase`;
    const stack = await runCase(work, db).then(
      () => "no error",
      (error: Error) => `${error.stack}`,
    );
    if (!new RegExp(`at .*\\b(${caller})\\d?\\b`).test(stack)) stacks[name] = stack;
  }
  await db.close();
  return stacks;
}

/** The same for all cases, over `holdfast/postgres`. */
export async function allUnnamed(url: string, refusingUrl: string): Promise<object> {
  const at = (where: string) => ({ endpoints: [{ id: "a", connector: postgres(where) }] });
  return {
    ...await unnamed(at(url), { ...OF_EVERY_CONNECTOR, ...OF_POSTGRES, ...OF_QUERY_BUILDERS }),
    ...await unnamed(at(refusingUrl), WITHOUT_SERVER),
  };
}
