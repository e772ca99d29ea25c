import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { inspect } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgresJs as published } from "../../../../adapters/connectors/postgres-js/mod.ts";
import type { PostgresJsOptions } from "../../../../adapters/connectors/postgres-js/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../mod.ts";
import { WELCOME } from "../postgres/messages.ts";
import {
  type Cluster,
  startCluster,
  startPooler,
  startProxy,
  until,
  whyNoCluster,
  whyNoPooler,
} from "../../../support/cluster/mod.ts";
import { VERSIONS } from "./versions.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const LIMIT = { timeoutMs: 10_000 };
const SLEEPING = "select pid from pg_stat_activity where wait_event = 'PgSleep'";

function errorOf(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(() => undefined, (error: unknown) => error);
}

describe.skipIf(missing)(`holdfast/postgres-js ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await cluster.primary.query("create type mood as enum ('good', 'bad')");
  });
  afterAll(() => cluster?.stop());

  const newTable = async (): Promise<string> => {
    const table = `t_${crypto.randomUUID().replaceAll("-", "")}`;
    await cluster.primary.query(`create table ${table} (id int)`);
    return table;
  };
  const idsIn = async (table: string): Promise<unknown[]> =>
    (await cluster.primary.query(`select id from ${table} order by id`)).map(({ id }) => id);
  const sleeps = (count: number): Promise<unknown> =>
    until(async () => (await cluster.primary.query(SLEEPING)).length === count, {
      what: `${count} sleeping statements`,
    });
  /** Settles when the process is gone. */
  const kill = (pid: unknown): Promise<unknown> =>
    cluster.primary.query("select pg_terminate_backend($1, 10000)", [pid]);

  test("takes a URL, or options alone", async () => {
    const { hostname, port, username, pathname } = new URL(cluster.primary.url());
    const options = { host: hostname, port: Number(port), username, database: pathname.slice(1) };
    for (const connector of [published(cluster.primary.url()), published(options)]) {
      await using db = createHoldfast({ endpoints: [{ id: "a", connector }] });
      expect((await db.query("select ?::int as n", [1])).rows).toEqual([{ n: 1 }]);
    }
  });

  describe.each(VERSIONS)("over version $version", ({ postgresJs, driver, version }) => {
    const holdfast = (options: PostgresJsOptions = {}, url = cluster.primary.url()): Holdfast =>
      createHoldfast({
        alerts: false,
        endpoints: [{ id: "a", connector: postgresJs(url, options) }],
      });

    test("a transaction whose backend is killed does not continue on another connection", async () => {
      const table = await newTable();
      await using db = holdfast();
      const error = await errorOf(db.transaction(async (tx) => {
        const { rows } = await tx.query(
          `insert into ${table} values (1) returning pg_backend_pid()`,
        );
        await kill(rows[0]?.["pg_backend_pid"]);
        await errorOf(tx.query(`insert into ${table} values (2)`));
        await tx.query(`insert into ${table} values (3)`);
      }, { attempts: 1 }));
      expect(error).toMatchObject({ executed: "no" });
      expect(await idsIn(table)).toEqual([]);
    });

    test("a reserved connection whose backend is killed does not reconnect", async () => {
      const table = await newTable();
      await using db = holdfast();
      await using connection = await db.reserve();
      await connection.query("select pg_advisory_lock(1)");
      await kill(connection.processId);
      for (const id of [1, 2]) {
        expect(await errorOf(connection.query(`insert into ${table} values (?)`, [id])))
          .toBeDefined();
      }
      expect(await idsIn(table)).toEqual([]);
    });

    test.each([false, true])(
      "a write whose response is lost is sent once (prepare: %s)",
      async (prepare) => {
        const table = await newTable();
        await using proxy = await startProxy(cluster.primary.port);
        await using db = holdfast({ prepare }, proxy.via(cluster.primary.url()));
        await using gate = holdfast();
        await using holder = await gate.reserve();
        const text = `insert into ${table} select ?::int from pg_advisory_xact_lock(2)`;
        await db.query(text, [1]);
        await holder.query("select pg_advisory_lock(2)");
        const failed = errorOf(db.query(text, [2]));
        const waiting = "select from pg_locks where not granted";
        await until(async () => (await cluster.primary.query(waiting)).length === 1, {
          what: "the insert",
        });
        await proxy.behave({ kind: "reset" }, "existing");
        expect(await failed).toMatchObject({ name: "AmbiguousWriteError", executed: "unknown" });
        await holder.query("select pg_advisory_unlock(2)");
        await db.query(text, [3]);
        expect(await idsIn(table)).toEqual([1, 2, 3]);
      },
    );

    test("a procedure that commits and then fails is not sent again", async () => {
      const table = await newTable();
      await cluster.primary.query(`create procedure ${table}_p(fails bool) language plpgsql as $$
        begin insert into ${table} values (1); commit;
        if fails then execute 'insert into ${table} values (now())'; end if; end $$`);
      await using db = holdfast({ prepare: true });
      await db.query(`call ${table}_p(?)`, [false]);
      expect(await errorOf(db.query(`call ${table}_p(?)`, [true]))).toBeDefined();
      expect(await idsIn(table)).toEqual([1, 1]);
    });

    test("a read succeeds after the pooled connection's backend is killed", async () => {
      await using db = holdfast();
      const text = "select pg_backend_pid() as pid";
      await kill((await db.query(text)).rows[0]?.["pid"]);
      expect((await db.query("select 1 as one")).rows).toEqual([{ one: 1 }]);
    });

    test("an aborted statement is stopped in the server", async () => {
      await using db = holdfast();
      const controller = new AbortController();
      const failed = errorOf(db.query("select pg_sleep(600)", [], { signal: controller.signal }));
      await sleeps(1);
      controller.abort();
      expect(await failed).toMatchObject({ name: "AbortedError" });
      await sleeps(0);
    });

    test("destroy() causes no unhandled error when the cancel request cannot reach the server", async () => {
      await using proxy = await startProxy(cluster.primary.port);
      const cancels: Promise<unknown>[] = [];
      const connection = await postgresJs(proxy.via(cluster.primary.url()))
        .connect({ ...LIMIT, waitUntil: (work) => void cancels.push(work) });
      const failed = errorOf(connection.run("select pg_sleep(600)", [], { prepare: true }));
      await sleeps(1);
      await proxy.behave({ kind: "refuse" }, "new");
      connection.destroy();
      expect(await failed).toMatchObject({ phase: "sent", connection: "broken" });
      expect(await Promise.all(cancels)).toHaveLength(1);
      await kill(connection.processId);
    });

    test.each(["acceptThenClose", "reset", "blackHole"] as const)(
      "a login fails no later than its timeout: %s",
      async (kind) => {
        await using proxy = await startProxy(cluster.primary.port);
        await proxy.behave({ kind });
        const connecting = postgresJs(proxy.via(cluster.primary.url())).connect({ timeoutMs: 100 });
        expect(await errorOf(connecting)).toMatchObject({ phase: "connecting", origin: "network" });
      },
    );

    test("a connect that is aborted during its first query leaves no unhandled rejection", async () => {
      const controller = new AbortController();
      const server = createServer((socket) => {
        socket.once("data", () => socket.once("data", () => controller.abort()).write(WELCOME));
      });
      await once(server.listen(0, "127.0.0.1"), "listening");
      const { port } = server.address() as AddressInfo;
      const connecting = postgresJs(`postgres://app@127.0.0.1:${port}/shop`)
        .connect({ ...LIMIT, signal: controller.signal });
      expect(await errorOf(connecting)).toMatchObject({ code: "ABORT_ERR" });
      // It closes after its last connection.
      await once(server.close(), "close");
    });

    test("transactionState follows the server's transaction status", async () => {
      const connection = await postgresJs(cluster.primary.url()).connect(LIMIT);
      const steps = [
        ["/* first */ begin", "open"],
        ["set transaction isolation level serializable", "open"],
        ["savepoint s", "open"],
        ["select 1 / 0", "failed"],
        ["rollback to s", "open"],
        ["select case when true then 1\nend", "open"],
        ["commit and chain", "open"],
        ["commit", "idle"],
        ["select 1; begin; select 2", "open"],
        ["commit; select 1 / (3 - n) from generate_series(1, 5) as n", "idle"],
        ["begin; select 1 / 0", "failed"],
        ["-- last\nend", "idle"],
        // SET TRANSACTION fails if the connector has asked the server for the state.
        ["begin; -- traced", "open"],
        ["set transaction isolation level serializable", "open"],
        ["/** traced */ commit and chain", "open"],
        ["set transaction isolation level repeatable read", "open"],
        ["prepare transaction as select 1", "open"],
        ["select 1 / 0", "failed"],
        ["; abort /* and chain */", "idle"],
      ] as const;
      for (const [text, state] of steps) {
        await errorOf(connection.run(text, [], { prepare: false }));
        expect([text, connection.transactionState]).toEqual([text, state]);
      }
      await connection.close();
    });

    test("parameters that cannot be serialised are rejected, also twice in a row", async () => {
      const connection = await postgresJs(cluster.primary.url(), { prepare: true }).connect(LIMIT);
      const run = (value: unknown) =>
        connection.run("select $1::jsonb", [value], { prepare: true });
      for (let i = 0; i < 2; i++) {
        for (const value of [{ n: new Set([1]) }, { n: new Set([2]) }]) {
          expect(await errorOf(run(value))).toMatchObject({
            origin: "client",
            connection: "usable",
          });
        }
        expect((await run([1])).rows).toEqual([{ jsonb: [1] }]);
      }
      await connection.run("begin", [], { prepare: false });
      await errorOf(run({ n: new Set([1]) }));
      expect(connection.transactionState).toBe(version === 3 ? "open" : "failed");
      await connection.close();
    });

    test("types, transform and sql.json() of postgres.js apply", async () => {
      await using db = holdfast({
        types: { bigint: driver.BigInt },
        transform: { ...driver.camel, row: (row) => ({ ...row, seen: true }) },
      });
      const text = "select 7::int8 as big_one, ?::text as no_one, ? as doc, ?::mood[] as moods";
      const moods = version === 3 ? "{good}" : ["good"];
      const { rows } = await db.query(text, [null, driver().json({ a_b: 1 }), moods]);
      expect(rows).toEqual([{
        bigOne: 7n,
        noOne: null,
        doc: { aB: 1 },
        moods,
        seen: true,
      }]);
    });

    test("a parser that throws leaves it unknown whether a write ran", async () => {
      const table = await newTable();
      const parse = (): never => {
        throw new Error("unreadable");
      };
      await using db = holdfast({
        types: { n: { to: 1700, from: [1700], serialize: String, parse } },
      });
      const error = await errorOf(db.query(`insert into ${table} values (1) returning 1.5`));
      expect(error).toMatchObject({ executed: "unknown" });
    });

    test.each(["copy TABLE from stdin", "copy TABLE to stdout"])("%s is refused", async (text) => {
      const connection = await postgresJs(cluster.primary.url()).connect(LIMIT);
      const running = connection.run(text.replace("TABLE", await newTable()), [], {
        prepare: false,
      });
      expect(await errorOf(running)).toMatchObject({ code: "COPY_UNSUPPORTED" });
      expect(connection.usable).toBe(false);
    });

    test("a reserved connection gets its notifications", async () => {
      const connection = await postgresJs(cluster.primary.url()).connect(LIMIT);
      const heard = new Promise((resolve) => connection.onNotification = resolve);
      await connection.run("listen jobs", [], { prepare: false });
      await cluster.primary.query("notify jobs, 'one'");
      expect(await heard).toMatchObject({ channel: "jobs", payload: "one" });
      await connection.close();
    });

    test("roles are found, and a session reads its own writes", async () => {
      const table = await newTable();
      await using db = createHoldfast({
        endpoints: cluster.nodes.toReversed().map((node, i) => {
          return { id: i === 0 ? "replica" : "primary", connector: postgresJs(node.url()) };
        }),
        readPreference: "secondaryPreferred",
      });
      const session = db.session();
      expect((await session.query(`insert into ${table} values (1)`)).servedBy).toBe("primary");
      expect((await session.query(`select id from ${table}`)).rows).toEqual([{ id: 1 }]);
    });

    test("batches, idempotency keys and holdfast/pg work", async () => {
      const table = await newTable();
      await using db = holdfast();
      await db.tokens.prepare();
      await db.batch([{ text: `insert into ${table} values (?)`, params: [1] }]);
      await db.query(`insert into ${table} values (?)`, [2], { exactlyOnce: true });
      const client = await new Pool(db).connect();
      await client.query("begin");
      await client.query(`insert into ${table} values ($1)`, [3]);
      await client.query("rollback");
      await expect(client.query("select 1; select 2")).rejects.toThrow("one statement at a time");
      client.release();
      expect(await idsIn(table)).toEqual([1, 2]);
    });

    test.skipIf(whyNoPooler())("PgBouncer in transaction mode is detected", async () => {
      await using pooler = await startPooler(cluster, { mode: "transaction" });
      await using db = holdfast({}, pooler.url());
      expect((await db.query("select ?::int as n", [1])).rows).toEqual([{ n: 1 }]);
      await using connection = await db.reserve();
      expect(await errorOf(connection.query("set work_mem to '5MB'")))
        .toMatchObject({ code: "USAGE" });
    });

    test("no error contains the password, the address or a parameter", async () => {
      const { port } = cluster.primary;
      const errors: unknown[] = [
        postgresJs("postgres://app:s3cret@127.0.0.1/shop?target_session_attrs=x").problems,
      ];
      for (const address of ["127.0.0.1:9/shop", `127.0.0.1:${port}/nowhere`]) {
        errors.push(await errorOf(postgresJs(`postgres://app:s3cret@${address}`).connect(LIMIT)));
      }
      await using db = holdfast();
      errors.push(await errorOf(db.query("select ?::int", ["s3cret"])));
      const ends = "select pg_terminate_backend(pg_backend_pid()), ?::text";
      errors.push(await errorOf(db.query(ends, ["s3cret"])));
      expect(errors).not.toContain(undefined);
      expect(errors[0]).toHaveLength(1);
      expect(inspect(errors, { depth: 10, showHidden: true })).not.toMatch(/s3cret|127\.0\.0\.1/);
    });

    test("a password function that throws fails the login", async () => {
      const password = (): Promise<string> => Promise.reject(new Error("the vault is sealed"));
      expect(await errorOf(postgresJs(cluster.primary.url(), { password }).connect(LIMIT)))
        .toMatchObject({ code: "CREDENTIALS_FAILED" });
    });

    test.each([{ max: 5 }, { url: "postgres://db/other" }, { transform: "camel" }])(
      "an option that would have no effect is refused: %j",
      (options) => {
        const { problems } = postgresJs("postgres://db/shop", options as PostgresJsOptions);
        expect(problems).toMatchObject([{ path: Object.keys(options)[0] }]);
      },
    );
  });
});
