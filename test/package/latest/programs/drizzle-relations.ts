import assert from "node:assert/strict";
import { defineRelations } from "drizzle-orm";
import { int, mysqlTable } from "drizzle-orm/mysql-core";
import { pgTable, serial, text } from "drizzle-orm/pg-core";
import { createHoldfast } from "holdfast";
import { drizzle, drizzleMySql } from "holdfast/drizzle";
import { planetscale } from "holdfast/planetscale";
import { open, setting } from "./database.ts";

const notes = pgTable("notes", { id: serial().primaryKey(), text: text().notNull() });
const relations = defineRelations({ notes }, (r) => ({
  notes: { alike: r.many.notes({ from: r.notes.text, to: r.notes.text }) },
}));
await using db = open();
const orm = drizzle(db, { relations });
await orm.insert(notes).values([{ text: "twice" }, { text: "twice" }]);
const note = await orm.query.notes.findFirst({ where: { text: "twice" }, with: { alike: true } });
assert.deepEqual(note?.alike.map((other) => other.text), ["twice", "twice"]);

const books = mysqlTable("books", { id: int().primaryKey() });
await using mysql = createHoldfast({
  endpoints: [{ id: "a", connector: planetscale(setting("PLANETSCALE_URL")) }],
});
await mysql.query("create table books as select 7 as id");
const library = drizzleMySql(mysql, { relations: defineRelations({ books }) });
assert.deepEqual(await library.query.books.findMany() satisfies { id: number }[], [{ id: 7 }]);
