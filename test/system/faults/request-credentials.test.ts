// Needs its own process: it exposes the garbage collector.

/** The application's functions read the request's `AsyncLocalStorage`, and a real server restarts. */

import { AsyncLocalStorage } from "node:async_hooks";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { planetscale } from "../../../adapters/connectors/planetscale/mod.ts";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { remote } from "../../../adapters/connectors/remote/mod.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { type Connector, createHoldfast, type Holdfast } from "../../../mod.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

const request = new AsyncLocalStorage<{ readonly user: string; readonly password: string }>();
const as = <T>(user: string, work: () => T): T => request.run({ user, password: "secret" }, work);
const throwing = (): string => request.getStore()!.password;
const lenient = (): string => request.getStore()?.password as string;

function open(connector: Connector): Holdfast {
  return createHoldfast({
    endpoints: [{ id: "a", connector }],
    probe: { intervalMs: 500 },
    warnings: false,
  });
}

describe.skipIf(missing)(`after a restart ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, auth: "scram-sha-256" });
    await cluster.primary.query("create role ann login password 'secret'");
    await cluster.primary.query("create role bob login password 'secret'");
  });
  afterAll(() => cluster?.stop());
  // A test that fails may leave the server stopped.
  afterEach(() => cluster.primary.query("select 1").catch(start));

  const where = () => ({ host: "127.0.0.1", port: cluster.primary.port, database: "postgres" });
  const isDown = (db: Holdfast): boolean => db.stats().endpoints[0]?.health === "down";

  async function start(): Promise<void> {
    await cluster.primary.start();
    await cluster.primary.waitReady();
  }

  describe.each<[string, () => Connector]>([
    ["password that throws", () => postgres({ ...where(), user: "ann", password: throwing })],
    ["password that is undefined", () => postgres({ ...where(), user: "ann", password: lenient })],
    [
      "credentials",
      () => postgres({ ...where(), credentials: () => ({ ...request.getStore()! }) }),
    ],
    ["postgres.js, throws", () => postgresJs({ ...where(), user: "ann", password: throwing })],
    ["postgres.js, undefined", () => postgresJs({ ...where(), user: "ann", password: lenient })],
  ])("%s", (_name, connector) => {
    test("a call that waits succeeds, and so does the first call after an outage", async () => {
      await using db = open(connector());
      await as("ann", () => db.query("select 1"));
      await cluster.primary.stop();
      const waiting = as("ann", () => db.query("select 1"));
      await until(() => isDown(db), { what: "the fall" });
      await start();
      await expect(waiting).resolves.toMatchObject({ rows: [{}] });
      await until(() => db.stats().endpoints[0]?.circuit === "closed", { what: "the return" });

      await cluster.primary.stop();
      await until(async () => {
        await as("ann", () => db.query("select 1", [], { timeoutMs: 200 })).catch(() => {});
        return isDown(db);
      }, { what: "the second fall" });
      await start();
      await as("ann", () => db.query("select 1"));
    });
  });

  test("a pool of holdfast/pg serves the call that waits, and the next", async () => {
    let asked = 0;
    const password = (): string => {
      asked++;
      return throwing();
    };
    const pool = new Pool({ ...where(), user: "ann", password }).on("error", () => {});
    try {
      await as("ann", () => pool.query("select 1"));
      await cluster.primary.stop();
      const waiting = as("ann", () => pool.query("select 1"));
      await until(() => asked > 8, { what: "some rounds of probes" });
      await start();
      await expect(waiting).resolves.toMatchObject({ rows: [{}] });
      await as("ann", () => pool.query("select 1"));
    } finally {
      await pool.end();
    }
  });

  test("a listener listens again", async () => {
    await using db = open(postgres({ ...where(), user: "ann", password: throwing }));
    let listens = 0;
    await as("ann", () => db.listen("jobs", () => {}, { onListen: () => void listens++ }));
    await cluster.primary.stop();
    await start();
    await expect.poll(() => listens, { timeout: 30_000 }).toBe(2);
  });

  test("an earlier request is not kept, and its user logs in for no other", async () => {
    await using db = open(
      postgres({ ...where(), credentials: () => ({ ...request.getStore()! }) }),
    );
    await as("ann", () => db.query("select 1"));
    await cluster.primary.stop();
    const ended = await as("ann", async () => {
      await db.query("select 1", [], { timeoutMs: 1_000 }).catch(() => {});
      return new WeakRef(request.getStore()!);
    });
    await start();
    const { rows } = await as("bob", () => db.query("select current_user"));
    expect(rows).toEqual([{ current_user: "bob" }]);
    await until(() => {
      collectGarbage();
      return ended.deref() === undefined;
    }, { what: "the collection of the request" });
  });
});

describe.each<[string, () => Promise<Response>]>([
  ["throws", () => Promise.reject(new TypeError("no request"))],
  ["is refused", () => Promise.resolve(new Response("", { status: 401 }))],
])("a fetch that %s outside a request", (_how, outside) => {
  test.each<[string, (fetch: () => Promise<Response>) => Connector]>([
    [
      "neon",
      (fetch) =>
        neon({
          url: "postgres://u:p@db.invalid/d",
          sqlUrl: "https://db.invalid/sql",
          scalesToZero: false,
          fetch,
        }),
    ],
    ["planetscale", (fetch) => planetscale({ url: "mysql://u:p@db.invalid/d", fetch })],
    ["remote", (fetch) => remote({ url: "https://db.invalid", token: "t".repeat(40), fetch })],
  ])("says nothing against an endpoint of %s", async (_name, connectorOver) => {
    let asked = 0;
    await using db = open(connectorOver(() => {
      asked++;
      return outside();
    }));
    // A tick belongs to no call, as a timer does.
    await db.tick();
    expect(asked).toBeGreaterThan(0);
    expect(db.stats().endpoints[0]).toMatchObject({ health: "alive", circuit: "closed" });
  });
});
