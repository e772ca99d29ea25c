/** Nothing that a caller of the HTTP API leaves in a database session reaches the next user of that session. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgresJs } from "../../../../adapters/connectors/postgres-js/mod.ts";
import type { Scope } from "../../../../adapters/apps/http/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type Pooler, startPooler, whyNoPooler } from "../../../support/cluster/pooler.ts";
import { type HttpApiFixture, startHttpApi } from "./fixture.ts";

const missing = whyNoCluster() ?? whyNoPooler();
if (missing) console.error(missing);

const SCHEMA = `
create sequence counter;
create function leave(fails bool default false) returns int language plpgsql as $$ begin
  perform set_config('app.tenant', 'ann', false), set_config('timezone', 'Asia/Tokyo', false), pg_advisory_lock(7);
  execute 'prepare "Mine" as select 1';
  if not current_setting('transaction_read_only')::bool then
    perform nextval('counter');
    create temp table mine ();
    execute 'declare mine cursor with hold for select 1';
    listen mine;
  end if;
  perform set_config('role', session_user, false);
  return 1 / (not fails)::int;
end $$;
create function last_count() returns bigint language plpgsql as
  'begin return lastval(); exception when others then return null; end';
create view leaving as select leave();
create procedure commits() language plpgsql as 'begin perform leave(); commit; end';
create function on_note() returns trigger language plpgsql as 'begin perform leave(new.fails); return new; end';
create table notes (fails bool);
create constraint trigger late after insert on notes initially deferred for each row execute function on_note();
grant all on counter, leaving, notes to public`;

const STATE =
  `select pg_backend_pid() as pid, coalesce(current_setting('app.tenant', true), '') as tenant,
  current_setting('role') as role, current_setting('timezone') as zone, current_setting('application_name') as name,
  last_count(), to_regclass('pg_temp.mine')::text as temporary,
  (select count(*) from pg_locks where locktype = 'advisory') as locks,
  (select count(*) from pg_cursors where is_holdable) as cursors,
  (select count(*) from pg_prepared_statements where from_sql) as prepared,
  (select count(*) from pg_listening_channels()) as channels`;

const one = (statement: string, more = {}) => ({ statement, ...more });
const all = (...texts: string[]) => ({ statements: texts.map((text) => one(text)) });

const REQUESTS: readonly (readonly [Scope, string, object, number])[] = [
  ["write", "/query", one("select leave()"), 200],
  ["write", "/query", one("select * from leaving"), 200],
  ["write", "/query", one("select leave($1)", { params: [true] }), 400],
  ["write", "/execute", one("do 'begin perform leave(); end'"), 200],
  ["write", "/execute", one("call commits()"), 200],
  ["write", "/execute", one("select 1; select leave()"), 200],
  ["write", "/execute", one("begin; select leave(); commit -- done"), 200],
  ["write", "/execute", one("vacuum notes"), 200],
  ["write", "/execute", one("insert into notes values (false)"), 200],
  ["write", "/execute", one("insert into notes values (true)"), 400],
  [
    "write",
    "/execute",
    one("insert into notes values (false)", { idempotencyKey: "(random)" }),
    200,
  ],
  [
    "write",
    "/execute",
    one("insert into notes values (false) returning *", { idempotencyKey: "(random)" }),
    200,
  ],
  ["write", "/sql", { query: "select leave()" }, 200],
  ["write", "/sql", { queries: [{ query: "select leave()" }, { query: "select 1" }] }, 200],
  ["write", "/transaction", all("select leave()", "select 1 / 0"), 400],
  ["write", "/transaction", all("insert into notes values (true)"), 400],
  ["write", "/transaction", { ...all("select leave()"), readOnly: true }, 200],
  ["read", "/query", one("select leave()"), 200],
  ["read", "/query", one("select leave(true)"), 400],
  ["read", "/transaction", { ...all("table leaving", "select 1 / 0"), readOnly: true }, 400],
];

describe.skipIf(missing)(`the session after a request ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let pooler: Pooler;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(SCHEMA);
    pooler = await startPooler(cluster, { mode: "transaction", size: 1 });
  });
  afterAll(async () => {
    await pooler?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  const connection = { TimeZone: "Europe/Lisbon", application_name: "it's $$ \\ mine" };
  describe.each([
    ["postgres()", () => postgres({ url: cluster.primary.url(), connection })],
    ["postgres() behind PgBouncer", () => postgres({ url: pooler.url(), connection })],
    ["postgresJs()", () => postgresJs(cluster.primary.url(), { connection })],
    ["postgresJs() behind PgBouncer", () => postgresJs(pooler.url(), { connection })],
  ])("%s", (_, connector) => {
    let api: HttpApiFixture;
    const state = async () => (await api.db.query(STATE)).rows[0];
    beforeAll(async () => {
      const endpoints = [{ id: "main", role: "primary", connector: connector() } as const];
      api = await startHttpApi(cluster, {}, { endpoints, pool: { min: 0, max: 1 } });
      await api.db.tokens.prepare();
    });
    afterAll(() => api[Symbol.asyncDispose]());

    test.each(REQUESTS)("is as before: %s %s %j", async (as, path, body, status) => {
      const before = await state();
      const response = await api.request(
        `POST ${path}`,
        "idempotencyKey" in body ? { ...body, idempotencyKey: crypto.randomUUID() } : body,
        { as },
      );
      expect(response).toMatchObject({ status });
      // The client closes the connection after a DO block, a script with a transaction, and a failed COMMIT.
      const pid: unknown = /"do |"begin;|"statements".*insert/.test(JSON.stringify(body))
        ? expect.anything()
        : before?.["pid"];
      expect(await state()).toEqual({ ...before, pid, zone: "Europe/Lisbon" });
    });

    test("is as before after a stream", async () => {
      const before = await state();
      const headers = { accept: "application/x-ndjson" };
      const { text } = await api.request("POST /query", one("select * from leaving"), { headers });
      expect([text, await state()]).toEqual([expect.stringContaining('"done":true'), before]);
    });

    test.each([
      ["select leave() from generate_series(1, 1)", 200],
      ["select leave(true)", 400],
      ["insert into notes values (false) returning *", 200],
      ["insert into notes values (true) returning *", 400],
      ["select pg_advisory_xact_lock(7), leave()", 200],
    ])("is as before after a stream that may write: %s", async (statement, status) => {
      const before = await state();
      const headers = { accept: "application/x-ndjson" };
      expect(await api.request("POST /query", one(statement), { headers })).toMatchObject({
        status,
      });
      expect(await state()).toEqual({ ...before, pid: expect.anything() });
    });

    test("is not shared with statements that arrive together", async () => {
      const read = "select coalesce(current_setting('app.tenant', true), '') as tenant";
      const seen = await Promise.all(Array.from({ length: 15 }, async () => {
        const { status } = await api.request("POST /query", one("select * from leaving"));
        return [status, ...(await api.db.query(read)).rows];
      }));
      expect(seen).toEqual(seen.map(() => [200, { tenant: "" }]));
    });

    test("is clean after a request that timed out", async () => {
      const before = await state();
      await api.request("POST /query", one("select leave(), pg_sleep(1)", { timeoutMs: 100 }));
      await expect.poll(state, { timeout: 30_000 }).toEqual({
        ...before,
        pid: expect.anything() as number,
      });
    });
  });

  test("keeps the role of the login's options", async () => {
    const url = cluster.primary.url();
    await cluster.primary.query(`create role shop role "${new URL(url).username}"`);
    const endpoints = [{ id: "main", connector: postgres({ url, connection: { role: "shop" } }) }];
    await using api = await startHttpApi(cluster, {}, { endpoints, pool: { min: 0, max: 1 } });
    const before = (await api.db.query(STATE)).rows;
    expect(await api.request("POST /query", one("select leave()"))).toMatchObject({ status: 200 });
    expect((await api.db.query(STATE)).rows).toEqual([{ ...before[0], role: "shop" }]);
  });

  test("keeps the driver's prepared statements in use", async () => {
    await using api = await startHttpApi(cluster, {}, { pool: { min: 0, max: 1 } });
    const text = "select count(*) from notes where fails = $1";
    for (let n = 0; n < 8; n++) await api.request("POST /query", one(text, { params: [true] }));
    const { rows } = await api.db.query("select from pg_prepared_statements where statement = $1", [
      text,
    ]);
    expect(rows).toHaveLength(1);
  });
});
