/** Behind a transaction pooler, carried settings hold across the transaction boundaries within one query. */

import pg from "pg";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { postgresJs } from "../../../../adapters/connectors/postgres-js/mod.ts";
import { Client } from "../../../../adapters/integrations/pg/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import type { Connector } from "../../../../mod.ts";
import { type Pooler, startPooler, whyNoPooler } from "../../../support/cluster/pooler.ts";
import { ground, valueOf } from "./ground.ts";

const the = ground(`
  create schema north; create table north.item as select 1 as code, now() as at from generate_series(1, 2);
  create table north.once (n int unique deferrable initially deferred);
  create view who as select concat_ws(' ', user, current_setting('search_path'), to_timestamp(0),
    nullif(current_setting('app.tenant', true), ''), current_setting('client_min_messages'));
  create procedure after_commit(code text, inout seen text) language plpgsql as
    $$ begin commit; execute code; raise notice 'done'; seen := (table public.who); end $$;
  grant usage on schema north to public; grant all on who, north.item, north.once to public`);

const SEQUELIZE =
  "SET client_min_messages TO warning;SET TIME ZONE INTERVAL '+05:30' HOUR TO MINUTE;";
const NORTH = `${SEQUELIZE} set search_path = north, public; set app.tenant = 'it''s 🌲'`;
const CLERK = `${NORTH}; set role clerk`;
const WHO = "table public.who";
const call = (code: string) => ({ text: "call after_commit($1, '')", values: [code] });

type Step = string | pg.QueryConfig | readonly string[];

const SCRIPTS = Object.entries<readonly Step[]>({
  "scripts": [
    CLERK,
    `BEGIN; ${WHO}; COMMIT;`,
    `${WHO}; begin; rollback; ${WHO}; commit; ${WHO} -- end`,
    `begin isolation level serializable; set local search_path = public; ${WHO}; end; ${WHO}`,
    "begin; set transaction isolation level repeatable read; show transaction_isolation; commit",
    "begin; commit",
    ["begin", "commit and chain", "set transaction isolation level serializable", `${WHO}; end`],
  ],
  "scripts in and around a transaction": [
    CLERK,
    "begin; set local app.tenant = local",
    WHO,
    `${WHO}; commit; begin -- next`,
    WHO,
    "commit",
    "begin",
    `${WHO}; commit; ${WHO}`,
  ],
  "errors in scripts": [
    CLERK,
    "begin; select '🌲'; commit; begin; savepoint a; select missing; commit",
    "rollback to a",
    WHO,
    "select 1 / 0",
    `rollback; ${WHO}`,
    "begin; selec; commit",
    "begin; select 'open",
    { text: "begin; select $1; commit", values: [1] },
  ],
  "a function body in a script": [
    NORTH,
    "begin; create function f() returns int begin atomic select 1; select 2; end; select north.f(); rollback",
  ],
  "RESET in a script": [
    CLERK,
    "reset role; select 1 / 0",
    `reset time zone; ${WHO}`,
    `begin; reset search_path; ${WHO}; commit`,
  ],
});

const ON_ANY_CONNECTOR = Object.entries<readonly Step[]>({
  "chains": [
    CLERK,
    "commit and chain",
    "begin",
    "commit and chain",
    WHO,
    "select 1 / 0",
    { name: "chain", text: "rollback and chain" },
    WHO,
    "insert into once values (1), (1)",
    "commit and chain",
  ],
  "RESET in a transaction": [
    CLERK,
    ["begin", "reset role", WHO, "rollback", WHO],
    ["begin", "reset all", "select 1 / 0", "commit", WHO],
    ["begin", "reset role", "insert into once values (1), (1)", "commit", WHO],
    ["begin", "set search_path to default", "commit and chain", WHO, "rollback", WHO],
    ["begin", "reset all", WHO, "commit", WHO, "show app.tenant"],
    ["begin", "set role none", "commit"],
  ],
  "RESET and savepoints": [
    CLERK,
    ["begin", "savepoint a", "reset role", "rollback to a", "reset time zone", 'savepoint "a"'],
    ["reset app.tenant", "savepoint a", "release a", "rollback to savepoint A", WHO, "commit"],
  ],
  "Sequelize's migrations": [
    SEQUELIZE,
    "vacuum analyze north.item",
    'CREATE INDEX CONCURRENTLY "by_code" ON "north"."item" ("code")',
    "drop index concurrently north.by_code",
  ],
});

const OUTSIDE_BLOCKS = Object.entries<readonly Step[]>({
  "maintenance": [
    NORTH,
    "vacuum item",
    "create index concurrently recent on item (code) where at > '2026-01-01'",
    "select pg_get_indexdef('recent'::regclass)",
    "reindex schema north",
    "drop index concurrently recent",
    "create unique index concurrently doubled on item (code)",
    "drop index doubled",
    "set role clerk",
    "create index concurrently on item (code)",
    ["begin", "vacuum item", "rollback"],
  ],
  "statements that need a block": [
    NORTH,
    "set local work_mem = 999",
    "set constraints all immediate",
    "set transaction read only",
    "declare one cursor for table item",
    "lock table item",
    "savepoint a",
  ],
  "procedures": [
    CLERK,
    call("select"),
    ...Array<Step>(15).fill(call("select 1 / 0")),
    call("insert into once values (1), (1)"),
    "do $$ begin commit; raise warning '%', (table who); end $$",
    "set statement_timeout = 500",
    call("select pg_sleep(30)"),
  ],
});

