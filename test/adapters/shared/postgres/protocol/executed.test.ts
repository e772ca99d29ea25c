/** What `executed` says is what the tables show, and a statement that the server ended is not sent again. */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { neon } from "../../../../../adapters/connectors/neon/mod.ts";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type HoldfastError } from "../../../../../mod.ts";
import type { Connection, Connector } from "../../../../../src/ports/connector.ts";
import {
  type Cluster,
  startCluster,
  until,
  whyNoCluster,
} from "../../../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../../connectors/neon/double.ts";

const PREPARE = { prepare: true };
const SCRIPT = { prepare: false };
const INSERT = "insert into t values ($1)";

describe.skipIf(whyNoCluster() !== undefined)("error.executed and retries", () => {
  let cluster: Cluster;
  let double: Double;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, auth: "scram-sha-256", password: "pw" });
    double = await startDouble(cluster.primary.port);
  });
  beforeEach(async () => {
    await cluster.primary.query("drop table if exists t, other");
    await cluster.primary.migrate("create table t as select 1 as id");
  });
  afterAll(async () => {
    await double?.close();
    await cluster?.stop();
  });

  function client(connector: Connector = postgres(cluster.primary.url())) {
    return createHoldfast({ endpoints: [{ id: "a", connector }], pool: { max: 1 } });
  }

  async function connect(): Promise<Connection & AsyncDisposable> {
    const connection = await postgres(cluster.primary.url()).connect({ timeoutMs: 10_000 });
    return Object.assign(connection, { [Symbol.asyncDispose]: () => connection.close() });
  }

  /** The lock waits for whatever still runs on the table. */
  async function ids(): Promise<unknown[]> {
    await cluster.primary.query("do $$ begin lock table t; end $$");
    return (await cluster.primary.query("select id from t order by id")).map(({ id }) => id);
  }

  const WAITING = "from pg_stat_activity where wait_event_type = 'Lock'";

  function untilWaiting(): Promise<unknown> {
    return until(async () => (await cluster.primary.query(`select 1 ${WAITING}`)).length > 0, {
      what: "the wait for the lock",
    });
  }

  describe("a statement that waits for a table lock", () => {
    test.each([1, 3])(
      "fails without a retry when cancelled, after %i earlier runs",
      async (runs) => {
        await using db = client();
        await using locker = await connect();
        for (let run = 0; run < runs; run++) await db.query(INSERT, [2]);
        await locker.run("begin; lock table t", [], SCRIPT);
        const outcome = db.query(INSERT, [3]).catch((error: unknown) => error);
        await untilWaiting();
        await cluster.primary.query(`select pg_cancel_backend(pid) ${WAITING}`);
        await locker.run("rollback", [], SCRIPT);
        expect(await outcome).toMatchObject({ sqlState: "57014", executed: "no", attempts: 1 });
        expect(await ids()).not.toContain(3);
      },
    );

    test.each([
      ["statement_timeout", "57014"],
      ["lock_timeout", "55P03"],
    ])("fails without a retry on %s", async (setting, code) => {
      await using connection = await connect();
      await using locker = await connect();
      await connection.run(INSERT, [2], PREPARE);
      // At this level the server reports each Parse.
      await connection.run(`set client_min_messages = debug2; set ${setting} = 500`, [], SCRIPT);
      const parsed: string[] = [];
      connection.onNotice = ({ message }) =>
        void (message.includes(INSERT) && parsed.push(message));
      await locker.run("begin; lock table t", [], SCRIPT);
      await expect(connection.run(INSERT, [3], PREPARE)).rejects.toMatchObject({ code });
      expect(parsed).toHaveLength(1);
    });

    test("fails with 40P01 on a deadlock", async () => {
      await cluster.primary.query("create table other (id int)");
      await cluster.grant(["set on parameter deadlock_timeout"]);
      await using connection = await connect();
      await using locker = await connect();
      const text = "insert into other select id from t where id = $1";
      await connection.run(text, [1], PREPARE);
      await locker.run("set deadlock_timeout = '1h'; begin; lock table t", [], SCRIPT);
      await connection.run("set deadlock_timeout = '100ms'", [], SCRIPT);
      // The locker queues behind a third session, so the cycle is complete when the statement gets to `t`.
      await using holder = await connect();
      await holder.run("begin; lock table other", [], SCRIPT);
      const outcome = connection.run(text, [1], PREPARE).catch((error: unknown) => error);
      await untilWaiting();
      const locked = locker.run("lock table other; rollback", [], SCRIPT);
      await until(async () => (await cluster.primary.query(`select 1 ${WAITING}`)).length === 2, {
        what: "both waits",
      });
      await holder.run("rollback", [], SCRIPT);
      await locked;
      expect(await outcome).toMatchObject({ code: "40P01" });
    });
  });

  describe("COPY", () => {
    const TO_CLIENT = [
      "copy (delete from t returning *) to stdout",
      "delete from t; /* all */ COPY (select 1) TO STDOUT (format csv)",
      "begin; delete from t; commit; copy t to stdout",
    ];
    /** PostgreSQL takes STDIN for STDOUT. */
    const COMMITTING = [
      "copy (delete from t returning *) to stdin",
      "delete from t; commit; copy t from stdin",
    ];

    test.each(TO_CLIENT)("TO STDOUT is rejected with executed: no: %s", async (text) => {
      await using db = client();
      await expect(db.query(text)).rejects.toMatchObject({ code: "QUERY", executed: "no" });
      await using reserved = await db.reserve();
      await expect(reserved.query(text)).rejects.toMatchObject({ code: "QUERY", executed: "no" });
      expect(await ids()).toEqual([1]);
    });

    test.each(COMMITTING)(
      "reports executed: unknown if the script may have committed: %s",
      async (text) => {
        await using db = client();
        const ambiguous = { code: "AMBIGUOUS_WRITE", executed: "unknown", attempts: 1 };
        await expect(db.query(text)).rejects.toMatchObject(ambiguous);
        await using reserved = await db.reserve();
        await expect(reserved.query(text)).rejects.toMatchObject(ambiguous);
      },
    );

    test("after COMMIT on a reserved connection reports executed: unknown", async () => {
      await using db = client();
      await using reserved = await db.reserve();
      await reserved.query("begin");
      await reserved.query("delete from t");
      await expect(reserved.query("commit; copy t from stdin")).rejects
        .toMatchObject({ executed: "unknown" });
    });

    test("FROM STDIN rolls back its script and reports executed: no", async () => {
      await using db = client();
      await expect(db.query("delete from t; copy t from stdin")).rejects
        .toMatchObject({ executed: "no" });
      expect(await ids()).toEqual([1]);
    });

    test("in a transaction changes nothing and reports executed: no", async () => {
      await using db = client();
      await expect(db.transaction((tx) => tx.query("copy (delete from t returning *) to stdin")))
        .rejects.toMatchObject({ executed: "no" });
      expect(await ids()).toEqual([1]);
    });

    test.each([...TO_CLIENT, ...COMMITTING, "delete from t; copy t from stdin"])(
      "over Neon's WebSocket reports executed: no only if nothing was committed: %s",
      async (text) => {
        await using db = client(neon(double.options()));
        await using reserved = await db.reserve();
        const executed = await reserved.query(text)
          .then(() => "yes", (error: HoldfastError) => error.executed);
        expect(await ids()).toEqual(executed === "no" ? [1] : []);
      },
    );
  });

  describe("CREATE INDEX CONCURRENTLY", () => {
    test("is not run again after a lock timeout, which leaves an invalid index", async () => {
      const url = cluster.primary.url();
      await using db = client(postgres({ url, connection: { lock_timeout: 100 } }));
      await using writer = await connect();
      await writer.run("begin; insert into t values (2)", [], SCRIPT);
      await expect(db.execute("create index concurrently if not exists i on t (id)")).rejects
        .toMatchObject({ executed: "unknown", sqlState: "55P03", attempts: 1 });
      expect(await cluster.primary.query("select 1 from pg_index where not indisvalid"))
        .toHaveLength(1);
    });

    test("reports executed: no if the table does not exist", async () => {
      await using db = client();
      await expect(db.execute("create index concurrently on nowhere (id)")).rejects
        .toMatchObject({ code: "QUERY", executed: "no" });
    });
  });
});
