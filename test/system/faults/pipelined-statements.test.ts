/** Statements that are sent together with BEGIN, with each other or with COMMIT, and what fails meanwhile. */

import { Kysely, sql } from "kysely";
import pg from "pg";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { HoldfastDialect } from "../../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { postgres, type PostgresOptions } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast, type HoldfastOptions, type Tracer } from "../../../mod.ts";
import {
  type Cluster,
  startCluster,
  startProxy,
  type TcpProxy,
  until,
  whyNoCluster,
} from "../../support/cluster/mod.ts";
import { caught } from "../../support/stage/mod.ts";
import { WORDING } from "../../support/wording.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const INSERT = "insert into notes values ($1)";
const note = (n: number | string) => ({ text: INSERT, params: [String(n)] });
/** Waits while the test holds the lock. */
const WAITS = "select pg_advisory_xact_lock(7)";

const SCHEMA = [
  "create table notes (n int primary key)",
  "create table visits (n serial)",
  "create function visit() returns int language sql as 'insert into visits default values returning 1'",
  "create view visiting as select visit()",
];

/** Runs a function in a transaction of each interface. */
type Runner = (db: Holdfast, work: (run: Run) => Promise<void>) => Promise<void>;
type Run = (text: string, value: string) => Promise<unknown>;
const RUNNERS: Record<string, Runner> = {
  "db.transaction": (db, work) =>
    db.transaction((tx) => work((text, value) => tx.query(text, [value]))),
  "holdfast/kysely": (db, work) =>
    new Kysely({ dialect: new HoldfastDialect(db) }).transaction().execute((tx) =>
      work((text, value) => {
        const [before = "", after = ""] = text.split("$1");
        return sql`${sql.raw(before)}${value}${sql.raw(after)}`.execute(tx);
      })
    ),
  "holdfast/pg": async (db, work) => {
    const client = await (pools.get(db) as pg.Pool).connect();
    client.on("error", () => {});
    try {
      await client.query("begin");
      await work((text, value) => client.query(text, [value]));
      await client.query("commit");
    } catch (error) {
      await client.query("rollback").catch(() => {});
      throw error;
    } finally {
      client.release();
    }
  },
};
const pools = new Map<Holdfast, pg.Pool>();

