/** No new login works on a real server, and the open connections do. More callers come than there are connections. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres, type PostgresOptions } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast } from "../../../mod.ts";
import {
  type Cluster,
  startCluster,
  startProxy,
  until,
  whyNoCluster,
} from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const CALLERS = 12;
const CALLS_EACH = 15;

describe.skipIf(missing)(`while new logins fail ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, auth: "scram-sha-256" });
    await cluster.primary.query("create role app login password 'old'");
  });
  afterAll(() => cluster?.stop());

  /** With four connections open. */
  async function open(options: Partial<PostgresOptions>): Promise<Holdfast> {
    const where = { host: "127.0.0.1", port: cluster.primary.port, database: "postgres" };
    const connector = postgres({ ...where, user: "app", password: "old", ...options });
    const db = createHoldfast({
      endpoints: [{ id: "a", role: "primary", connector }],
      probe: { intervalMs: 500 },
      alerts: false,
    });
    await Promise.all([1, 2, 3, 4].map(() => db.query("select pg_sleep(0.3)")));
    return db;
  }

  /** What went wrong, of calls and of the endpoint. */
  async function overload(db: Holdfast): Promise<readonly string[]> {
    const wrong: string[] = [];
    const stop = db.on("circuit", ({ to, because }) => wrong.push(`circuit ${to}: ${because}`));
    await Promise.all(Array.from({ length: CALLERS }, async () => {
      for (let n = 0; n < CALLS_EACH; n++) {
        await db.query("select pg_sleep(0.05)").catch((error: unknown) =>
          wrong.push(String(error))
        );
      }
    }));
    stop();
    return wrong;
  }

  test("calls succeed while the token service is down, and a server crash is still detected", async () => {
    let isDown = false;
    const token = () => isDown ? Promise.reject(new Error("no token")) : Promise.resolve("old");
    await using db = await open({ password: token });
    isDown = true;
    expect(await overload(db)).toEqual([]);
    expect(db.stats().endpoints[0]?.pool.refused).toBe("CREDENTIALS_FAILED");
    await cluster.primary.kill();
    const call = (): Promise<unknown> => db.query("select 1", [], { timeoutMs: 2_000 });
    const calls = await Promise.allSettled([1, 2, 3].map(call));
    expect(calls.map(({ status }) => status)).toEqual(["rejected", "rejected", "rejected"]);
    await until(() => db.stats().endpoints[0]?.health === "down", { what: "the fall" });
    await cluster.primary.start();
    await cluster.primary.waitReady();
  });

  test("calls succeed on open connections after a password change", async () => {
    await using db = await open({});
    await cluster.primary.query("alter role app password 'new'");
    expect(await overload(db)).toEqual([]);
    expect(db.stats().endpoints[0]?.pool.refused).toBe("28P01");
    await cluster.primary.query("alter role app password 'old'");
  });

  test("calls succeed on open connections while a proxy refuses new ones", async () => {
    await using proxy = await startProxy(cluster.primary.port);
    await using db = await open({ port: proxy.port });
    await proxy.behave({ kind: "refuse" }, "new");
    expect(await overload(db)).toEqual([]);
  });
});
