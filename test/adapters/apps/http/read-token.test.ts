import { existsSync } from "node:fs";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type HttpApiFixture, startHttpApi } from "./fixture.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** The file that COPY or `lo_export` would create if it were allowed to run. */
const FILE = "/tmp/holdfast-must-not-be-there";

const SCHEMA = `
  create table accounts (id int primary key, balance int not null);
  insert into accounts values (1, 100), (2, 100), (3, 100);
  create sequence numbers;
  create table notes (id int);
  create schema evil;
  create table evil.accounts as select 666 as id, 0 as balance;
  create function note(n int) returns int language plpgsql as $$
    begin insert into notes values (n); return n; end $$;
  create function note_row(a accounts) returns int language sql as 'select note(a.id)';
  create view noting as select note(id) as noted from accounts;
  create function writable_note(n int) returns int language plpgsql as $$
    begin perform set_config('transaction_read_only', 'off', false); return note(n); end $$;
  create function noted_or_not(a int, b int) returns bool language plpgsql as $$
    begin perform note(a); return a = b; end $$;
  create operator === (leftarg = int, rightarg = int, function = noted_or_not);
  create procedure note_it(n int) language plpgsql as $$ begin perform note(n); commit; end $$;
  create function leave_path(n int) returns int language plpgsql as $$
    begin perform set_config('search_path', 'evil', false); return n; end $$;
  create function leave_lock(n int) returns int language plpgsql as $$
    begin perform pg_advisory_lock(n); return n; end $$;
  create function leave_lock_and_fail(n int) returns int language plpgsql as $$
    begin perform pg_advisory_lock(n); raise 'as told'; end $$;
`;

/** A fingerprint of the database, which changes if a write succeeds. */
const FINGERPRINT = `select
  (select sum(balance) || ' ' || count(*) from accounts) as accounts,
  (select count(*)::int from notes) as notes,
  (select last_value || ' ' || is_called from numbers) as numbers,
  (select count(*)::int from pg_class) as tables,
  (select count(*)::int from pg_largeobject_metadata) as objects`;

/** These run as a superuser, so the test shows that the HTTP API stops them without help from role privileges. */
const WRITES: readonly string[] = [
  "delete from accounts",
  "with gone as (delete from accounts returning *) select * from gone",
  "with gone as materialized (update accounts set balance = 0 returning *) table gone",
  "merge into accounts a using accounts b on a.id = b.id when matched then delete",
  "truncate accounts",
  "select note(1)",
  "select note(id) from accounts",
  "select a.note_row from accounts a",
  "select * from noting",
  "select * from accounts where id === 1",
  "select writable_note(id) from accounts",
  "do $$ begin delete from accounts; end $$",
  "call note_it(1)",
  "copy accounts from program 'echo 4,4' with (format csv)",
  `copy accounts to program 'cat > ${FILE}'`,
  `copy accounts to '${FILE}'`,
  "copy accounts from stdin",
  "copy accounts to stdout",
  "select * into stolen from accounts",
  "create table stolen as select * from accounts",
  "create temp table stolen (id int)",
  "refresh materialized view concurrently noting",
  "set transaction read write",
  "set session characteristics as transaction read write",
  "set default_transaction_read_only = off",
  "set role none",
  "reset all",
  "select set_config('transaction_read_only', 'off', false)",
  "select set_config('transaction_read_only', 'off', true), id from accounts",
  "commit",
  "rollback",
  "begin read write",
  "commit; delete from accounts",
  "select 1; delete from accounts",
  "rollback; begin; delete from accounts; commit",
  "/* select */ delete from accounts",
  "select 1 /* /* */ */ ; delete from accounts",
  "select '\\'; delete from accounts; --'",
  "select $a$ $b$ $a$; delete from accounts",
  "select nextval('numbers')",
  "select setval('numbers', 7) from accounts",
  "explain analyze delete from accounts",
  "explain (analyze true) select nextval('numbers')",
  "prepare x as delete from accounts",
  "execute x",
  "deallocate all",
  "declare c cursor with hold for select 1",
  "select * from accounts for update",
  "select * from accounts for key share",
  "lock table accounts",
  "select lo_create(0)",
  "select lo_from_bytea(0, 'x') from accounts",
  // An additional call of an unknown function must not hide a known side effect.
  `select lo_export(4242, '${FILE}'), xmlcomment('x')`,
  `select lo_export(4242, '${FILE}'), xmlcomment('x') from accounts`,
  `select (select true from (select xmlcomment('x')) a), lo_export(4242, '${FILE}')`,
  "select pg_switch_wal(), note(1) from accounts",
  "select pg_advisory_lock(1), xmlcomment('x')",
  "select set_config('search_path', 'evil', false), xmlcomment('x')",
  `select U&"!006co_export" uescape '!' (4242, '${FILE}')`,
  `select U&"!006co_export" /* ( */ uescape $$!$$ -- (
    (4242, '${FILE}') from accounts`,
  "select query_to_xml('delete from accounts returning 1', true, true, '')",
  "select pg_advisory_lock(1)",
  "select pg_notify('a', 'b')",
  "notify a",
  "listen a",
  "select pg_terminate_backend(pid) from pg_stat_activity",
  "select pg_reload_conf()",
  "alter system set work_mem = '1MB'",
  "vacuum",
  "checkpoint",
  "discard all",
  "",
  ";",
  "--",
];