describe.skipIf(missing)(`pipelined statements ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let proxy: TcpProxy;
  let undo: AsyncDisposableStack;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    for (const text of SCHEMA) await cluster.primary.query(text);
  });
  beforeEach(async () => {
    await cluster.primary.query("truncate notes, visits");
    undo = new AsyncDisposableStack();
    proxy = undo.use(await startProxy(cluster.primary.port));
  });
  afterEach(() => undo.disposeAsync());
  afterAll(() => cluster?.stop());

  /** A holdfast with one connection, which is open. */
  async function open(
    options: Partial<HoldfastOptions> = {},
    ofDriver: Omit<PostgresOptions, "url"> = {},
  ): Promise<Holdfast> {
    const connector = postgres({ ...ofDriver, url: proxy.via(cluster.primary.url()) });
    const db = undo.use(createHoldfast({
      endpoints: [{ id: "a", role: "primary", connector }],
      pool: { max: 1 },
      alerts: false,
      ...options,
    }));
    const pool = new Pool(db).on("error", () => {});
    pools.set(db, pool);
    undo.defer(() => pool.end());
    await pool.query("select 1");
    return db;
  }

  async function kept(table = "notes"): Promise<number[]> {
    const rows = await cluster.primary.query(`select n from ${table} order by n`);
    return rows.map((row) => Number(row["n"]));
  }

  /** The server runs what comes next on the open connections, and its answer is lost with them. */
  const loseNextAnswer = (): Promise<void> =>
    proxy.behave({ kind: "cut", afterBytes: 0 }, "existing");

  async function holdLock(): Promise<pg.Client> {
    const holder = new pg.Client(cluster.primary.url());
    await holder.connect();
    undo.defer(() => holder.end());
    await holder.query("select pg_advisory_lock(7)");
    return holder;
  }

  const WAITING = "from pg_locks where locktype = 'advisory' and not granted";
  const untilWaiting = (): Promise<boolean> =>
    until(async () => (await cluster.primary.query(`select pid ${WAITING}`)).length > 0, {
      what: "the statement to wait",
    });

  async function killWaiting(): Promise<void> {
    await untilWaiting();
    await cluster.primary.query(`select pg_terminate_backend(pid) ${WAITING}`);
  }

  /** Open sessions learn of it with their next statement. */
  async function refuseWrites(isOn: boolean): Promise<void> {
    const value = isOn ? "on" : "off";
    await cluster.primary.query(`alter system set default_transaction_read_only = ${value}`);
    await cluster.primary.query("select pg_reload_conf()");
    await until(async () => {
      const [row] = await cluster.primary.query("show default_transaction_read_only");
      return row?.["default_transaction_read_only"] === value;
    }, { what: "the new setting" });
  }

  describe.each(Object.entries(RUNNERS))("BEGIN with the first statement of %s", (_, inside) => {
    test("is resent on another connection if its response is lost, and the callback runs once", async () => {
      const db = await open();
      await loseNextAnswer();
      let runs = 0;
      await inside(db, async (run) => {
        runs++;
        await run(INSERT, "1");
        await run(INSERT, "2");
      });
      expect({ runs, kept: await kept() }).toEqual({ runs: 1, kept: [1, 2] });
    });

    test("can still be rolled back after it was resent on another connection", async () => {
      const db = await open();
      await loseNextAnswer();
      const mine = new Error("mine");
      const failed = inside(db, async (run) => {
        await run(INSERT, "1");
        throw mine;
      });
      await expect(failed).rejects.toBe(mine);
      expect(await kept()).toEqual([]);
    });

    test("is not resent if the backend is terminated during the statement", async () => {
      const db = await open();
      await holdLock();
      const failed = caught(inside(db, async (run) => {
        await run("select pg_advisory_xact_lock($1::int)", "7").catch(() => {});
        await run(INSERT, "1");
      }));
      await killWaiting();
      await failed;
      expect(await kept()).toEqual([]);
    });

    test("leaves the transaction aborted if the statement fails", async () => {
      const db = await open();
      const failed = await caught(inside(db, async (run) => {
        await run("selec $1", "1").catch(() => {});
        await run(INSERT, "1");
      }));
      expect(failed.message).toMatch(/current transaction is aborted/);
      expect(await kept()).toEqual([]);
    });

    test.each([INSERT, "select $1::int"])(
      "waits until a read-only server accepts writes again: %s",
      async (first) => {
        const db = await open();
        await db.discover();
        const waits = new Promise((resolve) => db.on("buffer", resolve));
        undo.defer(() => refuseWrites(false));
        let runs = 0;
        await refuseWrites(true);
        const done = inside(db, async (run) => {
          runs++;
          await run(first, "1");
          await run(INSERT, "2");
        });
        await Promise.race([waits, done]);
        await refuseWrites(false);
        await done;
        expect({ runs, kept: await kept() }).toEqual({
          runs: 1,
          kept: first === INSERT ? [1, 2] : [2],
        });
      },
    );
  });

  test("a BEGIN that cannot connect fails the transaction even if the callback catches the error", async () => {
    const db = await open();
    const failed = await caught(db.transaction(async (tx) => {
      await proxy.behave({ kind: "refuse" });
      await tx.query(INSERT, [1]).catch(() => {});
      await proxy.behave({ kind: "pass" });
      await tx.query(INSERT, [2]).catch(() => {});
    }, { timeoutMs: 1_000 }));
    expect(failed.executed).toBe("no");
    expect(failed.code).toMatch(/UNAVAILABLE|DEADLINE|CIRCUIT_OPEN/);
    expect(await kept()).toEqual([]);
  });

  test("a transaction commits if the server restarts before its first statement", async () => {
    const db = await open();
    await db.transaction(async (tx) => {
      await cluster.primary.kill();
      await cluster.primary.start();
      await Promise.all([tx.query(INSERT, [1]), tx.query(INSERT, [2])]);
    });
    expect(await kept()).toEqual([1, 2]);
  });

  test("each statement settles in order, with the same result as without pipelining", async () => {
    const db = await open();
    const settled: unknown[] = [];
    const failed = await caught(db.transaction((tx) =>
      Promise.all(
        [
          note(1),
          { text: "commit", params: [] },
          note(2),
          note(1),
          { text: INSERT, params: [] },
          note(3),
          note(4),
        ].map(
          (one) =>
            tx.query(one.text, one.params).then(
              ({ rowsAffected }) => settled.push(rowsAffected),
              (error: { code: string; sqlState?: string }) =>
                settled.push(error.sqlState ?? error.code),
            ),
        ),
      )
    ));
    expect(settled).toEqual([1, "USAGE", 1, "23505", "PARAMETER", "25P02", "25P02"]);
    expect(failed.message).toMatch(WORDING.rolledBackAtCommit);
    expect(await kept()).toEqual([]);
  });

  test("a statement sees the tables and settings of earlier statements in its batch", async () => {
    const db = await open();
    const results = await db.batch([
      "create table fresh (at timestamptz, doc jsonb)",
      { text: "insert into fresh values ($1, $2)", params: [new Date(0), { a: 1 }] },
      "set local datestyle = 'German'",
      "select * from fresh",
      "drop table fresh",
    ], { idempotent: true });
    expect(results[3]?.rows).toEqual([{ at: new Date(0), doc: { a: 1 } }]);
  });

  test.each([{}, { idempotent: true }, { exactlyOnce: true }])(
    "a batch names its failed statement, and keeps its connection: %o",
    async (options) => {
      const db = await open();
      await db.tokens.prepare();
      const process = async () => (await db.query("select pg_backend_pid()")).rows;
      const before = await process();
      const failed = await caught(db.batch([note(1), note(2), note(1), note(3)], options));
      expect(failed).toMatchObject({ sqlState: "23505", statement: 2, executed: "no" });
      expect(await kept()).toEqual([]);
      expect(await process()).toEqual(before);
    },
  );

  test("a parser error in an idempotent batch reports executed: unknown", async () => {
    const parse = (): never => {
      throw new Error("unreadable");
    };
    const db = await open({}, {
      types: { point: { to: 600, from: [600], serialize: String, parse } },
    });
    const failed = await caught(db.batch([note(1), "select point(1, 2)"], { idempotent: true }));
    expect(failed.executed).toBe("unknown");
  });

  test("an onResult that throws prevents the commit of an idempotent batch", async () => {
    const db = await open();
    const mine = new Error("mine");
    const onResult = (): never => {
      throw mine;
    };
    await expect(db.batch([note(1), note(2)], { idempotent: true, onResult })).rejects.toBe(mine);
    expect(await kept()).toEqual([]);
  });

  test.each([{}, { idempotent: true }, { exactlyOnce: true }])(
    "a batch is retried if its backend is terminated halfway: %o",
    async (options) => {
      const db = await open();
      await db.tokens.prepare();
      const holder = await holdLock();
      const done = db.batch([note(1), WAITS, note(2)], options);
      await killWaiting();
      await holder.query("select pg_advisory_unlock(7)");
      expect(await done).toHaveLength(3);
      expect(await kept()).toEqual([1, 2]);
    },
  );

  test.each([{}, { exactlyOnce: true }])(
    "a batch whose first response is lost commits once: %o",
    async (options) => {
      const db = await open();
      await db.tokens.prepare();
      await loseNextAnswer();
      await db.batch(["insert into visits default values", note(1)], options);
      expect(await kept("visits")).toHaveLength(1);
    },
  );

  describe("an exactlyOnce batch that is sent with its COMMIT", () => {
    const ONCE = { exactlyOnce: true };
    const WRITES = [
      "insert into visits select from generate_series(1, 3); -- three",
      { text: "update notes set n = n where n = ?", params: [7n] },
      note(1),
    ];
    const COUNTS = [[3, "INSERT"], [0, "UPDATE"], [1, "INSERT"]]
      .map(([rowsAffected, command]) => ({ kind: "command", rows: [], rowsAffected, command }));

    test("returns the row counts even after its response was lost", async () => {
      const shout = {
        to: 25,
        from: [25],
        parse: String,
        serialize: (s: string) => s.toUpperCase(),
      };
      const db = await open({}, { transform: { row: () => ({}) }, types: { shout } });
      await db.tokens.prepare();
      for (let run = 0; run < 2; run++) {
        expect(await db.batch(WRITES, ONCE)).toMatchObject(COUNTS);
        await cluster.primary.query("truncate notes, visits");
      }
      await loseNextAnswer();
      const recovered = COUNTS.map((count) => ({ ...count, servedBy: "a", recovered: true }));
      expect(await db.batch(WRITES, ONCE)).toMatchObject(recovered);
      expect([(await kept("visits")).length, await kept()]).toEqual([3, [1]]);
    });

    test("reports error positions relative to the caller's SQL", async () => {
      const db = await open();
      await db.tokens.prepare();
      const failed = await caught(db.batch([note(1), "delete from nowhere"], ONCE));
      expect(failed).toMatchObject({ sqlState: "42P01", statement: 1, position: 13 });
    });

    test("writes once to a table with a rule", async () => {
      const db = await open();
      await db.tokens.prepare();
      await cluster.primary.query(`create table ruled (n int);
        create rule also_visit as on insert to ruled do also insert into visits default values`);
      const results = await db.batch([note(1), "insert into ruled values (1)"], ONCE);
      expect(results).toMatchObject([{ rowsAffected: 1 }, { rowsAffected: 1 }]);
      expect([(await kept("visits")).length, await kept()]).toEqual([1, [1]]);
    });
  });

  test("an idempotent batch reports executed: unknown if its retry after a lost response fails", async () => {
    const db = await open();
    await db.batch([note(0)], { idempotent: true });
    await loseNextAnswer();
    const failed = await caught(db.batch([note(1)], { idempotent: true }));
    expect(failed).toMatchObject({ sqlState: "23505", executed: "unknown" });
    expect(await kept()).toEqual([0, 1]);
  });

  test("an idempotent batch that no synchronous replica confirmed is an UnreplicatedWriteError", async () => {
    const db = await open();
    const waitFor = async (names: string): Promise<void> => {
      await cluster.primary.query(`alter system set synchronous_standby_names = '${names}'`);
      await cluster.primary.query("select pg_reload_conf()");
      // The checkpointer tells the sessions, and has read the new setting by the end of its next checkpoint.
      await until(async () => {
        const [row] = await cluster.primary.query("show synchronous_standby_names");
        return row?.["synchronous_standby_names"] === names;
      }, { what: "the new setting" });
      await cluster.primary.query("checkpoint");
    };
    undo.defer(() => waitFor(""));
    await waitFor("nobody");
    const failed = caught(db.batch([note(1), note(2)], { idempotent: true }));
    const cancel =
      "select pg_cancel_backend(pid) from pg_stat_activity where wait_event = 'SyncRep'";
    await until(async () => (await cluster.primary.query(cancel)).length > 0, {
      what: "the commit",
    });
    expect(await failed).toMatchObject({ name: "UnreplicatedWriteError", executed: "yes" });
  });

  test("an aborted idempotent batch reports executed: unknown", async () => {
    const db = await open();
    await holdLock();
    const abort = new AbortController();
    const failed = caught(db.batch([note(1), WAITS], { idempotent: true, signal: abort.signal }));
    await untilWaiting();
    abort.abort();
    expect(await failed).toMatchObject({ code: "ABORTED", executed: "unknown" });
  });

  test.each([{}, { readOnly: true }])(
    "a batch of reads is retried if its response is lost: %o",
    async (options) => {
      const db = await open();
      await loseNextAnswer();
      const [first] = await db.batch(["select 1 as n", "select 2"], options);
      expect(first?.rows).toEqual([{ n: 1 }]);
    },
  );

  test("a batch of reads that writes through a view is not committed twice", async () => {
    const db = await open();
    await db.batch(["select * from visiting"]);
    await loseNextAnswer();
    const failed = await caught(db.batch(["select * from visiting"]));
    expect(failed.code).toBe("AMBIGUOUS_WRITE");
    expect(await kept("visits")).toHaveLength(2);
  });

  test("each statement has its own span, which ends once", async () => {
    const ended: string[] = [];
    let begun = 0;
    const tracer: Tracer = {
      begin: (call) => {
        begun++;
        return {
          within: (work) => work(),
          attempted: () => {},
          end: (failure) => ended.push(`${call.summary || call.kind}${failure ? " failed" : ""}`),
        };
      },
    };
    const db = await open({ tracer });
    ended.length = begun = 0;
    await caught(db.transaction((tx) => Promise.all([1, 1, 2].map((n) => tx.query(INSERT, [n])))));
    expect(ended.map((name) => name.toLowerCase())).toEqual([
      "begin",
      "insert notes",
      "insert notes failed",
      "insert notes failed",
      "rollback",
      "transaction failed",
    ]);
    expect(begun).toBe(ended.length);
  });

  test("holdfast/pg sends a BEGIN even if no statement follows", async () => {
    const client = await (pools.get(await open()) as pg.Pool).connect();
    expect((await client.query("start transaction")).command).toBe("START");
    const isOpen = "select from pg_stat_activity where state = 'idle in transaction'";
    await until(async () => (await cluster.primary.query(isOpen)).length === 1, { what: "BEGIN" });
    await client.query("rollback");
    client.release();
  });
});
