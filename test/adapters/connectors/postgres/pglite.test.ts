/** On PGlite, whose socket server runs the messages of all connections in one session. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { type Pglite, startPglite } from "../../../support/cluster/pglite.ts";

describe.each(["socket", "socket of 0.4", "prisma dev"] as const)("on PGlite: %s", (server) => {
  let pglite: Pglite;
  beforeAll(async () => void (pglite = await startPglite(server)));
  afterAll(() => pglite?.[Symbol.asyncDispose]());

  test("the statement after an error gets its own result, also in a transaction", async () => {
    await using db = connect(pglite.url(), { pool: { max: 1 } });
    await db.execute("create table users (id int primary key); insert into users values (1)");
    const [insert, select] = [
      "insert into users values ($1)",
      "select id from users where id = $1",
    ];
    for (let round = 0; round < 20; round++) {
      await expect(db.query(insert, [1])).rejects.toMatchObject({ sqlState: "23505" });
      expect((await db.query(select, [1])).rows).toEqual([{ id: 1 }]);
      await db.transaction(async (tx) => {
        await expect(tx.savepoint((inner) => inner.query(insert, [1]))).rejects.toMatchObject({
          sqlState: "23505",
        });
        expect((await tx.query(select, [1])).rows).toEqual([{ id: 1 }]);
      });
    }
  });

  test("concurrent transactions keep their own statements and settings", async () => {
    await using db = connect(pglite.url());
    await db.query(
      "create table jobs (id int, tenant text default current_setting('app.tenant', true))",
    );
    const pool = new Pool(db);
    const insert = "insert into jobs values ($1)";
    const byHand = async (id: number) => {
      const client = await pool.connect();
      await client.query("begin");
      await client.query(insert, [id]);
      await client.query("commit");
      client.release();
    };
    const ways = [
      byHand,
      (id: number) => db.transaction((tx) => tx.query(insert, [id])),
      (id: number) => db.query(insert, [id]),
    ];
    const ids = Array.from({ length: 30 }, (_, id) => id);
    await Promise.all(
      ids.map((id) =>
        db.withSession(async () => void await ways[id % 3]!(id), { settings: { "app.tenant": id } })
      ),
    );
    expect((await db.query("select * from jobs order by id")).rows).toEqual(
      ids.map((id) => ({ id, tenant: `${id}` })),
    );
  });

  test("single statements beside transactions get their own rows", async () => {
    await using db = connect(pglite.url());
    const ids = Array.from({ length: 60 }, (_, id) => id);
    const results = await Promise.all(ids.map((id) => {
      const text = `select $1::int + ${id} as n`;
      return id % 3 === 0 ? db.transaction((tx) => tx.query(text, [id])) : db.query(text, [id]);
    }));
    expect(results.map(({ rows }) => rows)).toEqual(ids.map((id) => [{ n: 2 * id }]));
  });
});
