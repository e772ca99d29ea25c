/** Behind PgBouncer, no session state passes between the HTTP API and a client that waits for the same server session. */

import pg from "pg";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { postgresJs } from "../../../../adapters/connectors/postgres-js/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import type { Connector } from "../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import {
  type Pooler,
  poolerFollows,
  startPooler,
  whyNoPooler,
} from "../../../support/cluster/pooler.ts";
import { type HttpApiFixture, startHttpApi } from "./fixture.ts";

const SCHEMA = `
create function leave() returns void language plpgsql as $$ begin
  perform set_config('search_path', 'left, public', false), set_config('role', session_user, false), pg_advisory_lock_shared(7);
  create temp table if not exists mine ();
end $$;
create function gate() returns void language sql as 'select pg_advisory_xact_lock(1)';
create procedure job(inout n int, inout doc jsonb default null) language plpgsql as
  'begin perform leave(); commit; perform gate(); n := 6 / n; end';
create table notes (n int);
create function on_note() returns trigger language plpgsql as 'begin perform leave(), 1 / new.n; return new; end';
create constraint trigger late after insert on notes initially deferred for each row execute function on_note();
grant all on notes to public`;

const STATE = `select current_setting('search_path') as path, current_setting('role') as role,
  current_setting('intervalstyle') as style, to_regclass('pg_temp.mine')::text as temporary,
  exists (select from pg_locks where objid = 7 and pid = pg_backend_pid()) as locked`;
const CLEAN = {
  path: '"$user", public',
  role: "none",
  style: "postgres",
  temporary: null,
  locked: false,
};
const LEAVES = "begin; select leave(); commit; select gate()";

