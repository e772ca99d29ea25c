/** What a new client sees of changes to its role and database while older connections are open, beside `pg`. */

import original from "pg";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import ours from "../../../../adapters/integrations/pg/mod.ts";
import type { Holdfast } from "../../../../mod.ts";
import { askOverAny } from "../../../../src/health/probes/ask-over-any-connection.ts";
import { probe } from "../../../../src/health/probes/probe.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { FROM_REPLICA, valueOf } from "./ground.ts";

const SETTING = "select current_setting('app.mode', true)";

describe.skipIf(whyNoCluster())("a new client", () => {
  let cluster: Cluster;
  beforeAll(async () =>
    void (cluster = await startCluster({ replicas: 1, auth: "scram-sha-256" }))
  );
  afterAll(() => cluster?.stop());
  let count = 0;

  /** Creates an ordinary role and its database. In `admin`, `%` stands for their name. */
  async function account() {
    const name = `account${++count}`;
    const { primary } = cluster;
    const admin = (text: string) => primary.query(text.replaceAll("%", name));
    await admin("create role % login password 'first'");
    await admin("create database % owner %");
    const config = {
      host: "127.0.0.1",
      port: primary.port,
      user: name,
      database: name,
      password: "first",
    };
    return { admin, config };
  }

  async function connected(client: original.Client): Promise<original.Client> {
    await client.connect();
    onTestFinished(() => client.end());
    return client;
  }

  describe.each([["pg", original], ["holdfast/pg", ours as unknown as typeof original]])(
    "of %s",
    (_, pg) => {
      test.each(["role %", "database %", "role % in database %"])(
        "sees alter %s",
        async (target) => {
          const { admin, config } = await account();
          const older = await connected(new pg.Client(config));
          const pool = new pg.Pool({ ...config, maxUses: 1 });
          onTestFinished(() => pool.end());
          for (const value of [null, "a", "b", null]) {
            await admin(`alter ${target} ${value ? `set app.mode = ${value}` : "reset all"}`);
            const client = await connected(new pg.Client(config));
            await older.query("select");
            for (const one of [client, client, pool]) {
              expect(await valueOf(one, SETTING)).toBe(value);
            }
            await client.end();
          }
        },
      );

      test("sees what a destroyed client of its pool has altered", async () => {
        const pool = new pg.Pool((await account()).config);
        onTestFinished(() => pool.end());
        for (const size of ["5MB", "6MB", "7MB"]) {
          const client = await pool.connect();
          await client.query("listen changes");
          await client.query(`alter role current_user set work_mem = '${size}'`);
          client.release(true);
          expect(await valueOf(pool, "select current_setting('work_mem')")).toBe(size);
        }
      });

      test.each([
        ["alter role % password 'second'", "28P01", "alter role % password 'first'"],
        ["alter role % password null", "28P01", "alter role % password 'first'"],
        ["alter role % nologin", "28000", "alter role % login"],
        [
          "revoke connect on database % from public, %",
          "42501",
          "grant connect on database % to %",
        ],
        [
          "alter database % allow_connections false",
          "55000",
          "alter database % allow_connections true",
        ],
      ])("is refused after %s, and an older one works on", async (change, code, undo) => {
        const { admin, config } = await account();
        const older = await connected(new pg.Client(config));
        await older.query("select");
        await admin(change);
        for (let i = 0; i < 3; i++) {
          await expect(new pg.Client(config).connect()).rejects.toMatchObject({ code });
        }
        await expect(new pg.Pool(config).query("select")).rejects.toMatchObject({ code });
        expect(await valueOf(older, "select 1")).toBe(1);
        await admin(undo);
        expect(await valueOf(await connected(new pg.Client(config)), "select 1")).toBe(1);
      });

      test("leaves no connection that would block drop database after end()", async () => {
        const { admin, config } = await account();
        const all = [
          new pg.Pool(config),
          await connected(new pg.Client(config)),
          await connected(new pg.Client(config)),
        ];
        await Promise.all([...all, all[0]].map(async (one) => await one?.query("select")));
        await Promise.all(all.map((one) => one.end()));
        await admin("drop database %");
        await expect(new pg.Client(config).connect()).rejects.toMatchObject({ code: "3D000" });
      });
    },
  );

  test("sees the new defaults on a replica, and replaces no connection without a change", async () => {
    const { admin, config } = await account();
    const replicas = cluster.replicas.map(({ port }) => ({ host: config.host, port }));
    const read = async (value: string | null) => {
      await cluster.waitCaughtUp();
      const client = new ours.Client({
        ...config,
        holdfast: { replicas, readPreference: "secondary" },
      });
      expect(await valueOf(await connected(client), `${SETTING} where pg_is_in_recovery()`)).toBe(
        value,
      );
      return client.holdfast?.stats().endpoints.map(({ pool }) => pool.generation);
    };
    expect(await read(null)).toEqual(await read(null));
    await admin("alter role % set app.mode = a");
    expect(await read("a")).toEqual(await read("a"));
  });

  test("connects if the role may not read its defaults", async () => {
    const { config } = await account();
    const { database } = config;
    await cluster.primary.query("revoke select on pg_db_role_setting from public", [], {
      database,
    });
    for (let i = 0; i < 3; i++) {
      expect(await valueOf(await connected(new ours.Client(config)), "select 1")).toBe(1);
    }
    // Once for the defaults, and once for the health check.
    expect(cluster.primary.tail(500).match(/permission denied for table pg_db_role/g)).toHaveLength(
      2,
    );
  });

  test("reads from a replica while the primary does not answer its login", async () => {
    const replicas = cluster.replicas.map((node) => node.url());
    const config = {
      connectionString: cluster.primary.url(),
      holdfast: { replicas, ...FROM_REPLICA },
    };
    const read = async () => valueOf(await connected(new ours.Client(config)), "select 1");
    await read();
    cluster.primary.freeze();
    expect(await read().finally(() => cluster.primary.thaw())).toBe(1);
  });

  test("closes the connection of an ended client before its login, which may need that place", async () => {
    const { config } = await account();
    const older = await connected(new ours.Client(config));
    await older.query("begin");
    const processIds = new Set();
    for (let i = 0; i < 4; i++) {
      const client = await connected(new ours.Client(config));
      processIds.add(await valueOf(client, "select pg_backend_pid()"));
      await client.end();
    }
    expect(processIds.size).toBe(4);
  });

  test("with a connection limit of 1, a health check tries one login", async () => {
    const { admin, config } = await account();
    await admin("alter role % connection limit 1");
    let logins = 0;
    const password = (): string => {
      logins++;
      return config.password;
    };
    const client = new ours.Client({ ...config, password, holdfast: { probe: { intervalMs: 0 } } });
    await connected(client);
    await client.query("begin");
    logins = 0;
    const state = (client.holdfast as Holdfast)["~sessionOfTools"]["~parts"].client;
    for (const endpoint of state.endpoints.values()) {
      expect(await probe(state.scope, endpoint)).toMatchObject({ alive: true });
      // The check of a long statement asks for its connection next.
      await expect(askOverAny(state.scope, endpoint, (one) => one.inspect(), () => true)).rejects
        .toThrow("No connection is free");
    }
    expect(logins).toBe(1);
  });
});
