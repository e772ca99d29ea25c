import { describe, expect, test } from "vitest";
import { ClosedError, DeadlineError, UsageError } from "../../../src/errors.ts";
import {
  caught,
  errorOf,
  failure,
  next,
  soloStage,
  sqlError,
  told,
} from "../../support/stage/mod.ts";

const INSERT = "insert into t values (1)";

describe("transaction retries", () => {
  test("the callback runs again after a conflict if attempts allows", async () => {
    const s = soloStage();
    let runs = 0;
    const value = await s.clock.runUntil(s.db.transaction(async (tx) => {
      if (++runs === 1) next(s.a, sqlError("40001"));
      await tx.query(INSERT);
      return runs;
    }, { attempts: 3 }));
    expect(value).toBe(2);
    expect(told(s, "retry")).toHaveLength(1);
  });

  test("the callback runs once by default", async () => {
    const s = soloStage();
    let runs = 0;
    const error = await errorOf(
      s,
      s.db.transaction(async (tx) => {
        runs++;
        next(s.a, sqlError("40001"));
        await tx.query(INSERT);
      }),
    );
    expect(error.code).toBe("CONFLICT");
    expect(runs).toBe(1);
  });

  test("a constraint violation is not retried", async () => {
    const s = soloStage();
    let runs = 0;
    await errorOf(
      s,
      s.db.transaction(async (tx) => {
        runs++;
        next(s.a, sqlError("23505"));
        await tx.query(INSERT);
      }, { attempts: 3 }),
    );
    expect(runs).toBe(1);
  });

  test("a transaction's own statements and retries do not refill the retry budget", async () => {
    const s = soloStage({ retryBudget: { ratio: 0.5, minRetriesPerSecond: 0 } });
    let runs = 0;
    const error = caught(s.db.transaction(async (tx) => {
      runs++;
      await tx.query("select 1");
      next(s.a, sqlError("40001"));
      await tx.query(INSERT);
    }, { attempts: 9 }));
    expect((await s.clock.runUntil(error)).code).toBe("CONFLICT");
    expect(runs).toBe(1);
  });

  test("a signal aborts the backoff before a retry", async () => {
    const s = soloStage();
    const controller = new AbortController();
    const error = caught(s.db.transaction(async (tx) => {
      next(s.a, sqlError("40001"));
      await tx.query(INSERT);
    }, { attempts: 3, signal: controller.signal }));
    await s.clock.advance(5);
    controller.abort();
    expect(await s.clock.runUntil(error)).toMatchObject({ code: "ABORTED", executed: "no" });
    expect(s.clock.now()).toBe(5);
  });
});

describe("ending a transaction", () => {
  test("transaction() fails at its deadline if a statement hangs", async () => {
    const s = soloStage();
    const error = await errorOf(
      s,
      s.db.transaction(async (tx) => {
        next(s.a, "silence");
        await tx.query(INSERT);
      }, { timeoutMs: 300 }),
    );
    expect(error).toBeInstanceOf(DeadlineError);
    expect(error).toMatchObject({ executed: "no", timeoutMs: 300 });
    expect(s.clock.now()).toBe(300);
    expect(s.a.open).toBe(0);
  });

  test("transaction() fails at its deadline if its callback hangs", async () => {
    const s = soloStage();
    const error = await errorOf(
      s,
      s.db.transaction(async (tx) => {
        await tx.query(INSERT);
        await new Promise<void>(() => {});
      }, { timeoutMs: 300 }),
    );
    expect(error).toBeInstanceOf(DeadlineError);
    expect(s.clock.now()).toBe(300);
    expect(s.a.open).toBe(0);
  });

  test("transaction() ends at once when its signal fires, also between two statements", async () => {
    const s = soloStage();
    const controller = new AbortController();
    const reason = new Error("the user left");
    const error = caught(s.db.transaction(async (tx) => {
      await tx.query(INSERT);
      await new Promise<void>(() => {});
    }, { signal: controller.signal }));
    await s.clock.advance(20);
    controller.abort(reason);
    expect(await s.clock.runUntil(error)).toMatchObject({ code: "ABORTED", cause: reason });
    expect(s.clock.now()).toBe(20);
    expect(s.a.open).toBe(0);
  });

  test("a transaction's handle rejects queries after the transaction ends", async () => {
    const s = soloStage();
    let stale: { query(sql: string): Promise<unknown> } | undefined;
    await s.clock.runUntil(s.db.transaction((tx) => {
      stale = tx;
      return Promise.resolve();
    }));
    const error = await errorOf(s, stale?.query(INSERT) ?? Promise.resolve());
    expect(error).toBeInstanceOf(ClosedError);
    expect(s.a.statements).toEqual(["begin", "commit"]);
  });

  test.each([
    "commit",
    "rollback",
    "begin",
    "COMMIT AND CHAIN",
    "savepoint a; commit",
    "select 1; commit; select 2",
  ])(
    "tx.query() rejects %s, which would break atomicity",
    async (text) => {
      const s = soloStage();
      const error = await errorOf(s, s.db.transaction((tx) => tx.query(text)));
      expect(error).toBeInstanceOf(UsageError);
      expect(s.a.statements).toEqual(["begin", "rollback"]);
    },
  );

  test("tx.query() accepts manual savepoint statements", async () => {
    const s = soloStage();
    await s.clock.runUntil(s.db.transaction(async (tx) => {
      await tx.query("/* mine */ savepoint mine");
      await tx.query("rollback to savepoint mine");
      await tx.query("release mine");
    }));
    expect(s.a.statements).toHaveLength(5);
  });
});

test("a savepoint fails if a nested savepoint lost the connection, even if that error was caught", async () => {
  const s = soloStage();
  let outer: unknown;
  await errorOf(
    s,
    s.db.transaction(async (tx) => {
      outer = await tx.savepoint(async (middle) => {
        await caught(middle.savepoint((inner) => {
          next(s.a, failure());
          return inner.query(INSERT);
        }));
      }).catch((error: unknown) => error);
    }),
  );
  expect(outer).toBeInstanceOf(ClosedError);
});
