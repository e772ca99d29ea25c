/**
 * Writes with idempotency keys, one of each kind. `stored-keys.json` holds the rows that holdfast 0.1.0 left in the table
 * of tokens for them.
 */

import { type Holdfast, sql } from "../../../mod.ts";

const at = new Date("2026-12-22T01:02:03.456Z");
const bytes = new Uint8Array([0, 1, 254]);
const INSERT = "insert into log (a) values (?)";

/** By their keys. */
export const CALLS: Readonly<Record<string, (db: Holdfast, key: string) => Promise<unknown>>> = {
  command: (db, idempotencyKey) => db.query(INSERT, ["x"], { idempotencyKey }),
  fragment: (db, idempotencyKey) =>
    db.query(
      sql`insert into ${sql.identifier("log")} (a) values ${
        sql.join(["a", "b"].map((one) => sql`(${one})`))
      } returning a`,
      undefined,
      { idempotencyKey },
    ),
  types: (db, idempotencyKey) =>
    db.query(
      "insert into log values (?, ?, ?, ?, ?, ?) returning *",
      ["z", at, Buffer.from(bytes), { a: [1, null] }, 9_007_199_254_740_993n, ["p", "q"]],
      { idempotencyKey },
    ),
  raw: (db, idempotencyKey) =>
    db.query("insert into log (a) values ('r') returning a, n", [], { idempotencyKey, raw: true }),
  batch: (db, idempotencyKey) =>
    db.batch([{ text: INSERT, params: ["b"] }, sql`insert into log (a) values (${"c"})`], {
      idempotencyKey,
    }),
  transaction: (db, idempotencyKey) =>
    db.transaction(async (tx) => {
      await tx.query("insert into log (a) values ('t')");
      return { at, big: 5n, list: [1, undefined, Number.NaN], bytes, $holdfast: "own" };
    }, { idempotencyKey }),
};

/** The table that they write to. */
export const LOG =
  "create table log (a text, at timestamptz, bytes bytea, doc jsonb, n bigint, tags text[])";