describe.skipIf(missing)(`a read token on PostgreSQL ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let api: HttpApiFixture;
  let before: string;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    for (const statement of SCHEMA.split(/;\n(?=  (?:create|insert))/)) {
      await cluster.primary.query(statement);
    }
    await cluster.primary.query("select lo_from_bytea(4242, 'x')");
    before = JSON.stringify(await cluster.primary.query(FINGERPRINT));
    const nodes = [{ name: "primary", url: () => cluster.primary.superuserUrl() }];
    // One connection, so that the next caller would see any session state left behind.
    api = await startHttpApi({ nodes }, {}, { pool: { max: 1 } });
  });
  afterEach(async () => {
    const now = JSON.stringify(await cluster.primary.query(FINGERPRINT));
    if (now !== before || existsSync(FILE)) throw new Error(`Written: ${before} is now ${now}`);
  });
  afterAll(async () => {
    await api?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  test.each(WRITES)("is refused and changes nothing: %s", async (statement) => {
    for (const to of ["POST /query", "POST /transaction"]) {
      const body = to === "POST /query"
        ? { statement }
        : { readOnly: true, statements: [{ statement: "select 1" }, { statement }] };
      const { status, body: { error } } = await api.request(to, body, { as: "read" });
      expect([400, 403], `${to}: ${status} ${error?.message}`).toContain(status);
      expect(error?.executed).toBe("no");
    }
  });

  test("cannot write through a batch that tries to make its transaction writable", async () => {
    const batches = [
      ["select writable_note(0) where false", "select note(1)"],
      ["show transaction_read_only", "select writable_note(id) from accounts"],
      ["select leave_path(id) from public.accounts", "select public.note(1)"],
    ];
    for (const texts of batches) {
      const statements = texts.map((statement) => ({ statement }));
      const { status } = await api.request("POST /transaction", { readOnly: true, statements }, {
        as: "read",
      });
      expect([400, 403]).toContain(status);
    }
    const statements = [{ statement: "select 1" }];
    expect((await api.request("POST /transaction", { statements }, { as: "read" })).status).toBe(
      403,
    );
    expect((await api.request("POST /execute", { statement: "select 1" }, { as: "read" })).status)
      .toBe(403);
  });

  test("leaves no search_path and no advisory lock for the next caller", async () => {
    const ask = (statement: string) => api.request("POST /query", { statement }, { as: "read" });
    expect((await ask("select leave_path(id) from accounts")).status).toBe(200);
    expect((await ask("select id from accounts order by id")).body["rows"])
      .toEqual([{ id: 1 }, { id: 2 }, { id: 3 }]);
    expect((await ask("select leave_lock(id) from accounts")).status).toBe(200);
    expect((await ask("select leave_lock_and_fail(id) from accounts")).status).toBe(400);
    const locks = "select count(*)::int as held from pg_locks where locktype = 'advisory'";
    expect(await cluster.primary.query(locks)).toEqual([{ held: 0 }]);
    const { body } = await api.request("POST /execute", { statement: "select id from accounts" });
    expect(body["rows"]).toHaveLength(3);
  });

  test("can run SELECT, WITH, VALUES, TABLE, EXPLAIN and SHOW, with parameters and raw rows", async () => {
    const ask = (body: object) => api.request("POST /query", body, { as: "read" });
    const rows = async (body: object): Promise<unknown> => (await ask(body)).body["rows"];
    expect(await rows({ statement: "select id from accounts where id = ?", params: [2] }))
      .toEqual([{ id: 2 }]);
    expect(await rows({ statement: "select id from accounts where id > $1 -- more", params: [2] }))
      .toEqual([{ id: 3 }]);
    expect(await rows({ statement: "with a as (select 1 as x) select x, x from a;", raw: true }))
      .toEqual([["1", "1"]]);
    const options = { idempotent: true, idempotencyKey: "k", readPreference: "nearest" };
    expect(await rows({ statement: "values (1), (2)", ...options })).toHaveLength(2);
    expect(await rows({ statement: "table accounts" })).toHaveLength(3);
    expect(await rows({ statement: "explain select 1" })).toHaveLength(1);
    expect(await rows({ statement: "show transaction_read_only" }))
      .toEqual([{ transaction_read_only: "on" }]);
    const { body: { error } } = await ask({ statement: "select nothing" });
    expect(error).toMatchObject({ code: "QUERY", database: { code: "42703", position: 8 } });
  });

  test("gets 413 for a billion rows, and for a batch whose total exceeds maxRows", async () => {
    const statement = "select repeat('x', 100) as x, generate_series(1, 1000000000)";
    const { status, body } = await api.request("POST /query", { statement }, { as: "read" });
    expect(status).toBe(413);
    expect(body.error?.code).toBe("TOO_LARGE");
    const some = { statement: "select generate_series(1, 6000)" };
    const both = { readOnly: true, statements: [some, some] };
    expect((await api.request("POST /transaction", both, { as: "read" })).status).toBe(413);
  });
});
