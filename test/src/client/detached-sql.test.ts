/** `const { sql } = db`, as users of postgres.js write it. */

// oxlint-disable typescript/unbound-method -- the constructors bind it; `this: void` would refuse `db.sql.bind(db)`

import { expect, test } from "vitest";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";

test("the client's sql runs in the session that is current at the call", async () => {
  await using db = connect([scripted(), scripted({ role: "replica" })]);
  const { sql } = db;
  const inSession = await db.withSession(() => sql`select 1`, { readPreference: "secondary" });
  expect([inSession.servedBy, (await sql`select 1`).servedBy]).toEqual(["db2", "db1"]);
});

test("the sql of a session, a transaction and a reserved connection stays with its owner", async () => {
  await using db = connect([scripted(), scripted({ role: "replica" })]);
  const { sql: ofSession } = db.session({ readPreference: "secondary" });
  expect((await ofSession`select 1`).servedBy).toBe("db2");
  const ended = [
    await db.transaction(({ sql }) => sql`select 1`.then(() => sql)),
    await db.reserve(({ sql }) => sql`select 1`.then(() => sql)),
  ];
  for (const sql of ended) await expect(sql`select 1`).rejects.toMatchObject({ code: "CLOSED" });
});
