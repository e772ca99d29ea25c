/**
 * Transactions and batches with a statement before which MySQL commits.
 */

import { afterEach, describe, expect, test } from "vitest";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { createHoldfast } from "../../../../src/entries/create-holdfast.ts";
import { findHoldfastError, type HoldfastError, UnavailableError } from "../../../../src/errors.ts";
import type { Holdfast } from "../../../../src/holdfast.ts";
import type { Transaction } from "../../../../src/transaction.ts";
import { type Fault, vitessError } from "./faults.ts";
import { planetscaleGround } from "./ground.ts";
import { whyNoMysql } from "./mysql.ts";
import { INTERRUPTED, NO_TABLET, ofMysql, REFUSALS } from "./vttablet.ts";

const missing = whyNoMysql();
if (missing) console.error(missing);

const FIRST = "insert into t values (1)";
const DDL = "create table if not exists other (n int)";
const LATER = "insert into t values (2)";
const DEADLOCK = ofMysql(1213, "Deadlock found when trying to get lock", "40001");
const ATTEMPTS = { attempts: 3 };

const FAULTS: Readonly<Record<string, Fault>> = {
  "a lost response": { kind: "drop", afterBytes: 0 },
  "a lost tablet": { kind: "error", message: INTERRUPTED.reset, works: true },
  "a tablet that vtgate misses": { kind: "error", message: NO_TABLET.inconsistent, works: true },
};
const REJECTIONS: Readonly<Record<string, Fault>> = {
  "a deadlock": vitessError(DEADLOCK),
  "a lock wait timeout": vitessError(ofMysql(1205, "Lock wait timeout exceeded")),
  "a tablet's refusal": vitessError(REFUSALS.notServing),
};

