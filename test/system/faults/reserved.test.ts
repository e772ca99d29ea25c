import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import {
  createHoldfast,
  type Holdfast,
  type HoldfastOptions,
  type ReservedConnection,
} from "../../../mod.ts";
import {
  type Cluster,
  failoverGrants,
  startCluster,
  until,
  whyNoCluster,
} from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const LOCK = "select pg_try_advisory_lock(7) as mine";

describe.skipIf(missing)(`a reserved connection to a real PostgreSQL ${missing ?? ""}`, () => {
  let cluster: Cluster;
  const open: Holdfast[] = [];
  const holdfast = (options: Partial<HoldfastOptions> = {}): Holdfast => {
    const db = createHoldfast({
      endpoints: cluster.nodes.map((node) => ({
        id: node.name,
        connector: postgres(node.url()),
      })),
      alerts: false,
      closeTimeoutMs: 1_000,
      ...options,
    });
    open.push(db);
    return db;
  };
  const terminate = async ({ processId }: ReservedConnection): Promise<void> => {
    await cluster.primary.query("select pg_terminate_backend($1)", [processId]);
  };
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await cluster.primary.query("create table notes (id serial, text text)");
    await cluster.waitCaughtUp();
  });
  afterEach(async () => {
    await Promise.all(open.splice(0).map((db) => db.close()));
  });
  afterAll(async () => {
    await cluster?.stop();
  });

  test("holds an advisory lock until the connection is released", async () => {
    const [one, two] = [holdfast(), holdfast()];
    await using other = await two.reserve();
    const asked = await one.reserve(async (connection) => {
      const { rows: [first] } = await connection.query(LOCK);
      const { rows: [second] } = await other.query(LOCK);
      return [first, second];
    });
    expect(asked).toEqual([{ mine: true }, { mine: false }]);
    expect((await other.query(LOCK)).rows).toEqual([{ mine: true }]);
  });

  test("delivers notifications in order to listeners and to the iterator", async () => {
    const db = holdfast();
    await using connection = await db.reserve();
    const heard: string[] = [];
    const stop = connection.on("notification", ({ channel, payload }) => {
      heard.push(`${channel} ${payload}`);
    });
    const notifications = connection.notifications();
    await connection.query("listen news");
    for (const payload of ["1", "2", "3"]) {
      await db.query("select pg_notify('news', $1)", [payload]);
    }
    for await (const { payload } of notifications) if (payload === "3") break;
    expect(heard).toEqual(["news 1", "news 2", "news 3"]);
    stop();
    const more = connection.notifications();
    await db.query("notify news, '4'");
    expect(await more.next()).toMatchObject({ value: { channel: "news", payload: "4" } });
    expect(heard).toHaveLength(3);
    await connection.release();
    expect(await more.next()).toEqual({ done: true, value: undefined });
  });

  test("resolves pending next() calls in order, and ends the rest on release", async () => {
    const db = holdfast();
    await using connection = await db.reserve();
    await connection.query("listen news");
    const notifications = connection.notifications();
    const asked = [1, 2, 3, 4].map(() => notifications.next());
    for (const payload of ["1", "2"]) await db.query("select pg_notify('news', $1)", [payload]);
    expect(await Promise.all(asked.slice(0, 2))).toMatchObject([
      { value: { payload: "1" } },
      { value: { payload: "2" } },
    ]);
    await connection.release();
    const end = { done: true, value: undefined };
    expect(await Promise.all(asked.slice(2))).toEqual([end, end]);
  });

  test("fetches from a cursor and tracks transactionState", async () => {
    await using connection = await holdfast().reserve();
    expect(connection.transactionState).toBe("idle");
    expect((await connection.query("begin")).command).toBe("BEGIN");
    await connection.query("declare c cursor for select n from generate_series(1, $1::int) n", [5]);
    const parts: number[] = [];
    for (let count = 1; count > 0;) {
      const { rows } = await connection.query("fetch 2 from c");
      parts.push(count = rows.length);
    }
    expect(parts).toEqual([2, 2, 1, 0]);
    expect(connection.transactionState).toBe("open");
    await expect(connection.query("select 1/0")).rejects.toMatchObject({ code: "QUERY" });
    expect(connection.transactionState).toBe("failed");
    await expect(connection.query("commit")).rejects.toMatchObject({ code: "USAGE" });
    expect(connection.transactionState).toBe("idle");
    expect((await connection.query("select pg_backend_pid() as pid")).rows)
      .toEqual([{ pid: connection.processId }]);
  });

  test("gives every result of a script", async () => {
    await using connection = await holdfast().reserve();
    const results = await connection.script(`
      set statement_timeout = 0;
      create temporary table words (word text);
      insert into words values ('a'), ('b;c');
      select word from words order by word;
      select doc ? 'x' as has from (select '{"x": 1}'::jsonb as doc) d;`);
    expect(results.map(({ command, rowsAffected, rows }) => [command, rowsAffected, rows])).toEqual(
      [
        ["SET", 0, []],
        ["CREATE TABLE", 0, []],
        ["INSERT", 2, []],
        ["SELECT", 0, [{ word: "a" }, { word: "b;c" }]],
        ["SELECT", 0, [{ has: true }]],
      ],
    );
    for (
      const failing of ["insert into notes values (1); select 1/0", "begin; select 1/0; commit"]
    ) {
      await expect(connection.script(failing)).rejects.toMatchObject({
        code: "QUERY",
        executed: "no",
      });
    }
    expect(connection.transactionState).toBe("failed");
    await connection.query("rollback");
    expect((await connection.query("select from notes")).rows).toEqual([]);
  });

  test("leaks no session state to the connection's next user", async () => {
    await cluster.primary.query(`create role guest role ${cluster.user}`);
    const db = holdfast({ pool: { max: 1 } });
    const connection = await db.reserve();
    const { processId } = connection;
    await connection.script(`
      select nextval('notes_id_seq'), pg_advisory_lock(8); listen news;
      create temporary table mine (a int); set search_path to pg_temp; set role guest;
      declare held cursor with hold for select 1`);
    await connection.query("begin");
    await connection.release();
    const { rows } = await db.query(`
      select pg_backend_pid() as pid, current_setting('search_path') as path, current_role = session_user as own,
        to_regclass('mine') is null as gone, (select count(*)::int from pg_listening_channels()) as channels,
        (select count(*)::int from pg_locks where locktype = 'advisory') as locks,
        (select count(*)::int from pg_cursors where name = 'held') as cursors`);
    expect(rows).toEqual([{
      pid: processId,
      path: '"$user", public',
      own: true,
      gone: true,
      channels: 0,
      locks: 0,
      cursors: 0,
    }]);
    await expect(db.reserve((next) => next.query("select lastval()"))).rejects.toMatchObject({
      sqlState: "55000",
    });
  });

  test("releases a lock that a view took", async () => {
    const db = holdfast();
    await db.query("create view claiming as select 1 as n where pg_try_advisory_lock(77)");
    await db.reserve((connection) => connection.query("select * from claiming"));
    const { rows } = await db.query(
      "select from pg_locks where locktype = 'advisory' and objid = 77",
    );
    expect(rows).toEqual([]);
  });

  test.each(["discard all", "deallocate all"])(
    "still runs prepared statements after: %s",
    async (text) => {
      await using connection = await holdfast().reserve();
      const ask = async () => (await connection.query("select $1::int as n", [7])).rows;
      for (let time = 0; time < 3; time++) expect(await ask()).toEqual([{ n: 7 }]);
      await connection.query(text);
      await connection.query("begin");
      for (let time = 0; time < 3; time++) expect(await ask()).toEqual([{ n: 7 }]);
      await connection.query("commit");
    },
  );

  test("reports a terminated backend to waiters, the notification iterator and the next call", async () => {
    await using connection = await holdfast().reserve();
    await connection.query("listen news");
    const next = connection.notifications().next().catch((error: unknown) => error);
    await terminate(connection);
    expect(await connection.closed).toMatchObject({ code: "UNAVAILABLE", executed: "no" });
    expect(await next).toMatchObject({ code: "UNAVAILABLE" });
    await expect(connection.query("select 1")).rejects.toMatchObject({ code: "UNAVAILABLE" });
  });

  test("terminated during a write reports executed: unknown, or no inside a transaction", async () => {
    const db = holdfast();
    const write = "insert into notes (text) select 'slow' from pg_sleep(5)";
    for (
      const [begin, wanted] of [
        ["reset all", { code: "AMBIGUOUS_WRITE", executed: "unknown" }],
        ["begin", { code: "UNAVAILABLE", executed: "no" }],
      ] as const
    ) {
      await using connection = await db.reserve();
      await connection.query(begin);
      const failed = connection.query(write).catch((error: unknown) => error);
      const { processId } = connection;
      await until(async () => {
        const text = "select state = 'active' as runs from pg_stat_activity where pid = $1";
        return (await cluster.primary.query(text, [processId]))[0]?.["runs"] === true;
      }, { what: "the write" });
      await terminate(connection);
      expect(await failed).toMatchObject(wanted);
    }
    expect(await cluster.primary.query("select from notes")).toEqual([]);
  });

  test("is closed by a switchover, and the next reserve() goes to the new primary", async () => {
    const [from, to] = cluster.nodes;
    if (from === undefined || to === undefined) throw new Error("There are two");
    await cluster.grant(failoverGrants());
    const db = holdfast();
    const connection = await db.reserve();
    await connection.query("listen news");
    await db.failover(from.name, to.name);
    expect(await connection.closed).toMatchObject({ code: "UNAVAILABLE", endpoint: from.name });
    await using next = await db.reserve();
    expect(next.endpoint).toBe(to.name);
    await next.query("insert into notes (text) values ('there')");
  });
});
