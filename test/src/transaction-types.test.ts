/** The ways in which programs name the types of `transaction()` and `batch()`. The compiler checks them. */

import { expectTypeOf, test } from "vitest";
import type {
  BatchOptions,
  BatchStatements,
  Holdfast,
  LazySqlTag,
  Result,
  Row,
  Session,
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
  type Results = [Result<User & Row>, Result, Result, Result<{ n: 1 } & Row>];
  expectTypeOf((db: Holdfast, sql: LazySqlTag) =>
    db.batch([db.sql<User>`a`, "b", db.sql`c`, sql<{ n: 1 }[]>`d`])
  ).returns.resolves.toEqualTypeOf<Results>();
  expectTypeOf((db: Session, sql: LazySqlTag) =>
    db.transaction([sql<User>`a`, { text: "b" }, sql`c`, db.sql<{ n: 1 }>`d`] as const)
  ).returns.resolves.toEqualTypeOf<Results>();
  expectTypeOf((db: Session, ids: number[]) => db.batch(ids.map((id) => db.sql<User>`${id}`)))
    .returns.resolves.toEqualTypeOf<Result<User & Row>[]>();
  expectTypeOf<Results>().toExtend<Result[]>();
});

test("a list without row types gives a list of any length", () => {
  expectTypeOf((db: Holdfast) => db.batch(["a", db.sql`b`]))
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
  expectTypeOf(async <R>(db: Holdfast): Promise<Result[]> => await db.batch([db.sql<R>`a`]))
    .toBeFunction();
});
