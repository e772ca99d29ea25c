import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { neonConfig, Pool } from "@neondatabase/serverless";
import { describe, expect, test } from "vitest";
import { WebSocket as PackageWebSocket } from "ws";
import { connect, neon } from "../../../../../adapters/connectors/neon/mod.ts";
import { type Holdfast, RetryStrategy } from "../../../../../mod.ts";
import {
  ORDINARY,
  startPooler,
  until,
  whyNoCluster,
  whyNoPooler,
} from "../../../../support/cluster/mod.ts";
import { startDouble } from "../double.ts";
import { LIMIT, PREPARE } from "../outcome.ts";
import { HostedDouble, NEON } from "./hosted-double.ts";

async function inTransaction(
  db: Pick<Holdfast, "transaction">,
  text = "select 1",
): Promise<unknown> {
  return (await db.transaction((tx) => tx.query(text))).rows[0];
}

describe.skipIf(whyNoCluster())("the WebSocket of a finished transaction", () => {
  const hosted = new HostedDouble();

  test("serves the next ones, in as many round trips as with the driver's Pool", async () => {
    const { double } = hosted;
    const count = async (transaction: () => Promise<unknown>): Promise<object> => {
      double.sockets = 0;
      await transaction();
      double.frames.length = 0;
      for (let n = 0; n < 10; n++) await transaction();
      return { sockets: double.sockets, roundTrips: double.frames.length };
    };
    neonConfig.webSocketConstructor = hosted.options().webSocket as never;
    const pool = new Pool({ connectionString: hosted.options().url });
    const bare = await count(async () => {
      const client = await pool.connect();
      for (const text of ["begin", "select 1", "commit"]) await client.query(text);
      client.release();
    });
    await pool.end();
    await using db = connect(hosted.options());
    expect(bare).toEqual({ sockets: 1, roundTrips: 30 });
    expect(await count(() => inTransaction(db))).toEqual(bare);
  });

  test("is one of at most pool.max, serves no single statement, and ends with close()", async () => {
    const db = connect(hosted.options(), { pool: { max: 3 } });
    await Promise.all(
      Array.from({ length: 40 }, (_, n) => n % 2 ? inTransaction(db) : db.query("select 'alone'")),
    );
    expect(hosted.double.sockets).toBeLessThanOrEqual(3);
    expect(hosted.double.frames.join()).not.toContain("alone");
    await db.close();
    await hosted.untilOpen(0);
  });

  test("keeps nothing that a view has left, and releases its locks without a next caller", async () => {
    await using db = connect(hosted.options());
    await db.query(`create function leave() returns int language plpgsql as $$ begin
      perform set_config('app.tenant', 'a', false), pg_advisory_lock(1);
      create temp table left_over (); listen left_over; execute 'prepare left_over as select'; return 1; end $$`);
    await db.query("create view leaving as select leave()");
    hosted.double.sockets = 0;
    await inTransaction(db, "select * from leaving");
    const locks = "select from pg_locks where locktype = 'advisory'";
    await until(async () => (await db.query(locks)).rows.length === 0, { what: "the unlock" });
    const seen = await inTransaction(
      db,
      `select current_setting('app.tenant', true) as tenant,
      to_regclass('left_over') as temp, exists (table pg_prepared_statements) as prepared,
      exists (select pg_listening_channels()) as listens`,
    );
    expect(seen).toEqual({ tenant: "", temp: null, prepared: false, listens: false });
    expect(hosted.double.sockets).toBe(1);
  });

  test.skipIf(whyNoPooler()).each([[NEON.replace(".", "-pooler."), 2], ["eu-1.pg.psdb.cloud", 4]])(
    "keeps the settings of its login behind PgBouncer at %s",
    async (host, sockets) => {
      await using pooler = await startPooler(hosted.cluster, { mode: "transaction" });
      await using double = await startDouble(pooler.port);
      double.login = "neon";
      await using db = connect(hosted.options(host, ORDINARY, double));
      await db.query(
        "create or replace view renaming as select set_config('application_name', 'other', false)",
      );
      for (const text of ["select 1", "select * from renaming"]) {
        await inTransaction(db, text);
        expect(await inTransaction(db, "show application_name")).toEqual({
          application_name: "holdfast",
        });
      }
      expect(double.sockets).toBe(sockets);
      await expect(db.listen("jobs", () => {})).rejects.toThrow("a pooler in transaction mode");
    },
  );

  test("is not given to a caller with another password", async () => {
    let password = "pw";
    await using db = connect({ ...hosted.options(), password: () => password });
    await inTransaction(db);
    password = "wrong";
    await expect(inTransaction(db)).rejects.toThrow("password authentication failed");
  });

  test.each(["cutSockets", "cutUpstreams", "silenceSockets"] as const)(
    "fails no call after %s, and repeats no write",
    async (fault) => {
      await using db = connect(hosted.options(), {
        execution: { retry: RetryStrategy.none() },
        probe: { timeoutMs: 200 },
      });
      await db.query(`create table ${fault} (n int)`);
      const insert = `insert into ${fault} values (1)`;
      await inTransaction(db);
      hosted.double[fault]();
      await inTransaction(db, insert);
      hosted.double[fault]();
      await db.query(`${insert}; ${insert}`);
      hosted.double[fault]();
      await using reserved = await db.reserve();
      await reserved.query(insert);
      expect((await db.query(`table ${fault}`)).rows).toHaveLength(4);
    },
  );

  test("sends only its reset until pool.idleTimeoutMs closes it", async () => {
    await using db = connect(hosted.options(), { pool: { idleTimeoutMs: 100 } });
    await inTransaction(db);
    hosted.double.frames.length = 0;
    await hosted.untilOpen(0);
    expect(hosted.double.frames.join("")).toBe("Q\0\0\0\x10discard all\0X\0\0\0\x04");
  });

  test("is closed before Vercel suspends the function", async () => {
    const key = Symbol.for("@vercel/request-context");
    const held: Promise<unknown>[] = [];
    Reflect.set(globalThis, key, {
      get: () => ({ waitUntil: (work: Promise<unknown>) => held.push(work) }),
    });
    await using db = connect(hosted.options(), { pool: { idleTimeoutMs: 0 } });
    await inTransaction(db).finally(() => Reflect.deleteProperty(globalThis, key));
    await Promise.all(held);
    await inTransaction(db);
    expect(hosted.double.sockets).toBe(2);
  });

  test.each([["the global class", WebSocket], ["the package ws", PackageWebSocket]])(
    "has no idle limit of its own on Node with %s",
    async (_, webSocket) => {
      const connection = await neon({ ...hosted.double.options(), webSocket: webSocket as never })
        .connect(LIMIT);
      connection.idleSessions = {
        validateTimeoutMs: 1_000,
        take: () => undefined,
        keep: () => {},
        clear: () => {},
      };
      for (const text of ["begin", "commit"]) await connection.run(text, [], PREPARE);
      const session = connection.detachSession?.();
      await session?.close();
      expect(session?.maxIdleMs).toBe(Infinity);
    },
  );

  test("lets a script end without close() in Node, Deno and Bun", async () => {
    const script = fileURLToPath(new URL("unclosed.ts", import.meta.url));
    const options = JSON.stringify(hosted.double.options(ORDINARY));
    const commands = [[process.execPath], ["deno", "run", "-A"], ["bun", "run"]];
    const outputs = await Promise.all(
      commands.map(([command = "", ...args]) =>
        promisify(execFile)(command, [...args, script, options], { timeout: 50_000 })
      ),
    );
    expect(outputs.map(({ stdout }) => stdout)).toEqual(["done", "done", "done"]);
    expect(hosted.double.sockets).toBe(3);
  }, 60_000);
});