describe.skipIf(whyNoPooler())("carried settings behind PgBouncer", () => {
  let pooler: Pooler;
  let next: pg.Pool;
  beforeAll(async () => {
    await the.cluster.primary.query(`create role clerk; grant clerk to ${the.cluster.user}`);
    pooler = await startPooler(the.cluster, { mode: "transaction", size: 2 });
    next = new pg.Pool({ connectionString: pooler.url() });
  });
  const clients: pg.Client[] = [];
  afterEach(() => Promise.all(clients.splice(0).map((client) => client.end())));
  afterAll(async () => {
    await next?.end();
    await pooler?.[Symbol.asyncDispose]();
  });

  async function withOneSession() {
    const small = await startPooler(the.cluster, { mode: "transaction", size: 1 });
    const pool = new pg.Pool({ connectionString: small.url() });
    onTestFinished(() => pool.end().then(() => small[Symbol.asyncDispose]()));
    return { pooler: small, next: pool };
  }

  async function connect(connector?: Connector): Promise<pg.Client> {
    const client = connector
      ? new Client(the.holdfast({ endpoints: [{ id: "a", connector }] }))
      : new pg.Client(the.cluster.primary.url());
    client.on("error", () => {});
    await client.connect();
    clients.push(client);
    return client;
  }

  async function outcomesOf(client: pg.Client, steps: readonly Step[]): Promise<unknown[]> {
    const outcomes: unknown[] = [];
    client.on("notice", ({ message }) => outcomes.push(message));
    for (const step of [...steps.flat(), WHO]) {
      const outcome = await client.query(step).then(
        (results) => [results].flat().map(({ command, rows }) => ({ command, rows })),
        ({ code, message, position }: pg.DatabaseError) => ({ code, message, position }),
      );
      // PgBouncer lends the server session that was used last.
      outcomes.push({ step, outcome, ofOthers: await valueOf(next, WHO) });
    }
    return outcomes;
  }

  test.each([...SCRIPTS, ...ON_ANY_CONNECTOR, ...OUTSIDE_BLOCKS])(
    "%s: as with pg on a direct connection",
    async (_, steps) => {
      const expected = await outcomesOf(await connect(), steps);
      expect(await outcomesOf(await connect(postgres(pooler.url())), steps)).toEqual(expected);
    },
  );

  test.each(ON_ANY_CONNECTOR)("%s: also over postgres.js", async (_, steps) => {
    const expected = await outcomesOf(await connect(), steps);
    const client = await connect(postgresJs(pooler.url(), { prepare: false }));
    expect(await outcomesOf(client, steps)).toEqual(expected);
  });

  test.each(["succeeds", "is cancelled", "is abandoned"])(
    "a client that waits for the server session gets no setting of a procedure that %s",
    async (end) => {
      const { pooler, next } = await withOneSession();
      const usual = await valueOf(next, WHO);
      const client = await connect(postgres(pooler.url()));
      await client.query(CLERK);
      await the.other.query("begin; lock table north.item");
      const running = client.query(call("table item")).then(() => true, () => false);
      const waiter = "select pid from pg_locks where not granted";
      await expect.poll(() => valueOf(the.other, waiter), { timeout: 10_000 }).toBeDefined();
      const seen = valueOf(next, WHO);
      if (end === "succeeds") await the.other.query("commit");
      else if (end === "is abandoned") await client.end();
      else await the.other.query(`select pg_cancel_backend((${waiter}))`);
      expect([await running, await seen]).toEqual([end === "succeeds", usual]);
      await the.other.query("rollback");
    },
  );

  test("the server session gets back the values that it had", async () => {
    const { pooler, next } = await withOneSession();
    const client = await connect(postgres(pooler.url()));
    await client.query(`${NORTH}; set work_mem = 777`);
    await client.query("vacuum item");
    await next.query("set work_mem = 888");
    await client.query("vacuum item");
    const set =
      "select array_agg(setting) from pg_settings where source = 'session' and name in ('work_mem', 'search_path')";
    expect(await valueOf(next, set)).toEqual(["888"]);
  });

  test("what cannot have its settings fails with a remedy", async () => {
    const client = await connect(postgresJs(pooler.url(), { prepare: false }));
    await client.query(NORTH);
    const before = await valueOf(client, WHO);
    for (const step of ["vacuum item", call("select")]) {
      await expect(client.query(step)).rejects.toThrow(/search_path.*direct connection/);
    }
    await expect(client.query("begin; reset all; commit; select")).rejects.toThrow("by themselves");
    expect(await valueOf(client, WHO)).toBe(before);
  });
});
