/** `invalidInput` tells what a request may cause from the faults of the program, with every connector. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { planetscale } from "../../../adapters/connectors/planetscale/mod.ts";
import { connect, postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { remote } from "../../../adapters/connectors/remote/mod.ts";
import { drizzle } from "../../../adapters/integrations/drizzle/mod.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { type Connector, findHoldfastError, type Holdfast, sql } from "../../../mod.ts";
import { sql as drizzleSql } from "drizzle-orm";
import { type Double, startDouble } from "../../adapters/connectors/neon/double.ts";
import { startDouble as startPlanetscale } from "../../adapters/connectors/planetscale/double.ts";
import { startMysql, whyNoMysql } from "../../adapters/connectors/planetscale/mysql.ts";
import { VERSIONS } from "../../adapters/connectors/postgres-js/versions.ts";
import { type Far, startFar } from "../../adapters/connectors/remote/far.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";

type Calls = Record<string, (db: Holdfast) => unknown>;

const HALF_EMOJI = "😀".slice(0, 1);
const insert = (body: unknown) => (db: Holdfast) =>
  db.sql`insert into t ${sql.insert(body as never)}`;

const OF_ANY_DATABASE: Calls = {
  "an empty body": insert({}),
  "an empty list": insert([]),
  "null for a body": insert(null),
  "an empty key of a body": insert({ "": 1 }),
  "an empty patch": (db) => db.sql`update t set ${sql.update({ name: undefined }, ["name"])}`,
  "a field that is missing": (db) => db.sql`select ${undefined}`,
  "half an emoji": insert({ name: HALF_EMOJI }),
  "a text that is too long": insert({ name: "x".repeat(20) }),
  "a text for a number": insert({ name: "a", n: "ten" }),
  "a number that is too large": insert({ name: "a", n: 2 ** 40 }),
  "null for a required column": insert({ name: null }),
  "a value against a check": insert({ name: "a", n: -1 }),
  "no date": insert({ name: "a", at: "someday" }),
  "another direction": (db) => db.sql`select * from t order by n ${sql.direction("up")}`,
  "no list": (db) => db.sql`select * from t where n ${sql.in("1" as never)}`,
  "an idempotency key with a space": (db) =>
    db.query("delete from t", [], { idempotencyKey: "a b" }),
  "an idempotency key that is missing": (db) =>
    db.batch(["delete from t"], { idempotencyKey: null as never }),
};
const OF_POSTGRES: Calls = {
  "a NUL": insert({ name: "a\0" }),
  "a NUL in a batch": (db) => db.batch([sql`insert into t (name) values (${"\0"})`]),
  "a NUL in JSON": insert({ name: "a", doc: { a: "\0" } }),
  "half an emoji in JSON": insert({ name: "a", doc: { a: HALF_EMOJI } }),
  "a malformed UUID": (db) => db.sql`select ${"7"}::uuid`,
  "an unknown time zone": (db) => db.sql`select ${"2027-01-01 00:00 Mars/X"}::timestamptz`,
  "a negative limit": (db) => db.sql`select 1 limit ${-1}`,
  "a NUL in a setting": (db) => db.session({ settings: { "app.tenant": "\0" } }),
};
const OF_THE_PROGRAM: Calls = {
  "a syntax error": (db) => db.query("selec 1"),
  "an unknown column": (db) => db.query("select missing from t"),
  "too few parameters": (db) => db.query("select ?", []),
  "a missing await": insert({ name: Promise.resolve("a") }),
  "a body that is not awaited": insert(Promise.resolve({ name: "a" })),
  "a Map": insert({ name: "a", doc: new Map([[1, 2]]) }),
  "an unknown option beside a bad key": (db) =>
    db.query("delete from t", [], { idempotencyKey: "a b", timeout: 1 } as never),
};

/** The names of the calls whose errors have `invalidInput`, and of those that have succeeded. */
async function invalidAmong(db: Holdfast, calls: Calls): Promise<string[]> {
  const invalid: string[] = [];
  for (const [name, call] of Object.entries(calls)) {
    const error = await Promise.try(call, db).then(() => undefined, findHoldfastError);
    if (error === undefined) invalid.push(`${name} has succeeded`);
    else if (error.invalidInput) invalid.push(name);
  }
  return invalid;
}

const TABLE = "create table t (name varchar(5) not null, n int check (n >= 0), at timestamp";

describe.skipIf(whyNoCluster())(`on PostgreSQL ${whyNoCluster() ?? ""}`, () => {
  let cluster: Cluster, double: Double, far: Far;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(`${TABLE}, doc jsonb)`);
    double = await startDouble(cluster.primary.port);
    far = await startFar(cluster);
  });
  afterAll(async () => {
    await Promise.all([far?.close(), double?.close()]);
    await cluster?.stop();
  });

  test.each<[string, () => Connector]>([
    ["postgres", () => postgres(cluster.primary.url())],
    ["neon", () => neon(double.options())],
    ["remote", () => remote(far.options())],
    ...VERSIONS.map((one): [string, () => Connector] => [
      `postgres.js ${one.version}`,
      () => one.postgresJs(cluster.primary.url()),
    ]),
  ])("over %s", async (_name, connector) => {
    await using db = connect(connector());
    const inputs = { ...OF_ANY_DATABASE, ...OF_POSTGRES };
    expect(await invalidAmong(db, { ...inputs, ...OF_THE_PROGRAM })).toEqual(Object.keys(inputs));
  });

  test("in a transaction, with an idempotency key, and through other libraries", async () => {
    await using db = connect(cluster.primary.url());
    await db.tokens.prepare();
    const text = "insert into t (name, at) values ('a', $1)";
    const calls: Calls = {
      transaction: () => db.transaction((tx) => tx.query(text, [HALF_EMOJI])),
      "a date that is an object": () => db.query(text, [[]]),
      "that with a key": () => db.query(text, [[]], { idempotencyKey: "a" }),
      "a NUL with a key": () => db.query(text, ["\0"], { idempotencyKey: "a" }),
      Drizzle: () => drizzle(db).execute(drizzleSql`select ${"\0"}::text`),
      "holdfast/pg": () => new Pool(db).query(text, ["\0"]),
    };
    expect(await invalidAmong(db, calls)).toEqual(Object.keys(calls));
  });

  test("a write that may be committed in part is not put down to its input", async () => {
    await using db = connect(cluster.primary.url());
    const script = "insert into t (name) values ('a'); commit; insert into t (name) values (null)";
    const error = await db.query(script).catch((thrown) => thrown);
    expect([error.executed, error.invalidInput]).toEqual(["unknown", false]);
  });
});

test.skipIf(whyNoMysql())("at PlanetScale", async () => {
  const pair = await startMysql();
  try {
    await using double = await startPlanetscale(pair);
    await using db = connect(planetscale(double.url()));
    await db.query(`${TABLE} null, doc json)`);
    expect(await invalidAmong(db, { ...OF_ANY_DATABASE, ...OF_THE_PROGRAM }))
      .toEqual(Object.keys(OF_ANY_DATABASE));
  } finally {
    await pair.stop();
  }
}, 120_000);
