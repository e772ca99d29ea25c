/** A list that the function of `sql.begin()` or `sql.savepoint()` returns is committed whole or not at all. */

import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import postgres from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { findHoldfastError } from "../../../../mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { oneServer } from "../../../system/faults/one-server.ts";

describe.skipIf(whyNoCluster())(`a returned list ${whyNoCluster() ?? ""}`, () => {
  const server = oneServer("create table t (id int primary key)");
  beforeEach(() => server.sql("truncate t"));
  const stored = async () => (await server.sql("table t order by id")).map(({ id }) => Number(id));

  /** The last entry first waits for other I/O. */
  const addAll = (sql: postgres.TransactionSql, ids: readonly number[]) =>
    ids.map(async (id, at) => {
      if (at === ids.length - 1) await server.sql("select 1");
      await sql`insert into t values (${id})`;
    });

  describe.each([1, 10])("with max: %i", (max) => {
    function open(): postgres.Sql {
      const sql = postgres(server.url(), { max });
      onTestFinished(() => sql.end());
      return sql;
    }

    test("that of an async function is awaited", async () => {
      const sql = open();
      await expect(sql.begin(async (tx) => addAll(tx, [1, 1]))).rejects
        .toMatchObject({ code: "23505" });
      expect(await stored()).toEqual([]);
      await sql.begin(async (tx) => [addAll(tx, [1, 2]), tx`insert into t values (3)`]);
      expect(await stored()).toEqual([1, 2, 3]);
    });

    test.each(["a function", "an async function"])(
      "the savepoint of %s rolls back its whole list",
      async (kind) => {
        await open().begin(async (tx) => {
          let list: Promise<void>[] = [];
          const work = (inner: postgres.TransactionSql) => list = addAll(inner, [1, 1, 2]);
          await expect(tx.savepoint(kind === "a function" ? work : async (inner) => work(inner)))
            .rejects.toMatchObject({ code: "23505" });
          await Promise.allSettled(list);
          await tx`insert into t values (3)`;
        });
        expect(await stored()).toEqual([3]);
      },
    );
  });

  test("a promise that waits for the commit fails the transaction", async () => {
    await using db = connect(server.url(), { execution: { timeout: { transactionMs: 50 } } });
    const error: unknown = await postgres(db).begin(async (tx) => [
      tx`insert into t values (1)`,
      new Promise(() => {}),
    ]).catch((thrown: unknown) => thrown);
    expect(findHoldfastError(error)).toMatchObject({ code: "DEADLINE", executed: "no" });
    expect(await stored()).toEqual([]);
  });
});
