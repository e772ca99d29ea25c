/** The ways in which programs name the types of `transaction()` and `batch()`. The compiler checks them. */

import { expectTypeOf, test } from "vitest";
import type {
  BatchOptions,
  BatchStatements,
  Holdfast,
  LazySqlTag,
  Result,
  Session,
  SqlFragment,
  SqlTag,
  Transaction,
  TransactionOptions,
} from "../../mod.ts";

test("Parameters<> reads the signature with a function", () => {
  expectTypeOf<Parameters<Parameters<Holdfast["transaction"]>[0]>[0]>().toEqualTypeOf<
    Transaction
  >();
  expectTypeOf<Parameters<Parameters<Session["transaction"]>[0]>[0]>().toEqualTypeOf<Transaction>();
  expectTypeOf<Parameters<Holdfast["transaction"]>[1]>()
    .toEqualTypeOf<TransactionOptions | undefined>();
});

test("a wrapper implements transaction() with that signature alone", () => {
  type Wrapper = <T>(
    work: (tx: Transaction) => Promise<T>,
    options?: TransactionOptions,
  ) => Promise<T>;
  expectTypeOf<Wrapper>().toExtend<Holdfast["transaction"]>();
  expectTypeOf<Wrapper>().toExtend<Session["transaction"]>();
  expectTypeOf<Holdfast["transaction"]>().toExtend<Wrapper>();
});

test("each form has its result", () => {
  expectTypeOf((db: Holdfast) => db.transaction<number>(async () => 1))
    .returns.resolves.toEqualTypeOf<number>();
  expectTypeOf((db: Holdfast) => db.transaction([db.sql`select 1`, "select 2"]))
    .returns.resolves.toEqualTypeOf<Result[]>();
  expectTypeOf((db: Holdfast) =>
    db.transaction((tx) => [tx.sql<{ a: 1 }>`a`, tx.query("b")] as const)
  )
    .returns.resolves.toEqualTypeOf<readonly [Result<{ a: 1 }>, Result]>();
});

interface User {
  id: number;
}

test("a list with a row type gives a tuple", () => {
  type Results = [Result<User>, Result, Result, Result<{ n: 1 }>];
  expectTypeOf((db: Holdfast, sql: SqlTag) =>
    db.batch([sql<User>`a`, "b", db.sql`c`, sql<{ n: 1 }>`d`])
  )
    .returns.resolves.toEqualTypeOf<Results>();
  expectTypeOf((db: Session, sql: SqlTag) =>
    db.transaction([sql<User>`a`, { text: "b" }, sql`c`, sql<{ n: 1 }>`d`])
  )
    .returns.resolves.toEqualTypeOf<Results>();
  expectTypeOf((db: Session, sql: SqlTag, ids: number[]) =>
    db.batch(ids.map((id) => sql<User>`${id}`))
  )
    .returns.resolves.toEqualTypeOf<Result<User>[]>();
});

test("a variable with a fragment of the tag takes any other fragment", () => {
  expectTypeOf<SqlFragment>().toExtend<ReturnType<SqlTag>>();
});

test("a list without row types gives a list of any length", () => {
  expectTypeOf((db: Holdfast, sql: SqlTag) => db.batch(["a", db.sql`b`, sql`c`, sql.raw("d")]))
    .returns.resolves.toEqualTypeOf<Result[]>();
  expectTypeOf((db: Holdfast, list: BatchStatements) => db.batch(list))
    .returns.resolves.toEqualTypeOf<Result[]>();
  expectTypeOf((db: Holdfast) => db.batch(JSON.parse("[]")))
    .returns.resolves.toEqualTypeOf<Result[]>();
});

test("a wrapper of batch() needs no row types", () => {
  type Wrapper = (statements: BatchStatements, options?: BatchOptions) => Promise<Result[]>;
  expectTypeOf<Wrapper>().toExtend<Holdfast["batch"]>();
  expectTypeOf<Wrapper>().toExtend<Session["batch"]>();
  expectTypeOf<Holdfast["batch"]>().toExtend<Wrapper>();
  expectTypeOf<ReturnType<Holdfast["batch"]>>().resolves.toEqualTypeOf<Result[]>();
  expectTypeOf((inner: Wrapper): Holdfast["batch"] => (list, options) => inner(list, options))
    .returns.toExtend<Wrapper>();
  expectTypeOf((db: Holdfast) => <List extends BatchStatements>(list: List): Promise<Result[]> =>
    db.batch(list)
  ).returns.toExtend<Wrapper>();
  expectTypeOf(async <List extends BatchStatements>(db: Holdfast, list: List) => {
    let results = await db.batch(list);
    results = results.slice(1);
    return results[0]?.rows[0]?.["id"];
  }).toBeFunction();
  expectTypeOf(async <R>(db: Holdfast): Promise<Result[]> => await db.batch([db.sql<R>`a`]))
    .toBeFunction();
});

test("the results of db.sql<User> stay a list, to which other results can be assigned", () => {
  expectTypeOf(async (db: Holdfast, lazy: LazySqlTag) => {
    let results = await db.batch([db.sql<User>`a`]);
    results.push(...await db.batch(["b"]));
    results = await db.transaction([lazy<User>`c`, "d"]);
    return results;
  }).returns.resolves.toEqualTypeOf<Result[]>();
});
