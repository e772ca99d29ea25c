/** Vercel with the real `@vercel/functions`, and a frozen process of Lambda, over a real primary and replica. */

import { attachDatabasePool, waitUntil } from "@vercel/functions";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import {
  type Holdfast,
  type HoldfastEvent,
  type HoldfastOptions,
  sessionPerRequest,
} from "../../../mod.ts";
import { type Cluster, startCluster, startProxy, until } from "../../support/cluster/mod.ts";
import { sessionsOn, VercelInstance } from "../../support/vercel-instance.ts";

const INSERT = "insert into visits default values";
const IDLE_MS = 200;

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({ replicas: 1 });
  await cluster.primary.query("create table visits (at timestamptz default now())");
  await cluster.waitCaughtUp();
});
afterEach(() => void vi.unstubAllEnvs());
afterAll(() => cluster?.stop());

describe("on Vercel", () => {
  const client = (options: Partial<HoldfastOptions>): Holdfast =>
    connect(cluster.nodes.map((node) => node.url()), {
      readPreference: "secondaryPreferred",
      ...options,
    });

  type Run = (text: string) => Promise<unknown>;
  const WAYS: Record<string, (db: Holdfast) => Run> = {
    "attachDatabasePool(db)": (db) => {
      attachDatabasePool(db);
      return (text) => db.query(text);
    },
    "session({ waitUntil })": (db) => (text) => db.session({ waitUntil }).query(text),
    "withSession(work, { waitUntil })": (db) => (text) =>
      db.withSession(() => db.query(text), { waitUntil }),
    "sessionPerRequest(db, handler, { waitUntil })": (db) =>
      sessionPerRequest(db, (text: string) => db.query(text), { waitUntil }),
    "one session({ waitUntil }) for all requests": (db) => {
      const session = db.session({ waitUntil });
      return (text) => session.query(text);
    },
    "attachDatabasePool(new Pool(db))": (db) => {
      const pool = new Pool(db, { idleTimeoutMillis: IDLE_MS });
      attachDatabasePool(pool);
      return (text) => pool.query(text);
    },
    "attachDatabasePool(db) under a Pool": (db) => {
      attachDatabasePool(db);
      const pool = new Pool(db);
      return (text) => pool.query(text);
    },
  };

  test.each(Object.entries(WAYS))(
    "%s leaves no connection open when the instance is suspended",
    async (_, way) => {
      using instance = new VercelInstance();
      const events: HoldfastEvent[] = [];
      await using db = client({
        pool: { min: 2, idleTimeoutMs: IDLE_MS },
        observer: (event) => events.push(event),
      });
      const run = way(db);
      for (let suspensions = 0; suspensions < 2; suspensions++) {
        const texts = [INSERT, "select count(*) from visits", "select pg_sleep(0.05)"];
        await Promise.all(texts.map((text) => instance.serve(() => run(text))));
        await instance.suspended();
        expect(await sessionsOn(cluster)).toEqual([0, 0]);
      }
      const opened = events.flatMap((event) => event.type === "connection" ? [event.endpoint] : []);
      expect(new Set(opened)).toEqual(new Set(["db1", "db2"]));
      expect(events.filter(({ type }) => ["health", "circuit", "alert"].includes(type))).toEqual(
        [],
      );
    },
  );

  test("a Pool connection that is pinned by SET is closed before the suspension", async () => {
    using instance = new VercelInstance();
    await using db = client({});
    const pool = new Pool(db, { min: 1, idleTimeoutMillis: IDLE_MS });
    attachDatabasePool(pool);
    await instance.serve(() => pool.query("set search_path = public"));
    await instance.suspended();
    expect(await sessionsOn(cluster)).toEqual([0, 0]);
    expect((await instance.serve(() => pool.query(INSERT))).rowCount).toBe(1);
  });

  test("requests in a row share a connection", async () => {
    using instance = new VercelInstance();
    await using db = connect(cluster.primary.url(), { pool: { max: 1 } });
    attachDatabasePool(db);
    const processIds = new Set<unknown>();
    for (let n = 0; n < 10; n++) {
      const { rows } = await instance.serve(() => db.query("select pg_backend_pid() as pid"));
      processIds.add(rows[0]?.["pid"]);
    }
    expect(processIds.size).toBe(1);
  });

  test("a request near its deadline does not wait for the idle timeout", async () => {
    using instance = new VercelInstance();
    await using db = client({});
    const pool = new Pool(db, { idleTimeoutMillis: 3_600_000 });
    attachDatabasePool(pool);
    await instance.serve(() => pool.query(INSERT), 2_500);
    await instance.suspended();
    expect(await sessionsOn(cluster)).toEqual([0, 0]);
  });

  test("without attachDatabasePool(), connections stay open at the suspension", async () => {
    using instance = new VercelInstance();
    await using db = client({});
    await instance.serve(() => new Pool(db).query(INSERT));
    await instance.suspended();
    expect((await sessionsOn(cluster))[0]).toBeGreaterThan(0);
  });
});

describe("on Lambda", () => {
  /** Stops this process as Lambda does: no timer fires and no socket is read. */
  const freeze = (): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600);

  const WRITES: Record<string, (db: Holdfast) => () => Promise<unknown>> = {
    "a statement": (db) => () => db.query(INSERT),
    "that of a Pool's new client": (db) => {
      const pool = new Pool(db, { maxUses: 1 });
      return () => pool.query(INSERT);
    },
  };

  test.each(Object.entries(WRITES))(
    "%s is not sent on a connection that died during a freeze",
    async (_, way) => {
      vi.stubEnv("AWS_LAMBDA_FUNCTION_NAME", "orders");
      await cluster.primary.query("truncate visits");
      await using proxy = await startProxy(cluster.primary.port);
      await using db = connect(proxy.via(cluster.primary.url()));
      const write = way(db);
      let isProbed = false;
      db.on("probe", () => isProbed = true);
      await write();
      await until(() => isProbed, { what: "the first health check" });
      await write();
      // The next thing that is sent arrives, and its answer is lost.
      await proxy.behave({ kind: "cut", afterBytes: 0 }, "existing");
      freeze();
      await write();
      expect(await cluster.primary.query("select from visits")).toHaveLength(3);
    },
  );
});
