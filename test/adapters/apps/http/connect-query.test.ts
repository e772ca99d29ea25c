/** The HTTP API leaves a server session of PgBouncer with the role and settings that its transaction has found. */

import pg from "pg";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { postgresJs } from "../../../../adapters/connectors/postgres-js/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../../../mod.ts";
import { OTHER_SETTINGS_FOUND } from "../../../../src/pool/session-reset/found-settings.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { startPooler, whyNoPooler } from "../../../support/cluster/pooler.ts";
import { SUPERUSER } from "../../../support/cluster/roles.ts";
import { startHttpApi, type TestRequestOptions } from "./fixture.ts";

const SCHEMA = `
create function leave(n int default 1) returns int language plpgsql as $$ begin
  reset all; reset session authorization; reset role; set work_mem = 77; set app.tenant = ann;
  return 1 / n;
end $$;
create procedure job(n int) language plpgsql as 'begin perform leave(); commit; perform 1 / n; end';
create function scratch() returns void language plpgsql as 'begin create temp table mine as select 1; end';
create table notes (n int);
grant all on notes to public`;
const SETTINGS =
  "set search_path = shop, public; set statement_timeout = 54321; set temp_buffers = 200";
const STATE = `select session_user, current_user, current_setting('search_path') as path,
  current_setting('statement_timeout') as timeout, current_setting('work_mem') as memory,
  coalesce(current_setting('app.tenant', true), '') as tenant`;

const STREAM = { headers: { accept: "application/x-ndjson" } };
const SERIALIZABLE = "set transaction isolation level serializable";
const one = (statement: string, ...params: unknown[]) => ({ statement, params });
const all = (...texts: string[]) => ({ statements: texts.map((text) => one(text)) });
const forging = (code: string) =>
  one(`select leave(); commit; do $$ begin raise sqlstate '${code}'; end $$`);

const REQUESTS: readonly [path: string, body: object, succeeds: boolean, TestRequestOptions?][] = [
  ["/query", one("select 1"), true],
  ["/query", one("select leave($1)", 1), true],
  ["/query", one("select leave(0)"), false],
  ["/query", one("select leave()"), true, STREAM],
  ["/query", one("select leave(0)"), false, STREAM],
  ["/query", one("select leave()"), true, { as: "read" }],
  ["/query", one("select leave()"), true, { as: "read", ...STREAM }],
  ["/transaction", all("select leave()", "select 1"), true],
  ["/transaction", all("select leave()", "select 1 / 0"), false],
  ["/transaction", { ...all("select leave()", "select 1"), readOnly: true }, true, { as: "read" }],
  ["/sql", { queries: [{ query: "select leave()" }, { query: "select 1" }] }, true],
  ["/execute", one("vacuum notes"), true],
  ["/execute", one("call job(1)"), true],
  ["/execute", one("call job($1)", 1), true],
  ["/execute", one(`${SERIALIZABLE}; select leave()`), true],
  ["/execute", one(`begin; ${SERIALIZABLE}; select leave(); commit`), true],
  ["/execute", one("begin; select (; commit"), false],
  ["/execute", one("begin; select from from; commit"), false],
  ["/execute", forging(OTHER_SETTINGS_FOUND), false],
  ["/execute", forging("22P02"), false],
];

