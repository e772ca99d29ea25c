import knex from "knex";
import { expect, test } from "vitest";
import { isWithoutServers, POOLS } from "./pools.ts";

test.skipIf(isWithoutServers).each(POOLS)("Knex works over %s", async (_name, open) => {
  await using place = await open();
  const { pool, readByReplica } = place;
  const db = knex({ client: "pg", connectionPool: pool });
  await db.schema
    .createTable("users", (table) => {
      table.increments("id");
      table.string("user_name");
    })
    .createTable("accounts", (table) => {
      table.increments("id");
      table.string("account_name");
      table.integer("user_id").unsigned().references("users.id");
    });

  const [tim] = await db("users").insert({ user_name: "Tim" }, ["id"]);
  await db("accounts").insert({ account_name: "knex", user_id: tim.id });
  expect(await db("accounts").first()).toMatchObject({ account_name: "knex", user_id: tim.id });

  const changed = await db.transaction(async (transaction) => {
    const rows = await transaction("users").where("id", tim.id).update({ user_name: "Tom" });
    const found: unknown[] = [];
    for await (const row of transaction("users").select("user_name").stream()) found.push(row);
    expect(found).toEqual([{ user_name: "Tom" }]);
    return rows;
  });
  expect(changed).toBe(1);
  await readByReplica('inner join "accounts"', async () => {
    const rows = await db("users")
      .join("accounts", "users.id", "accounts.user_id")
      .select("users.user_name as user", "accounts.account_name as account");
    expect(rows).toEqual([{ user: "Tom", account: "knex" }]);
  });
  await db.destroy();
});
