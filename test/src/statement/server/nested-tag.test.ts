/** A `db.sql` in another statement or a batch is a fragment. Any other runs, in the order of the calls. */

import { Readable } from "node:stream";
import { afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { copyFrom } from "../../../../adapters/integrations/copy/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { type Holdfast, sql, type Transaction } from "../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";

type Handle = Pick<Transaction, "sql" | "query" | "execute" | "stream">;

describe.skipIf(whyNoCluster())(`the tag that runs ${whyNoCluster() ?? ""}`, () => {
  let cluster: Cluster;
  let db: Holdfast;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    return () => cluster.stop();
  });
  beforeEach(async () => {
    db = connect(cluster.primary.url(), { pool: { max: 1 } });
    await db.execute(
      "drop table if exists t; create table t (id int unique, at serial); insert into t values (1), (2)",
    );
  });
  afterEach(() => db.close());

  /** After all calls have ended, in the order of their inserts. */
  async function stored(): Promise<unknown[]> {
    await db.close();
    return (await cluster.primary.query("select id from t order by at")).map(({ id }) => id);
  }
  const HAS_RUN = { executed: "unknown", message: expect.stringContaining("has already run") };

  describe.each(Object.entries<(work: (on: Handle) => Promise<unknown>) => Promise<unknown>>({
    client: (work) => work(db),
    session: (work) => work(db.session()),
    transaction: (work) => db.transaction(work),
    savepoint: (work) => db.transaction((tx) => tx.savepoint(work)),
    "reserved connection": (work) => db.reserve(work),
  }))("on a %s", (name, within) => {
    test.each(Object.entries<(on: Handle, start: unknown) => Promise<unknown>>({
      "another one": (on, start) => on.sql`${start} where id = ${1}`,
      "two others": (on, start) => on.sql`${on.sql`${start} where`} ${db.sql`id = ${1}`}`,
      "the imported tag": (on, start) => on.query(sql`${start} where id = ${1}`),
      "sql.join": (on, start) =>
        on.execute(sql.join([start, sql`id = 1`], on.sql` where ` as never)),
      "a list": (on, start) => on.sql`${[start, sql`where`, on.sql`id = ${1}`]}`,
      "a stream": (on, start) =>
        Readable.from(on.stream(on.sql`${start} where id = 1 returning id` as never)).toArray(),
      "query()": (on, start) => on.query(on.sql`${start} where id = 1` as never),
      "one that follows another call": (on, start) =>
        Promise.all([on.query("select 1"), on.sql`${start} where id = 1`]),
    }))("is a fragment in %s", async (_in, nest) => {
      await within((on) => nest(on, on.sql`delete from t`));
      expect(await stored()).toEqual([2]);
    });

    test("runs without await, in the order of the calls", async () => {
      await within((on) => {
        void on.sql`insert into t values (3)`;
        void on.query("insert into t values (4)");
        void on.sql`insert into t values (5)`;
        void on.execute("insert into t values (6)");
        void on.sql`insert into t values (7)`;
        return Promise.resolve();
      });
      expect(await stored()).toEqual([1, 2, 3, 4, 5, 6, 7]);
    });

    test("runs before a COPY that follows it", async () => {
      await within((on) =>
        Promise.all([
          on.sql`insert into t values (3)`,
          copyFrom(on as never, "copy t (id) from stdin", "4\n"),
        ])
      );
      expect(await stored()).toEqual([1, 2, 3, 4]);
    });

    test("says that it has run if it is nested too late", async () => {
      const outcome = await within(async (on) => {
        const start = on.sql`delete from t`;
        await Promise.resolve();
        await expect(on.sql`${start} ${on.sql`where id = 1`}`).rejects.toMatchObject(HAS_RUN);
        expect(await start).toMatchObject({ rowsAffected: 2 });
      }).catch(({ cause }) => cause);
      const isRolledBack = name === "transaction" || name === "savepoint";
      expect(outcome).toEqual(isRolledBack ? expect.objectContaining(HAS_RUN) : undefined);
      expect(await stored()).toEqual(isRolledBack ? [1, 2] : []);
    });
  });

  test.each(["transaction", "batch"] as const)(
    "a list in %s() is committed whole or not at all",
    async (name) => {
      const add = (id: number) => db.sql`insert into t values (${id}) returning id`;
      await expect(db[name]([add(3), add(1)])).rejects.toMatchObject({
        sqlState: "23505",
        statement: 1,
      });
      await expect(db[name]([add(4)], { unknown: 1 } as never)).rejects.toMatchObject({
        executed: "no",
      });
      expect(await db[name]([add(5), add(6)])).toMatchObject([{ rows: [{ id: 5 }] }, {
        rows: [{ id: 6 }],
      }]);
      const early = add(7);
      await early;
      await expect(db[name]([early, add(8)])).rejects.toMatchObject(HAS_RUN);
      expect(await stored()).toEqual([1, 2, 5, 6, 7]);
    },
  );

  test("a fragment can be nested again, and awaiting it runs nothing", async () => {
    const start = db.sql`insert into t values (3)`;
    expect(sql.toSQL(start as never).text).toBe("insert into t values (3)");
    await expect(start).rejects.toThrow("has no result of its own");
    await db.sql`${start}, (4)`;
    await db.sql`insert into t ${sql.insert({ id: db.sql`2 + 3` })}`;
    expect(await stored()).toEqual([1, 2, 3, 4, 5]);
  });

  test("as a parameter, or among values, it is refused and does not run", async () => {
    await expect(db.query("select $1", [db.sql`delete from t`])).rejects.toThrow("SQL fragment");
    await expect(db.sql`select ${[1, db.sql`delete from t`]}`).rejects.toThrow("SQL fragment");
    expect(await stored()).toEqual([1, 2]);
  });

  test("runs before a transaction, a batch, a reservation, a release and a close that follow it", async () => {
    const connection = await db.reserve(), session = db.session();
    void connection.sql`insert into t values (3)`;
    void connection.script("insert into t values (4)");
    await connection.release();
    await Promise.all([
      session.sql`insert into t values (5)`,
      session.transaction((tx) => tx.sql`insert into t values (6)`),
      session.batch(["insert into t values (7)"]),
      session.reserve((own) => own.sql`insert into t values (8)`),
      session.close(),
      expect(session.sql`delete from t`).rejects.toMatchObject({ code: "CLOSED" }),
    ]);
    void db.sql`insert into t values (9)`;
    expect(await stored()).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9]);
  });

  test("belongs to the savepoint in which it was made", async () => {
    await db.transaction(async (tx) => {
      void tx.sql`insert into t values (3)`;
      await tx.savepoint((inner) => {
        void inner.sql`insert into t values (4)`;
        void tx.sql`insert into t values (5)`;
        throw new Error("undo");
      }).catch(String);
    });
    expect(await stored()).toEqual([1, 2, 3]);
  });

  test("an error that nobody awaits on a reserved connection is no unhandled rejection", async () => {
    await db.reserve((connection) => {
      void connection.sql`select 1 / 0`;
      void connection.query("select 1 / 0");
      return connection.sql`insert into t values (3)`;
    });
    expect(await stored()).toEqual([1, 2, 3]);
  });
});