describe.skipIf(whyNoCluster() ?? whyNoPooler())("the HTTP API behind a connect_query", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(`${SCHEMA}; create role web role "${cluster.user}"`);
  });
  afterAll(() => cluster?.stop());

  test("leaves a session's baseline to the reset of another client", async () => {
    await using pooler = await startPooler(cluster, {
      mode: "transaction",
      size: 1,
      connectQuery: SETTINGS,
    });
    const endpoints = () => [{ id: "main", connector: postgres(pooler.url()) }];
    await using api = await startHttpApi(cluster, {}, { endpoints: endpoints() });
    await using db = createHoldfast({ endpoints: endpoints() });
    const { rows: found } = await db.query(STATE);
    await db.reserve((reserved) => reserved.query("select scratch()"));
    const other = await new pg.Client(pooler.url()).connect();
    onTestFinished(() => other.end());
    other.on("error", () => {});
    await other.query("set search_path = ann, public");
    expect((await api.request("POST /query", one("select 1"))).status).toBe(200);
    await db.reserve((reserved) => reserved.query("select scratch()"));
    expect((await db.query(STATE)).rows).toEqual(found);
  });

  test("copies no setting between the sessions of a busy pooler", async () => {
    const ownValue = "(pg_backend_pid() + 100)::text";
    const connectQuery = `select set_config($$work_mem$$, ${ownValue}, false)`;
    await using pooler = await startPooler(cluster, { mode: "transaction", size: 3, connectQuery });
    const endpoints = [{ id: "main", connector: postgres(pooler.url()) }];
    await using api = await startHttpApi(cluster, {}, { endpoints });
    const isOwn = `select setting = ${ownValue} as own from pg_settings where name = 'work_mem'`;
    const bodies = [
      one("select leave()"),
      one("begin; select leave(); end"),
      one("call job($1)", 1),
    ];
    await Promise.all([...bodies, ...bodies].map(async (body) => {
      for (let round = 0; round < 5; round++) {
        expect(await api.request("POST /execute", body)).toMatchObject({ status: 200 });
        expect((await api.db.query(isOwn)).rows).toEqual([{ own: true }]);
      }
    }));
  });

  describe.each([postgres, postgresJs])("with %o", (connector) => {
    async function start(mode: "session" | "transaction", identity = "role") {
      const connectQuery = `${SETTINGS}; set ${identity} web`;
      // DISCARD ALL would remove the settings when a client leaves.
      const settings = { server_reset_query: "" }, size = mode === "session" ? 4 : 1;
      const pooler = await startPooler(cluster, { mode, size, connectQuery, settings });
      onTestFinished(() => pooler[Symbol.asyncDispose]());
      const url = new URL(pooler.url());
      if (identity !== "role") url.username = SUPERUSER;
      const other = await new pg.Client(url.href).connect();
      onTestFinished(() => other.end());
      const endpoint = {
        id: "main",
        role: "primary",
        ...mode === "session" && { pooler: mode },
      } as const;
      const newApi = () =>
        startHttpApi(cluster, {}, {
          endpoints: [{ ...endpoint, connector: connector(url.href) }],
          pool: { min: 0, max: 1 },
          requireTenant: [],
        });
      return { newApi, other };
    }

    test.each(
      [
        ["transaction", "role"],
        ["transaction", "session authorization"],
        ["session", "role"],
      ] as const,
    )("a first request in %s mode keeps the %s and the settings", async (mode, identity) => {
      const { newApi, other } = await start(mode, identity);
      const { rows } = await other.query(STATE);
      expect(rows).toMatchObject([{ current_user: "web", timeout: "54321ms" }]);
      for (const [path, body, succeeds, how] of REQUESTS) {
        await using api = await newApi();
        const { status, text } = await api.request(`POST ${path}`, body, how);
        expect.soft(
          [status === 200, (await api.db.query(STATE)).rows],
          JSON.stringify([body, how, text]),
        )
          .toEqual([succeeds, rows]);
      }
    });

    test("keeps what another client has changed since the last request", async () => {
      const { newApi, other } = await start("transaction");
      await using api = await newApi();
      for (const [at, [path, body, succeeds, how]] of REQUESTS.entries()) {
        await api.request("POST /execute", one("select 1"));
        await other.query(`set search_path = "it's $$ \\ ü${at}", public`);
        const { rows } = await other.query(STATE);
        const { status, text } = await api.request(`POST ${path}`, body, how);
        expect.soft(
          [status === 200, (await other.query(STATE)).rows],
          JSON.stringify([body, how, text]),
        )
          .toEqual([succeeds, rows]);
      }
    });

    test("a transaction that begins again keeps its isolation level, and writes once", async () => {
      const { newApi, other } = await start("transaction");
      await using api = await newApi();
      await api.request("POST /execute", one("delete from notes"));
      await other.query("set work_mem = 99");
      const body = all("show transaction_isolation", "insert into notes values (1)");
      const { text } = await api.request("POST /transaction", {
        ...body,
        isolation: "serializable",
      });
      expect(text).toContain('"serializable"');
      expect((await other.query("table notes")).rows).toEqual([{ n: 1 }]);
    });

    test("a tenant's role holds for its transaction, and does not stay", async () => {
      const { newApi, other } = await start("transaction");
      await using api = await newApi();
      const WHO = "select current_user where 1 = $1";
      const requests = [
        () => api.request("POST /transaction", all("show role")),
        () => api.request("POST /query", one(WHO, 1)),
        () => api.request("POST /query", one(WHO, 1), STREAM),
        () => api.request("POST /query", one(WHO, 1), { as: "read" }),
        () => api.request("POST /query", one("select 1; select current_user")),
      ];
      for (const [at, request] of [...requests, ...requests].entries()) {
        await other.query(`set work_mem = ${100 + at}`);
        const { text } = await api.db.withSession(request, { role: cluster.user });
        expect(text).toContain(`"${cluster.user}"`);
        expect((await other.query("show role")).rows).toEqual([{ role: "web" }]);
      }
    });

    test("a setting that cannot be set again fails no request", async () => {
      await using api = await (await start("transaction")).newApi();
      const body = all("select scratch()");
      expect(await api.request("POST /transaction", body)).toMatchObject({ status: 200 });
    });
  });
});
