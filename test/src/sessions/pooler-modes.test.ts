/** Behind a pooler of any mode, the check of a replica's position changes nothing of what a session's read does. */

import { sql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { type Connector, createHoldfast, type Holdfast, type Session } from "../../../mod.ts";
import {
  type Cluster,
  type ClusterNode,
  type Pooler,
  startCluster,
  startPooler,
  until,
  whyNoCluster,
  whyNoPooler,
} from "../../support/cluster/mod.ts";
import { startDouble } from "../../adapters/connectors/postgres/hyperdrive/double.ts";

const MODES = ["session", "transaction", "statement"] as const;
const CONNECTORS: [string, (url: string) => Connector][] = [
  ["holdfast/postgres", (url) => postgres(url)],
  ["postgres.js", (url) => postgresJs(url, { prepare: false })],
];

function refusals(pooler: Pooler): number {
  return pooler.log().match(/pooler error: transaction blocks not allowed/g)?.length ?? 0;
}

describe.skipIf((whyNoCluster() ?? whyNoPooler()) !== undefined)("a session's read", () => {
  let cluster: Cluster;
  let replica: ClusterNode;
  const poolers = new Map<string, Pooler>();
  let lastId = 0;

  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, auth: "trust" });
    [replica] = cluster.replicas as [ClusterNode];
    await using db = over(postgres(replica.url()));
    await db.query(`create table t (id int primary key);
      create function add(int) returns int language sql as 'insert into t values ($1) returning id';
      create procedure commits() language plpgsql as 'begin commit; end'`);
    for (const mode of MODES) {
      poolers.set(mode, await startPooler(cluster, { mode, node: replica }));
    }
  });
  afterAll(async () => {
    for (const pooler of poolers.values()) await pooler[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  function over(reader: Connector, more: { pooler?: "session" } = {}): Holdfast {
    return createHoldfast({
      endpoints: [
        { id: "writer", connector: postgres(cluster.primary.url()) },
        { id: "reader", connector: reader, ...more },
      ],
      readPreference: "secondaryPreferred",
    });
  }

  /** A session whose write the replica has, unless it is paused. */
  async function written(db: Holdfast, isPaused = false): Promise<Session> {
    await db.discover();
    // That settles with the primary's answer, which may come before the replica's.
    await until(() => db.stats().endpoints[1]?.role === "replica", { what: "the replica's role" });
    const session = db.session();
    await session.query("insert into t values ($1)", [++lastId]);
    await session.bookmark();
    if (!isPaused) await cluster.waitCaughtUp();
    return session;
  }

  async function paused(): Promise<AsyncDisposable> {
    await replica.query("select pg_wal_replay_pause()");
    const resume = async (): Promise<void> => {
      await replica.query("select pg_wal_replay_resume()");
    };
    return { [Symbol.asyncDispose]: resume };
  }

  describe.each(CONNECTORS)("with %s", (_, connect) => {
    describe.each(MODES)("in %s mode", (mode) => {
      const pooler = (): Pooler => poolers.get(mode) as Pooler;

      test("sees its write, and the pooler refuses one BEGIN at most", async () => {
        const before = refusals(pooler());
        await using db = over(connect(pooler().url()));
        const session = await written(db);
        const text = `select id from t where id = ${lastId}`;
        for (let i = 0; i < 3; i++) {
          for (const read of [text, `select 1; ${text}`]) {
            expect((await session.query(read)).rows).toEqual([{ id: lastId }]);
          }
          const { rows } = await session.reserve((one) => one.query(text), { readOnly: true });
          expect(rows).toEqual([{ id: lastId }]);
        }
        expect(refusals(pooler()) - before).toBeLessThanOrEqual(1);
      });

      test.each(["", "select 1; "])("%sfinds a column that the replica lacks", async (first) => {
        await using db = over(connect(pooler().url()));
        const session = await written(db);
        await session.query("select 1");
        await using _pause = await paused();
        await session.query(`alter table t add column c${lastId} int`);
        await session.bookmark();
        expect(await session.query(`${first}select c${lastId} from t`))
          .toMatchObject({ servedBy: "writer" });
      });

      test("gets its own error once, with its position in the text", async () => {
        await using db = over(connect(pooler().url()));
        const session = await written(db);
        const text = `select 1; select no_${lastId}`;
        const onPrimary: unknown = await db.execute(text).catch((error: unknown) => error);
        expect(onPrimary).toMatchObject({ sqlState: "42703", position: 18 });
        await expect(session.query(text)).rejects
          .toMatchObject({ sqlState: "42703", position: 18, attempts: 1 });
        await session.reserve(async (one) => {
          await expect(one.query("select 1; select from from")).rejects
            .toMatchObject({ sqlState: "42601" });
          expect((await one.query("select 1 as n")).rows).toEqual([{ n: 1 }]);
        }, { readOnly: true });
      });

      test("can call a writing function, and a procedure that commits", async () => {
        await using db = over(connect(pooler().url()));
        const session = await written(db);
        await session.query("call commits()", [], { intent: "read" });
        if (mode === "session") {
          for (const text of ["discard all", "/** a */ discard all; -- b"]) {
            await session.reserve((one) => one.query(text), { readOnly: true });
          }
        }
        expect(await session.query("select add($1) as id", [++lastId]))
          .toMatchObject({ rows: [{ id: lastId }], servedBy: "writer" });
      });
    });

    test("reuses the position check if the endpoint declares pooler: session", async () => {
      await using db = over(connect(poolers.get("session")?.url() ?? ""), { pooler: "session" });
      const session = await written(db);
      for (let i = 0; i < 5; i++) await session.query("select 1");
      expect(db.stats().bookmarks.byReplica).toBe(5);
      expect(db.stats().bookmarks.asked).toBeLessThan(3);
    });

    test("succeeds even if it is the first call to hit statement mode's refusal", async () => {
      const pooler = poolers.get("statement") as Pooler;
      const before = refusals(pooler);
      await using db = createHoldfast({
        endpoints: [
          { id: "writer", role: "primary", connector: postgres(cluster.primary.url()) },
          { id: "reader", role: "replica", connector: connect(pooler.url()) },
        ],
        readPreference: "secondary",
        probe: { intervalMs: 0 },
      });
      const session = db.session();
      await session.query("insert into t values ($1)", [++lastId]);
      await session.bookmark();
      await cluster.waitCaughtUp();
      for (let i = 0; i < 3; i++) {
        expect((await session.query(`select 1; select id from t where id = ${lastId}`)).rows)
          .toEqual([{ id: lastId }]);
      }
      expect(refusals(pooler) - before).toBeLessThanOrEqual(1);
    });

    test("at most one transaction check is refused in statement mode", async () => {
      await using pooler = await startPooler(cluster, { mode: "statement" });
      const connector = connect(pooler.url());
      const outcomes = [];
      for (let i = 0; i < 3; i++) {
        const signal = new AbortController().signal;
        const connection = await connector.connect({ timeoutMs: 5_000, signal });
        outcomes.push(await connection.rehearse?.().catch(() => "refused"));
        await connection.close();
      }
      expect(outcomes.slice(1)).toEqual([{ writable: true }, { writable: true }]);
      expect(refusals(pooler)).toBe(1);
    });
  });

  test("bypasses Hyperdrive's cache", async () => {
    await using double = await startDouble(replica.port);
    await using db = over(postgres({ hyperdrive: double.binding(), cached: true }));
    const text = "select max(id) as id from t";
    for (const read of [text, text, `select 1; ${text}`, `select 1; ${text}`]) {
      const session = await written(db);
      expect(await session.query(read))
        .toMatchObject({ rows: [{ id: lastId }], servedBy: "reader" });
    }
  });

  test.each(MODES)("through Drizzle sees its write in %s mode", async (mode) => {
    await using db = over(postgres(poolers.get(mode)?.url() ?? ""));
    await db.discover();
    const pool = new Pool(db);
    const orm = drizzle({ client: pool as never }); // it stands in for pg's
    await orm.execute(sql`insert into t values (${++lastId})`);
    await until(async () => {
      const { rows } = await orm.execute(sql`select id from t where id = ${lastId}`);
      expect(rows).toEqual([{ id: lastId }]);
      return db.stats().bookmarks.byReplica > 0;
    }, { what: "a read on the replica" });
    await pool.end();
  });

  test("sees its write in statement mode if the replica's position query is forbidden", async () => {
    const grant = "execute on function pg_last_wal_replay_lsn()";
    await cluster.primary.query(`revoke ${grant} from public`);
    await using db = over(postgres(poolers.get("statement")?.url() ?? ""));
    await cluster.waitCaughtUp();
    const session = await written(db);
    expect((await session.query("select id from t where id = $1", [lastId])).rows).toHaveLength(1);
  });
});