describe.skipIf(missing)(`an implicit commit ${missing ?? ""}`, () => {
  const ground = planetscaleGround([
    "create table t (n int)",
    "create table taken (id int primary key)",
    "insert into taken values (1)",
    "create procedure commits() commit",
    "create procedure stays() do 1",
  ]);
  const open: Holdfast[] = [];
  afterEach(async () => {
    ground.double.heal();
    await Promise.all(open.splice(0).map((db) => db.close()));
    ground.double.forget();
    await ground.pair.primary.query("delete from app.t");
  });

  function holdfast(): Holdfast {
    const db = createHoldfast({
      endpoints: [{ id: "main", role: "primary", connector: planetscale(ground.double.url()) }],
      probe: { intervalMs: 3_600_000 },
      alerts: false,
    });
    open.push(db);
    return db;
  }

  async function rows(): Promise<unknown[]> {
    return (await ground.pair.primary.query("select n from app.t order by n")).map(({ n }) => n);
  }

  function failOnce(text: string, fault: Fault): void {
    ground.double.fault({ ...fault, on: new RegExp(`^${RegExp.escape(text)}$`), times: 1 });
  }

  const inTurn = (...texts: string[]) => async (tx: Transaction): Promise<void> => {
    for (const text of texts) await tx.query(text);
  };

  /** The error says that a part may be committed, and the first write is there once. */
  async function partlyCommitted(call: Promise<unknown>): Promise<HoldfastError> {
    const error = findHoldfastError(await call.catch((thrown: unknown) => thrown));
    expect((await rows()).filter((n) => n === 1), "the write before the commit").toEqual([1]);
    expect(error).toMatchObject({ executed: "unknown", retryLater: false });
    expect(error?.message.match(/A part of the transaction may be committed/g)).toHaveLength(1);
    expect(error?.message).not.toMatch(/nothing was|transaction again|as a whole/i);
    return error as HoldfastError;
  }

  describe.each(
    [
      ["transaction", (texts: string[]) => holdfast().transaction(inTurn(...texts), ATTEMPTS)],
      ["batch", (texts: string[]) => holdfast().batch(texts)],
    ] as const,
  )("in a %s", (_, run) => {
    test("succeeds", async () => {
      await run([FIRST, DDL, LATER]);
      expect(await rows()).toEqual([1, 2]);
    });

    describe.each([DDL, LATER, "select 2", "commit"])("at %s", (text) => {
      const faults = text === DDL ? FAULTS : { ...FAULTS, ...REJECTIONS };
      test.each(Object.entries(faults))(
        "%s is ambiguous, and nothing runs again",
        async (_, how) => {
          failOnce(text, how);
          const error = await partlyCommitted(run([FIRST, DDL, LATER, "select 2"]));
          expect(error.code).toBe("AMBIGUOUS_WRITE");
        },
      );
    });

    test.each(["call commits()", "analyze table taken", `/* a */ ${DDL}`, `/*! ${DDL} */`])(
      "%s counts as one",
      async (text) => {
        failOnce(LATER, vitessError(DEADLOCK));
        const error = await partlyCommitted(run([FIRST, text, LATER]));
        expect(error.code).toBe("AMBIGUOUS_WRITE");
      },
    );

    test("a later statement's error keeps its class and its fields", async () => {
      const error = await partlyCommitted(run([FIRST, DDL, "insert into taken values (1)"]));
      expect(error).toMatchObject({ code: "QUERY", sqlState: "1062" });
      expect(error).toHaveProperty("constraint", expect.stringContaining("PRIMARY"));
    });

    test("a schema change that fails has committed all the same", async () => {
      const error = await partlyCommitted(run([FIRST, "create table taken (n int)"]));
      expect(error).toMatchObject({ code: "QUERY", sqlState: "1050" });
    });

    test("a first schema change whose response is lost is ambiguous", async () => {
      failOnce(DDL, { kind: "drop", afterBytes: 0 });
      await expect(run([DDL, FIRST])).rejects.toMatchObject({ code: "AMBIGUOUS_WRITE" });
    });

    test("a first schema change that fails has committed nothing", async () => {
      await expect(run(["select 1", "create table taken (n int)"]))
        .rejects.toMatchObject({ code: "QUERY", executed: "no" });
    });

    test.each(["create tabel other", "selec 1"])("%s has committed nothing", async (text) => {
      await expect(run([FIRST, text])).rejects.toMatchObject({ code: "QUERY", executed: "no" });
      expect(await rows()).toEqual([]);
    });

    test("a deadlock before it is retried", async () => {
      failOnce(LATER, vitessError(DEADLOCK));
      await run([FIRST, LATER, DDL]);
      expect(await rows()).toEqual([1, 2]);
    });

    test("a temporary table commits nothing, so a deadlock after it is retried", async () => {
      failOnce(LATER, vitessError(DEADLOCK));
      await run([FIRST, "create temporary table if not exists scratch (n int)", LATER]);
      expect(await rows()).toEqual([1, 2]);
    });
  });

  test("an idempotent batch does not run again, and its error names the statement", async () => {
    failOnce(LATER, { kind: "drop", afterBytes: 0 });
    const batch = holdfast().batch([FIRST, "call commits()", LATER], { idempotent: true });
    expect(await partlyCommitted(batch)).toMatchObject({ statement: 2 });
  });

  test("writes after a first schema change that failed commit by themselves", async () => {
    failOnce(LATER, vitessError(DEADLOCK));
    const error = await partlyCommitted(
      holdfast().transaction(async (tx) => {
        await tx.query("create table taken (n int)").catch(() => {});
        await inTurn(FIRST, LATER)(tx);
      }, ATTEMPTS),
    );
    expect(error.code).toBe("AMBIGUOUS_WRITE");
  });

  test("an error that the function wraps, as an ORM does, says so too", async () => {
    failOnce(LATER, vitessError(DEADLOCK));
    const error = await partlyCommitted(
      holdfast().transaction((tx) =>
        inTurn(FIRST, DDL, LATER)(tx).catch((cause: unknown) => {
          throw new Error("Failed query", { cause });
        })
      ),
    );
    expect(error.code).toBe("AMBIGUOUS_WRITE");
  });

  test("so does the commit, if the function has ignored a lost connection", async () => {
    failOnce(LATER, { kind: "drop", afterBytes: 0 });
    const error = await partlyCommitted(
      holdfast().transaction((tx) => inTurn(FIRST, DDL, LATER)(tx).catch(() => {}), ATTEMPTS),
    );
    expect(error.code).toBe("CLOSED");
  });

  test("another call's error does not run the function again", async () => {
    const error = await partlyCommitted(
      holdfast().transaction(async (tx) => {
        await inTurn(FIRST, DDL)(tx);
        throw new UnavailableError("Another database is down");
      }, ATTEMPTS),
    );
    expect(error.code).toBe("AMBIGUOUS_WRITE");
  });

  test("the function's own error stays as it is", async () => {
    const own = new Error("mine");
    await expect(
      holdfast().transaction(async (tx) => {
        await inTurn(FIRST, DDL)(tx);
        throw own;
      }, ATTEMPTS),
    ).rejects.toBe(own);
  });

  test("a deadline after it is ambiguous", async () => {
    failOnce(LATER, { kind: "black hole" });
    const call = holdfast().transaction(inTurn(FIRST, DDL, LATER), { timeoutMs: 2_000 });
    expect((await partlyCommitted(call)).code).toBe("AMBIGUOUS_WRITE");
  });

  test("a signal after it says so", async () => {
    const controller = new AbortController();
    const call = holdfast().transaction(async (tx) => {
      await inTurn(FIRST, DDL)(tx);
      controller.abort();
      await new Promise(() => {});
    }, { signal: controller.signal });
    expect((await partlyCommitted(call)).code).toBe("ABORTED");
  });

  describe("with an idempotency key", () => {
    async function run(key: string, attempts: number, ...texts: string[]): Promise<void> {
      const db = holdfast();
      await db.tokens.prepare();
      await db.transaction(inTurn(...texts), { idempotencyKey: key, attempts });
    }

    test.each([1, 3])(
      "a procedure that has committed is ambiguous: %i attempts",
      async (attempts) => {
        failOnce(LATER, vitessError(DEADLOCK));
        await expect(run(`commits-${attempts}`, attempts, FIRST, "call commits()", LATER))
          .rejects.toMatchObject({ code: "AMBIGUOUS_WRITE" });
        expect(await rows()).toEqual([1]);
      },
    );

    test("a procedure that has not committed is retried", async () => {
      failOnce(LATER, vitessError(DEADLOCK));
      await run("stays", 3, FIRST, "call stays()", LATER);
      expect(await rows()).toEqual([1, 2]);
    });

    test("a statement's error after such a procedure has kept nothing", async () => {
      await expect(run("fails", 3, FIRST, "call stays()", "insert into taken values (1)"))
        .rejects.toMatchObject({ code: "QUERY", executed: "no" });
      expect(await rows()).toEqual([]);
    });
  });
});
