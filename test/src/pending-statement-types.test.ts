/** The types that the tag's methods infer, and what counts as `Queryable`. The compiler checks them. */

import { type } from "arktype";
import * as v from "valibot";
import { expectTypeOf, test } from "vitest";
import { z } from "zod";
import type {
  Holdfast,
  Queryable,
  ReservedConnection,
  Result,
  Row,
  Session,
  Transaction,
} from "../../mod.ts";

test("one() and maybeOne() have the declared row", () => {
  expectTypeOf((db: Holdfast) => db.sql``.one()).returns.resolves.toEqualTypeOf<Row>();
  expectTypeOf((db: Holdfast) => db.sql<{ id: number }>``.options({ timeoutMs: 1 }).one())
    .returns.resolves.toEqualTypeOf<{ id: number }>();
  expectTypeOf((tx: Transaction) => tx.sql<{ id: number }>``.maybeOne())
    .returns.resolves.toEqualTypeOf<{ id: number } | undefined>();
});

test("a row has the output type of its schema", () => {
  const ofZod = z.object({ id: z.string().transform(Number) });
  const ofValibot = v.object({ id: v.pipe(v.string(), v.toNumber()) });
  const ofArkType = type({ id: "string.integer.parse" });
  expectTypeOf((db: Queryable) => db.sql``.validate(ofZod))
    .returns.resolves.toEqualTypeOf<Result<{ id: number }>>();
  expectTypeOf((db: Queryable) => db.sql``.validate(ofValibot).one())
    .returns.resolves.toEqualTypeOf<{ id: number }>();
  expectTypeOf((db: Queryable) => db.sql``.validate(ofArkType).options({}).maybeOne())
    .returns.resolves.toEqualTypeOf<{ id: number } | undefined>();
});

test("each place takes its own options", () => {
  expectTypeOf((db: Holdfast, tx: Transaction) => [
    db.sql``.options({ idempotencyKey: "a", readPreference: "primary" }),
    // @ts-expect-error -- a transaction has one timeout as a whole
    tx.sql``.options({ timeoutMs: 1 }),
    // @ts-expect-error -- this is no schema
    db.sql``.validate({ id: Number }),
  ]).toBeFunction();
});

test("a client, a session, a transaction and a reserved connection are Queryable", () => {
  expectTypeOf<Holdfast | Session | Transaction | ReservedConnection>().toExtend<Queryable>();
  expectTypeOf((db: Queryable) => db.transaction(async (tx) => tx))
    .returns.resolves.toEqualTypeOf<Transaction>();
});
