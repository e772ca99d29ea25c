import assert from "node:assert/strict";
import { eq, sql } from "drizzle-orm";
import { drizzle as overPg } from "drizzle-orm/node-postgres";
import { pgTable, serial, text } from "drizzle-orm/pg-core";
import { createHoldfast } from "holdfast";
import { drizzle, drizzleMySql, type HoldfastPgDatabase } from "holdfast/drizzle";
import { Pool } from "holdfast/pg";
import { planetscale } from "holdfast/planetscale";
import { open, setting } from "./database.ts";

const notes = pgTable("notes", { id: serial().primaryKey(), text: text().notNull() });
await using db = open();
const orm = drizzle(db) satisfies HoldfastPgDatabase;
const [added] = await orm.transaction((tx) =>
  tx.transaction((inner) => inner.insert(notes).values({ text: "Drizzle" }).returning())
);
const same = eq(notes.id, added?.id ?? 0);
const [found] = await orm.batch([orm.select().from(notes).where(same)]);
assert.deepEqual(found satisfies { id: number; text: string }[], [added]);
// @ts-expect-error: the rows have a type, and it has no such column.
assert.equal(found[0]?.title, undefined);

const native = overPg({ client: new Pool(db) });
assert.deepEqual(await native.select().from(notes).where(same), [added]);
const moment = sql`select to_timestamp(0) as at`;
assert.deepEqual(
  (await orm.execute(moment)).rows,
  (await native.execute<{ at: unknown }>(moment)).rows,
);

await using mysql = createHoldfast({
  endpoints: [{ id: "a", connector: planetscale(setting("PLANETSCALE_URL")) }],
});
const { rows } = await drizzleMySql(mysql).execute<{ word: string }>(sql`select ${"it's"} as word`);
assert.equal(rows[0]?.word, "it's");
