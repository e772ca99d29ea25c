/** The ways in which programs name the types of `transaction()`. The compiler checks them. */

import { expectTypeOf, test } from "vitest";
import type { Holdfast, Result, Session, Transaction, TransactionOptions } from "../../mod.ts";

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