describe.skipIf(whyNoCluster() ?? whyNoPooler())("the HTTP API behind PgBouncer", () => {
  let cluster: Cluster;
  let pooler: Pooler;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(SCHEMA);
    const settings = {
      ignore_startup_parameters: "search_path",
      ...poolerFollows() &&
        { track_extra_parameters: "IntervalStyle, default_transaction_read_only" },
    };
    pooler = await startPooler(cluster, { mode: "transaction", size: 1, prepared: 100, settings });
  });
  afterAll(async () => {
    await pooler?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  async function clientOf(url: string): Promise<pg.Client> {
    const client = new pg.Client(url);
    await client.connect();
    onTestFinished(() => client.end());
    return client;
  }
  const apiOn = (connector: Connector): Promise<HttpApiFixture> =>
    startHttpApi(cluster, {}, {
      endpoints: [{ id: "main", role: "primary", connector }],
      pool: { min: 0, max: 1 },
    });

  /** Stops the request at `gate()` until another client has sent a query. Returns the status, and that client's state. */
  async function stateAfter(
    api: HttpApiFixture,
    path: string,
    body: object,
    { accept = "*/*", cancels = false } = {},
  ) {
    const [gate, other] = [await clientOf(cluster.primary.url()), await clientOf(pooler.url())];
    await gate.query("select pg_advisory_lock(1)");
    const caller = new AbortController();
    const response = api.app.request(path, {
      method: "POST",
      headers: { authorization: `Bearer ${api.tokens.admin}`, accept },
      body: JSON.stringify(body),
      signal: caller.signal,
    });
    const waiting = async () =>
      (await gate.query("select from pg_locks where not granted")).rowCount;
    await expect.poll(waiting, { interval: 5, timeout: 30_000 }).toBe(1);
    const state = other.query<object>(STATE);
    if (cancels) caller.abort();
    else await gate.query("select pg_advisory_unlock(1)");
    return [(await response).status, (await state).rows[0]];
  }

  test.each<[string, object, number, object?]>([
    ["/query", { statement: "call job(0)" }, 500],
    ["/query", { statement: "call job(0)" }, 500, { accept: "application/x-ndjson" }],
    ["/execute", { statement: "call job($1, $2)", params: [0, { a: 1 }] }, 500],
    ["/sql", { query: "call job($1)", params: ["0"] }, 500],
    ["/execute", { statement: "call job(1)" }, 200],
    ["/execute", { statement: "call job(1)" }, 499, { cancels: true }],
    ["/execute", {
      statement: "do 'begin perform leave(); commit; perform gate(); assert false; end'",
    }, 500],
    ["/execute", {
      statement: "do 'begin commit; set local datestyle = iso; perform leave(), gate(); end'",
    }, 200],
    ["/execute", {
      statement: "do 'begin commit; perform gate(); insert into notes values (1); end'",
    }, 200],
    ["/execute", { statement: `${LEAVES}; select 1 / 0` }, 500],
    ["/execute", { statement: `${LEAVES}; insert into notes values (1)` }, 200],
    ["/execute", { statement: `${LEAVES}; begin; insert into notes values (0); end` }, 500],
    ["/execute", { statement: "select leave(), gate(); select 1 / 0; commit" }, 400],
    ["/execute", { statement: LEAVES }, 499, { cancels: true }],
  ])("leaves nothing to the next client: %s %j", async (path, body, status, how = {}) => {
    await using api = await apiOn(postgres(pooler.url()));
    expect(await stateAfter(api, path, body, how)).toEqual([status, CLEAN]);
  });

  test("leaves nothing of a failed script with postgres.js", async () => {
    await using api = await apiOn(postgresJs(pooler.url()));
    expect(await stateAfter(api, "/execute", { statement: `${LEAVES}; select 1 / 0` })).toEqual([
      500,
      CLEAN,
    ]);
  });

  test.each([postgres, postgresJs])("answers as without a pooler: %o", async (connector) => {
    await using direct = await apiOn(connector(cluster.primary.url()));
    await using pooled = await apiOn(connector(pooler.url()));
    const texts: [string, ...unknown[]][] = [
      ["call job($1, $2)", 2, '{"a":1}'],
      ["call job(0)"],
      ["select 1; call job(1)"],
      ["select '😀; commit'; commit; select missing"],
      ["select 1; commit; select 2 as two -- last"],
      ["begin; insert into notes values (0); rollback;"],
      ["begin read only; commit and chain; commit; insert into notes values (1)"],
      ["commit; set transaction isolation level serializable; show transaction_isolation"],
    ];
    for (const [text, ...params] of texts) {
      const answerOf = async (api: HttpApiFixture) => [
        (await api.request("POST /sql", { query: text, params })).text,
        (await api.request("POST /execute", { statement: text, params })).text.match(
          /"(?:code|executed)":"\w+"/g,
        ),
      ];
      expect.soft(await answerOf(pooled), text).toEqual(await answerOf(direct));
    }
  });

  test("runs a script with a transaction in statement mode", async () => {
    await using strict = await startPooler(cluster, { mode: "statement" });
    await using api = await apiOn(postgres(strict.url()));
    expect(await api.request("POST /execute", { statement: LEAVES })).toMatchObject({
      status: 200,
    });
  });

  test.each([{}, { search_path: "public" }])(
    "does not repeat another client's SET, with the login %j",
    async (connection) => {
      await using api = await apiOn(postgres({ url: pooler.url(), connection }));
      const other = await clientOf(pooler.url());
      await other.query(
        `set search_path = other; set intervalstyle = iso_8601; set role "${other.user}"`,
      );
      await api.request("POST /execute", { statement: "select 1" });
      await other.query("reset all; reset role");
      await api.request("POST /execute", { statement: "select 1" });
      expect((await other.query(STATE)).rows).toEqual([CLEAN]);
    },
  );

  test.skipIf(!poolerFollows()).each([
    { IntervalStyle: "ISO_8601", default_transaction_read_only: true },
    { options: "-c intervalstyle=iso_8601 --default_transaction_read_only=1" },
  ])("keeps the login's track_extra_parameters: %j", async (connection) => {
    await using api = await apiOn(postgres({ url: pooler.url(), connection }));
    const statement =
      "select current_setting('intervalstyle') || current_setting('default_transaction_read_only')";
    await api.request("POST /query", { statement });
    expect((await api.request("POST /query", { statement })).text).toContain("iso_8601on");
  });
});
