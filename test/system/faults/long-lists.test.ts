/** Lists of statements that are empty, or longer than what goes to the server at once. */

import { sql as drizzleSql } from "drizzle-orm";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import { drizzle } from "../../../adapters/integrations/drizzle/mod.ts";
import { type Holdfast, lazySql, sql } from "../../../mod.ts";
import { MAX_STEPS } from "../../../src/transactions/steps.ts";
import { type Double, startDouble } from "../../adapters/connectors/neon/double.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const LONG = MAX_STEPS + 1;

const numbers = (length: number): number[] => Array.from({ length }, (_, n) => n);
const insert = (n: number) => sql`insert into items values (${n})`;

type Way = (db: Holdfast, items: number[]) => Promise<readonly unknown[]>;

const WAYS = Object.entries<Way>({
  "batch()": (db, items) => db.batch(items.map(insert)),
  "a session's transaction() of lazySql": (db, items) => {
    const session = db.session(), lazy = lazySql(session);
    return session.transaction(items.map((n) => lazy`insert into items values (${n})`));
  },
  "a returned list": (db, items) => db.transaction((tx) => items.map((n) => tx.query(insert(n)))),
  "exactlyOnce": (db, items) => db.batch(items.map(insert), { exactlyOnce: true }),
  "an idempotency key": (db, items) =>
    db.batch(items.map(insert), { idempotencyKey: crypto.randomUUID() }),
  "Drizzle's batch()": (db, items) => {
    const orm = drizzle(db);
    const queries = items.map((n) => orm.execute(drizzleSql`insert into items values (${n})`));
    // As with Drizzle's own drivers, the type asks for a first query.
    return orm.batch(queries as [(typeof queries)[number]]);
  },
});

describe.skipIf(missing)(`lists of statements ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let double: Double;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.migrate("create table items (n int primary key)");
    double = await startDouble(cluster.primary.port);
    await using db = connect(cluster.primary.url());
    await db.tokens.prepare();
  });
  beforeEach(() => cluster.primary.query("truncate items"));
  afterAll(async () => {
    await double?.close();
    await cluster?.stop();
  });

  const kept = async (): Promise<number> => (await cluster.primary.query("table items")).length;

  describe.each([
    ["TCP", () => connect(cluster.primary.url())],
    ["Neon", () => connect(neon(double.options()))],
  ])("over %s", (_route, open) => {
    test.each(WAYS)("%s takes no statement, and over a thousand", async (_, run) => {
      await using db = open();
      expect(await run(db, [])).toEqual([]);
      expect(await run(db, numbers(LONG))).toHaveLength(LONG);
      expect(await kept()).toBe(LONG);
    });

    test("a failure at the end undoes them all", async () => {
      await using db = open();
      await expect(db.batch([...numbers(LONG), 0].map(insert), { idempotent: true })).rejects
        .toMatchObject({ sqlState: "23505", executed: "no" });
      expect(await kept()).toBe(0);
    });
  });

  test("an error has the index of its statement", async () => {
    await using db = connect(cluster.primary.url());
    await expect(db.batch([...numbers(LONG), 0].map(insert))).rejects
      .toMatchObject({ statement: LONG });
  });

  test("statements and results that both exceed the socket's buffers do not block each other", async () => {
    await using db = connect(cluster.primary.url());
    const text = "x".repeat(10_000);
    const results = await db.batch(numbers(LONG).map(() => sql`select ${text}::text as text`));
    expect(results.filter(({ rows }) => rows[0]?.["text"] === text)).toHaveLength(LONG);
  });
});
