/**
 * Read your writes behind PgBouncer and a balancer: each transaction reaches the next of two replicas, one of which is
 * paused. And after a failover. The role is an ordinary one.
 */

import { type AddressInfo, connect, createServer, type Server } from "node:net";
import { Kysely, sql } from "kysely";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { HoldfastDialect } from "../../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import {
  type Connector,
  createHoldfast,
  type Holdfast,
  type HoldfastOptions,
  type Row,
  type Session,
} from "../../../mod.ts";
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
import { type Double, startDouble } from "../../adapters/connectors/neon/double.ts";
import { seeded } from "../../support/virtual.ts";

const SELECT = "select current_setting('in_hot_standby') as standby from";
const READ = `${SELECT} t where id = $1`;

function urlOf(port: number): string {
  return `postgres://visitor@127.0.0.1:${port}/postgres`;
}

/** Gives each new connection to the server that has the fewest. */
async function startBalancer(
  ports: readonly number[],
  onRequest = (): void => {},
): Promise<Server> {
  const servers = ports.map((port) => ({ port, open: 0 }));
  const server = createServer({ noDelay: true }, (client) => {
    const chosen = servers.reduce((one, other) => other.open < one.open ? other : one);
    const upstream = connect({ port: chosen.port, host: "127.0.0.1", noDelay: true });
    chosen.open++;
    client.on("close", () => chosen.open--);
    client.on("data", onRequest).pipe(upstream).pipe(client);
    client.on("error", () => upstream.destroy());
    upstream.on("error", () => client.destroy());
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return server;
}

describe.skipIf((whyNoCluster() ?? whyNoPooler()) !== undefined)("a session", () => {
  let cluster: Cluster;
  let b: ClusterNode;
  let c: ClusterNode;
  const balancers: Server[] = [];
  let poolers: Record<"transaction" | "statement", Pooler>;
  let double: Double;
  let lastId = 0;
  const random = seeded(1);

  beforeAll(async () => {
    cluster = await startCluster({ replicas: 2, auth: "trust", user: "visitor" });
    [b, c] = cluster.replicas as [ClusterNode, ClusterNode];
    await cluster.primary.query(`create table t (id int primary key);
      grant all on t to visitor; grant create on schema public to visitor`);
    await cluster.waitCaughtUp();
    await c.query("select pg_wal_replay_pause()");
    const start = async (mode: "transaction" | "statement"): Promise<Pooler> => {
      const balancer = await startBalancer([b.port, c.port]);
      balancers.push(balancer);
      const { port } = balancer.address() as AddressInfo;
      const node = { port, url: () => urlOf(port) } as ClusterNode; // all that a pooler needs of it
      const settings = { server_round_robin: 1 };
      return await startPooler(cluster, { mode, size: 2, node, settings });
    };
    poolers = { transaction: await start("transaction"), statement: await start("statement") };
    double = await startDouble(poolers.transaction.port);
  });
  afterAll(async () => {
    await double?.[Symbol.asyncDispose]();
    for (const pooler of Object.values(poolers ?? {})) await pooler[Symbol.asyncDispose]();
    for (const balancer of balancers) balancer.close();
    await cluster?.stop();
  });

  const over = (
    reader: Connector,
    { writer = postgres(urlOf(cluster.primary.port)), ...options }: Partial<HoldfastOptions> & {
      writer?: Connector;
    } = {},
  ): Holdfast =>
    createHoldfast({
      endpoints: [
        { id: "writer", role: "primary", connector: writer },
        { id: "reader", role: "readOnly", connector: reader },
      ],
      readPreference: "secondaryPreferred",
      ...options,
    });

  /** Reads a fresh write until the reader has served it twice and was late once. Counts the reads that miss it. */
  async function staleReads(
    db: Holdfast,
    read: (session: Session, id: number) => Promise<readonly Row[]>,
    onReplica = 2,
  ) {
    const askPort = async (): Promise<unknown> => {
      const text = "select inet_server_port() as port, pg_sleep(0.005)";
      return (await db.query(text, [], { intent: "read" })).rows[0]?.["port"];
    };
    await until(async () => {
      const ports = await Promise.all([askPort(), askPort()]);
      return ports.includes(b.port) && ports.includes(c.port);
    }, { what: "a session of the pooler on each replica" });
    const id = ++lastId;
    const session = db.session();
    await session.query("insert into t values ($1)", [id]);
    await session.bookmark();
    const before = db.stats().bookmarks;
    let stale = 0;
    let served = 0;
    await until(async () => {
      // Otherwise each read may have the same turn at the pooler.
      if (random() < 0.5) await askPort();
      const rows = await read(session, id);
      if (rows.length !== 1) stale++;
      if (rows[0]?.["standby"] === "on") served++;
      return stale > 0 || (served >= onReplica && db.stats().bookmarks.behind > before.behind);
    }, { what: "reads on both replicas", detail: () => JSON.stringify(db.stats().bookmarks) });
    return stale;
  }

  const WAYS: Record<string, Parameters<typeof staleReads>[1]> = {
    "a read": async (session, id) => (await session.query(READ, [id])).rows,
    "a read whose parameter has to be described": async (session, id) => {
      const text = `${READ} and $2::jsonb is not null /* ${Math.random()} */`;
      return (await session.query(text, [id, { a: 1 }])).rows;
    },
    "a script": async (session, id) =>
      (await session.query(`select 1; ${SELECT} t where id = ${id}`)).rows,
    "a transaction": (session, id) =>
      session.transaction(async (tx) => {
        await tx.query("select 1");
        return (await tx.query(READ, [id])).rows;
      }, { readOnly: true, isolation: "repeatable read" }),
    "a batch": async (session, id) =>
      (await session.batch([{ text: READ, params: [id] }], { readOnly: true }))[0]?.rows ?? [],
    "a reserved connection": (session, id) =>
      session.reserve(async (connection) => {
        const first = await connection.query(READ, [id]);
        const second = await connection.query(READ, [id]);
        return second.rows.length === 0 ? [] : first.rows;
      }, { readOnly: true }),
    "a transaction of Kysely's": (session, id) =>
      new Kysely({ dialect: new HoldfastDialect(session) }).transaction()
        .setAccessMode("read only")
        .execute(async (tx) =>
          (await sql<Row>`${sql.raw(SELECT)} t where id = ${id}`.execute(tx)).rows
        ),
  };

  describe.each([
    ["holdfast/postgres", () => postgres(poolers.transaction.url())],
    ["postgres.js", () => postgresJs(poolers.transaction.url(), { prepare: false })],
    [
      "Neon",
      () => neon(double.options("visitor")),
    ],
  ])("behind a pooler and a balancer, with %s", (_, reader) => {
    test.each(Object.entries(WAYS))("sees its write in %s", async (_way, read) => {
      await using db = over(reader());
      expect(await staleReads(db, read)).toBe(0);
    });

    test("finds its newly created table, and still gets genuine errors", async () => {
      await using db = over(reader());
      const session = db.session();
      const table = `made_${++lastId}`;
      await session.query(`create table ${table} as select 1 as id`);
      expect(await staleReads(db, async (own) => (await own.query(`${SELECT} ${table}`)).rows))
        .toBe(0);
      await session.bookmark();
      await expect(session.query("select 1 / 0")).rejects.toMatchObject({ sqlState: "22012" });
    });
  });

  test.each(["read committed", "repeatable read"] as const)(
    "sees its write over Neon's HTTP, at %s",
    async (isolation) => {
      await using writer = await startDouble(cluster.primary.port);
      await using db = over(neon(double.options("visitor")), {
        writer: neon(writer.options("visitor")),
      });
      expect(
        await staleReads(db, async (session, id) => {
          const [result] = await session.batch([{ text: READ, params: [id] }], {
            readOnly: true,
            isolation,
          });
          return result?.rows ?? [];
          // With one snapshot two requests have to reach the same server, and this pooler takes turns.
        }, isolation === "read committed" ? 2 : 0),
      ).toBe(0);
    },
  );

  test("of holdfast/pg sees its write, also in a simple query", async () => {
    await using db = over(postgres(poolers.transaction.url()));
    const pool = new Pool(db);
    expect(
      await staleReads(db, async () => {
        const id = ++lastId;
        await pool.query("insert into t values ($1)", [id]);
        const { pinned } = db.stats().bookmarks;
        let reads = 0;
        return await until(async () => {
          const { rows } = await pool.query(`${SELECT} t where id = ${id}`);
          return db.stats().bookmarks.pinned < pinned + ++reads && rows;
        }, { what: "a read with a bookmark" });
      }),
    ).toBe(0);
    await pool.end();
  });

  test.each(["a read", "a batch"])(
    "sends the position check and %s in one round trip",
    async (way) => {
      let requests = 0;
      const counter = await startBalancer([poolers.transaction.port], () => requests++);
      balancers.push(counter);
      const reader = postgres(urlOf((counter.address() as AddressInfo).port));
      await using db = over(reader, { probe: { intervalMs: 0 } });
      const counts: number[] = [];
      expect(
        await staleReads(db, async (session, id) => {
          const before = requests;
          const rows = await WAYS[way]?.(session, id) ?? [];
          if (rows[0]?.["standby"] === "on") counts.push(requests - before);
          return rows;
        }),
      ).toBe(0);
      expect(counts.at(-1)).toBe(1);
    },
  );

  test("stops sending reads to a single replica that keeps lagging", async () => {
    const node = { port: c.port, url: () => urlOf(c.port) } as ClusterNode; // all that a pooler needs of it
    await using pooler = await startPooler(cluster, { mode: "transaction", node });
    await using db = over(postgres(pooler.url()));
    await db.discover();
    const session = db.session();
    await session.query("create table late as select 1 as id");
    await session.bookmark();
    await until(async () => {
      await session.query("select id from late");
      return db.stats().bookmarks.behind >= 3;
    }, { what: "three questions" });
    expect(c.tail(10_000)).not.toContain('relation "late" does not exist');
  });

  test("sees its write in statement mode too, where no transaction may stay open", async () => {
    // The first full health check begins a transaction.
    await using db = over(postgres(poolers.statement.url()), { probe: { intervalMs: 0 } });
    for (const read of Object.values(WAYS).slice(0, 2)) expect(await staleReads(db, read)).toBe(0);
    expect(poolers.statement.log()).not.toContain("transaction blocks not allowed");
  });

  test("reads from a replica right after a failover, and detects lost writes", async () => {
    await using db = createHoldfast({
      endpoints: cluster.nodes.map((node) => ({
        id: node.name,
        connector: postgres(urlOf(node.port)),
      })),
      readPreference: "secondaryPreferred",
    });
    await until(async () => {
      await db.discover();
      return db.stats().endpoints.some(({ role }) => role === "primary");
    }, { what: "the primary" });
    const [kept, lost, later] = [db.session(), db.session(), db.session()];
    const write = async (session: Session): Promise<number> => {
      await session.query("insert into t values ($1)", [++lastId]);
      await session.bookmark();
      return lastId;
    };
    await c.query("select pg_wal_replay_resume()");
    await write(kept);
    await cluster.primary.query("insert into t values (0)");
    await cluster.waitCaughtUp();
    for (const node of [b, c]) {
      await node.query("alter system set primary_conninfo = ''");
      await node.query("select pg_reload_conf()");
    }
    await cluster.mostAdvanced();
    await write(lost);
    await cluster.primary.kill();
    await cluster.waitCaughtUp(await promoted());
    await until(async () => {
      await db.discover();
      return db.stats().endpoints.some(({ id, role }) => id === b.name && role === "primary");
    }, { what: "the new primary" });

    await until(async () => {
      const id = await write(later);
      await cluster.waitCaughtUp(b);
      const { rows, servedBy } = await later.query(READ, [id]);
      return rows.length === 1 && servedBy === c.name;
    }, { what: "a read on the other replica" });
    expect(await c.query("select timeline_id from pg_control_checkpoint()")).toEqual([{
      timeline_id: 1,
    }]);
    expect([await kept.checkWrites(), await lost.checkWrites()]).toEqual(["kept", "lost"]);
    for (const node of [b, c]) expect(node.tail(10_000)).not.toContain("as arrived");
  });

  async function promoted(): Promise<ClusterNode> {
    await b.promote();
    await cluster.follow(c, b);
    return b;
  }
});
