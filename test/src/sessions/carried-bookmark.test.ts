/** A new client and a visitor's cookie: a read needs only a server that has the visitor's write. */

import { Hono } from "hono";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { holdfastMiddleware } from "../../../adapters/apps/http/middleware.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { connect, postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { memoryStore } from "../../../adapters/stores/memory/mod.ts";
import { createHoldfast, type Holdfast, sessionPerRequest } from "../../../mod.ts";
import {
  type Cluster,
  type ClusterNode,
  startCluster,
  until,
  whyNoCluster,
} from "../../support/cluster/mod.ts";
import { startProxy } from "../../support/cluster/proxy.ts";

const [INSERT, SELECT] = ["insert into t default values", "select from t"];
const OPTIONS = {
  readPreference: "secondaryPreferred",
  probe: { intervalMs: 0 },
  pool: { min: 0 },
} as const;

type Work = (db: Holdfast) => Promise<unknown>;
const read: Work = async (db) => (await db.query(SELECT)).servedBy;

async function visit(db: Holdfast, cookie: string, work: Work) {
  const handler = sessionPerRequest(db, async () => Response.json(await work(db) ?? null), {
    bookmark: "cookie",
  }) as (request: Request) => Promise<Response>;
  const response = await handler(new Request("https://shop.example/", { headers: { cookie } }));
  return {
    result: await response.json() as unknown,
    cookie: response.headers.get("set-cookie")?.split(";")[0] ?? "",
  };
}

/** The cookie of a write. A later commit flushes the WAL up to its bookmark. */
async function cookieOf(primary: ClusterNode): Promise<string> {
  await using db = connect(primary.url());
  const { cookie } = await visit(db, "", () => db.query(INSERT));
  await primary.query(INSERT);
  return cookie;
}

