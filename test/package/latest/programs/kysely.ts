import assert from "node:assert/strict";
import { HoldfastDialect } from "holdfast/kysely";
import { Pool } from "holdfast/pg";
import { type Generated, Kysely, PostgresDialect } from "kysely";
import { open } from "./database.ts";

await using db = open();
for (const dialect of [new HoldfastDialect(db), new PostgresDialect({ pool: new Pool(db) })]) {
  const kysely = new Kysely<{ notes: { id: Generated<number>; text: string } }>({ dialect });
  const added = await kysely.transaction().execute((tx) =>
    tx.insertInto("notes").values({ text: "Kysely" }).returningAll().executeTakeFirstOrThrow()
  );
  const found = await kysely.selectFrom("notes").selectAll().where("id", "=", added.id).execute();
  assert.deepEqual(found, [added]);
}
