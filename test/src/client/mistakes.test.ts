/** Frequent mistakes with a client, whose errors say what to write instead. */

import { beforeAll, describe, expect, test } from "vitest";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import { drizzle } from "../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../adapters/integrations/kysely/mod.ts";
import { Client, Pool } from "../../../adapters/integrations/pg/mod.ts";
import { type Holdfast, sql } from "../../../mod.ts";
import { startCluster, whyNoCluster } from "../../support/cluster/mod.ts";

describe.skipIf(whyNoCluster())(`mistakes ${whyNoCluster() ?? ""}`, () => {
  let db: Holdfast;
  beforeAll(async () => {
    const cluster = await startCluster({ replicas: 0 });
    db = connect(cluster.primary.url());
    await db.execute("create table t (i int, s text, u uuid, a int[])");
    return () => db.close().then(() => cluster.stop());
  });

  test.each<[string, unknown, string | undefined]>([
    ["i in ($1)", [4711, 2], "22P02"],
    ["i NOT IN(?)", [], "22P02"],
    ["u in ($1)", ["4711"], "22P02"],
    ["i in $1", [4711], "42601"],
    ["s in ($1)", ["4711"], undefined],
    ["i in ($1)", new Set([4711]), undefined],
  ])("%s with the list %j names sql.in once", async (condition, list, sqlState) => {
    const text = `select * from t where ${condition}`, params = [list];
    for (
      const call of [
        () => db.query(text, params),
        () => db.transaction((tx) => tx.query(text, params)),
        () => db.reserve((one) => one.query(text, params)),
        () => db.batch([sql`select ${7}::int`, { text, params }]),
        () => db.stream(text, params).next(),
      ]
    ) {
      const error = await call().catch((thrown) => thrown);
      expect(error).toMatchObject({ name: "QueryError", code: "QUERY", sqlState });
      expect(error.message.match(/sql\.in\(ids\)|4711/g)).toEqual(["sql.in(ids)"]);
    }
  });

  test.each([
    sql`i in (${"x"})`,
    sql`a in (${[1]}) and i = ${"x"}`,
    sql`a in (${[1]}) and and`,
    sql`a in (${[1]}) and missing()`,
    sql`i = ${[1, 2]} /* in ($1) */`,
  ])("another error does not name sql.in (%#)", async (condition) => {
    await expect(db.sql`select * from t where ${condition}`).rejects.toThrow(/^(?!.*sql\.in)/);
  });

  test("an application's own properties on a client, a session and an error disturb nothing", async () => {
    const own = { current: 1, scoped: 1, defaults: 1, internals: 1, planOf: 1, transferHost: 1 };
    Object.assign(db, own);
    await db.withSession(async (session) => {
      expect(Object.keys(session)).toEqual(["sql"]);
      Object.assign(session, own, { session: 1 });
      const stream = db.stream("select 1 as n");
      expect((await stream.next()).value).toEqual({ n: 1 });
      expect((await stream.next()).done).toBe(true);
      expect((await drizzle(session).execute("select 1 as n")).rows).toEqual([{ n: 1 }]);
    });
    const error = await db.query("select missing").catch((thrown) => thrown);
    expect({ ...Object.assign(error, { retryLater: "soon" }) }.retryLater).toBe("soon");
  });

  test.each(Object.entries<(work: (on: object) => Promise<void>) => Promise<void>>({
    client: (work) => work(db),
    session: (work) => work(db.session()),
    transaction: (work) => db.transaction(work),
    "reserved connection": (work) => db.reserve(work),
  }))(
    "every public method of a %s but sql says that it needs its object",
    (_, within) =>
      within(async (on) => {
        const prototype = Object.getPrototypeOf(on);
        for (const name of Object.getOwnPropertyNames(prototype)) {
          const method = Reflect.getOwnPropertyDescriptor(prototype, name)?.value;
          if (!method || name === "sql" || name === "constructor" || name.startsWith("~")) continue;
          for (const other of [undefined, { [name]: method }]) {
            await expect(async () => await method.call(other, {})).rejects.toThrow(
              "Write db.query(…)",
            );
          }
        }
      }),
  );

  test("execute still works on a wrapper that has query", () =>
    db.transaction(async (tx) => {
      const wrapper = { query: tx.query.bind(tx), execute: Reflect.get(tx, "execute") };
      expect((await wrapper.execute("select 1")).rows).toHaveLength(1);
    }));

  test.each([
    drizzle,
    (client: never) => drizzle({ client }),
    (one: never) => new HoldfastDialect(one),
  ])(
    "an ORM that gets a transaction or a reserved connection names its own transaction (%#)",
    async (make) => {
      const work = (given: unknown) => Promise.resolve(make(given as never));
      await expect(db.transaction(work)).rejects.toThrow("drizzle(db).transaction(");
      await expect(db.reserve(work)).rejects.toThrow("kysely.transaction()");
      for (const other of ["postgres://db.invalid", null]) {
        expect(() => work(other)).toThrow("connect(url)");
      }
    },
  );

  test.each([Pool, Client])(
    "holdfast/pg refuses a transaction, and not a session (%#)",
    async (Class) => {
      await new Class(db.session()).end();
      const refuse = async (given: object) =>
        expect(() => new Class(given as never)).toThrow("would run outside it");
      await db.transaction(refuse);
      await db.reserve(refuse);
    },
  );
});
