/** What `holdfast/compat/postgres` does after the connection of `max: 1`, or a reserved one, has ended. */

import { beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import type { Options, Sql } from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { SessionState } from "../../../../adapters/integrations/compat/postgres/one-session/session-state.ts";
import { findHoldfastError } from "../../../../mod.ts";
import { startCluster, until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { startPooler, whyNoPooler } from "../../../support/cluster/pooler.ts";
import { TestServer } from "./postgres-server.ts";
import { failureOf } from "./statements.ts";

const FUNCTIONS = `
  create function enter(name text) returns void language plpgsql as $$
    begin perform set_config('search_path', name, false); perform public.set_tenant(name); end $$;
  create function next_job() returns int language sql as $$ select 1 $$;
  create function take_lock() returns void language sql as $$ select pg_advisory_lock(9) $$`;
const SHOW = `select current_user as role, current_setting('search_path') as path,
  current_setting('app.tenant', true) as tenant, current_setting('default_transaction_read_only') as only`;
const block = (code: string): string => `do $$ begin ${code}; end $$`;

describe.skipIf(whyNoCluster())(`a lost session ${whyNoCluster() ?? ""}`, () => {
  const server = new TestServer(0), { named, connections, terminate, sleeps, open } = server;
  beforeAll(async () => {
    await server.cluster.primary.migrate(FUNCTIONS);
    await server.cluster.grant(["pg_monitor"]);
  });

  async function after(texts: readonly string[], options?: Options): Promise<Sql> {
    const sql = open({ ...named(), max: 1, onnotice: () => {}, ...options });
    for (const text of texts) await sql.unsafe(text);
    return sql;
  }
  async function cut(sql: Sql): Promise<void> {
    await terminate();
    await until(() => sql.stats.connections === 0, { what: "it has noticed" });
  }
  async function cutInStatement(on: Pick<Sql, "unsafe">): Promise<void> {
    const failure = failureOf(on.unsafe("select pg_sleep(60)"));
    await sleeps();
    await terminate();
    await failure;
  }
  const write = (sql: Sql) => sql`update public.notes set text = '' where false`;
  async function expectRefusals(sql: Sql, advice: string): Promise<void> {
    const inTransaction = () => sql.begin((tx) => write(tx));
    for (const work of [write, write, inTransaction]) {
      const error = await failureOf(work(sql));
      expect(error).toMatchObject({ code: "CONNECTION_CLOSED" });
      expect(error.message).toContain(advice);
      expect(findHoldfastError(error)?.executed).toBe("no");
    }
  }

  describe("with settings", () => {
    test.each([
      ["set search_path = acme"],
      ["set search_path = acme", "set role pg_monitor", "set search_path = other"],
      ["set role pg_monitor", "set app.tenant = 'ann'", "reset role"],
      ["set search_path = acme", "set role pg_monitor", "reset all"],
      ["select set_config('app.tenant', 'ann', false), set_config('role', 'pg_monitor', false)"],
      ["select set_config('app.tenant', pg_backend_pid()::text, false)"],
      ["set session characteristics as transaction read only"],
      ["set search_path = acme; set role pg_monitor; select 1"],
      ["begin", "set search_path = acme", "set local role pg_monitor", "commit"],
      ["set search_path = acme", "begin", "set search_path = other", "rollback"],
      [block("set search_path = acme; set app.tenant = 'ann'")],
      [block("execute 'se' || 't search_path = acme'")],
      [block("perform enter('acme')")],
      ["set work_mem = '5MB'", "select public.enter('acme')", "select public.set_tenant('bob')"],
      ["set search_path = acme", "select public.next_job()"],
      ["select public.enter('acme')", "select 1"],
      [
        "select public.next_job()",
        "select public.enter('acme')",
        "select public.enter('other')",
        "select 1",
      ],
    ])("has them again after an idle cut: %s; %s; %s", async (...texts) => {
      const sql = await after(texts), before = await sql.unsafe(SHOW);
      await cut(sql);
      expect(await Promise.all([sql.unsafe(SHOW), sql.unsafe(SHOW)])).toEqual([before, before]);
    });

    test("goes on after functions that set nothing", async () => {
      const sql = await after([
        "select public.next_job()",
        "select public.take_lock()",
        "select 1",
      ]);
      await cut(sql);
      expect(await sql`select public.next_job()`).toEqual([{ next_job: 1 }]);
    });

    test("has the last of those with parameters, also from a transaction and a reservation", async () => {
      const sql = await after([]);
      for (const name of ["ann", "true"]) {
        await sql`select set_config(${"app.tenant"}, ${name}, false)`;
      }
      await sql.begin((tx) => tx`select set_config('search_path', ${"acme"}, false)`);
      const reserved = await sql.reserve();
      await reserved`set role pg_monitor`;
      await cutInStatement(reserved);
      reserved.release();
      expect(await sql.begin((tx) => tx.unsafe(SHOW)))
        .toMatchObject([{ tenant: "true", path: "acme", role: "pg_monitor" }]);
    });

    test("has them after a cut in a statement, without those of the lost transaction", async () => {
      const sql = await after(["set search_path = acme"]);
      await failureOf(sql.begin(async (tx) => {
        await tx`set search_path = other`;
        await tx`create temp table mine (a int) on commit drop`;
        await cutInStatement(tx);
      }));
      await cutInStatement(sql);
      expect(await sql.unsafe(SHOW)).toMatchObject([{ path: "acme" }]);
    });

    test.each(["idle_timeout", "max_lifetime"])("has them after %s", async (name) => {
      const sql = await after(["set search_path = acme"], { [name]: 0.05 });
      await until(async () => await connections() === 0, { what: "it is closed" });
      expect(await sql.unsafe(SHOW)).toMatchObject([{ path: "acme" }]);
    });

    test("has them on the server that took over", async () => {
      await using cluster = await startCluster({ replicas: 1 });
      const [first, second] = cluster.nodes, port = `${first?.port},${second?.port}`;
      const sql = open({ max: 1, host: "127.0.0.1,127.0.0.1", port } as never, first?.url());
      await sql`set search_path = acme`;
      await first?.stop();
      await second?.promote();
      expect(await sql`select current_setting('search_path') as path, inet_server_port() as port`)
        .toEqual([{ path: "acme", port: second?.port }]);
    });

    test("fails while they cannot be made", async () => {
      await server.cluster.primary.query(`create role gone; grant gone to ${server.cluster.user}`);
      const sql = await after(["set role gone"]);
      await cut(sql);
      await server.cluster.primary.query("drop role gone");
      for (const _ of [1, 2]) await expect(write(sql)).rejects.toThrow("gone");
      await sql`discard all`;
      expect(await write(sql)).toEqual([]);
    });

    test("asks the server nothing for a plain set, and once for a function", async () => {
      const check = vi.spyOn(SessionState.prototype, "check");
      onTestFinished(() => check.mockRestore());
      const sql = await after(["set role pg_monitor", "reset role"]);
      await sql`select set_config('app.tenant', ${"ann"}, false)`;
      expect(check).not.toHaveBeenCalled();
      for (const _ of [1, 2, 3]) await sql`select next_job()`;
      expect(check).toHaveBeenCalledOnce();
    });

    test.skipIf(whyNoPooler())("recovers behind a pooler in transaction mode", async () => {
      await using pooler = await startPooler(server.cluster, { mode: "transaction" });
      const sql = open({ max: 1, idle_timeout: 0.05 }, pooler.url());
      await sql.unsafe(block("execute 'select 1'"));
      await until(() => sql.stats.connections === 0, { what: "it is closed" });
      expect(await write(sql)).toEqual([]);
      // The pooler would not keep the schema.
      await sql.unsafe(block("perform enter('acme')"));
      await expectRefusals(sql, "discard all");
    });
  });

  describe("with what cannot be made again", () => {
    test.each([
      ["select pg_advisory_lock(8)"],
      ["select pg_advisory_lock(8)", "select pg_advisory_lock(7)", "select pg_advisory_unlock(7)"],
      ["create temp table notes (a int)", block("null")],
      ["begin", "create temp table notes (a int)", "commit"],
      [block("perform pg_advisory_lock(8)")],
      ["set work_mem = '5MB'", "select take_lock()"],
      ["select set_config('app.' || 'tenant', 'ann', false)"],
      ["listen news"],
    ])("fails until discard all: %s; %s; %s", async (...texts) => {
      const sql = await after(texts);
      await cut(sql);
      await expectRefusals(sql, "discard all");
      await sql`discard all`;
      expect(await write(sql)).toEqual([]);
    });

    test("goes on once each lock is released or taken again, and each table is created again", async () => {
      const sql = await after(["set search_path = acme", "create temp table mine (a int)"]);
      for (const key of [7, 8]) await sql`select pg_advisory_lock(${key})`;
      await cutInStatement(sql);
      for (
        const mend of [
          sql`select pg_advisory_unlock(${8})`,
          sql`select pg_advisory_lock(${7})`,
          sql`create temp table mine (a int)`,
        ]
      ) {
        await expectRefusals(sql, "lock");
        await mend;
      }
      expect(await sql.unsafe(SHOW)).toMatchObject([{ path: "acme" }]);
    });

    test("fails if the connection was lost before the server had said what a script has set", async () => {
      const check = vi.spyOn(SessionState.prototype, "check");
      onTestFinished(() => check.mockRestore());
      check.mockImplementationOnce(async function (this: SessionState, ask) {
        await terminate();
        await this.check(ask);
      });
      await expectRefusals(await after(["set search_path = acme; select 1"]), "discard all");
      expect(check).toHaveBeenCalled();
    });

    test("keeps the connection past idle_timeout", async () => {
      const sql = await after(["create temp table mine as select 1 a"], { idle_timeout: 0.01 });
      await open()`select pg_sleep(0.1)`;
      expect(await sql`select a from mine`).toEqual([{ a: 1 }]);
    });

    test("does not count a table that was rolled back, or a lock that it did not get", async () => {
      const other = open({ max: 1 });
      await other`select pg_advisory_lock(6)`;
      const sql = await after([
        "begin",
        "create temp table mine (a int)",
        "rollback",
        "select pg_try_advisory_lock(6)",
      ]);
      await cut(sql);
      expect(await write(sql)).toEqual([]);
    });
  });

  describe("in a transaction that a statement has begun", () => {
    test.each([cut, cutInStatement])("fails until the rollback (%#)", async (lose) => {
      const sql = await after(["begin", "select 1"]);
      await lose(sql);
      await expectRefusals(sql, "Send rollback");
      await sql`rollback`;
      expect(await write(sql)).toEqual([]);
    });

    test("fails its commit, and then goes on with its settings", async () => {
      const sql = await after(["set search_path = acme", "begin", "select 1"]);
      await cut(sql);
      await expect(sql`commit`).rejects.toThrow("lost in a transaction");
      expect(await sql.unsafe(SHOW)).toMatchObject([{ path: "acme" }]);
    });
  });

  test("a reserved connection of a pool fails until its release", async () => {
    const sql = open(named()), reserved = await sql.reserve();
    await reserved`set search_path = acme`;
    await cut(sql);
    for (const _ of [1, 2]) {
      expect(findHoldfastError(await failureOf(write(reserved)))?.executed).toBe("no");
    }
    reserved.release();
    expect(await write(sql)).toEqual([]);
  });

  describe.each([10, 1])("query_timeout with max: %i", (max) => {
    const sleep = (sql: Pick<Sql, "unsafe">) => sql.unsafe("select pg_sleep(60)");
    test.each<[string, (sql: Sql) => PromiseLike<unknown>]>([
      ["a read", sleep],
      ["a write", (sql) => sql`insert into notes select 1, pg_sleep(60)::text`],
      ["a script", (sql) => sql.unsafe("select 1; select pg_sleep(60)")],
      ["forEach", (sql) => sleep(sql).forEach(() => {})],
      ["a statement of a transaction", (sql) => sql.begin((tx) => [sleep(tx), sleep(tx)])],
      ["a statement of a reservation", async (sql) => {
        const reserved = await sql.reserve();
        await sleep(reserved).finally(() => reserved.release());
      }],
    ])("ends %s", async (_, work) => {
      const sql = open({ ...named(), max, query_timeout: 0.5 });
      expect(await failureOf(work(sql))).toMatchObject({ code: "QUERY_TIMEOUT" });
      await until(async () => await connections("wait_event = 'PgSleep'") === 0, {
        what: "it is cancelled",
      });
      expect(await write(sql)).toEqual([]);
    });

    test("limits neither a whole transaction nor a cursor", async () => {
      const sql = open({ max }, `${server.url}?query_timeout=0.5`);
      const wait = () => open()`select pg_sleep(0.6)`;
      await sql.begin(async (tx) => [await write(tx), await wait(), await write(tx)]);
      await sql`select pg_sleep(0.6)`.cursor(() => {});
      expect(await failureOf(sleep(sql))).toMatchObject({ code: "QUERY_TIMEOUT" });
    });
  });

  test("queue_timeout ends the wait for a connection", async () => {
    const sql = open({ max: 2, queue_timeout: 0.5 });
    const all = [await sql.reserve(), await sql.reserve()];
    expect(findHoldfastError(await failureOf(write(sql)))).toMatchObject({ code: "EXHAUSTED" });
    for (const one of all) one.release();
  });
});
