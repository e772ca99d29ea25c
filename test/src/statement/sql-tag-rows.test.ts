import { expect, test } from "vitest";
import { UsageError } from "../../../src/errors.ts";
import {
  fingerprintsV1,
  type GivenStatement,
} from "../../../src/exactly-once/rules/fingerprint-v1.ts";
import { readSql } from "../../../src/options/statement.ts";
import { sql, type SqlFragment } from "../../../src/statement/sql-tag.ts";

const SENDER = { client: { dialect: "postgres", settings: {} } } as never;
const read = (fragment: SqlFragment) => readSql(SENDER, sql`insert into t ${fragment}`, undefined);
const textOf = (fragment: SqlFragment): string =>
  read(fragment).text.slice("insert into t ".length);
const rowsOf = (length: number) => Array.from({ length }, (_, a) => ({ a }));
const fingerprint = (statement: GivenStatement) =>
  fingerprintsV1({ kind: "statement", statements: [statement], raw: false, dialect: "postgres" });

interface User {
  name: string;
  email?: string | undefined;
  admin?: boolean;
}

test("only listed columns with a value are written", () => {
  const user: User = { admin: true, name: "a", email: undefined };
  const users: readonly User[] = [user];
  expect(textOf(sql.insert(users, ["email", "name", "name"]))).toBe('("name") values ($1)');
  expect(textOf(sql.update(user, "name", "email"))).toBe('"name" = $1');
  // @ts-expect-error -- a misspelt column
  expect(() => sql.insert(user, ["nmae"])).toThrow("any of the listed columns");
});

test("inherited keys do not become columns", () => {
  const row: Record<string, unknown> = Object.assign(Object.create({ admin: true }), { a: 1 });
  expect(textOf(sql.update(row))).toBe('"a" = $1');
  expect(textOf(sql.update(row, ["a", "admin", "constructor", "__proto__"]))).toBe('"a" = $1');
});

test("an own __proto__ is a key like any other", () => {
  const body: User = JSON.parse('{ "name": "a", "__proto__": { "admin": true } }');
  expect(textOf(sql.update(body))).toBe('"name" = $1, "__proto__" = $2');
  expect(textOf(sql.update(body, ["name", "admin"]))).toBe('"name" = $1');
});

test("a fragment that went through JSON is a value", () => {
  const a: unknown = JSON.parse(JSON.stringify(sql`now()`));
  expect(read(sql.update({ a })).params).toEqual([a]);
});

test.each<[string, () => SqlFragment]>([
  ["no rows", () => sql.insert([])],
  ["a row that is null", () => sql.insert([{ a: 1 }, null] as never)],
  ["a row that is an array", () => sql.insert([[1]])],
  ["nothing to update", () => sql.update({ a: undefined })],
  ["an empty list of columns", () => sql.update({ a: 1 }, [])],
  ["an undefined list of columns", () => sql.update({ a: 1 }, undefined as never)],
  ["an empty key", () => sql.update({ "": 1 })],
  ["a key of 64 bytes in an insert", () => sql.insert({ ["é".repeat(32)]: 1 })],
  ["a key of 64 bytes in an update", () => sql.update({ ["a".repeat(64)]: 1 })],
  ["a string as a list", () => sql.in("12" as never)],
  ["a direction with more text", () => sql.direction("desc, 1")],
  ["a direction in an array", () => sql.direction(["desc"] as never)],
  [
    "a bulk insert with a fragment in one row",
    () => sql.insert<object>([...rowsOf(70_000), { a: sql`1` }]),
  ],
  ["a bulk insert that follows no table", () => sql`(a) ${sql.insert(rowsOf(70_000))}`],
])("%s is refused", (_, make) => {
  expect(() => read(make())).toThrow(UsageError);
});

test("values are packed only if the whole statement has too many", () => {
  const insert = sql.insert(rowsOf(65_533));
  expect(read(insert).params).toHaveLength(65_533);
  expect(read(sql`${insert} returning ${1}`).params.length).toBeLessThan(10);
});

test.each<[SqlFragment, string, unknown[]]>([
  [sql.insert([{ a: 1, b: [2] }, { a: 3 }]), '("a", "b") values ($1, $2), ($3, default)', [
    1,
    [2],
    3,
  ]],
  [sql.update({ b: 1, a: sql`now()` }), '"b" = $1, "a" = now()', [1]],
  [sql`${sql.in([1, 2])} ${sql.notIn([3])}`, "in ($1, $2) not in ($3)", [1, 2, 3]],
  [sql`${sql.in([])} ${sql.notIn([])}`, "in (null) is not null not in (null) is null", []],
  [sql.direction("DESC"), "desc", []],
])(
  "generated SQL keeps its fingerprint, which idempotency keys store (%#)",
  (fragment, text, params) => {
    expect(fingerprint(read(fragment))).toEqual(
      fingerprint({ text: `insert into t ${text}`, params }),
    );
  },
);

test("packing does not change a fingerprint", () => {
  const rows = rowsOf(66_000);
  const text = `insert into t ("a") values ${rows.map(({ a }) => `($${a + 1})`).join(", ")}`;
  expect(fingerprint(read(sql.insert(rows)))).toEqual(
    fingerprint({ text, params: rows.map(({ a }) => a) }),
  );
});

test("a listed column can be a class getter, but not constructor or __proto__", () => {
  class Entity {
    get name(): string {
      return "Ann";
    }
  }
  const columns = ["name", "constructor", "__proto__"] as "name"[];
  expect(read(sql.insert(new Entity(), columns)).params).toEqual(["Ann"]);
});

test("a fragment takes an empty list of parameters, so that options can follow", () => {
  expect(readSql(SENDER, sql`select ${1}`, []).params).toEqual([1]);
});
