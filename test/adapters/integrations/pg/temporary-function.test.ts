/** Sequelize's `findOrCreate()` creates, calls and drops a temporary function in one text. */

import { expect, test } from "vitest";
import { Client } from "../../../../adapters/integrations/pg/mod.ts";
import { FROM_REPLICA, ground, valueOf } from "./ground.ts";

const the = ground(`
  create table note (text text);
  create view place as select pg_is_in_recovery();
  create function enter() returns text language sql as $$ select set_config('app.tenant', 'a', false) $$`);

const script = (body: string, dropped = "testfunc") =>
  `CREATE OR REPLACE FUNCTION pg_temp.testfunc(OUT response "public"."note", OUT failure text) RETURNS RECORD AS ` +
  `$f$ BEGIN ${body}; END $f$ LANGUAGE plpgsql; ` +
  `SELECT (testfunc.response)."text" FROM pg_temp.testfunc(); DROP FUNCTION IF EXISTS pg_temp.${dropped}();`;

test.each([
  ["an insert", script("insert into note values ('a') returning * into response"), true],
  ["a SET", script("set search_path = public"), false],
  ["a lock", script("perform pg_advisory_lock(1)"), false],
  ["a function that sets", script("perform enter()"), false],
  ["another temporary object", script("create table pg_temp.testfunc (a int)"), false],
  ["a function that is not dropped", script("null", "other"), false],
])("after %s, reads use a replica only if no state is left", async (_, text, isOnReplica) => {
  const db = the.holdfast({ ...FROM_REPLICA, session: { pinAfterWriteMs: 0 } });
  await db.discover();
  const client = new Client(db);
  await client.connect();
  for (const one of ["begin", text, "commit"]) await client.query(one);
  expect(await valueOf(client, "select * from place")).toBe(isOnReplica);
  await client.end();
});
