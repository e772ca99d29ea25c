/** Transactions of `holdfast/compat/postgres` that end otherwise than with their function, nested ones, and batches. */

import { drizzle as drizzle1 } from "drizzle-orm-1/postgres-js";
import { migrate as migrate1 } from "drizzle-orm-1/postgres-js/migrator";
import { drizzle as drizzle0 } from "drizzle-orm/postgres-js";
import { migrate as migrate0 } from "drizzle-orm/postgres-js/migrator";
import { beforeEach, describe, expect, test } from "vitest";
import type {
  ISql,
  TransactionSql,
} from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { findHoldfastError } from "../../../../mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { migrationsOf } from "../drizzle/migrations.ts";
import { TestServer, WAYS } from "./postgres-server.ts";
import { failureOf } from "./statements.ts";

const add = (sql: ISql, id: number) => sql`insert into notes values (${id})`;

const MIGRATORS = {
  "0.45": (client: never, config: never) => migrate0(drizzle0(client), config),
  "1.0": (client: never, config: never) => migrate1(drizzle1({ client }), config),
};

describe.skipIf(whyNoCluster())("transactions", () => {
  const server = new TestServer(0, { max_prepared_transactions: "2" });
  const { open, openOn, stored } = server;
  beforeEach(async () => void await server.cluster.primary.query("delete from notes"));

  describe.each(WAYS)("on %s", (way) => {
    test.each(Object.entries(MIGRATORS))(
      "Drizzle %s runs a file that commits",
      async (version, migrate) => {
        const sql = await openOn(way, { onnotice() {} });
        await sql.unsafe("drop schema if exists shop cascade");
        using folder = migrationsOf([
          "create type shop.state as enum ('new'); create table shop.orders (state shop.state)",
          "COMMIT;",
          "BEGIN; alter type shop.state add value 'paid'; COMMIT; insert into shop.orders values ('paid')",
          "create index concurrently by_state on shop.orders (state)",
        ], version);
        const config = { migrationsFolder: folder.migrationsFolder, migrationsSchema: "shop" };
        await migrate(sql as never, config as never);
        await migrate(sql as never, config as never);
        expect(
          await sql`select state, to_regclass('shop.by_state')::text as index from shop.orders`,
        )
          .toEqual([{ state: "paid", index: "shop.by_state" }]);
      },
    );

    test("after a commit, a failure says that a part is stored", async () => {
      const sql = await openOn(way);
      const error = await failureOf(
        sql.begin((tx) => [add(tx, 1), tx`commit`, add(tx, 2), add(tx, 2)]),
      );
      expect([error.code, findHoldfastError(error)?.executed]).toEqual(["23505", "unknown"]);
      expect(await stored()).toEqual([1, 2]);
    });

    test("one that a statement begins after a commit ends with the function", async () => {
      const sql = await openOn(way);
      const twoParts = (id: number, last: () => void) =>
        sql.begin(async (tx) => {
          await tx.unsafe("commit; begin");
          await tx.savepoint((inner) => add(inner, id));
          last();
        });
      await twoParts(1, () => {});
      await expect(twoParts(2, () => expect.fail("declined"))).rejects.toThrow("declined");
      expect(await stored()).toEqual([1]);
    });

    test("a nested begin is a savepoint, and rollback() ends only its own scope", async () => {
      const sql = await openOn(way);
      const result = await sql.begin(async (tx) => {
        await tx.begin((inner) => add(inner, 1));
        await failureOf(tx.begin((inner) => [add(inner, 2), add(inner, 1)]));
        expect((await failureOf(tx.begin("read only", () => {}))).code).toBe(
          "NESTED_TRANSACTION_MODE",
        );
        return await tx.begin(async (inner) => {
          await add(inner, 3);
          await inner.rollback();
          return "undone";
        });
      });
      expect([result, await stored()]).toEqual(["undone", [1]]);
    });

    test("no statement runs after rollback(), or after the function's end", async () => {
      const sql = await openOn(way);
      const late = sql.begin(async (tx) => {
        await add(tx, 1);
        void tx.rollback();
        await add(tx, 2).catch(() => {});
      });
      expect((await failureOf(late)).code).toBe("TRANSACTION_ROLLED_BACK");
      const { tx } = await sql.begin((tx) => ({ tx }));
      expect((await failureOf(add(tx, 3))).code).toBe("UNSAFE_TRANSACTION");
      expect(await stored()).toEqual([]);
    });

    test("rollback() after a caught error gives the function's result", async () => {
      const sql = await openOn(way);
      const twice = (tx: TransactionSql) =>
        tx`insert into notes values (1), (1)`.catch(() => tx.rollback().then(() => "duplicate"));
      expect(await sql.begin(twice)).toBe("duplicate");
      expect(await sql.begin(async (tx) => [await add(tx, 2), await tx.begin(twice)][1]))
        .toBe("duplicate");
      expect(await stored()).toEqual([2]);
    });

    test("a nested function may roll back the whole transaction", async () => {
      const sql = await openOn(way);
      const result = await sql.begin((tx) =>
        tx.begin((inner) => add(inner, 1).then(() => tx.rollback()).then(() => "undone"))
      );
      expect([result, await stored()]).toEqual(["undone", []]);
    });

    test("a reservation's open transaction ends with it, and takes no later write along", async () => {
      const sql = await openOn(way);
      {
        using disposed = await sql.reserve();
        await disposed`select 1`;
        await disposed`begin`;
      }
      await add(sql, 1);
      const released = await sql.reserve();
      await Promise.all([released`begin`, add(released, 2)]);
      released.release();
      await add(sql, 3);
      expect(await stored()).toEqual([1, 3]);
    });

    test("prepare() leaves the commit to a later statement", async () => {
      const sql = await openOn(way);
      await sql.begin((tx) => [add(tx, 1), tx.prepare("it's")]);
      expect(await stored()).toEqual([]);
      await server.cluster.primary.query("commit prepared 'it''s'");
      expect(await stored()).toEqual([1]);
    });

    test("the commit waits for a cursor that was not awaited", async () => {
      const sql = await openOn(way);
      let count = 0;
      await sql.begin((tx) => void tx`select generate_series(1, 500)`.forEach(() => count++));
      expect(count).toBe(500);
    });

    test("a batch is stored whole or not at all, and names the statement that failed", async () => {
      const sql = await openOn(way), parts = [add(sql, 3), add(sql, 1), add(sql, 4)];
      const [, rows] = await sql.batch([add(sql, 1), sql`select id from notes`.values()]);
      expect(rows).toEqual([[1]]);
      expect(await failureOf(sql.batch(parts))).toMatchObject({ code: "23505", index: 1 });
      const skipped = await Promise.all(parts.map(async (one) => (await failureOf(one)).skipped));
      expect(skipped).toEqual([true, undefined, true]);
      expect(await failureOf(sql.batch([add(sql, 5), add(sql, undefined as never)])))
        .toMatchObject({ code: "UNDEFINED_VALUE", index: 1 });
      expect(await stored()).toEqual([1]);
    });

    test("a batch with a commit, a COPY or a cancelled statement stores nothing", async () => {
      const sql = await openOn(way);
      using one = await sql.reserve();
      const parts = {
        BATCH_UNSUPPORTED: [() => one`commit`, () => one`copy notes to stdout`],
        57014: [() => add(one, 2).signal(AbortSignal.abort())],
      };
      for (const [code, makers] of Object.entries(parts)) {
        for (const part of makers) {
          expect(await failureOf(one.batch([add(one, 1), part()]))).toMatchObject({ code });
          await one`begin`;
          await failureOf(one.batch([add(one, 1), part()]));
          await failureOf(one`commit`);
        }
      }
      one.release();
      expect(await failureOf(sql.batch([add(sql, 1), sql`commit`, sql`select 1 / 0`])))
        .toMatchObject({ code: "BATCH_UNSUPPORTED", index: 1 });
      expect(await stored()).toEqual([]);
    });

    test("a batch joins an open transaction, and no statement beside it joins the batch's own", async () => {
      const sql = await openOn(way);
      const one = await sql.reserve();
      await Promise.all([one`begin`, one.batch([add(one, 1)]), one`rollback`]);
      await Promise.allSettled([one.batch([add(one, 2), add(one, 2)]), add(one, 3)]);
      one.release();
      await failureOf(sql.begin((tx) => [tx.batch([add(tx, 4)]), add(tx, 3)]));
      expect(await stored()).toEqual([3]);
    });
  });

  test.each(WAYS.filter((way) => way !== "max: 1"))(
    "on %s, what a transaction sets before its commit reaches no later caller",
    async (way) => {
      const sql = await openOn(way);
      await sql.begin(async (tx) => {
        await tx`select set_tenant('ann')`;
        await tx`commit`;
      });
      const tenants = await Promise.all(
        [1, 2, 3].map(() =>
          sql.begin((tx) => tx`select current_setting('app.tenant', true) as name`)
        ),
      );
      expect(tenants.flat().filter(({ name }) => name)).toEqual([]);
    },
  );

  test("the session outlasts a commit among the statements, and its tenant applies to each", async () => {
    const db = server.client(server.url);
    const sql = open({}, db.session({ settings: { "app.tenant": "ann" } }) as never);
    const rows = await sql.begin(async (tx) => {
      await tx`create temp table kept as select 1 as n`;
      await tx`commit`;
      return await tx`select n, current_setting('app.tenant') as name from kept`;
    });
    expect(rows).toEqual([{ n: 1, name: "ann" }]);
  });

  test.each([10, 1])(
    "with max: %i, a commit on a lost connection is not sent on another",
    async (max) => {
      const sql = open({ max, ...server.named() });
      await failureOf(sql.begin(async (tx) => {
        await add(tx, 1);
        await server.terminate();
        await tx`commit`.catch(() => {});
        await add(tx, 2);
      }));
      expect(await sql`table notes`).toEqual([]);
    },
  );

  test("with max: 1, a transaction goes on where each statement has its own reservation, as under Kysely", async () => {
    const sql = open({ max: 1 });
    for (const text of ["begin", "insert into notes values (1)", "select 1; select 2", "commit"]) {
      const one = await sql.reserve();
      await one.unsafe(text);
      one.release();
      expect(await stored()).toEqual(text === "commit" ? [1] : []);
    }
  });

  test("with max: 1, a lost connection ends a transaction or reservation that still waits", async () => {
    const sql = open({ max: 1, ...server.named() });
    const waiting = sql.begin(async (tx) => {
      await add(tx, 1);
      await server.terminate();
      await new Promise(() => {});
    });
    expect((await failureOf(waiting)).code).toBe("57P01");
    const unreleased = await sql.reserve();
    await unreleased`select 1`;
    await server.terminate();
    expect(await sql`table notes`).toEqual([]);
    expect(await failureOf(add(unreleased, 2)))
      .toMatchObject({ code: "CONNECTION_CLOSED", cause: { code: "57P01" } });
  });

  test("a statement without a value fails the transaction of a reserved connection", async () => {
    using one = await open().reserve();
    const all = [one`begin`, add(one, 1), add(one, undefined as never), one`commit`];
    expect((await Promise.allSettled(all)).map(({ status }) => status))
      .toEqual(["fulfilled", "fulfilled", "rejected", "rejected"]);
    expect(await stored()).toEqual([]);
  });
});
