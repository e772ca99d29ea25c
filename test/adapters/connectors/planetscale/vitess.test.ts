/** Vitess's errors, rollbacks and reparents, as a client with one URL and default options meets them. */

import * as v1 from "@planetscale/database";
import { sql as drizzleSql } from "drizzle-orm";
import { Kysely, sql as kyselySql } from "kysely";
import * as v2 from "planetscale-database-2";
import { afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { connect, planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { drizzleMySql } from "../../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../../adapters/integrations/kysely/mod.ts";
import type { Holdfast } from "../../../../mod.ts";
import { until } from "../../../support/cluster/wait.ts";
import { vitessError } from "./faults.ts";
import { planetscaleGround } from "./ground.ts";
import { APP, whyNoMysql } from "./mysql.ts";
import {
  INTERRUPTED,
  MAX_ROWS,
  NO_TABLET,
  ofMysql,
  REFUSALS,
  STATEMENT_ERRORS,
  TRANSACTION_POOL_FULL,
} from "./vttablet.ts";

const missing = whyNoMysql();
if (missing) console.error(missing);

const INSERT = "insert into t values (1)";
const READ_ONLY = ofMysql(1290, "The MySQL server is running with the --super-read-only option");
type Run = (text: string) => Promise<unknown>;
type InTransaction = (db: Holdfast, work: (run: Run) => Promise<unknown>) => Promise<unknown>;

const TRANSACTIONS = Object.entries<InTransaction>({
  "a transaction": (db, work) => db.transaction((tx) => work((text) => tx.query(text))),
  "a transaction with a key": (db, work) =>
    db.transaction(async (tx) => void await work((text) => tx.query(text)), { exactlyOnce: true }),
  "savepoints": (db, work) =>
    db.transaction((tx) => work((text) => tx.savepoint((inner) => inner.query(text))), {
      isolation: "serializable",
    }),
  "a reserved connection": async (db, work) => {
    await using connection = await db.reserve();
    await connection.query("begin");
    await work((text) => connection.query(text));
    await connection.query("commit");
  },
  "Drizzle": (db, work) =>
    drizzleMySql(db).transaction((tx) =>
      work(async (text) => await tx.execute(drizzleSql.raw(text)))
    ),
  "Kysely": (db, work) =>
    new Kysely({ dialect: new HoldfastDialect(db) }).transaction().setIsolationLevel(
      "read committed",
    )
      .execute((tx) => work((text) => kyselySql.raw(text).execute(tx))),
});

const WRITES = Object.entries<(db: Holdfast) => Promise<unknown>>({
  "a write": (db) => db.query(INSERT),
  "a write with a key": (db) => db.query(INSERT, [], { exactlyOnce: true }),
  "a batch": (db) => db.batch([INSERT]),
  "a write on a reserved connection": async (db) => {
    await using connection = await db.reserve();
    await connection.query(INSERT);
  },
  ...Object.fromEntries(
    TRANSACTIONS.map(([name, begin]) => [name, (db: Holdfast) => begin(db, (run) => run(INSERT))]),
  ),
});

describe.skipIf(missing)(`Vitess ${missing ?? ""}`, () => {
  const ground = planetscaleGround(["create table t (n int)"]);
  let db: Holdfast;
  beforeAll(async () => {
    await using setup = connect(ground.double.url());
    await setup.tokens.prepare();
  });
  beforeEach(() => {
    ground.double.log.length = 0;
    db = connect(ground.double.url(), { alerts: false });
  });
  afterEach(async () => {
    ground.double.heal();
    await db.close();
    ground.double.forget();
    await ground.pair.primary.query("set global read_only = 0");
    await ground.pair.primary.query("delete from t");
  });
  const kept = async () =>
    (await ground.pair.primary.query("select n from t order by n")).map(({ n }) => n);
  const sent = (text: string) => ground.double.log.filter((one) => one === text).length;

  describe("an error of one statement", () => {
    test.each(Object.entries(STATEMENT_ERRORS))(
      "%s: is not retried, not ambiguous, and opens no circuit",
      async (_, message) => {
        ground.double.fault(vitessError(message, /\bt\b/));
        for (let round = 0; round < 3; round++) {
          for (
            const call of [
              () => db.query(INSERT),
              () => db.query("select n from t"),
              () => db.batch([INSERT]),
            ]
          ) {
            await expect(call()).rejects.toMatchObject({ name: "QueryError", executed: "no" });
          }
        }
        expect([sent(INSERT), sent("select n from t")]).toEqual([6, 3]);
        expect(db.stats().endpoints[0]?.circuit).toBe("closed");
      },
    );

    test.each([3572, 1021, 1037, 1038, 1041, 1114])(
      "errno %i is not retried, and opens no circuit",
      async (errno) => {
        ground.double.fault(vitessError(ofMysql(errno, "it failed"), /into t /));
        for (let round = 0; round < 3; round++) {
          for (const [, write] of WRITES.slice(0, 3)) {
            await expect(write(db)).rejects.toMatchObject({
              sqlState: String(errno),
              executed: "no",
            });
          }
        }
        expect(sent(INSERT)).toBe(9);
        expect(db.stats().endpoints[0]?.circuit).toBe("closed");
      },
    );

    test.each(WRITES.slice(0, 3))(
      "%s is retried after a lock wait timeout, and committed once",
      async (_, write) => {
        ground.double.fault({ ...vitessError(ofMysql(1205, "it failed"), /into t /), times: 2 });
        await write(db);
        expect(await kept()).toEqual([1]);
      },
    );
  });

  describe("a reparent", () => {
    test.each(WRITES)(
      "%s waits as a client's first call, and is committed once",
      async (_, write) => {
        ground.double.fault({ ...vitessError(REFUSALS.notServing), times: 5 });
        await write(db);
        expect(await kept()).toEqual([1]);
      },
    );

    test("writes of all kinds wait together", async () => {
      ground.double.fault({ ...vitessError(REFUSALS.notServing), times: WRITES.length + 5 });
      await Promise.all(WRITES.map(([, write]) => write(db)));
      expect(await kept()).toHaveLength(WRITES.length);
    });

    test.each(WRITES.slice(0, 5))(
      "%s waits while health checks reach another shard",
      async (_, write) => {
        ground.double.fault({ ...vitessError(REFUSALS.notServing, /^insert/), times: 3 });
        ground.double.fault({ ...vitessError(READ_ONLY, /^insert/), times: 4 });
        await write(db);
        expect(await kept()).toEqual([1]);
      },
    );

    test.each(WRITES.slice(0, 5))(
      "%s waits while the old primary is read-only",
      async (_, write) => {
        await ground.pair.primary.query("set global read_only = 1");
        const checks = () => ground.double.log.filter((text) => text.includes("read_only")).length;
        await Promise.all([
          write(db),
          until(() => checks() >= 4, { what: "health checks" }).then(() =>
            ground.pair.primary.query("set global read_only = 0")
          ),
        ]);
        expect(await kept()).toEqual([1]);
      },
    );

    test.each<[string, () => Promise<unknown>]>([
      ["a read", () => db.query("select n from t")],
      [
        "a refused BEGIN",
        () => db.transaction((tx) => tx.query("select n from t"), { readOnly: true }),
      ],
    ])("%s waits", async (_, read) => {
      ground.double.fault({ ...vitessError(NO_TABLET.reparent, /./), times: 5 });
      expect(await read()).toMatchObject({ rows: [] });
    });

    test.each(TRANSACTIONS)(
      "%s: only the first statement waits, and all stay in one transaction",
      async (_, begin) => {
        ground.double.fault({ ...vitessError(REFUSALS.inTransaction, /^insert/), times: 1 });
        ground.double.fault(vitessError(REFUSALS.notServing, /values \(2\)/));
        await expect(begin(db, async (run) => {
          await run(INSERT);
          await run("insert into t values (2)").catch(() => {});
        })).rejects.toThrow(/lost|is gone|rolled back|Failed query: commit/);
        expect(sent("insert into t values (2)")).toBe(1);
        expect(await kept()).toEqual([]);
      },
    );

    test("a transaction stops waiting at its deadline", async () => {
      ground.double.fault(vitessError(NO_TABLET.reparent));
      await expect(db.transaction((tx) => tx.query(INSERT), { timeoutMs: 200 })).rejects
        .toMatchObject({ executed: "no" });
    });

    test.each(Object.entries(INTERRUPTED))(
      "%s: a write that may have run stays ambiguous",
      async (_, message) => {
        ground.double.fault({ kind: "error", message, works: true, on: /^insert/ });
        await expect(db.query(INSERT)).rejects.toMatchObject({ code: "AMBIGUOUS_WRITE" });
        expect(await kept()).toEqual([1]);
      },
    );
  });

  describe("a tablet that dies after a commit", () => {
    const AMBIGUOUS = { code: "AMBIGUOUS_WRITE", executed: "unknown" };
    const SECOND = "insert into t values (2)";
    /** Resolves once the client has sent two more health checks. */
    function checkedTwice(): Promise<unknown> {
      const checks = () => ground.double.log.filter((text) => text.includes("read_only")).length;
      const before = checks();
      return until(() => checks() >= before + 2, { what: "health checks" });
    }

    test.each(Object.entries(NO_TABLET))("%s: the write is ambiguous", async (_, message) => {
      ground.double.crashAfter(/^insert/, message);
      await expect(db.query(INSERT)).rejects.toMatchObject(AMBIGUOUS);
      expect([sent(INSERT), await kept()]).toEqual([1, [1]]);
    });

    test("so is a write on a reserved connection", async () => {
      await using connection = await db.reserve();
      ground.double.crashAfter(/^insert/, NO_TABLET.reparent);
      await expect(connection.query(INSERT)).rejects.toMatchObject(AMBIGUOUS);
      expect([sent(INSERT), await kept()]).toEqual([1, [1]]);
    });

    test.each<[string, () => Promise<unknown>]>([
      ["a batch", () => db.batch([INSERT])],
      ["a transaction", () => db.transaction((tx) => tx.query(INSERT), { attempts: 3 })],
    ])("so is the COMMIT of %s", async (_, write) => {
      ground.double.crashAfter(/^commit/, NO_TABLET.inconsistent);
      await expect(write()).rejects.toMatchObject(AMBIGUOUS);
      expect([sent(INSERT), await kept()]).toEqual([1, [1]]);
    });

    test("so is a schema change after a BEGIN by hand, which commits", async () => {
      ground.double.crashAfter(/^drop/, NO_TABLET.inconsistent);
      await using connection = await db.reserve();
      await connection.script(`begin; ${INSERT}`);
      await expect(connection.query("drop table if exists other")).rejects.toMatchObject(AMBIGUOUS);
      expect([sent(INSERT), await kept()]).toEqual([1, [1]]);
    });

    test.each(WRITES)("after it, %s waits and is committed once", async (_, write) => {
      ground.double.crashAfter(/^insert/, NO_TABLET.inconsistent);
      await expect(db.query(SECOND)).rejects.toMatchObject(AMBIGUOUS);
      await Promise.all([write(db), checkedTwice().then(() => ground.double.heal())]);
      expect(await kept()).toEqual([1, 2]);
    });

    test("a later write that stops waiting was never sent", async () => {
      ground.double.crashAfter(/^insert/, NO_TABLET.inconsistent);
      await expect(db.query(INSERT)).rejects.toMatchObject(AMBIGUOUS);
      const stop = new AbortController();
      db.on("buffer", () => stop.abort());
      await expect(db.query(SECOND, [], { signal: stop.signal })).rejects
        .toMatchObject({ executed: "no" });
      expect(sent(SECOND)).toBe(0);
    });

    test("an earlier refusal does not excuse the write that has waited for the next tablet", async () => {
      ground.double.fault({ ...vitessError(REFUSALS.notServing), times: 1 });
      ground.double.onArrival = () => {
        if (sent(INSERT) === 2) ground.double.crashAfter(/^insert/, NO_TABLET.reparent);
      };
      onTestFinished(() => ground.double.onArrival = undefined);
      await expect(db.query(INSERT)).rejects.toMatchObject(AMBIGUOUS);
      expect(await kept()).toEqual([1]);
    });

    test.each(WRITES.slice(1, 2))("%s finds out that it was committed", async (_, write) => {
      ground.double.crashAfter(/^commit/, NO_TABLET.inconsistent);
      await Promise.all([write(db), checkedTwice().then(() => ground.double.heal())]);
      expect(await kept()).toEqual([1]);
    });

    test.each(TRANSACTIONS)("%s waits at its first statement", async (_, begin) => {
      ground.double.fault({ ...vitessError(NO_TABLET.reparent), times: 5 });
      await begin(db, (run) => run(INSERT));
      expect(await kept()).toEqual([1]);
    });

    test("an idempotent write waits as a client's first call", async () => {
      ground.double.fault({ ...vitessError(NO_TABLET.reparent), times: 6 });
      await db.query(INSERT, [], { idempotent: true });
      expect(await kept()).toEqual([1]);
    });

    test("once the shard serves again, a write is one request", async () => {
      ground.double.fault({ ...vitessError(NO_TABLET.reparent), times: 1 });
      await db.query("select n from t");
      await db.query(INSERT);
      ground.double.log.length = 0;
      await db.query(SECOND);
      expect(ground.double.log).toEqual([SECOND]);
    });
  });

  describe("a full transaction pool", () => {
    const FULL = vitessError(TRANSACTION_POOL_FULL, /^insert into t /);

    test.each(WRITES)("%s is retried, and committed once", async (_, write) => {
      ground.double.fault({ ...FULL, times: 2 });
      await write(db);
      expect(await kept()).toEqual([1]);
    });

    test.each(TRANSACTIONS)("%s: the retried statement is in the transaction", async (_, begin) => {
      ground.double.fault({ ...FULL, times: 1 });
      await expect(begin(db, async (run) => {
        await run(INSERT);
        throw new Error("undo it");
      })).rejects.toThrow("undo it");
      expect(await kept()).toEqual([]);
    });

    test.each(WRITES.filter(([name]) => !/key|on a reserved/.test(name)))(
      "%s fails after three attempts",
      async (_, write) => {
        ground.double.fault(FULL);
        await expect(write(db)).rejects.toThrow(/pool connection limit|Failed query/);
        expect(sent(INSERT)).toBe(3);
      },
    );

    test("a later statement is not retried", async () => {
      ground.double.fault({ ...FULL, times: 1 });
      await expect(db.transaction(async (tx) => {
        await tx.query("select n from t");
        await tx.query(INSERT);
      })).rejects.toMatchObject({ kind: "overloaded", executed: "no" });
      expect(sent(INSERT)).toBe(1);
    });

    test("a first statement that fails for another limit is not retried", async () => {
      ground.double.fault(vitessError(ofMysql(1021, "Disk full"), /^insert/));
      await expect(db.transaction((tx) => tx.query(INSERT))).rejects.toThrow("Disk full");
      expect(sent(INSERT)).toBe(1);
    });

    test("a schema change is not retried, because other shards may have made it", async () => {
      ground.double.fault(vitessError(TRANSACTION_POOL_FULL, /^drop/));
      const drop = "drop table if exists other";
      await expect(db.transaction((tx) => tx.query(drop))).rejects.toThrow("pool connection limit");
      expect(sent(drop)).toBe(1);
    });

    test("the signal ends the pause before the retry", async () => {
      await using slow = connect(ground.double.url(), {
        execution: { retry: { type: "fixed", intervalMs: 20_000, maxAttempts: 3 } },
      });
      const stop = new AbortController();
      slow.on("retry", () => stop.abort());
      ground.double.fault(FULL);
      await using connection = await slow.reserve();
      await connection.query("begin");
      await expect(connection.query(INSERT, [], { signal: stop.signal })).rejects
        .toMatchObject({ code: "ABORTED", executed: "no" });
      expect(sent(INSERT)).toBe(1);
    });

    test("reads go on, and the endpoint stays alive", async () => {
      ground.double.fault(FULL);
      await Promise.allSettled(Array.from({ length: 10 }, () => db.query(INSERT)));
      expect(db.stats().endpoints[0]).toMatchObject({ circuit: "closed", health: "alive" });
      expect((await db.query("select n from t")).attempts).toBe(1);
    });
  });

  describe("a rollback by Vitess", () => {
    describe.each([
      ["a limit", STATEMENT_ERRORS.sortMemory],
      ["a full pool", TRANSACTION_POOL_FULL],
    ])("after %s", (_cause, message) => {
      test.each(TRANSACTIONS)(
        "%s: nothing is committed although the errors are caught",
        async (_, begin) => {
          ground.double.fault(vitessError(message, /^select n/));
          await expect(begin(db, async (run) => {
            await run(INSERT);
            await run("select n from t").catch(() => {});
            await run("insert into t values (2)").catch(() => {});
          })).rejects.toThrow(/lost|is gone|rolled back|Failed query: commit/);
          await db.query("insert into t values (3)");
          expect(await kept()).toEqual([3]);
        },
      );
    });

    test("a savepoint rejects with the statement's own error", async () => {
      ground.double.fault(vitessError(STATEMENT_ERRORS.sortMemory, /^insert/));
      await expect(db.transaction((tx) => tx.savepoint((inner) => inner.query(INSERT)))).rejects
        .toMatchObject({ sqlState: "1038" });
    });

    test("a reserved connection works again after ROLLBACK", async () => {
      await using connection = await db.reserve();
      await connection.script(`begin; ${INSERT}`);
      const tooMany = `with recursive c as (select 1 n union all select n + 1 from c where n < 400)
        select 1 from c, c d limit ${MAX_ROWS + 1}`;
      await expect(connection.query(tooMany)).rejects.toThrow("Row count exceeded");
      expect(connection.transactionState).toBe("failed");
      await expect(connection.query(INSERT)).rejects.toThrow("rolled back the whole transaction");
      await connection.script("rollback; insert into t values (2)");
      expect(await kept()).toEqual([2]);
    });

    test.each(["drop table if exists other", "create table t (n int)", "selec 1"])(
      "%s is not taken for one",
      async (text) => {
        await db.transaction(async (tx) => {
          await tx.query(INSERT);
          await tx.query(text).catch(() => {});
          await tx.query("select n from nowhere").catch(() => {});
          await tx.query("insert into t values (2)");
        });
        expect(await kept()).toEqual([1, 2]);
      },
    );
  });

  describe("a client of @planetscale/database", () => {
    test.each([v1.Client, v1.Connection, v2.Client, v2.Connection])(
      "its address, fetch and cast apply (%#)",
      async (Class) => {
        const url = ground.double.url();
        await using byUrl = connect(
          new Class({ url, password: "overridden", cast: (_, value) => `<${value}>` }),
        );
        expect((await byUrl.query("select ? as s", ["a"])).rows).toEqual([{ s: "<a>" }]);
        expect((await byUrl.query("select 1 limit ?", [0n])).rows).toEqual([]);
        await using byHost = connect(
          new Class({
            host: "branch.invalid",
            username: APP.user,
            password: APP.password,
            fetch: (to, init) =>
              fetch(to.replace("https://branch.invalid", new URL(url).origin), init),
          }),
        );
        expect((await byHost.query("select 'a' as s")).rows).toEqual([{ s: "a" }]);
      },
    );

    test("its format applies, and an error of it quotes no value", async () => {
      const format: typeof v1.format = (text, values) =>
        v1.format(text, Object.values(values).map(BigInt));
      await using formatted = connect(new v1.Client({ url: ground.double.url(), format }));
      await formatted.query("insert into t values (?)", ["0x10"]);
      expect(await kept()).toEqual([16]);
      await expect(formatted.query("select ?", ["secret"])).rejects.toThrow(
        /^(?!.*secret).*format function threw/,
      );
    });

    test("it needs an address, but no credentials and no particular scheme", () => {
      expect(planetscale(new v2.Client({})).problems).toMatchObject([{ path: "host" }]);
      expect(planetscale(new v2.Client({ url: "mysql2://branch.invalid" })).problems).toEqual([]);
    });
  });
});
