/**
 * Drizzle, a prepared query of it and Kysely, all made at module scope. `/<tool>?text=…` writes a note in a transaction
 * and reads it back. `npm run test:latest` has wrangler bundle this file too.
 */

import { env } from "cloudflare:workers";
import { eq, sql } from "drizzle-orm";
import { pgTable, text } from "drizzle-orm/pg-core";
import { drizzle } from "holdfast/drizzle";
import { HoldfastDialect } from "holdfast/kysely";
import { connect } from "holdfast/postgres";
import { Kysely } from "kysely";

const { PRIMARY_URL, REPLICA_URL } = env as Record<"PRIMARY_URL" | "REPLICA_URL", string>; // the test's bindings
const db = connect([PRIMARY_URL, REPLICA_URL], { readPreference: "secondaryPreferred" });

const notes = pgTable("notes", { text: text().notNull() });
const orm = drizzle(db);
const byText = orm.select().from(notes).where(eq(notes.text, sql.placeholder("text"))).prepare(
  "by_text",
);
const kysely = new Kysely<{ notes: { text: string } }>({ dialect: new HoldfastDialect(db) });

async function withDrizzle(note: { text: string }): Promise<unknown> {
  await orm.transaction((tx) => tx.insert(notes).values(note));
  return await byText.execute(note);
}

async function withKysely(note: { text: string }): Promise<unknown> {
  await kysely.transaction().execute((tx) => tx.insertInto("notes").values(note).execute());
  return await kysely.selectFrom("notes").select("text").where("text", "=", note.text).execute();
}

const worker: { fetch(request: Request): Promise<Response> } = {
  async fetch(request) {
    const { pathname, searchParams } = new URL(request.url);
    const note = { text: searchParams.get("text") ?? "" };
    return Response.json(await (pathname === "/kysely" ? withKysely(note) : withDrizzle(note)));
  },
};

export default worker;