describe.skipIf(whyNoCluster())("a request with a bookmark", { timeout: 60_000 }, () => {
  let cluster: Cluster;
  let replica: ClusterNode;
  let cookie: string;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    [replica] = cluster.replicas as [ClusterNode];
    await cluster.primary.query("create table t ()");
    cookie = await cookieOf(cluster.primary);
    await cluster.waitCaughtUp();
  });
  afterAll(() => cluster?.stop());

  test.each(Object.entries<Work>({
    "no query": async () => {},
    "a query": read,
    "a read-only transaction": (db) => db.transaction((tx) => tx.query(SELECT), { readOnly: true }),
    "a read-only batch": (db) => db.batch([{ text: SELECT }], { readOnly: true }),
    "a stream": async (db) => {
      for await (const row of db.stream(SELECT)) expect(row).toEqual({});
    },
    "a reserved connection": (db) => db.reserve((one) => one.query(SELECT), { readOnly: true }),
  }))("and %s sends the primary nothing", async (_, work) => {
    await using proxy = await startProxy(cluster.primary.port);
    await using db = connect([proxy.via(cluster.primary.url()), replica.url()], OPTIONS);
    await visit(db, cookie, work);
    expect(proxy.accepted).toBe(0);
  });

  test("in Hono's middleware sends the primary nothing", async () => {
    await using proxy = await startProxy(cluster.primary.port);
    await using db = connect([proxy.via(cluster.primary.url()), replica.url()], OPTIONS);
    const app = new Hono().use(holdfastMiddleware(db, { bookmark: "cookie" })).get(
      "/",
      async (c) => c.text(String(await read(db))),
    );
    expect(await (await app.request("/", { headers: { cookie } })).text()).toBe("db2");
    expect(proxy.accepted).toBe(0);
  });

  describe.each(["refuse", "blackHole"] as const)("while the primary is down (%s)", (kind) => {
    test.each(["secondary", "secondaryPreferred", "primaryPreferred", "nearest"] as const)(
      "reads with %s, whether or not the roles are declared",
      async (readPreference) => {
        await using proxy = await startProxy(cluster.primary.port);
        await proxy.behave({ kind });
        const urls = [proxy.via(cluster.primary.url()), replica.url()];
        const endpoints = urls.map((url, at) => ({ id: `db${at + 1}`, connector: postgres(url) }));
        await using listed = connect(urls, { readPreference });
        await using undeclared = createHoldfast({ endpoints, readPreference });
        for (const db of [listed, undeclared]) {
          expect((await visit(db, cookie, read)).result).toBe("db2");
        }
      },
    );

    test("reads through holdfast/pg", async () => {
      await using proxy = await startProxy(cluster.primary.port);
      await proxy.behave({ kind });
      await using db = connect([proxy.via(cluster.primary.url()), replica.url()], OPTIONS);
      const pool = new Pool(db);
      const { result } = await visit(db, cookie, async () => (await pool.query(SELECT)).rowCount);
      expect(result).toBe(2);
      await pool.end();
    });
  });

  test("of another database goes on without it", async () => {
    const foreign = cookie.replace(/hf1\.\w+/, "hf1.zz");
    await using reader = connect([cluster.primary.url(), replica.url()], OPTIONS);
    expect((await visit(reader, foreign, read)).result).toBe("db2");
    await using writer = connect([cluster.primary.url(), replica.url()], OPTIONS);
    const written = await visit(writer, foreign, () => writer.query(INSERT));
    expect(written.cookie.split(".")[1]).toBe(cookie.split(".")[1]);
  });

  test.each(["zz.1.0", "$1.0.0", "$1.9.0"])(
    "that is forged (%s) marks no replica as late",
    async (forged) => {
      await using db = connect([cluster.primary.url(), replica.url()], OPTIONS);
      await visit(db, cookie.replace(/(?<=hf1\.)(\w+).*/, forged), read).catch(() => {});
      expect(db.stats().bookmarks.behind).toBe(0);
      expect((await visit(db, cookie, read)).result).toBe("db2");
    },
  );

  test("that the replica lacks reads from the primary, or without one waits for the replica", async () => {
    await replica.query("select pg_wal_replay_pause()");
    const paused = "select where pg_get_wal_replay_pause_state() = 'paused'";
    await until(async () => (await replica.query(paused)).length > 0, { what: "the pause" });
    const newer = await cookieOf(cluster.primary);
    await using proxy = await startProxy(cluster.primary.port);
    const urls = [proxy.via(cluster.primary.url()), replica.url()];
    await using first = connect(urls, OPTIONS);
    expect((await visit(first, newer, read)).result).toBe("db1");
    await using db = connect(urls, OPTIONS);
    await db.discover();
    await proxy.behave({ kind: "refuse" });
    const waiting = visit(db, newer, read);
    await until(() => db.stats().buffer.waiting > 0, { what: "the wait" });
    await replica.query("select pg_wal_replay_resume()");
    expect((await waiting).result).toBe("db2");
  });

  test("from before a failover needs no primary if the store knows the new timeline", async () => {
    await using own = await startCluster({ replicas: 2, grants: ["pg_read_all_stats"] });
    const [a, b, c] = own.nodes as [ClusterNode, ClusterNode, ClusterNode];
    await a.query("create table t ()");
    const old = await cookieOf(a);
    await own.waitCaughtUp();
    await a.kill();
    await b.promote();
    await own.follow(c, b);
    await using proxy = await startProxy(b.port);
    const store = memoryStore();
    const create = () => connect([proxy.via(b.url()), c.url()], { ...OPTIONS, store });
    const earlier = create();
    await earlier.discover();
    await until(async () => {
      await earlier.tick();
      return (await store.sync({ v: 1, reporter: "t", seq: 1, sinceMs: 0, endpoints: [] }))
        .endpoints.some(({ role }) => role?.generation === 2);
    }, { what: "its report" });
    await earlier.close();
    const before = proxy.accepted;
    await using db = create();
    expect((await visit(db, old, read)).result).toBe("db2");
    expect(proxy.accepted).toBe(before);
  });
});
