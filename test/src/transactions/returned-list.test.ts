/** The list of an async function is awaited until the transaction's deadline. */

import { expect, expectTypeOf, test } from "vitest";
import type { Transaction } from "../../../mod.ts";
import { next, soloStage, sqlError } from "../../support/stage/mod.ts";

const INSERT = "insert into t values (1)";

type Run = (tx: Transaction, work: (tx: Transaction) => Promise<unknown>) => Promise<unknown>;

const PLACES = Object.entries<Run>({
  "a transaction": (tx, work) => work(tx),
  "a savepoint": (tx, work) => tx.savepoint(work),
});

test.each(PLACES)("%s waits for a statement that follows a long pause", async (_, run) => {
  const { db, clock } = soloStage();
  let isWritten = false;
  await clock.runUntil(
    db.transaction((tx) =>
      run(tx, async (own) =>
        [0, 8_000].map(async (pauseMs) => {
          await new Promise<void>((resolve) => clock.after(pauseMs, resolve));
          await own.query(INSERT);
          isWritten = pauseMs > 0;
        }))
    ),
  );
  expect(isWritten).toBe(true);
});

test.each(PLACES)(
  "in %s, a promise that waits for the commit fails it, with advice",
  async (_, run) => {
    const { db, clock } = soloStage();
    const outcome = db.transaction((tx) =>
      run(tx, async (own) => [own.query(INSERT), new Promise(() => {})])
    );
    await expect(clock.runUntil(outcome)).rejects.toMatchObject({
      code: "DEADLINE",
      executed: "no",
      message: expect.stringContaining("return it in an object"),
    });
  },
);

test("a promise in an object outlasts the transaction", async () => {
  const { db, clock } = soloStage();
  const value = [{ promise: new Promise(() => {}) }];
  expect(await clock.runUntil(db.transaction(async () => value))).toBe(value);
});

test("a result of the type any is no list, and a generic list keeps its type", () => {
  const { db } = soloStage();
  expectTypeOf(() => db.transaction(() => JSON.parse("1"))).returns.resolves.toBeAny();
  expectTypeOf(() => db.session().transaction(() => JSON.parse("1"))).returns.resolves.toBeAny();
  const all = <List extends unknown[]>(
    work: (tx: Transaction) => List,
  ): Promise<{ [At in keyof List]: Awaited<List[At]> }> => db.transaction(work);
  expectTypeOf(() => all(() => [Promise.resolve(1)])).returns.resolves.toEqualTypeOf<number[]>();
});

test("a late failure in the list rolls back", async () => {
  const { db, clock, a } = soloStage();
  const outcome = db.transaction(async (tx) =>
    [1, 2, 3, 4].map(async (n) => {
      await new Promise<void>((resolve) => clock.after(n * 900, resolve));
      if (n === 4) next(a, sqlError("23505"));
      await tx.query(INSERT);
    })
  );
  await expect(clock.runUntil(outcome)).rejects.toMatchObject({ sqlState: "23505" });
});

test("an abort during the wait commits nothing", async () => {
  const { db, clock } = soloStage();
  const controller = new AbortController();
  clock.after(500, () => controller.abort());
  const outcome = db.transaction(async (tx) => [tx.query(INSERT), new Promise(() => {})], {
    signal: controller.signal,
  });
  await expect(clock.runUntil(outcome)).rejects.toMatchObject({ code: "ABORTED", executed: "no" });
});
