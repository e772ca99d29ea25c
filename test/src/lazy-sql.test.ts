import { inspect } from "node:util";
import { expect, expectTypeOf, test } from "vitest";
import { scripted } from "../../adapters/connectors/scripted/mod.ts";
import { createHoldfast, lazySql, sql as imported } from "../../mod.ts";

const open = () =>
  createHoldfast({ endpoints: [{ id: "a", role: "primary", connector: scripted() }] });

test("the tag has the helpers of sql, and its statement can be shown", async () => {
  await using db = open();
  const sql = lazySql(db);
  expect(Object.entries(sql)).toEqual(Object.entries(imported));
  const statement = sql`delete from t where ${sql.join([sql`a = ${1}`, sql`b`], sql` or `)}`;
  const shown = { text: "delete from t where a = $1 or b", params: [1] };
  expect(sql.toSQL(statement)).toEqual(shown);
  expect(inspect(statement)).toBe(inspect(shown));
});

test("a wrong use is an error that says what to write", async () => {
  await using db = open();
  for (const wrong of [undefined, null, "postgres://a", {}, imported]) {
    expect(() => lazySql(wrong as never)).toThrow("lazySql(connect(url))");
  }
  expect(() => lazySql(db)({ name: "Ann" } as never)).toThrow("sql.insert()");
  expect(() => JSON.stringify({ rows: lazySql(db)`select 1` })).toThrow("Is an await missing?");
});

test("a statement that is awaited after its transaction or reservation fails", async () => {
  await using db = open();
  const keep = async (on: Parameters<typeof lazySql>[0]) => ({ late: lazySql(on)`select 1` });
  for (const { late } of [await db.transaction(keep), await db.reserve(keep)]) {
    await expect(late).rejects.toMatchObject({ code: "CLOSED" });
  }
});

test("the type argument is that of a row, or of the list", async () => {
  await using db = open();
  const sql = lazySql(db);
  type User = { id: number };
  expectTypeOf(sql<User>`select 1`).toExtend<Promise<User[] & { count: number }>>();
  expectTypeOf(sql<User[]>`select 1`).toExtend<Promise<User[] & { count: number }>>();
  expectTypeOf(sql<[User]>`select 1`).toExtend<Promise<[User]>>();
  const users = (): Promise<User[]> => sql`select 1`;
  const all: User[] = await sql`select 1`;
  const [one]: [User?] = await sql`select 1`;
  expect([await users(), one]).toEqual([all, all[0]]);
  const [first] = await sql`select 1`;
  expectTypeOf(first).toEqualTypeOf<Record<string, unknown> | undefined>();
});
