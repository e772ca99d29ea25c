/** The HTTP requests of `holdfast/neon` beside those of Neon's driver, and the roles that are found without a search. */

import * as driver from "@neondatabase/serverless";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { type ClientOptions, connect, neon } from "../../../adapters/connectors/neon/mod.ts";
import { remote } from "../../../adapters/connectors/remote/mod.ts";
import { createHoldfast, type Holdfast } from "../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../adapters/connectors/neon/double.ts";
import { startFar } from "../../adapters/connectors/remote/far.ts";
import { requestCounter } from "./counter.ts";

const missing = whyNoCluster();
const WHO = "select current_setting('in_hot_standby') as standby";
const ON_PRIMARY = { rows: [{ standby: "off" }] };
const WRITE = "insert into note values (1)";

describe.skipIf(missing)(`requests to Neon ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let doubles: Record<"main" | "copy", Double>;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await cluster.primary.query(
      `create table note (n int); create role app login; grant all on note to app;
      create role limited login; revoke execute on function pg_control_system from public;
      grant execute on function pg_control_system to app;
      alter role app set default_transaction_isolation = 'repeatable read'`,
    );
    await cluster.waitCaughtUp();
    const main = await startDouble(cluster.primary.port);
    doubles = { main, copy: await startDouble(cluster.replicas[0]?.port ?? 0) };
  });
  afterAll(async () => {
    for (const double of Object.values(doubles)) await double.close();
    await cluster.stop();
  });
  const counter = requestCounter();
  const at = (name: "main" | "copy", user = "app") => ({
    ...doubles[name].options(user, "pw"),
    fetch: counter.fetchAs(name),
  });
  const list = (options?: ClientOptions) =>
    counter.keep(connect([at("main"), at("copy")], options));
  const swapped = () => counter.keep(connect([at("copy"), at("main")]));
  function bare() {
    const { url, sqlUrl, fetch } = at("main");
    Object.assign(driver.neonConfig, { fetchEndpoint: sqlUrl, fetchFunction: fetch });
    return driver.neon(url);
  }

  describe.each<[string, () => Holdfast]>([
    ["one URL", () => connect(at("main"))],
    ["a compute that never sleeps", () => connect({ ...at("main"), scalesToZero: false })],
    ["a list", list],
    [
      "two endpoints without roles",
      () =>
        createHoldfast({
          endpoints: (["main", "copy"] as const).map((id) => ({ id, connector: neon(at(id)) })),
        }),
    ],
  ])("a fresh client with %s", (_, create) => {
    const open = () => counter.keep(create());

    test.each([WHO, WRITE])("sends as many requests as the driver: %s", async (text) => {
      const sql = bare();
      expect([
        await counter.during(() => sql.query(text)),
        await counter.during(() => open().query(text)),
        await counter.during(() => sql.transaction([sql.query(WHO), sql.query(text)])),
        await counter.during(() => open().batch([WHO, text])),
      ]).toEqual(Array.from({ length: 4 }, () => ({ main: 1 })));
    });

    test("runs a transaction on one WebSocket, without a request", async () => {
      const { sockets } = doubles.main;
      expect(await counter.during(() => open().transaction((tx) => tx.query(WRITE)))).toEqual({});
      expect(doubles.main.sockets).toBe(sockets + 1);
    });

    test("makes at most one check in two minutes of reads", async () => {
      const db = open();
      const { main, copy } = await counter.during(async () => {
        for (let i = 0; i < 12; i++) await db.query(WHO).then(() => counter.pass(10_000));
      });
      expect(main).toBeLessThanOrEqual(13);
      expect(copy).toBeUndefined();
    });
  });

  test("a read on the replica leaves the primary asleep", async () => {
    const db = list({ readPreference: "secondaryPreferred" });
    expect(await counter.during(() => db.query(WHO))).toEqual({ copy: 1 });
  });

  test("a fresh client of holdfast's own HTTP API sends one request too", async () => {
    await using far = await startFar(neon(at("main")));
    const db = counter.keep(connect(remote({ ...far.options(), fetch: counter.fetchAs("api") })));
    expect(await counter.during(() => db.query(WHO))).toMatchObject({ api: 1 });
  });

  test("maxLagMs keeps a fresh client's read from a replica that is behind", async () => {
    vi.useRealTimers();
    await cluster.replicas[0]?.query("select pg_wal_replay_pause()");
    await cluster.primary.query(WRITE);
    for (const mode of ["primaryPreferred", "secondaryPreferred"] as const) {
      for (const db of [list(), swapped()]) {
        expect(await db.query(WHO, [], { readPreference: { mode, maxLagMs: 1 } })).toMatchObject(
          ON_PRIMARY,
        );
      }
    }
    await cluster.replicas[0]?.query("select pg_wal_replay_resume()");
  });

  test("endpoints without roles find their primary while the first one is down", async () => {
    vi.useRealTimers();
    const fetch = () =>
      Promise.resolve(
        Response.json({ message: "Couldn't connect to compute node" }, { status: 500 }),
      );
    for (const text of [WHO, WRITE, "vacuum note"]) {
      const db = counter.keep(
        createHoldfast({
          endpoints: [{ id: "copy", connector: neon({ ...at("copy"), fetch }) }, {
            id: "main",
            connector: neon(at("main")),
          }],
        }),
      );
      expect(await db.query(text)).toMatchObject({ servedBy: "main" });
    }
  });

  test("the question for the role keeps the default isolation level", async () => {
    const { rows } = await list().query("select current_setting('transaction_isolation') as level");
    expect(rows).toEqual([{ level: "repeatable read" }]);
  });

  test("a first statement that cannot run in a transaction works", async () => {
    expect(await counter.during(() => list().query("vacuum note"))).toEqual({ main: 2 });
  });

  test.each<[string, (db: Holdfast) => Promise<unknown>]>([
    ["a read", (db) => db.query(WHO)],
    ["a write", (db) => db.query(`${WRITE} returning (${WHO})`)],
    ["a read that prefers it", (db) => db.query(WHO, [], { readPreference: "primaryPreferred" })],
    ["execute()", (db) => db.execute(WHO)],
    ["a batch", async (db) => (await db.batch([WHO]))[0]],
    ["a transaction", (db) => db.transaction((tx) => tx.query(WHO))],
    ["a reserved connection", async (db) => {
      await using reserved = await db.reserve();
      return await reserved.query(WHO);
    }],
  ])("in a list in the wrong order, the primary gets %s", async (_, call) => {
    const db = swapped();
    expect(await Promise.all([call(db), call(db), call(db)])).toMatchObject([
      ON_PRIMARY,
      ON_PRIMARY,
      ON_PRIMARY,
    ]);
    expect(db.stats().endpoints.map(({ role }) => role)).toEqual(["replica", "primary"]);
  });

  test.each([["main", "copy"], ["copy", "main"]] as const)(
    "a user who may not read WAL positions reads from the primary of [%s, %s]",
    async (first, second) => {
      const db = counter.keep(connect([at(first, "limited"), at(second, "limited")]));
      expect(await db.query(WHO)).toMatchObject({ ...ON_PRIMARY, attempts: 1 });
    },
  );

  test("a fresh client reads what a bookmark's session wrote, in either order", async () => {
    await cluster.replicas[0]?.query("select pg_wal_replay_pause()");
    const writer = list().session();
    await writer.query("insert into note values (77)");
    const bookmark = await writer.bookmark();
    for (const db of [list(), swapped()]) {
      const reader = db.session({ bookmark, readPreference: "secondaryPreferred" });
      expect((await reader.query("select n from note where n = 77")).rows).toEqual([{ n: 77 }]);
    }
    await cluster.replicas[0]?.query("select pg_wal_replay_resume()");
  });

  test.each(
    [
      ["secondaryPreferred", { copy: 5 }],
      ["primaryPreferred", { main: 5 }],
      ["primary", { main: 5 }],
    ] as const,
  )("five %s reads with a bookmark take %j", async (readPreference, requests) => {
    vi.useRealTimers();
    const writer = list().session();
    await writer.query(WRITE);
    const bookmark = await writer.bookmark();
    // Flushes the WAL up to the bookmark.
    await cluster.primary.query(WRITE);
    await cluster.waitCaughtUp();
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance", "Date"] });
    const reader = list().session({ bookmark, readPreference });
    const read = () => Promise.all(Array.from({ length: 5 }, () => reader.query(WHO)));
    expect(await counter.during(read)).toEqual(requests);
  });

  describe("the URL of a replica alone", () => {
    async function afterRead(): Promise<Holdfast> {
      const db = counter.keep(connect(at("copy")));
      await db.query(WHO);
      return db;
    }

    test("serves reads that ask for a replica", async () => {
      const db = await afterRead();
      expect((await db.query(WHO, [], { readPreference: "secondary" })).rows).toEqual([{
        standby: "on",
      }]);
    });

    test.each([WHO, WRITE])("refuses at once what asks for the primary: %s", async (text) => {
      const db = await afterRead();
      await expect(db.query(text, [], { readPreference: "primary" })).rejects.toThrow(/primary/);
    });

    test("has its role checked once statistics are read", async () => {
      const db = await afterRead();
      db.stats();
      await counter.pass(500);
      expect(db.stats().endpoints).toMatchObject([{ role: "replica" }]);
    });
  });
});
