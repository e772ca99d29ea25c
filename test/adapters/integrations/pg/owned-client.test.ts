/** Pools and clients that are given a configuration: replicas, sharing, closing, and the address that they report. */

import { execFile } from "node:child_process";
import process from "node:process";
import { promisify } from "node:util";
import knex from "knex";
import original from "pg";
import { QueryTypes, Sequelize } from "sequelize";
import { DataSource } from "typeorm";
import { describe, expect, onTestFinished, test } from "vitest";
import pg, { withHoldfast } from "../../../../adapters/integrations/pg/mod.ts";
import { ORDINARY, until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { FROM_REPLICA, ground, valueOf } from "./ground.ts";

const WHERE = "select pg_is_in_recovery() as replica from notes limit 1";

describe.skipIf(whyNoCluster())("holdfast/pg with a configuration", () => {
  const on = ground("create table notes (id int); insert into notes values (0)");
  const config = () => ({
    connectionString: on.cluster.primary.url(),
    application_name: "owned",
    holdfast: { replicas: on.cluster.replicas.map((node) => node.url()), ...FROM_REPLICA },
  });
  async function connections(): Promise<number> {
    const text = "select from pg_stat_activity where application_name = 'owned'";
    return (await Promise.all(on.cluster.nodes.map((node) => node.query(text)))).flat().length;
  }
  const noneLeft = () => until(async () => await connections() === 0, { what: "no connection" });

  test.each(["URL", "configuration"])(
    "a replica's %s takes from the primary what it leaves out",
    async (form) => {
      const port = on.cluster.replicas[0]?.port;
      const replicas = [
        form === "URL" ? `postgres://127.0.0.1:${port}` : { host: "127.0.0.1", port },
      ];
      const pool = new pg.Pool({
        ...config(),
        holdfast: { replicas, readPreference: "secondary" },
      });
      const { rows }: pg.QueryResult = await pool.query(
        "select pg_is_in_recovery() a, current_user b, current_setting('application_name') c from notes limit 1",
      );
      expect(rows).toEqual([{ a: true, b: ORDINARY, c: "owned" }]);
      expect(pool.holdfast.stats().endpoints).toHaveLength(2);
      await pool.end();
      await expect(pool.holdfast.query("select")).rejects.toMatchObject({ code: "CLOSED" });
      await noneLeft();
    },
  );

  test.each([{ replicas: [undefined] }, { replicas: "one" }, { replica: [] }])(
    "holdfast: %j fails at the first use",
    async (holdfast) => {
      const wrong = { ...config(), holdfast } as pg.PoolConfig;
      await expect(new pg.Client(wrong).connect()).rejects.toMatchObject({ code: "OPTION" });
      await expect(new pg.Pool(wrong).query("select")).rejects.toMatchObject({ code: "OPTION" });
    },
  );

  test("the error for an unknown option names replicas", async () => {
    const wrong = { ...config(), holdfast: { standbys: [] } } as pg.PoolConfig;
    await expect(new pg.Pool(wrong).query("select")).rejects.toThrow("one of replicas,");
  });

  test("equal clients share a holdfast client until the last one ends", async () => {
    const late = new pg.Client(config());
    const clients = Array.from({ length: 20 }, () => new pg.Client(config()));
    for (const client of clients) expect(await valueOf(await client.connect(), WHERE)).toBe(true);
    expect(new Set(clients.map((client) => client.holdfast)).size).toBe(1);
    expect(await connections()).toBeLessThan(8);
    for (const client of clients) {
      await client.query("select");
      await client.holdfast?.withSession(() => client.end());
    }
    await noneLeft();
    expect(await valueOf(await late.connect(), WHERE)).toBe(true);
    await late.end();
  });

  test("Sequelize, Knex, TypeORM and pg-pool read from the replica, and close all connections", async () => {
    const { connectionString: url, application_name, holdfast } = config();
    const sequelize = new Sequelize(url, {
      dialectModule: withHoldfast(holdfast),
      dialectOptions: { application_name },
      logging: false,
    });
    const builder = knex({ client: "pg", connection: config() });
    builder.client.driver = pg;
    const source = await new DataSource({
      type: "postgres",
      url,
      driver: pg,
      extra: { application_name, holdfast },
    }).initialize();
    const pool = new original.Pool({ ...config(), Client: pg.Client });
    for (
      const read of [
        () => sequelize.query(WHERE, { type: QueryTypes.SELECT }),
        async () => (await builder.raw(WHERE)).rows,
        () => source.query(WHERE),
        async () => (await pool.query(WHERE)).rows,
      ]
    ) await expect.poll(read, { timeout: 20_000 }).toEqual([{ replica: true }]);
    await Promise.all([sequelize.close(), builder.destroy(), source.destroy(), pool.end()]);
    await noneLeft();
  });

  test("a read sees the writes of another pool, and of a client that has ended", async () => {
    const [replica] = on.cluster.replicas;
    await replica?.query("select pg_wal_replay_pause()");
    onTestFinished(async () => void await replica?.query("select pg_wal_replay_resume()"));
    const pools = [new pg.Pool(config()), new pg.Pool(config())];
    await pools[0]?.query(WHERE);
    const client = await new pg.Client(config()).connect();
    await client.query("insert into notes values (1)");
    await client.end();
    for (const pool of pools) {
      for (let i = 0; i < 5; i++) expect(await valueOf(pool, "select max(id) from notes")).toBe(1);
      await pool.end();
    }
  });

  test("a session of pool.holdfast applies to every client, or that client is refused", async () => {
    const pool = new pg.Pool({ ...config(), maxUses: 1 });
    const tenant = () =>
      pool.holdfast.withSession(() => valueOf(pool, "select current_setting('app.tenant')"), {
        settings: { "app.tenant": "a" },
      });
    expect(await tenant()).toBe("a");
    pool.options.options = "-c search_path=other";
    await expect(tenant()).rejects.toMatchObject({ code: "USAGE" });
    await pool.end();
  });

  test("a tenant of a closed client.holdfast is refused in later clients, unless it is left or given again", async () => {
    const TENANT = "select current_setting('app.tenant', true)";
    const settings = { "app.tenant": "a" };
    const first = await new pg.Client(config()).connect() as pg.Client;
    const closed = first.holdfast!;
    await first.end();
    const later = await new pg.Client(config()).connect() as pg.Client;
    onTestFinished(() => later.end());
    const read = () => valueOf(later, TENANT);
    await expect(closed.withSession(read, { settings })).rejects.toMatchObject({ code: "CLOSED" });
    expect(await closed.withSession(read)).toBeNull();
    await closed.withSession(async () => {
      expect(await closed.withSession(read, { withoutTenant: true })).toBeNull();
      expect(await later.holdfast?.withSession(read, { settings })).toBe("a");
    }, { settings });
  });

  test("pools and clients report the primary's address", async () => {
    const address = {
      host: "127.0.0.1",
      port: on.cluster.primary.port,
      database: "postgres",
      user: ORDINARY,
    };
    const db = on.holdfast();
    for (const pool of [new pg.Pool(db), new pg.Pool(config()), new (withHoldfast(db).Pool)()]) {
      expect(pool.options).toMatchObject(address);
      const client: pg.Client = await pool.connect();
      expect(client).toBeInstanceOf(pg.Client);
      expect(client).toMatchObject({ ...address, connectionParameters: address });
      (client as pg.PoolClient).release();
      await pool.end();
    }
    expect(new pg.Client(db)).toMatchObject({ ...address, connectionParameters: address });
  });

  test("the process exits after end(), unref(), the idle timeout, and with allowExitOnIdle", async ({ signal }) => {
    const script = `import pg from "${
      new URL("../../../../adapters/integrations/pg/mod.ts", import.meta.url).href
    }";
      const config = { ...${JSON.stringify(config())}, idleTimeoutMillis: 0 };
      const ended = new pg.Pool(config);
      const client = await new pg.Client(config).connect();
      const all = [ended, client, new pg.Pool({ ...config, idleTimeoutMillis: 50 }), new pg.Pool({ ...config, allowExitOnIdle: true })];
      for (const one of all) await one.query("select pg_backend_pid()");
      client.unref();
      await ended.end();
      console.log("done");`;
    const args = ["--input-type=module", "-e", script];
    expect((await promisify(execFile)(process.execPath, args, { signal })).stdout).toBe("done\n");
  });
});
