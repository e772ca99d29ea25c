import { PrismaPg } from "@prisma/adapter-pg";
import type { ArgType, SqlQuery } from "@prisma/driver-adapter-utils";
import { expect, test } from "vitest";
import { isWithoutServers, POOLS } from "./pools.ts";

/** A statement as Prisma's client hands it to its adapter. */
function of(
  sql: string,
  ...args: readonly (readonly [unknown, ArgType["scalarType"]])[]
): SqlQuery {
  return {
    sql,
    args: args.map(([value]) => value),
    argTypes: args.map(([, scalarType]) => ({ scalarType, arity: "scalar" })),
  };
}

test.skipIf(isWithoutServers).each(POOLS)("Prisma's adapter works over %s", async (_name, open) => {
  await using place = await open();
  const { pool, readByReplica } = place;
  const adapter = await new PrismaPg(pool).connect();
  await adapter.executeScript(`
    create table "User" (id serial primary key, email text not null unique, born timestamp(3));
    create table "Post" (title text not null)`);

  const insert = of(
    'INSERT INTO "public"."User" ("email", "born") VALUES ($1, $2) RETURNING "id"',
    ["alice@prisma.io", "string"],
    ["2000-01-02T03:04:05.678Z", "datetime"],
  );
  expect(await adapter.queryRaw(insert)).toMatchObject({ columnNames: ["id"], rows: [[1]] });
  const select = of('SELECT "id", "email", "born" FROM "public"."User" WHERE 1=1 OFFSET $1', [
    0,
    "int",
  ]);
  const found = { rows: [[1, "alice@prisma.io", "2000-01-02T03:04:05.678+00:00"]] };
  expect(await adapter.queryRaw(select)).toMatchObject(found);
  await expect(adapter.executeRaw(insert)).rejects.toMatchObject({
    cause: { kind: "UniqueConstraintViolation", constraint: { index: "User_email_key" } },
  });
  await expect(adapter.queryRaw(of("select * from nothing"))).rejects.toMatchObject({
    cause: { kind: "TableDoesNotExist" },
  });

  const transaction = await adapter.startTransaction("SERIALIZABLE");
  const add = of('INSERT INTO "Post" VALUES ($1)', ["Hello", "string"]);
  expect(await transaction.executeRaw(add)).toBe(1);
  const titles = of('SELECT "title" FROM "Post"');
  expect(await transaction.queryRaw(titles)).toMatchObject({ rows: [["Hello"]] });
  await transaction.executeRaw(of("ROLLBACK"));
  await transaction.rollback();
  expect(await adapter.queryRaw(titles)).toMatchObject({ rows: [] });

  await readByReplica('SELECT "id", "email"', async () => {
    expect(await adapter.queryRaw(select)).toMatchObject(found);
  });
  await adapter.dispose();
});
