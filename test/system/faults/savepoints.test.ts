/** Savepoints beside other work of their transaction: what was acknowledged is committed, or the transaction fails. */

import { setImmediate as nextTurn } from "node:timers/promises";
import { beforeEach, describe, expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { webRuntime } from "../../../adapters/shared/runtimes/web.ts";
import type { Transaction } from "../../../mod.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import { whyNoCluster } from "../../support/cluster/mod.ts";
import { oneServer } from "./one-server.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const add = (tx: Transaction, id: number) => tx.query("insert into item values ($1)", [id]);
const fail = (): never => {
  throw new Error("not valid");
};
const ignore = (): void => {};
const statuses = (told: readonly PromiseSettledResult<unknown>[]) =>
  told.map(({ status }) => status);

/** A promise that is resolved from outside. Who waits for it goes on in a later turn of the event loop, as after I/O. */
function gate(): { readonly open: () => void; readonly passed: Promise<void> } {
  let open = ignore;
  const passed = new Promise<void>((resolve) => open = resolve).then(() => nextTurn());
  return { open, passed };
}

describe.skipIf(missing)(`savepoints ${missing ?? ""}`, () => {
  const { sql, url, holdfast } = oneServer("create table item (id int primary key)");
  beforeEach(() => sql("truncate item"));
  const stored = async () =>
    (await sql("select id from item order by id")).map(({ id }) => Number(id));

  test.each(["own", "outer"])(
    "concurrent savepoints that use the %s tx roll back only their own rows",
    async (which) => {
      const told = await holdfast().transaction((tx) =>
        Promise.allSettled([1, 2, 2, 3, 4].map((id) =>
          tx.savepoint(async (own) => {
            await add(which === "own" ? own : tx, id);
            await nextTurn();
            await add(which === "own" ? own : tx, id + 10);
            if (id % 2 === 1) fail();
          })
        ))
      );
      expect(statuses(told)).toEqual([
        "rejected",
        "fulfilled",
        "rejected",
        "rejected",
        "fulfilled",
      ]);
      expect(await stored()).toEqual([2, 4, 12, 14]);
    },
  );

  test("a savepoint waits for one that is already running", async () => {
    const [begun, asked] = [gate(), gate()];
    await holdfast().transaction(async (tx) => {
      const first = tx.savepoint(async (own) => {
        await add(own, 1);
        begun.open();
        await asked.passed;
        await add(own, 3);
        fail();
      }).catch(ignore);
      await begun.passed;
      const second = tx.savepoint((own) => add(own, 2));
      asked.open();
      await Promise.all([first, second]);
    });
    expect(await stored()).toEqual([2]);
  });

  test("savepoints nest through the outer tx, also concurrently and after other I/O", async () => {
    await holdfast().transaction(async (tx) => {
      await tx.savepoint(async () => {
        await nextTurn();
        await Promise.allSettled([1, 2].map((id) =>
          tx.savepoint(async () => {
            await add(tx, id);
            if (id === 1) fail();
          })
        ));
      });
      await tx.savepoint(async (own) => {
        await add(own, 3);
        await add(tx, 4);
        await tx.savepoint(() => add(tx, 5));
        fail();
      }).catch(ignore);
    });
    expect(await stored()).toEqual([2]);
  });

  test("a rollback does not undo concurrent statements outside the savepoint", async () => {
    await holdfast().transaction((tx) =>
      Promise.allSettled([
        tx.savepoint((own) => add(own, 1).then(fail)),
        add(tx, 2).then(() => add(tx, 3)).then(() => add(tx, 4)),
      ])
    );
    expect(await stored()).toEqual([2, 3, 4]);
  });

  /** Runs `beside` while a savepoint is open that is rolled back afterwards. */
  function besideRollback(beside: (tx: Transaction) => Promise<unknown>): Promise<void> {
    const [begun, done] = [gate(), gate()];
    return holdfast().transaction(async (tx) => {
      const failing = tx.savepoint(async (own) => {
        await add(own, 1);
        begun.open();
        await done.passed;
        fail();
      }).catch(ignore);
      await begun.passed;
      await beside(tx);
      done.open();
      await failing;
      await add(tx, 3);
    });
  }

  test.each([
    ["statement", (tx: Transaction) => add(tx, 2)],
    ["savepoint", (tx: Transaction) => tx.savepoint((own) => add(own, 2))],
  ])("the transaction fails if a rollback undid another %s's write", async (_, beside) => {
    await expect(besideRollback(beside)).rejects.toMatchObject({
      code: "USAGE",
      message: expect.stringMatching(/not committed.*ran at the same time/),
    });
    expect(await stored()).toEqual([]);
  });

  test("the transaction fails if an empty savepoint's rollback undid an outside write", async () => {
    const [begun, written] = [gate(), gate()];
    const all = holdfast().transaction((tx) =>
      Promise.allSettled([
        tx.savepoint(async () => {
          begun.open();
          await written.passed;
          fail();
        }),
        begun.passed.then(() => add(tx, 1)).then(written.open),
      ])
    );
    await expect(all).rejects.toMatchObject({ code: "USAGE" });
    expect(await stored()).toEqual([]);
  });

  test("a rollback covers the callback's writes through both its own and the outer tx", async () => {
    await holdfast().transaction(async (tx) => {
      await tx.savepoint(async (own) => {
        await add(own, 1);
        await nextTurn();
        await add(tx, 2);
        fail();
      }).catch(ignore);
      await add(tx, 3);
    });
    expect(await stored()).toEqual([3]);
  });

  test("a read concurrent with a rollback does not fail the transaction", async () => {
    await besideRollback((tx) => tx.query("select * from item"));
    expect(await stored()).toEqual([3]);
  });

  test.each([
    ["succeeds", ["fulfilled", "fulfilled"], [1, 2]],
    ["fails", ["rejected", "rejected"], []],
  ])(
    "two savepoints that wait for each other share the outcome when the first %s",
    async (how, ends, rows) => {
      const [written, ended] = [gate(), gate()];
      const told = await holdfast().transaction((tx) =>
        Promise.allSettled([
          tx.savepoint(async (own) => {
            await add(own, 1);
            await written.passed;
            if (how === "fails") fail();
          }).finally(ended.open),
          tx.savepoint(async (own) => {
            await add(own, 2);
            written.open();
            await ended.passed;
          }),
        ])
      );
      expect(statuses(told)).toEqual(ends);
      expect(await stored()).toEqual(rows);
    },
  );

  test("savepoints that are not awaited finish before the commit", async () => {
    await holdfast().transaction(async (tx) => {
      const begun = gate();
      void tx.savepoint(async (own) => {
        await add(own, 1);
        begun.open();
        await begun.passed;
        await add(own, 2);
        fail();
      }).catch(ignore);
      void tx.savepoint((own) => {
        void own.savepoint((inner) => add(inner, 4));
        return add(own, 3);
      });
      await begun.passed;
    });
    expect(await stored()).toEqual([3, 4]);
  });

  test("an uncaught error in one of several savepoints rolls back the transaction", async () => {
    const db = holdfast();
    const all = db.transaction((tx) =>
      Promise.all([1, 2, 3].map((id) => tx.savepoint((own) => add(own, id).then(fail))))
    );
    await expect(all).rejects.toThrow("not valid");
    await db.query("insert into item values (9)");
    expect(await stored()).toEqual([9]);
  });

  describe("without AsyncLocalStorage", () => {
    async function transaction(work: (tx: Transaction) => Promise<unknown>): Promise<unknown> {
      await using db = createHoldfastOn({ ...webRuntime, asyncLocal: () => undefined }, {
        endpoints: [{ id: "a", connector: postgres(url()) }],
        alerts: false,
      });
      return await db.transaction(work);
    }

    test.each([
      ["its own tx", "a later turn"],
      ["its own tx", "the same turn"],
      ["the outer tx", "a later turn"],
      ["the outer tx", "the same turn"],
    ])(
      "a savepoint that uses %s undoes no write that other code made in %s",
      async (which, when) => {
        const [begun, written] = [Promise.withResolvers<void>(), gate()];
        const all = transaction((tx) =>
          Promise.all([
            tx.savepoint(async (own) => {
              await add(which === "its own tx" ? own : tx, 1);
              begun.resolve();
              await written.passed;
              fail();
            }).catch(ignore),
            begun.promise.then(() => when === "a later turn" ? nextTurn() : undefined)
              .then(() => add(tx, 2)).then(written.open),
          ])
        );
        await expect(all).rejects.toMatchObject({ code: "USAGE", executed: "no" });
        expect(await stored()).toEqual([]);
      },
    );

    test("savepoints that use their own tx nest, and run side by side", async () => {
      await transaction((tx) =>
        Promise.allSettled([1, 2].map((id) =>
          tx.savepoint(async (own) => {
            await add(own, id);
            await nextTurn();
            await own.savepoint((inner) => add(inner, id + 10).then(fail)).catch(ignore);
            await own.savepoint((inner) => add(inner, id + 20));
            if (id === 1) fail();
          })
        ))
      );
      expect(await stored()).toEqual([2, 22]);
    });

    test("calls on the outer tx before the first await belong to the savepoint", async () => {
      await transaction(async (tx) => {
        await tx.savepoint(async () => {
          await Promise.all([
            add(tx, 1),
            tx.sql`insert into item values (2)`,
            add(tx, 3),
            tx.savepoint((inner) => add(inner, 4)),
          ]);
          fail();
        }).catch(ignore);
        await add(tx, 5);
      });
      expect(await stored()).toEqual([5]);
    });

    test("later statements on the outer tx work, unless a rollback undoes a write of theirs", async () => {
      await transaction(async (tx) => {
        await tx.savepoint(() => add(tx, 1).then(() => add(tx, 2)));
        await tx.savepoint(() => tx.query("table item").then(() => add(tx, 1))).catch(ignore);
      });
      await expect(
        transaction((tx) =>
          tx.savepoint(() => add(tx, 3).then(() => add(tx, 4)).then(fail)).catch(ignore)
        ),
      ).rejects.toThrow("inside it use its own tx");
      expect(await stored()).toEqual([1, 2]);
    });
  });
});
