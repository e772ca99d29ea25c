/** The first clients of a pool log in at once, as with `pg`. */

import { describe, expect, onTestFinished, test, vi } from "vitest";
import { Pool, type PoolConfig } from "../../../../adapters/integrations/pg/mod.ts";
import { OpenedConnections } from "../../../../adapters/integrations/pg/config/opened-connections.ts";
import type { Connection } from "../../../../src/ports/connector.ts";
import { failure } from "../../../support/stage/mod.ts";
import { mayBlockLogins } from "../../../../adapters/shared/postgres/connecting/supavisor.ts";
import {
  ORDINARY,
  remoteUrl,
  startProxy,
  type TcpProxy,
  until,
  whyNoCluster,
} from "../../../support/cluster/mod.ts";
import { TestServer } from "../compat/postgres-server.ts";
import { memoryStore } from "../../../../adapters/stores/memory/mod.ts";

describe.skipIf(whyNoCluster())("the first logins of a pool", () => {
  const server = new TestServer(0);

  async function start(config: PoolConfig = {}): Promise<{ pool: Pool; proxy: TcpProxy }> {
    const proxy = await startProxy(server.cluster.primary.port);
    onTestFinished(() => proxy.close());
    const pool = new Pool({ connectionString: proxy.via(server.url), ...config });
    onTestFinished(() => pool.ended ? undefined : pool.end());
    return { pool, proxy };
  }

  function burst(pool: Pool, length: number): Promise<PromiseSettledResult<unknown>[]> {
    return Promise.allSettled(
      Array.from({ length }, (_, n) => pool.query("select $1::int, nextval('numbers')", [n])),
    );
  }

  const failed = (all: PromiseSettledResult<unknown>[]) =>
    all.flatMap((one) => one.status === "rejected" ? [one.reason.code] : []);

  test("begin before any has been answered, and are no more than max", async () => {
    const { pool, proxy } = await start({ max: 6 });
    await proxy.behave({ kind: "blackHole" });
    const all = burst(pool, 20);
    await until(() => proxy.accepted >= 6, { what: "six logins" });
    await proxy.behave({ kind: "pass" });
    expect(failed(await all)).toEqual([]);
    expect(pool.holdfast.stats().endpoints[0]?.pool.created).toBeLessThanOrEqual(6);
    await pool.end();
    await until(() => proxy.open === 0, { what: "the end of all connections" });
  });

  describe("while the server is down", () => {
    const PATIENT = { holdfast: { buffer: { windowMs: 300_000 } } };

    test("fail at once on loopback, as with pg", async () => {
      const { pool, proxy } = await start();
      await proxy.behave({ kind: "refuse" });
      expect(failed(await burst(pool, 2))).toEqual(["ECONNREFUSED", "ECONNREFUSED"]);
    });

    test("are repeated for another machine, without an option", async () => {
      const { proxy } = await start();
      const pool = new Pool({ connectionString: remoteUrl(proxy.via(server.url)), max: 5 });
      onTestFinished(() => pool.end());
      await proxy.behave({ kind: "acceptThenClose" });
      const all = burst(pool, 20);
      await until(() => proxy.accepted > 5, { what: "a repeated login" });
      await proxy.behave({ kind: "pass" });
      expect(failed(await all)).toEqual([]);
      expect(pool.holdfast.stats().endpoints[0]).toMatchObject({
        health: "alive",
        circuit: "closed",
      });
    });

    test("end before query_timeout", async () => {
      const { proxy } = await start();
      const pool = new Pool({
        connectionString: remoteUrl(proxy.via(server.url)),
        query_timeout: 900,
      });
      onTestFinished(() => pool.end());
      await proxy.behave({ kind: "acceptThenClose" });
      expect(failed(await burst(pool, 1))).toHaveLength(1);
      expect(proxy.accepted).toBe(1);
    });

    test("are not repeated in an outage that the store knows as long", async () => {
      const { proxy } = await start();
      let skippedMs = 0;
      const store = memoryStore({ clock: { now: () => Date.now() + skippedMs } });
      const connectionString = remoteUrl(proxy.via(server.url));
      await proxy.behave({ kind: "acceptThenClose" });
      for (; skippedMs < 100_000; skippedMs += 20_000) {
        const earlier = new Pool({
          connectionString,
          holdfast: { store, buffer: { windowMs: 1_100 } },
        });
        await burst(earlier, 1).finally(() => earlier.end());
      }
      const [before, pool] = [proxy.accepted, new Pool({ connectionString, holdfast: { store } })];
      onTestFinished(() => pool.end());
      expect(failed(await burst(pool, 1))).toHaveLength(1);
      expect(proxy.accepted - before).toBe(1);
    });

    test("are repeated with a buffer option", async () => {
      const { pool, proxy } = await start({ ...PATIENT, max: 5 });
      await proxy.behave({ kind: "acceptThenClose" });
      const all = burst(pool, 20);
      await until(() => proxy.accepted > 5, { what: "a repeated login" });
      await proxy.behave({ kind: "pass" });
      expect(failed(await all)).toEqual([]);
    });

    test("end with pg's error when the wait has run out", async () => {
      const { pool, proxy } = await start({ holdfast: { buffer: { windowMs: 1_500 } } });
      await proxy.behave({ kind: "refuse" });
      expect(failed(await burst(pool, 1))).toEqual(["ECONNREFUSED"]);
    });

    test("end at connectionTimeoutMillis", async () => {
      const { pool, proxy } = await start({ ...PATIENT, connectionTimeoutMillis: 200 });
      await proxy.behave({ kind: "refuse" });
      await expect(pool.query("select")).rejects.toThrow(/timeout/);
    });
  });

  test("are not repeated after a wrong password, even with a buffer option", async () => {
    const url = new URL(server.url);
    url.password = "wrong";
    const { pool } = await start({
      connectionString: url.href,
      holdfast: { buffer: { windowMs: 300_000 } },
    });
    expect(failed(await burst(pool, 1))).toEqual(["28P01"]);
  });

  test("wait at a server that is full, without an option", async () => {
    const limit = (count: number) =>
      server.cluster.primary.query(`alter role ${ORDINARY} connection limit ${count}`);
    onTestFinished(async () => void await limit(-1));
    await limit(0);
    const { pool, proxy } = await start({ max: 1 });
    const all = burst(pool, 5);
    await until(() => proxy.accepted > 1, { what: "a repeated login" });
    await limit(-1);
    expect(failed(await all)).toEqual([]);
  });

  test("send the role query once", async () => {
    await server.cluster.primary.query("alter database postgres set log_statement = 'all'");
    const logged = () => server.cluster.primary.tail(1_000_000).split("from ts_stat(").length;
    const before = logged(), { pool } = await start();
    await burst(pool, 10);
    // The first health check may follow.
    expect(logged() - before).toBeOneOf([1, 2]);
  });

  test("fail no query if the server has room for only some", async () => {
    const { primary, user } = server.cluster;
    await primary.query(`alter role ${user} connection limit 2`);
    onTestFinished(async () => void await primary.query(`alter role ${user} connection limit -1`));
    for (let run = 0; run < 10; run++) {
      const { pool } = await start();
      expect(failed(await burst(pool, 10))).toEqual([]);
      await pool.end();
      await until(
        async () =>
          (await primary.query(`select from pg_stat_activity where usename = '${user}'`)).length ===
            0,
        { what: "the end of its sessions" },
      );
    }
  });

  test("let their clients go on beside one that a full pooler does not answer", async () => {
    const connection = { usable: true, close: () => Promise.resolve() } as Connection;
    const opened = new OpenedConnections();
    let answerLate: (connection: Connection) => void = () => {};
    await Promise.all([
      opened.open(() => new Promise((resolve) => answerLate = resolve), 10),
      opened.open(() => Promise.resolve(connection), 10),
    ]);
    const [first, second, third] = [opened.take(), opened.take(), opened.take()];
    const late = { ...connection };
    answerLate(late);
    expect([first === connection, await second === late, third]).toEqual([true, true, undefined]);
  });

  test("are followed by a single one if they have all refused each other", async () => {
    const report = { severity: "FATAL", routine: "InitializeSessionUserId" };
    const full = failure({ origin: "server", phase: "connecting", code: "53300", report });
    const opened = new OpenedConnections(),
      logIn = vi.fn<() => Promise<never>>(() => Promise.reject(full));
    const all = await Promise.allSettled([1, 2, 3].map(() => opened.open(logIn, 10)));
    expect([failed(all), logIn.mock.calls.length]).toEqual([["53300", "53300", "53300"], 4]);
  });

  test("are one for all clients after a failure", async () => {
    const { pool, proxy } = await start();
    await proxy.behave({ kind: "acceptThenClose" });
    expect(failed(await burst(pool, 10))).toHaveLength(10);
    const before = proxy.accepted;
    expect(failed(await burst(pool, 10))).toHaveLength(10);
    expect(proxy.accepted - before).toBe(1);
  });

  test("are one if the application has limited the connects", async () => {
    const { pool, proxy } = await start({ holdfast: { pool: { maxConnecting: 1 } } });
    await proxy.behave({ kind: "acceptThenClose" });
    await burst(pool, 10);
    expect(proxy.accepted).toBe(1);
  });
});

test("Supabase's pooler is known to block an address after wrong passwords", () => {
  const hosts = ["aws-0-eu-west-1.pooler.supabase.com", "db.abc.supabase.co", "127.0.0.1"];
  expect(hosts.map(mayBlockLogins)).toEqual([true, false, false]);
});
