import { type Generated, Kysely, PostgresDialect } from "kysely";
import Cursor from "pg-cursor";
import { expect, test } from "vitest";
import { isWithoutServers, POOLS } from "./pools.ts";

interface Database {
  readonly person: { readonly id: Generated<number>; readonly first_name: string };
  readonly pet: { readonly name: string; readonly owner_id: number };
}

test.skipIf(isWithoutServers).each(POOLS)("Kysely works over %s", async (_name, open) => {
  await using place = await open();
  const { pool, readByReplica } = place;
  const db = new Kysely<Database>({ dialect: new PostgresDialect({ pool, cursor: Cursor }) });
  await db.schema.createTable("person")
    .addColumn("id", "serial", (column) => column.primaryKey())
    .addColumn("first_name", "text", (column) => column.notNull())
    .execute();
  await db.schema.createTable("pet")
    .addColumn("name", "text", (column) => column.notNull())
    .addColumn("owner_id", "integer", (column) => column.references("person.id").notNull())
    .execute();

  const { id } = await db.insertInto("person").values({ first_name: "Jennifer" })
    .returning("id").executeTakeFirstOrThrow();
  const persons = db.selectFrom("person").selectAll();
  expect(await persons.where("id", "=", id).execute()).toEqual([{ id, first_name: "Jennifer" }]);

  const pets = await db.transaction().execute(async (transaction) => {
    await transaction.insertInto("pet").values({ name: "Catto", owner_id: id }).execute();
    return await transaction.selectFrom("pet").select("name").execute();
  });
  expect(pets).toEqual([{ name: "Catto" }]);
  const failed = db.transaction().execute(async (transaction) => {
    await transaction.deleteFrom("pet").execute();
    await transaction.deleteFrom("person").execute();
    throw new Error("no");
  });
  await expect(failed).rejects.toThrow("no");

  const { numUpdatedRows } = await db.updateTable("person").set({ first_name: "Jen" })
    .executeTakeFirstOrThrow();
  expect(numUpdatedRows).toBe(1n);
  const names: string[] = [];
  for await (const person of persons.stream()) names.push(person.first_name);
  expect(names).toEqual(["Jen"]);

  await readByReplica('from "person" inner join "pet"', async () => {
    const owners = await db.selectFrom("person").innerJoin("pet", "owner_id", "person.id")
      .select(["first_name", "pet.name"]).execute();
    expect(owners).toEqual([{ first_name: "Jen", name: "Catto" }]);
  });
  await db.destroy();
});
