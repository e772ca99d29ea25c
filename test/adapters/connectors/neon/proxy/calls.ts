/** Every kind of call. Each rejects unless it was served; a write runs `insert`. */

import assert from "node:assert/strict";
import { Kysely, sql } from "kysely";
import { checkHealth } from "../../../../../src/check-health.ts";
import { drizzle } from "../../../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../../../../adapters/integrations/pg/mod.ts";
import type { Holdfast } from "../../../../../mod.ts";

type Calls = Readonly<Record<string, (db: Holdfast, given: Given) => Promise<unknown>>>;

interface Given {
  readonly insert: string;
  readonly bookmark: string;
}

export const READS: Calls = {
  read: (db) => db.query("select 1"),
  bookmark: (db, { bookmark }) => db.session({ bookmark }).query("select 1"),
  lock: (db) => db.reserve((held) => held.query("select pg_try_advisory_lock_shared(1)")),
  async stream(db) {
    for await (const row of db.stream("select 1 as n")) assert.equal(row.n, 1);
  },
  listen: (db) => db.listen("news", () => {}),
  ready: async (db) => assert.ok(await checkHealth(db, "readiness", () => {})),
};

export const WRITES: Calls = {
  write: (db, { insert }) => db.query(insert),
  batch: (db, { insert }) => db.batch([{ text: insert }, { text: "select 1" }]),
  script: (db, { insert }) => db.query(`${insert}; select 1`),
  transaction: (db, { insert }) => db.transaction((tx) => tx.query(insert)),
  reserve: (db, { insert }) => db.reserve((held) => held.query(insert)),
  exactlyOnce: (db, { insert }) => db.query(insert, [], { exactlyOnce: true }),
  keyedTransaction: (db, { insert }) =>
    db.transaction((tx) => tx.query(insert), { idempotencyKey: crypto.randomUUID() }),
  pgQuery: (db, { insert }) => new Pool(db).query(insert),
  async pgClient(db, { insert }) {
    const client = await new Pool(db).connect();
    for (const text of ["begin", insert, "commit"]) await client.query(text);
    client.release();
  },
  kysely: (db, { insert }) =>
    new Kysely({ dialect: new HoldfastDialect(db) }).transaction().execute((tx) =>
      sql.raw(insert).execute(tx)
    ),
  drizzle: (db, { insert }) => drizzle(db).transaction((tx) => tx.execute(insert)),
};
