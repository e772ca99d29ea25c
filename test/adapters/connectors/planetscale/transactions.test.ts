/**
 * Transactions over HTTP: our own BEGIN, COMMIT and ROLLBACK in one session.
 */

import { afterEach, describe, expect, test } from "vitest";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { createHoldfast } from "../../../../src/entries/create-holdfast.ts";
import type { Holdfast } from "../../../../src/holdfast.ts";
import type { Connection } from "../../../../src/ports/connector.ts";
import type { Transaction } from "../../../../src/transaction.ts";
import { until } from "../../../support/cluster/wait.ts";
import { type Fault, vitessError } from "./faults.ts";
import { REFUSALS } from "./vttablet.ts";
import { planetscaleGround, RUN } from "./ground.ts";
import { whyNoMysql } from "./mysql.ts";

const missing = whyNoMysql();
if (missing) console.error(missing);

describe.skipIf(missing)(`transactions ${missing ?? ""}`, () => {
  const ground = planetscaleGround([
    "create table t (id int primary key, n int)",
    "insert into t values (1, 0), (2, 0)",
  ]);
  const open: Holdfast[] = [];
  afterEach(async () => {
    ground.double.heal();
    await Promise.all(open.splice(0).map((db) => db.close()));
    ground.double.forget();
    ground.double.dropIdle();
    await ground.pair.primary.query("set global innodb_lock_wait_timeout = 5");
    await ground.pair.primary.query("delete from app.t where id > 2");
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

  /** InnoDB's own account of a transaction. It makes a new one only when nobody has looked for 100 ms. */
  function innodb(where: string): Promise<Record<string, unknown>> {
    const text = `select * from information_schema.innodb_trx where ${where}`;
    const look = async (): Promise<Record<string, unknown> | undefined> =>
      (await ground.pair.primary.query(text))[0];
    return until(look, { what: `a transaction with ${where}`, everyMs: 150 });
  }

  /** Rolls back what is left open in the end. */
  async function opened(): Promise<Connection & AsyncDisposable> {
    const connection = await ground.connect();
    return Object.assign(connection, { [Symbol.asyncDispose]: () => connection.close() });
  }

  async function ids(): Promise<unknown[]> {
    return (await ground.pair.primary.query("select id from app.t where id > 2 order by id")).map((
      { id },
    ) => id);
  }

  /** No session holds a transaction, nor its locks. */
  function nothingHeld(): Promise<unknown> {
    return until(() => ground.double.held === 0, { what: "the end of every transaction" });
  }

  const insert = (tx: Transaction, id: number): Promise<unknown> =>
    tx.query("insert into t values (?, 0)", [id]);

  test("a transaction commits when its callback returns, and rolls back when it throws", async () => {
    const db = holdfast();
    await db.transaction((tx) => insert(tx, 3));
    await expect(db.transaction(async (tx) => {
      await insert(tx, 4);
      throw new Error("no");
    })).rejects.toThrow("no");
    expect(await ids()).toEqual([3]);
    // A look may be trying a transaction of its own just now.
    await nothingHeld();
  });

  test("a failed nested savepoint rolls back only its own writes", async () => {
    await holdfast().transaction(async (tx) => {
      await insert(tx, 3);
      await tx.savepoint(async (inner) => {
        await insert(inner, 4);
        await inner.savepoint(async (inmost) => {
          await insert(inmost, 5);
          throw new Error("inmost");
        }).catch(() => {});
        await insert(inner, 6);
      });
      // A failed statement does not fail a MySQL transaction.
      await tx.savepoint((inner) => insert(inner, 3)).catch(() => {});
    });
    expect(await ids()).toEqual([3, 4, 6]);
  });

  test.each(
    [["read committed", "READ COMMITTED"], ["repeatable read", "REPEATABLE READ"], [
      "serializable",
      "SERIALIZABLE",
    ]] as const,
  )(
    "isolation %s applies to one transaction, and the next has the default",
    async (isolation, expected) => {
      const db = holdfast();
      const has = (level: string) => async (tx: Transaction): Promise<unknown> => {
        await tx.query("select n from t where id = 1 for update");
        const { rows: [row] } = await tx.query("select connection_id() as id");
        // The connection's last transaction is still in there for a moment.
        return await innodb(
          `trx_mysql_thread_id = ${String(row?.["id"])} and trx_isolation_level = '${level}'`,
        );
      };
      await db.transaction(has(expected), { isolation });
      expect(await db.transaction(has("REPEATABLE READ"))).toBeDefined();
    },
  );

  test("a read-only transaction refuses writes", async () => {
    const db = holdfast();
    await expect(db.transaction((tx) => insert(tx, 3), { readOnly: true })).rejects.toMatchObject({
      executed: "no",
    });
    expect(await ids()).toEqual([]);
    await nothingHeld();
  });

  test("a deadlock fails with CONFLICT, rejects later statements, and is retried with attempts", async () => {
    const db = holdfast();
    let runs = 0;
    await using other = await opened();
    await other.run("start transaction", [], RUN);
    await other.run("update t set n = n + 1 where id = 2", [], RUN);
    // The one that has changed less is the victim.
    const many = Array.from({ length: 200 }, (_, at) => [100 + at, 0]);
    await other.run(`insert into t values ${many.map(([id]) => `(${id}, 0)`).join(", ")}`, [], RUN);
    const seen: unknown[] = [];
    await db.transaction(async (tx) => {
      if (++runs > 1) return;
      await tx.query("update t set n = n + 1 where id = 1");
      const crossing = other.run("update t set n = n + 1 where id = 1", [], RUN);
      await innodb("trx_state = 'LOCK WAIT'");
      seen.push(
        await tx.query("update t set n = n + 1 where id = 2").catch((error: unknown) => error),
      );
      // Without the transaction this would be kept by itself.
      seen.push(await insert(tx, 3).catch((error: unknown) => error));
      await crossing;
      throw seen[0];
    }, { attempts: 2 });
    expect(seen).toMatchObject([{ code: "CONFLICT", executed: "no" }, { code: "CLOSED" }]);
    expect(runs).toBe(2);
    expect(await ids()).toEqual([]);
  });

  test("a lock wait timeout rolls back the whole transaction and releases its locks", async () => {
    await using other = await opened();
    await other.run("start transaction", [], RUN);
    await other.run("select n from t where id = 1 for update", [], RUN);
    const refused: unknown[] = [];
    await ground.pair.primary.query("set global innodb_lock_wait_timeout = 1");
    ground.double.dropIdle();
    await expect(
      holdfast().transaction(async (tx) => {
        await insert(tx, 3);
        await tx.query("select n from t where id = 1 for update").catch((error: unknown) =>
          refused.push(error)
        );
        await insert(tx, 4);
      }),
    ).rejects.toMatchObject({ code: "CLOSED" });
    expect(refused).toMatchObject([{ code: "CONFLICT", executed: "no" }]);
    await until(() => ground.double.held === 1, { what: "the rollback" });
    expect(await ids()).toEqual([]);
  });

  const faults: Record<string, (on: RegExp) => Fault> = {
    "reset before": (on) => ({ kind: "reset", on, times: 1 }),
    "answer dropped": (on) => ({ kind: "drop", afterBytes: 0, on, times: 1 }),
    "answer cut in two": (on) => ({ kind: "drop", afterBytes: 20, on, times: 1 }),
    "HTTP 502": (on) => ({ kind: "answer", status: 502, body: "<html>", on, times: 1 }),
    "garbage": (on) => ({ kind: "answer", status: 200, body: "{", on, times: 1 }),
  };

  describe.each(Object.entries(faults))("%s", (_, fault) => {
    test("at BEGIN: the transaction is retried and commits once", async () => {
      ground.double.fault(fault(/^start transaction/));
      await holdfast().transaction((tx) => insert(tx, 3));
      expect(await ids()).toEqual([3]);
    });

    test("at a statement: the transaction is rolled back and its locks are released", async () => {
      ground.double.fault(fault(/insert into t values \(4/));
      await expect(
        holdfast().transaction(async (tx) => {
          await insert(tx, 3);
          await insert(tx, 4);
        }),
      ).rejects.toMatchObject({ code: "UNAVAILABLE", executed: "no" });
      await nothingHeld();
      expect(await ids()).toEqual([]);
    });

    test("at COMMIT: ambiguous, and its locks are released", async () => {
      ground.double.fault(fault(/^commit/));
      const db = holdfast();
      await expect(db.transaction((tx) => insert(tx, 3)))
        .rejects.toMatchObject({ code: "AMBIGUOUS_WRITE", executed: "unknown" });
      await nothingHeld();
    });

    test("at ROLLBACK: the caller receives the callback's error", async () => {
      ground.double.fault(fault(/^rollback/));
      await expect(
        holdfast().transaction(async (tx) => {
          await insert(tx, 3);
          throw new Error("mine");
        }),
      ).rejects.toThrow("mine");
      ground.double.forget();
      expect(await ids()).toEqual([]);
    });
  });

  test("a refused COMMIT on one shard has kept nothing, so a batch runs again", async () => {
    ground.double.fault({ ...vitessError(REFUSALS.notServing, /^commit/), times: 1 });
    await holdfast().batch(["insert into t values (3, 0)"]);
    expect(await ids()).toEqual([3]);
  });

  test("after the server loses the session, the next statement is rejected and nothing is committed", async () => {
    const db = holdfast();
    await expect(db.transaction(async (tx) => {
      await insert(tx, 3);
      ground.double.forget();
      await insert(tx, 4).catch(() => {});
      await insert(tx, 5);
    })).rejects.toMatchObject({ code: "CLOSED" });
    expect(await ids()).toEqual([]);
  });

  test("a transaction that gets no response fails at its deadline and releases its locks", async () => {
    const db = holdfast();
    ground.double.fault({ kind: "black hole", on: /insert into t values \(4/ });
    await expect(db.transaction(async (tx) => {
      await insert(tx, 3);
      await insert(tx, 4);
    }, { timeoutMs: 300 })).rejects.toMatchObject({ code: "DEADLINE" });
    await nothingHeld();
    expect(await ids()).toEqual([]);
  });
});
