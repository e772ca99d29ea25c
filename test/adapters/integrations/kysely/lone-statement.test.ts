/** A statement whose session state would end with it is refused, as by `db.query`. */

import { Kysely, sql } from "kysely";
import { beforeEach, describe, expect, test } from "vitest";
import { HoldfastDialect } from "../../../../adapters/integrations/kysely/mod.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { oneServer } from "../../../system/faults/one-server.ts";

const CLAIM = "update jobs set done = true where pg_try_advisory_lock(id) returning id";
const LONE = [
  "select pg_try_advisory_lock(1)",
  "/* traced */ select pg_advisory_lock(1)",
  "select * from jobs where pg_try_advisory_lock(id) limit 1",
  CLAIM,
  "set work_mem = '5MB'",
  "create temp table mine (n int)",
  "begin",
];
const REFUSED = { code: "USAGE", executed: "no" };

describe.skipIf(whyNoCluster())(`a lone statement ${whyNoCluster() ?? ""}`, () => {
  const server = oneServer("create table jobs as select 7 as id, false as done");
  beforeEach(() => server.sql("update jobs set done = false"));
  const open = () => new Kysely<unknown>({ dialect: new HoldfastDialect(server.holdfast()) });
  const done = () => server.sql("select id from jobs where done");
  const locks = async () =>
    (await server.sql("select from pg_locks where locktype = 'advisory'")).length;

  test.each(LONE)("is refused before it is sent: %s", async (text) => {
    const kysely = open(), statement = sql.raw(text), { signal } = new AbortController();
    await expect(statement.execute(kysely)).rejects.toMatchObject(REFUSED);
    await expect(statement.execute(kysely, {})).rejects.toMatchObject(REFUSED);
    await expect(statement.execute(kysely, { signal })).rejects.toMatchObject(REFUSED);
    await expect(kysely.getExecutor().stream(statement.compile(kysely), 1).next()).rejects
      .toMatchObject(REFUSED);
    expect(await done()).toEqual([]);
  });

  test("the error says what to write", async () => {
    await expect(sql`set a.b = 1`.execute(open())).rejects.toThrow("db.connection().execute(");
    await expect(sql`begin`.execute(open())).rejects.toThrow("db.transaction().execute(");
  });

  test.each(LONE)("runs in connection() and in a transaction: %s", async (text) => {
    const kysely = open(), statement = sql.raw(text), { signal } = new AbortController();
    await until(async () => await locks() === 0, { what: "no lock" });
    await kysely.connection().execute((one) => statement.execute(one));
    await kysely.connection().execute((one) => statement.execute(one, { signal }), { signal });
    await kysely.transaction().execute((tx) => statement.execute(tx));
    expect(await done()).toHaveLength(text === CLAIM ? 1 : 0);
  });

  test("a lock in connection() lasts until the function ends", async () => {
    await until(async () => await locks() === 0, { what: "no lock" });
    await open().connection().execute(async (one) => {
      await sql.raw(CLAIM).execute(one);
      expect(await locks()).toBe(1);
    });
  });

  test.each([
    "select id from jobs where pg_try_advisory_xact_lock(id)",
    "select pg_advisory_unlock(id) from jobs where pg_try_advisory_lock(id)",
    "select pg_backend_pid()",
  ])("runs if it leaves nothing: %s", async (text) => {
    expect((await sql.raw(text).execute(open())).rows).toHaveLength(1);
  });

  test("db refuses a lock inside a statement, whichever way the call takes", async () => {
    const db = server.holdfast();
    for (
      const call of [
        () => db.query(CLAIM),
        () => db.query(CLAIM, [], { exactlyOnce: true }),
        () => db.query(CLAIM, [], { idempotencyKey: "k" }),
        () => db.session({ settings: { "app.tenant": "1" } }).query(CLAIM),
        () => db.batch([CLAIM, "select 1"]),
        () => db.stream(CLAIM).next(),
      ]
    ) await expect(call()).rejects.toThrow("takes a lock that would end with this call");
    expect(await done()).toEqual([]);
    await db.batch([CLAIM, "select pg_advisory_unlock_all()"]);
    expect(await done()).toHaveLength(1);
  });
});
