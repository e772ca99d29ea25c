/** Kysely and `holdfast/pg`, which ask for raw rows, return the values that a test has scripted. */

import { Kysely } from "kysely";
import { expect, test } from "vitest";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { rows, scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { HoldfastDialect } from "../../../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import type { Row } from "../../../../mod.ts";

const AT = new Date("2026-03-01T12:00:00.123Z");
const ROW = {
  id: 1,
  large: 2 ** 40,
  ratio: 0.5,
  admin: false,
  name: "t",
  joined: AT,
  tags: ["a", 'b,"c', null],
  none: [],
  times: [[AT], [null]],
  document: { a: [1, false] },
  bytes: Buffer.from([0, 255]),
  chunks: [Buffer.from([1])],
  mixed: "1",
  late: null,
};
const ROWS = [ROW, { ...ROW, admin: true, ratio: 1, mixed: 1, late: AT }];

test.each(["postgres", "mysql"] as const)("Kysely on %s", async (dialect) => {
  const all = ROWS.map((row) => ({ ...row, big: 2n ** 60n, nested: { at: AT, big: 1n } }));
  await using db = connect(scripted({ dialect, answer: () => rows(...all) }));
  const kysely = new Kysely<{ users: Row }>({ dialect: new HoldfastDialect(db) });
  expect(await kysely.selectFrom("users").selectAll().execute()).toEqual(all);
  expect(await kysely.transaction().execute((tx) => tx.selectFrom("users").selectAll().execute()))
    .toEqual(all);
});

test("holdfast/pg, where a bigint is read by pg's parser for int8", async () => {
  const all = ROWS.map((row) => ({ ...row, big: 5n }));
  await using db = connect(scripted({ answer: () => rows(...all) }));
  const pool = new Pool(db);
  const result = await pool.query("select * from users");
  expect(result.rows).toEqual(ROWS.map((row) => ({ ...row, big: "5" })));
  expect(result.fields.at(-1)?.dataTypeID).toBe(20);
  await pool.end();
});

test("a reply that declares its types keeps them, and its texts are parsed", async () => {
  const fields = [{ name: "admin", type: 16 }, { name: "big", type: 20 }];
  const answer = () => ({ ...rows({ admin: "f", big: 5 }), fields });
  await using db = connect(scripted({ answer }));
  const kysely = new Kysely<{ users: Row }>({ dialect: new HoldfastDialect(db) });
  expect(await kysely.selectFrom("users").selectAll().execute())
    .toEqual([{ admin: false, big: "5" }]);
});

test("raw rows are texts", async () => {
  await using db = connect(scripted({ answer: () => rows({ a: false, b: 1, c: AT, d: null }) }));
  expect((await db.query("select 1", [], { raw: true })).rows)
    .toEqual([["f", "1", "2026-03-01 12:00:00.123+00", null]]);
});
