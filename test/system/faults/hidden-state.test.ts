/** Session state that a statement's first words do not show never reaches a later caller. */

import pg from "pg";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../../mod.ts";
import {
  type Cluster,
  startCluster,
  startPooler,
  whyNoCluster,
  whyNoPooler,
} from "../../support/cluster/mod.ts";

const missing = whyNoCluster() ?? whyNoPooler();
if (missing) console.error(missing);

const SET = "set_config('app.tenant', 'A', false)";
const LOCK = "pg_try_advisory_lock(42)";
const LEAVING = [
  "set role reader; select 1; reset all",
  "select set_config('role', 'reader', false); select 1; reset all",
  "set local.tenant = 'A'; select 1",
  `select setseed(0), ${SET}; select 1`,
  `create table made as select ${SET}`,
  `create unlogged table made (a) as values (${LOCK})`,
  `create temp table work on commit drop as select ${SET}; select 1`,
  `select ${SET} into temp work; drop table work`,
  `create materialized view stored as select ${LOCK}`,
  `explain analyze create table made as select ${SET}`,
  `explain analyze select ${SET}`,
  `alter table one alter a type text using ${SET}`,
  `call nothing(${SET})`,
  `declare c cursor for select ${SET}; fetch c`,
  `declare c cursor with hold for select ${LOCK}; fetch c; close c`,
  `prepare p as select ${SET}; execute p; deallocate p`,
  `prepare p (text) as select $1; execute p (${SET}); deallocate p`,
  `prepare p (text) as select $1; explain execute p (${SET}); deallocate p`,
];
const HARMLESS = [
  // Sequelize's findOrCreate()
  `CREATE OR REPLACE FUNCTION pg_temp.testfunc(OUT response "one", OUT e text) RETURNS RECORD
    AS $f$ BEGIN INSERT INTO one VALUES ('b') RETURNING * INTO response; END $f$ LANGUAGE plpgsql;
    SELECT (testfunc.response).a FROM pg_temp.testfunc(); DROP FUNCTION IF EXISTS pg_temp.testfunc()`,
  "create type pg_temp.mood as enum ('a'); select 'a'::pg_temp.mood; drop type pg_temp.mood",
  "set role reader; select 1; reset role; reset all",
  "set role reader; select 1; set role 'none'; reset all",
  "set role reader; select 1; reset session authorization; reset all",
  "select set_config('role', 'reader', false); select 1; reset role; reset all",
  "set role reader; select 1; select set_config('role', 'none', false); reset all",
  `create table made as select ${SET}; reset all`,
  `create table made as select ${SET} with no data`,
  `create table made (a text default ${SET})`,
  "create table made as select set_config('app.tenant', 'A', true), setseed(0)::text",
  `create materialized view stored as select ${SET}`,
  `explain create table made as select ${SET}`,
  String.raw`select '\''; set app.tenant = 1; --'`,
];
const LEAVING_IF_OFF = [
  String.raw`select 'a\''; set role reader; select 'b\''`,
  String.raw`select 'a\'', set_config($$app.tenant$$, $$A$$, false), 'b\''`,
  String.raw`select 'it\'s', ${LOCK}`,
  String.raw`select '\'', ${LOCK} --'`,
];
const LOOK = `select current_setting('role') as role,
  concat(current_setting('app.tenant', true), current_setting('local.tenant', true)) as tenant,
  (select count(*)::int from pg_locks where objid = 42 and pid = pg_backend_pid()) as locks`;
const CLEAN = [{ role: "none", tenant: "", locks: 0 }];

let cluster: Cluster, owner: pg.Client;
beforeAll(async () => {
  if (missing) return;
  cluster = await startCluster({ replicas: 0 });
  owner = new pg.Client(cluster.primary.url());
  await owner.connect();
  await cluster.primary.query("create role reader");
  await cluster.grant(["reader"]);
  await owner.query(`create table one as select 'a' as a;
    create procedure nothing(text) language sql as 'select 1'`);
});
afterAll(async () => {
  await owner?.end();
  await cluster?.stop();
});

describe.skipIf(missing).each([
  ["db", "direct"],
  ["db", "pooled"],
  ["pg", "direct"],
  ["pg", "pooled"],
])("%s, %s", (api, way) => {
  /** Runs the text, and returns its error and the next caller's session. */
  async function run(text: string, conforming = "on") {
    await owner.query(`drop table if exists made; drop materialized view if exists stored;
      alter role current_user set standard_conforming_strings = ${conforming}`);
    await using pooler = way === "pooled"
      ? await startPooler(cluster, { mode: "transaction", size: 1 })
      : undefined;
    const connector = postgres((pooler ?? cluster.primary).url());
    await using db = createHoldfast({
      endpoints: [{ id: "a", connector }],
      pool: { max: 1 },
      alerts: false,
    });
    const pool = api === "pg" ? new Pool(db) : undefined;
    const error = await (pool?.query(text) ?? db.query(text)).then(() => {}, (one: unknown) => one);
    await pool?.end();
    return { error, next: (await db.query(LOOK)).rows };
  }

  test.each(LEAVING)("nothing stays of %s", async (text) => {
    const { error, next } = await run(text);
    // The exception: behind a pooler, holdfast/pg takes advisory locks as pg does.
    const locks = Number(
      api === "pg" && way === "pooled" && !error && text.includes("advisory_lock"),
    );
    expect(next).toEqual([{ ...CLEAN[0], locks }]);
    const isRefusedLock = api === "db" && text.includes(LOCK);
    if (isRefusedLock) expect(error).toMatchObject({ code: "USAGE" });
    else if (way === "direct") expect(error).toBeUndefined();
    else if (error) expect(error).toMatchObject({ code: "USAGE" });
  });

  test.each(LEAVING_IF_OFF)("with backslash escapes, nothing stays of %s", async (text) => {
    expect((await run(text, "off")).next).toEqual(CLEAN);
  });

  test.each(HARMLESS)("runs %s", async (text) => {
    expect(await run(text)).toEqual({ next: CLEAN });
  });
});
