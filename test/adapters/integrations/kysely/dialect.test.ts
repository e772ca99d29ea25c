/**
 * Kysely over a primary and a replica that lags: where its statements run, and what its users rely on.
 */

import { type Generated, Kysely, sql } from "kysely";
import { type Migration, Migrator } from "kysely/migration";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { HoldfastDialect } from "../../../../adapters/integrations/kysely/mod.ts";
import { type Holdfast, UsageError } from "../../../../mod.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { readThroughFailover } from "../../../support/cluster/read-through-failover.ts";
import { laggingGround } from "../../../support/cluster/lagging.ts";

interface Database {
  readonly people: { readonly id: Generated<number>; readonly name: string };
}

const missing = whyNoCluster();
if (missing) console.error(missing);

/** Whether a replica runs it; it reads a table, and so counts as a read. */
const whoAnswers = sql<{ replica: boolean }>`
  select pg_is_in_recovery() as replica from people union all select pg_is_in_recovery() limit 1`;

describe.skipIf(missing !== undefined)("Kysely over a primary and a lagging replica", () => {
  const ground = laggingGround([
    "create table people (id serial primary key, name text not null unique)",
  ]);
  let db: Holdfast;
  let kysely: Kysely<Database>;
  beforeAll(() => {
    db = ground.holdfast();
  });
  beforeEach(async () => {
    await ground.cluster.primary.query("truncate people restart identity");
    await ground.cluster.waitCaughtUp();
    kysely = new Kysely<Database>({ dialect: new HoldfastDialect(db.session()) });
  });
  afterAll(() => db.close());

  const onReplica = async (on: Kysely<Database> = kysely): Promise<boolean | undefined> =>
    (await whoAnswers.execute(on)).rows[0]?.replica;
  const add = (name: string, on: Kysely<Database> = kysely) =>
    on.insertInto("people").values({ name }).returning("id").executeTakeFirstOrThrow();
  const names = async (on: Kysely<Database> = kysely): Promise<string[]> =>
    (await on.selectFrom("people").select("name").orderBy("id").execute()).map((one) => one.name);

  test("reads from the replica, and still reads its own writes", async () => {
    await until(() => onReplica(), { what: "reads on the replica" });
    for (let i = 0; i < 20; i++) {
      const { id } = await add(`p${i}`);
      const found = await kysely.selectFrom("people").selectAll().where("id", "=", id)
        .executeTakeFirst();
      expect(found).toEqual({ id, name: `p${i}` });
    }
    await until(() => onReplica(), { what: "reads on the replica again" });
  });

  test("given a client, uses one session and leaves the client open on destroy()", async () => {
    const one = new Kysely<Database>({ dialect: new HoldfastDialect(db) });
    await add("Ada", one);
    expect(await names(one)).toEqual(["Ada"]);
    await one.destroy();
    await expect(names(one)).rejects.toThrow("destroyed");
    expect((await db.query("select 1 as one")).rows).toEqual([{ one: 1 }]);
  });

  test("a transaction runs on one connection and commits or rolls back as a whole", async () => {
    await kysely.transaction().setIsolationLevel("serializable").execute(async (tx) => {
      await add("Ada", tx);
      expect(await onReplica(tx)).toBe(false);
      const { rows } = await sql`show transaction_isolation`.execute(tx);
      expect(rows).toEqual([{ transaction_isolation: "serializable" }]);
    });
    await expect(
      kysely.transaction().execute(async (tx) => {
        await add("Bob", tx);
        throw new Error("no");
      }),
    ).rejects.toThrow("no");
    expect(await names()).toEqual(["Ada"]);
  });

  test("a read-only transaction can run on the replica", async () => {
    const read = kysely.transaction().setAccessMode("read only").setIsolationLevel(
      "repeatable read",
    );
    await until(() => read.execute(onReplica), { what: "reads on the replica" });
    await expect(read.execute((tx) => add("Ada", tx))).rejects.toMatchObject({ sqlState: "25006" });
  });

  test("savepoints can be rolled back to and released", async () => {
    const tx = await kysely.startTransaction().execute();
    await add("Ada", tx);
    const marked = await tx.savepoint('a "name"').execute();
    await expect(add("Ada", marked)).rejects.toMatchObject({ constraint: "people_name_key" });
    const back = await marked.rollbackToSavepoint('a "name"').execute();
    await add("Bob", back);
    await (await back.savepoint("b").execute()).releaseSavepoint("b").execute();
    await tx.commit().execute();
    expect(await names()).toEqual(["Ada", "Bob"]);
  });

  test("a commit after a failed statement throws a UsageError and commits nothing", async () => {
    const ended = kysely.transaction().execute(async (tx) => {
      await add("Ada", tx);
      await add("Ada", tx).catch(() => undefined);
    });
    await expect(ended).rejects.toThrow(UsageError);
    expect(await names()).toEqual([]);
  });

  test("errors are holdfast errors with the server's fields", async () => {
    await add("Ada");
    await expect(add("Ada")).rejects.toMatchObject({
      code: "QUERY",
      sqlState: "23505",
      constraint: "people_name_key",
    });
    await expect(sql`select nothing`.execute(kysely)).rejects.toMatchObject({ sqlState: "42703" });
  });

  test("connection() reserves a connection at the first statement that sets session state", async () => {
    await kysely.connection().execute(async (one) => {
      await until(() => onReplica(one), { what: "reads on the replica" });
      await sql`set application_name = 'mine'`.execute(one);
      expect(await onReplica(one)).toBe(false);
      const { rows } = await sql`select current_setting('application_name') as name`.execute(one);
      expect(rows).toEqual([{ name: "mine" }]);
      const pid = sql<{ pid: number }>`select pg_backend_pid() as pid`;
      expect((await pid.execute(one)).rows).toEqual((await pid.execute(one)).rows);
    });
    await until(() => onReplica(), { what: "reads on the replica" });
  });

  test("concurrent statements in connection() share one reserved connection", async () => {
    const before = db.stats().endpoints.map(({ pool }) => pool.reserved);
    await kysely.connection().execute(async (one) => {
      await Promise.all(
        [1, 2, 3].map((i) => sql`select pg_advisory_lock(${sql.lit(i)})`.execute(one)),
      );
      const { rows } = await sql`select pg_advisory_unlock_all(), count(*)::int as n from pg_locks
        where locktype = 'advisory' and pid = pg_backend_pid()`.execute(one);
      expect(rows).toMatchObject([{ n: 3 }]);
    });
    await until(
      () => db.stats().endpoints.every(({ pool }, i) => pool.reserved === before[i]),
      { what: "the connection to be given back" },
    );
  });

  test("connection() reserves a connection for an advisory lock inside a larger statement", async () => {
    await add("ann");
    await kysely.connection().execute(async (one) => {
      await sql`select id from people where pg_try_advisory_lock(id)`.execute(one);
      const { rows } = await sql`select pg_advisory_unlock(1) as held`.execute(one);
      expect(rows).toEqual([{ held: true }]);
    });
  });

  test("stream() works on the replica, in a transaction, and for DELETE ... RETURNING", async () => {
    await sql`insert into people (name) select 'p' || i from generate_series(1, 250) i`
      .execute(kysely);
    await ground.cluster.waitCaughtUp();
    const read = async (on: Kysely<Database>): Promise<number[]> => {
      const ids: number[] = [];
      const all = on.selectFrom("people").select("id").where("id", ">", 10).orderBy("id");
      for await (const { id } of all.stream(100)) ids.push(id);
      return ids;
    };
    const expected = Array.from({ length: 240 }, (_, i) => i + 11);
    expect(await read(kysely)).toEqual(expected);
    expect(await kysely.transaction().execute(read)).toEqual(expected);
    expect(
      await kysely.connection().execute(async (one) => {
        await sql`set application_name = 'mine'`.execute(one);
        return [await read(one), await read(one)];
      }),
    ).toEqual([expected, expected]);
    // One that is left early gives its connection back.
    for await (const _ of kysely.selectFrom("people").selectAll().stream(1)) break;
    const deleted: number[] = [];
    const removal = kysely.deleteFrom("people").where("id", "<=", 3).returning("id").stream(2);
    for await (const { id } of removal) deleted.push(id);
    expect(deleted.sort((a, b) => a - b)).toEqual([1, 2, 3]);
  });

  test("an abort signal cancels a running query on the server, if configured to", async () => {
    const aborting = new AbortController();
    const sleeps = sql`select pg_sleep(30), 'sleeps' as it from people`;
    await add("Ada");
    const running = kysely.executeQuery(sleeps.compile(kysely), {
      signal: aborting.signal,
      inflightQueryAbortStrategy: "cancel query",
    });
    const count = async (): Promise<number> => {
      const [row] = await ground.cluster.primary.query<{ n: number }>(
        `select count(*)::int as n from pg_stat_activity where state = 'active' and query like '%''sleeps''%'
          and pid <> pg_backend_pid()`,
      );
      return row?.n ?? 0;
    };
    await until(async () => await count() === 1, { what: "the query to run" });
    aborting.abort(new Error("enough"));
    await expect(running).rejects.toThrow("enough");
    await until(async () => await count() === 0, { what: "the server to stop it" });
  });

  test("concurrent migrators run each migration once, in sequence", async () => {
    const migrations: Record<string, Migration> = {
      "1": {
        up: async (on) => {
          await on.schema.createTable("pets").addColumn("id", "serial").execute();
          await sql`select pg_sleep(0.2)`.execute(on);
        },
        down: (on) => on.schema.dropTable("pets").execute(),
      },
    };
    const provider = { getMigrations: () => Promise.resolve(migrations) };
    const other = new Kysely<Database>({ dialect: new HoldfastDialect(db.session()) });
    const both = await Promise.all(
      [kysely, other].map((one) => new Migrator({ db: one, provider }).migrateToLatest()),
    );
    expect(both.map(({ error }) => error)).toEqual([undefined, undefined]);
    expect(both.flatMap(({ results }) => results)).toHaveLength(1);
    const tables = await kysely.introspection.getTables();
    expect(tables.map(({ name }) => name)).toContain("pets");
    expect((await new Migrator({ db: kysely, provider }).migrateDown()).error).toBeUndefined();
  });

  test("no read fails while the primary is killed and the replica is promoted", async () => {
    const { cluster } = ground;
    await using own = ground.holdfast();
    const reading = new Kysely<Database>({ dialect: new HoldfastDialect(own) });
    await add("Ada", reading);
    await readThroughFailover(cluster, {
      read: async () => expect(await names(reading)).toEqual(["Ada"]),
      isOnReplica: () => onReplica(reading),
      write: () => sql`update people set name = 'Ada'`.execute(reading),
    });
  });
});
