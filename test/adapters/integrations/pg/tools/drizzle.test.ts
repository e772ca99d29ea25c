import { eq, relations, sql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import { integer, pgTable, serial, text } from "drizzle-orm/pg-core";
import { expect, test } from "vitest";
import { isWithoutServers, POOLS } from "./pools.ts";

const users = pgTable("users", {
  id: serial().primaryKey(),
  name: text().notNull(),
  email: text().notNull().unique(),
});
const posts = pgTable("posts", {
  title: text().notNull(),
  author: integer().notNull().references(() => users.id),
});
const schema = {
  users,
  posts,
  ofUsers: relations(users, ({ many }) => ({ posts: many(posts) })),
  ofPosts: relations(posts, ({ one }) => ({
    writer: one(users, { fields: [posts.author], references: [users.id] }),
  })),
};

test.skipIf(isWithoutServers).each(POOLS)("Drizzle works over %s", async (_name, open) => {
  await using place = await open();
  const { pool, readByReplica } = place;
  const db = drizzle({ client: pool, schema });
  await db.execute(sql`
    create table users (id serial primary key, name text not null, email text not null unique);
    create table posts (title text not null, author int not null references users)`);

  const john = { name: "John", email: "john@example.com" };
  await db.insert(users).values(john);
  expect(await db.select().from(users)).toEqual([{ id: 1, ...john }]);
  await db.update(users).set({ name: "Johnny" }).where(eq(users.email, john.email));
  expect(await db.query.users.findFirst()).toMatchObject({ name: "Johnny" });
  await expect(db.insert(users).values(john)).rejects.toMatchObject({
    cause: { code: "23505", constraint: "users_email_key", table: "users" },
  });

  await db.transaction(async (transaction) => {
    await transaction.insert(posts).values({ title: "First", author: 1 });
    const nested = transaction.transaction(async (inner) => {
      await inner.delete(posts);
      inner.rollback();
    });
    await expect(nested).rejects.toThrow("Rollback");
    expect(await transaction.select().from(posts)).toEqual([{ title: "First", author: 1 }]);
  });

  await readByReplica("left join lateral (select coalesce(json_agg(", async () => {
    const found = await db.query.users.findMany({ with: { posts: { columns: { title: true } } } });
    expect(found).toEqual([{ id: 1, ...john, name: "Johnny", posts: [{ title: "First" }] }]);
  });
  await db.delete(posts);
  expect(await db.$count(posts)).toBe(0);
});
