/** The settings of a `pg` client follow it to replicas, to other connections and through a transaction pooler. */

import { text as readText } from "node:stream/consumers";
import pg from "pg";
import { to as copyTo } from "pg-copy-streams";
import Cursor from "pg-cursor";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { postgresJs } from "../../../../adapters/connectors/postgres-js/mod.ts";
import { Client, Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import type { Connector, Holdfast } from "../../../../mod.ts";
import { type Pooler, startPooler, whyNoPooler } from "../../../support/cluster/pooler.ts";
import { FROM_REPLICA, ground, valueOf } from "./ground.ts";

const the = ground(`
  create schema north; create table north.item as select '07'::text as code;
  create schema south; create table south.item as select 7 as code;
  create table north.log (tenant text default current_setting('app.tenant', true));
  create view place as select pg_is_in_recovery() as is_replica;
  create function leave() returns void language plpgsql as 'begin reset search_path; end';
  create procedure twice(inout path text) language plpgsql as
    $$ begin commit; path := current_setting('search_path'); end $$;
  grant usage on schema north to public; grant select on place, north.item to public`);

async function asSuperuser(text: string): Promise<void> {
  await the.cluster.primary.query(text);
  await the.cluster.waitCaughtUp();
}

let pooler: Pooler;
beforeAll(async () => {
  await asSuperuser(
    `create role clerk; create role stranger; create role chief superuser; grant clerk, chief to ${the.cluster.user}`,
  );
  if (!whyNoPooler()) pooler = await startPooler(the.cluster, { mode: "transaction", size: 1 });
});
afterAll(() => pooler?.[Symbol.asyncDispose]());

const over = (connector: Connector) => the.holdfast({ endpoints: [{ id: "a", connector }] });
const behindPooler = () => over(postgres(pooler.url()));
async function withReplica(): Promise<Holdfast> {
  const db = the.holdfast(FROM_REPLICA);
  await db.discover();
  return db;
}

type Step = string | pg.QueryConfig;
const PRISMA = { text: "SELECT set_config($1, $2, false)", values: ["DateStyle", "ISO"] };
const SEQUELIZE =
  "SET standard_conforming_strings=on;SET client_min_messages TO warning;SET TIME ZONE INTERVAL '+05:30' HOUR TO MINUTE;";
const NORTH = 'set search_path to "north","public"';
const PATH = "show search_path";
const TENANT = "select current_setting('app.tenant')";
const BY_CODE = { text: "select * from item where code = $1", values: ["07"] };
const DATE = { name: "date", text: "select $1::timestamptz::text", values: ["01/02/2026"] };

/** Runs the steps on one client, which is released after each. */
async function outcomesOf(pool: pg.Pool, steps: readonly Step[]): Promise<unknown[]> {
  const outcomes = [];
  for (const step of steps) {
    const client = await pool.connect();
    outcomes.push(
      await client.query(step).then(
        (results) =>
          [results].flat().map(({ command, rowCount, rows, fields }) => ({
            command,
            rowCount,
            rows,
            types: fields.map((field) => field.dataTypeID),
          })),
        ({ code, message, detail, position }: pg.DatabaseError) => ({
          code,
          message,
          detail,
          position,
        }),
      ),
    );
    client.release();
  }
  return outcomes;
}

/** The outcomes over `db`, and those of `pg` on a direct connection. */
async function besidePg(db: Holdfast, steps: readonly Step[]) {
  const real = new pg.Pool({ connectionString: the.cluster.primary.url(), max: 1 });
  const expected = await outcomesOf(real, steps);
  await real.end();
  const pool = new Pool(db, { max: 1 });
  return { pool, expected, actual: await outcomesOf(pool, steps) };
}

const CARRIED = Object.entries<readonly Step[]>({
  "Prisma's DateStyle": ["set datestyle = German", DATE, DATE, PRISMA, "show datestyle", DATE],
  "Sequelize's script": [DATE, DATE, SEQUELIZE, "show timezone", DATE, "reset time zone", DATE],
  "PostGraphile's setting": ["set jit_optimize_above_cost = -1;", "show jit_optimize_above_cost"],
  "search_path": [
    NORTH,
    PATH,
    BY_CODE,
    "set schema 'south'",
    BY_CODE,
    "set search_path to default",
    PATH,
  ],
  "every spelling": [
    "/* a */ SET SESSION \"App\".Tenant TO 'it''s \\' -- b",
    TENANT,
    "set names 'utf8'",
    "set extra_float_digits=-3",
    "select 1 / 3::float8",
    {
      text:
        "select pg_catalog.set_config('app.tenant', $1::text, false) as a, set_config('work_mem', '8192', false)",
      values: [null],
    },
    TENANT,
    "show work_mem",
  ],
  "resets": [
    "set app.tenant = a",
    "reset app.tenant",
    TENANT,
    "set app.tenant = b; set role clerk",
    NORTH,
    "reset all",
    TENANT,
    PATH,
    "select user",
    "reset role",
    "select user",
  ],
  "roles": [
    "set role clerk",
    NORTH,
    "table south.item",
    "begin",
    "select user",
    "commit",
    "set role none",
    "table south.item",
  ],
  "bad values": [
    NORTH,
    "set search_path = south; set work_mem = 'much'",
    "set missing = 1",
    "set port = 1",
    PATH,
  ],
  "missing privileges": [
    NORTH,
    "set role stranger",
    "set session_replication_role = replica",
    PATH,
  ],
  "statement_timeout": [
    "set statement_timeout = 150",
    "select pg_sleep(30)",
    "reset statement_timeout",
  ],
  "transactions": [
    NORTH,
    "begin",
    "set local work_mem = 999",
    "lock table item",
    "set transaction isolation level repeatable read",
    "savepoint a",
    "set local search_path = south",
    BY_CODE,
    "rollback to a",
    BY_CODE,
    "rollback",
    PATH,
    "set app.tenant = c",
    "reset search_path",
    "begin",
    PATH,
    "insert into north.log default values returning *",
    "commit",
  ],
  "writes and scripts": [
    "set app.tenant = d",
    "insert into north.log default values returning *",
    TENANT,
    `${PATH}; ${TENANT}`,
  ],
});

const ON_A_SESSION = Object.entries<readonly Step[]>({
  "SET in a transaction": [
    NORTH,
    "begin",
    "set search_path = south",
    "rollback",
    PATH,
    "begin",
    "reset search_path",
    "commit",
    PATH,
  ],
  "statements outside a block": [
    NORTH,
    "vacuum item",
    "create index concurrently on item (code)",
    "call twice('')",
  ],
  "scripts with transactions": [
    NORTH,
    `begin; commit; ${PATH}`,
    "begin",
    "commit and chain",
    PATH,
    "commit",
  ],
  "DISCARD ALL": [NORTH, "set role clerk", "discard all", PATH, "select user"],
  "RESET in a function": [NORTH, "select leave()", PATH, PATH],
  "RESET beside other state": [NORTH, "reset search_path; listen a", "unlisten a", PATH, PATH],
  "a later lock": [
    NORTH,
    "select pg_advisory_lock(9)",
    PATH,
    "set schema 'south'",
    PATH,
    "select pg_advisory_unlock(9)",
    PATH,
    PATH,
  ],
  "a setting that needs its role": [
    "set role chief",
    "set session_replication_role = replica",
    "reset role",
    "show session_replication_role",
  ],
  "defaults of transactions": [
    NORTH,
    "set default_transaction_isolation = serializable",
    "show transaction_isolation",
    PATH,
  ],
  "a syntax error": [NORTH, "set search_path = a b", "reset role clerk", PATH],
});

describe("carried settings", () => {
  test.each(CARRIED)("%s: as with pg, and reads stay on the replica", async (_, steps) => {
    const { pool, actual, expected } = await besidePg(await withReplica(), steps);
    expect(actual).toEqual(expected);
    await the.cluster.waitCaughtUp();
    await expect.poll(() => valueOf(pool, "table public.place"), { timeout: 5_000 }).toBe(true);
  });

  test.each(ON_A_SESSION)("%s: as with pg beside a replica", async (_, steps) => {
    const { actual, expected } = await besidePg(await withReplica(), steps);
    expect(actual).toEqual(expected);
  });

  test.each([...CARRIED, ...ON_A_SESSION])("%s: as with pg on the primary", async (_, steps) => {
    const { actual, expected } = await besidePg(the.holdfast(), steps);
    expect(actual).toEqual(expected);
  });

  test("a Client outside a Pool reads its writes, and returns to the replica", async () => {
    const client = new Client(await withReplica());
    await client.connect();
    await client.query(`${SEQUELIZE}${NORTH}`);
    await client.query("create table counted (id serial)");
    await client.query("insert into counted default values");
    expect(await valueOf(client, "table counted")).toBe(1);
    await expect.poll(() => valueOf(client, "table place"), { timeout: 5_000 }).toBe(true);
    expect(await valueOf(client, "select lastval()")).toBe("1");
    await client.end();
  });

  test("work over postgres.js", async () => {
    const steps = [
      PRISMA,
      SEQUELIZE,
      NORTH,
      DATE,
      BY_CODE,
      "begin",
      PATH,
      "commit",
      "vacuum item",
      "reset search_path",
      PATH,
    ];
    const { actual, expected } = await besidePg(over(postgresJs(the.cluster.primary.url())), steps);
    expect(actual).toEqual(expected);
  });

  test("reach no other user of the only connection", async () => {
    const db = the.holdfast({ pool: { max: 1 } });
    const pool = new Pool(db, { max: 1 });
    for (const steps of [[NORTH, PATH], ["begin", PATH, "commit"]]) {
      await outcomesOf(pool, steps);
      expect((await db.query(PATH)).rows).toEqual((await the.other.query(PATH)).rows);
    }
    expect(await valueOf(pool, PATH)).toBe("north, public");
  });

  test.each(["primary", "secondaryPreferred"] as const)(
    "yield to a session's settings, reading from %s",
    async (readPreference) => {
      const db = await withReplica();
      const pool = new Pool(db, { max: 1, readPreference });
      const both = () => valueOf(pool, `${TENANT} || current_schema()`);
      await db.withSession(async () => {
        await pool.query(`${NORTH}; set app.tenant = 'client '`);
        expect([await both(), await both()]).toEqual(["session north", "session north"]);
      }, { settings: { "app.tenant": "session " } });
      expect(await both()).toBe("client north");
    },
  );

  test.each([0, 3])("apply to the retry of a killed read, after %i other reads", async (reads) => {
    const pool = the.pool({ max: 1 });
    await outcomesOf(pool, [NORTH, ...Array<string>(reads).fill(PATH)]);
    await the.other.query("begin; lock table north.item");
    const read = valueOf(pool, "table item");
    const kill = "select pg_terminate_backend(pid) from pg_locks where not granted";
    await expect.poll(() => valueOf(the.other, kill), { timeout: 10_000 }).toBe(true);
    await the.other.query("commit");
    expect(await read).toBe("07");
    expect(await valueOf(pool, PATH)).toBe("north, public");
  });

  test("apply on a connection whose default differs", async () => {
    const pool = new Pool(await withReplica(), { max: 1 });
    await pool.query(PRISMA);
    const source = "select source from pg_settings where name = 'DateStyle'";
    expect(await valueOf(pool, source)).not.toBe("session");
    const [replica] = the.cluster.replicas;
    await replica!.query("alter system set datestyle = German");
    await replica!.query("select pg_reload_conf()");
    onTestFinished(async () => {
      await replica!.query("alter system reset datestyle");
      await replica!.query("select pg_reload_conf()");
    });
    await expect.poll(() => valueOf(pool, source), { timeout: 10_000 }).toBe("session");
    expect(await valueOf(pool, "select make_date(2026, 1, 2)::text")).toBe("2026-01-02");
  });

  test("no statement runs without a role that can no longer be set", async () => {
    await asSuperuser(`create role brief; grant brief to ${the.cluster.user}`);
    const client = new Client(await withReplica());
    await client.connect();
    await client.query("set role brief");
    await asSuperuser("drop role brief");
    for (const text of ["select user", "begin"]) {
      await expect(client.query(text)).rejects.toThrow('"brief" does not exist');
    }
    await expect(client.query("select user")).rejects.toThrow(/not queryable/);
  });
});

describe.skipIf(whyNoPooler())("carried settings behind a transaction pooler", () => {
  const SET_BY_CLIENTS =
    "select user, current_setting('search_path') as path, nullif(current_setting('app.tenant', true), ''), to_timestamp(0)::text";

  test.each([...CARRIED, ["DISCARD ALL", [NORTH, "discard all", PATH, NORTH, PATH]] as const])(
    "%s: as with pg on a direct connection, and no other client gets them",
    async (_, steps) => {
      const { actual, expected } = await besidePg(behindPooler(), steps);
      expect(actual).toEqual(expected);
      const next = new pg.Pool({ connectionString: pooler.url() });
      const { rows } = await next.query(SET_BY_CLIENTS);
      await next.end();
      expect(rows).toEqual((await the.other.query(SET_BY_CLIENTS)).rows);
    },
  );

  test("a value that the connection has anyway restricts no statement", async () => {
    const { actual, expected } = await besidePg(behindPooler(), [
      PRISMA,
      "vacuum north.item",
      "begin; select 1; commit",
      "call twice('')",
    ]);
    expect(actual).toEqual(expected);
  });

  test("apply to cursors and COPY", async () => {
    const client = new Client(behindPooler());
    await client.connect();
    await client.query(NORTH);
    expect(await client.query(new Cursor("table item")).read(5)).toEqual([{ code: "07" }]);
    expect(await readText(client.query(copyTo("copy item to stdout")))).toBe("07\n");
    await client.end();
  });

  test("what would lose or keep them wrongly is refused", async () => {
    const pool = new Pool(behindPooler(), { max: 1 });
    const steps = [
      NORTH,
      "set search_path = south; commit; reset all",
      "begin",
      "set search_path = south",
      "set work_mem = 999",
      "commit",
      PATH,
    ];
    const refused = { code: "USAGE" };
    expect(await outcomesOf(pool, steps)).toMatchObject([
      [{}],
      refused,
      [{}],
      refused,
      [{}],
      refused,
      [{ rows: [{ search_path: "north, public" }] }],
    ]);
  });
});
