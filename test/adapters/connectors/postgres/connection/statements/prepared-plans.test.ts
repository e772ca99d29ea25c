/** A statement that has run often has the columns and the plan that it would get now. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgresJs } from "../../../../../../adapters/connectors/postgres-js/mod.ts";
import { connect } from "../../../../../../adapters/connectors/postgres/mod.ts";
import type { Holdfast } from "../../../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../../support/cluster/mod.ts";

/** The server tries a generic plan at the sixth run of a prepared statement. */
async function often<T>(run: () => PromiseLike<T>): Promise<T> {
  for (let count = 0; count < 9; count++) await run();
  return await run();
}

describe.skipIf(whyNoCluster())("a statement that has run often", () => {
  let cluster: Cluster;
  let db: Holdfast;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    db = connect(cluster.primary.url(), { pool: { max: 1 } });
    await db.execute(`create table users (email text, deleted boolean default false);
      create unique index on users (email) where deleted = false;
      create unique index on users (coalesce(email, 'none'));
      create table falling as select generate_series(5000, 1, -1) as id;
      create index on falling (id); analyze falling;
      create function tenant() returns text immutable language sql as $$ select current_setting('app.tenant', true) $$`);
  });
  afterAll(async () => {
    await db?.close();
    await cluster?.stop();
  });

  test.each([
    ["declare it scroll cursor with hold for", "fetch first from it", "close it"],
    ["prepare it as", "execute it", "deallocate it"],
  ])("has the columns of the latest `%s`", (open, read, close) =>
    db.reserve(async (connection) => {
      for (
        const [columns, row] of [["1 as id", { id: 1 }], ["'A' as code", { code: "A" }]] as const
      ) {
        await connection.query(`${open} select ${columns}`);
        expect((await often(() => connection.query(read))).rows).toEqual([row]);
        await connection.query(close);
      }
    }));

  test.each([
    [
      "insert into users values ('a') on conflict (email) where deleted = $1 do update set email = 'a' returning 1",
      false,
    ],
    [
      "insert into users values ('a') on conflict (coalesce(email, $1)) do update set email = 'a' returning 1",
      "none",
    ],
    ["select count(*) from users a full join users b on a.email = b.email or $1", false],
  ])("is planned with its value: %s", async (text, value) => {
    await using other = connect(postgresJs(cluster.primary.url(), { prepare: true }), {
      pool: { max: 1 },
    });
    for (const one of [db, other]) {
      expect((await often(() => one.query(text, [value]))).rows).toHaveLength(1);
    }
  });

  describe("follows a planner setting", () => {
    // The index has the rows in rising order, the table in falling order.
    const text = "select id from falling where id < 3";
    const [byIndex, byTable] = [[{ id: 1 }, { id: 2 }], [{ id: 2 }, { id: 1 }]];

    test.each([
      "set local enable_indexscan = off",
      "select set_config('enable_' || 'indexscan', 'off', true)",
      "set local enable_indexscan = off; set local work_mem to default",
      "do $$ begin set local enable_indexscan = off; end $$",
    ])("%s", async (set) => {
      expect((await often(() => db.query(text))).rows).toEqual(byIndex);
      await db.transaction(async (tx) => {
        await tx.query(set);
        expect((await often(() => tx.query(text))).rows).toEqual(byTable);
      });
      expect((await db.query(text)).rows).toEqual(byIndex);
    });

    test("of a connection, until it is reset or rolled back", () =>
      db.reserve(async (connection) => {
        const off = "set enable_indexscan = off";
        for (
          const [change, rows] of [
            ["select", byIndex],
            [off, byTable],
            ["reset enable_indexscan", byIndex],
            [`begin; ${off}`, byTable],
            ["rollback", byIndex],
          ] as const
        ) {
          await connection.query(change);
          expect((await often(() => connection.query(text))).rows).toEqual(rows);
        }
        expect(
          (await connection.query("select from pg_prepared_statements where statement = $1", [
            text,
          ])).rows,
        ).toHaveLength(1);
      }));

    test("of a session, which leaves its plan to nobody", async () => {
      await using own = connect(cluster.primary.url(), { pool: { max: 1 } });
      const exact = own.session({ settings: { enable_indexscan: "off" } });
      expect((await often(() => exact.query(text))).rows).toEqual(byTable);
      expect((await often(() => own.query(text))).rows).toEqual(byIndex);
      expect((await exact.query(text)).rows).toEqual(byTable);
    });
  });

  test("does not keep the tenant that an immutable function has read", async () => {
    await using own = connect(cluster.primary.url(), { pool: { max: 1 } });
    for (const tenant of ["Ann", "Bob"]) {
      const session = own.session({ settings: { "app.tenant": tenant } });
      expect((await often(() => session.query("select tenant()"))).rows).toEqual([{ tenant }]);
    }
  });

  test("is prepared if it is an ordinary upsert, also after a local setting has ended", async () => {
    await using own = connect(cluster.primary.url(), { pool: { max: 1 } });
    await own.transaction((tx) => tx.query("set local enable_indexscan = off"));
    const text =
      "insert into users values ($1) on conflict (email) where not deleted do update set email = $1";
    await often(() => own.query(text, ["a"]));
    expect(
      (await own.query("select from pg_prepared_statements where statement = $1", [text])).rows,
    ).toHaveLength(1);
  });
});
