/** A URL that names another database of the right cluster, on real servers and for an ordinary role. */

import { Readable } from "node:stream";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { connect, postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { memoryStore } from "../../../adapters/stores/memory/mod.ts";
import { createHoldfast, type Holdfast } from "../../../mod.ts";
import { startDouble } from "../../adapters/connectors/neon/double.ts";
import {
  type Cluster,
  type ClusterNode,
  startCluster,
  until,
  whyNoCluster,
} from "../../support/cluster/mod.ts";
import { rolesOf } from "./platform.ts";

const missing = whyNoCluster();
const REPLICAS = { readPreference: "secondaryPreferred" } as const;
const WRITE = "insert into t values (1) returning current_database() as name";

async function create(cluster: Cluster, ...names: readonly string[]): Promise<void> {
  for (const database of names) {
    await cluster.createDatabase(database);
    await cluster.primary.query("create table t (n int); grant all on t to public", [], {
      database,
    });
  }
  await cluster.waitCaughtUp();
}

/** The endpoint and the database that run the statement. */
async function run(
  db: Pick<Holdfast, "query">,
  text = "select current_database() as name, count(*) from t",
): Promise<string> {
  const { servedBy, rows } = await db.query<{ name: string }>(text);
  return `${servedBy} ${rows[0]?.name}`;
}

/** The roles, once a primary and a foreign endpoint are known. `discover()` waits only for the primary. */
async function rolesWithForeign(db: Holdfast): Promise<string[]> {
  await db.discover();
  await until(() => ["primary", "foreign"].every((role) => rolesOf(db).includes(role)), {
    what: "a primary and a foreign endpoint",
    detail: () => rolesOf(db).join(),
  });
  return rolesOf(db);
}

async function reaches(db: Holdfast, wanted: string, text?: string): Promise<void> {
  await until(async () => {
    await db.discover();
    return await run(db, text).catch(String) === wanted;
  }, { what: wanted, detail: () => rolesOf(db).join() });
}

describe.skipIf(missing)(
  `another database of the cluster ${missing ?? ""}`,
  { timeout: 60_000 },
  () => {
    let cluster: Cluster;
    let a: ClusterNode;
    let b: ClusterNode;
    beforeAll(async () => {
      cluster = await startCluster({ replicas: 1 });
      [a, b] = cluster.nodes as [ClusterNode, ClusterNode];
      await create(cluster, "shop", "staging");
    }, 60_000);
    afterAll(() => cluster.stop());
    const wrong = (): string[] => [a.url("shop"), b.url("staging")];
    const disconnect = (name: string) =>
      a.query("select pg_terminate_backend(pid) from pg_stat_activity where datname = $1", [name]);

    test("gets no reads, and the warning and the errors name both databases", async () => {
      using warn = vi.spyOn(console, "warn").mockImplementation(() => {});
      await using db = connect(wrong(), REPLICAS);
      expect(await rolesWithForeign(db)).toEqual(["primary", "foreign"]);
      const why = 'its address leads to the database "staging", and that of "db1" to "shop"';
      expect(await run(db)).toBe("db1 shop");
      expect(warn.mock.calls.join()).toContain(why);
      await expect(db.query("select 1", [], { readPreference: "secondary" })).rejects.toThrow(why);
      await using unused = connect(wrong());
      await expect(unused.failover("db1", "db2")).rejects.toThrow(why);
    });

    test("is foreign on the primary's own server, and in the first place of the list", async () => {
      await using beside = connect([a.url("shop"), a.url("staging")], REPLICAS);
      await using reversed = connect(wrong().toReversed(), REPLICAS);
      expect(await rolesWithForeign(beside)).toEqual(["primary", "foreign"]);
      expect(await rolesWithForeign(reversed)).toEqual(["foreign", "primary"]);
    });

    test("is foreign with postgres.js, and without declared roles", async () => {
      const endpoints = wrong().map((url, i) => ({ id: `db${i + 1}`, connector: postgresJs(url) }));
      await using db = createHoldfast({ endpoints });
      expect(await rolesWithForeign(db)).toEqual(["primary", "foreign"]);
    });

    describe("with a tag", () => {
      const by = (...tags: Record<string, string>[]) =>
        ({ readPreference: { mode: "secondaryPreferred", tags } }) as const;
      const REPORTS = by({ use: "reports" });
      const NAME = "select current_database() as name";
      const open = (options = {}) =>
        createHoldfast({
          endpoints: [
            {
              id: "main",
              role: "primary",
              tags: { region: "eu" },
              connector: postgres(a.url("shop")),
            },
            {
              id: "reports",
              role: "replica",
              tags: { region: "eu", use: "reports" },
              connector: postgres(b.url("staging")),
            },
          ],
          ...REPLICAS,
          ...options,
        });

      const REFUSAL = {
        code: "NO_ENDPOINT",
        executed: "no",
        message: expect.stringMatching(/name the endpoint "reports".*a client of its own/),
      };

      test.each<[string, object]>([
        ["secondaryPreferred", {}],
        ["secondary", { mode: "secondary" }],
        ["nearest", { mode: "nearest" }],
        ["maxLagMs", { maxLagMs: 60_000 }],
        ["a second tag set", { tags: [{ use: "reports" }, {}] }],
      ])("refuses every kind of read that names it: %s", async (_, more) => {
        const readPreference = { ...REPORTS.readPreference, ...more };
        for (
          const read of [
            (db: Holdfast) => run(db),
            (db: Holdfast) => db.transaction((tx) => tx.query(NAME), { readOnly: true }),
            (db: Holdfast) => db.reserve({ readOnly: true }),
            (db: Holdfast) => Readable.from(db.stream(NAME)).toArray(),
          ]
        ) {
          await using db = open({ readPreference });
          await expect(read(db), "a new client").rejects.toMatchObject(REFUSAL);
          await expect(read(db), "a warm client").rejects.toMatchObject(REFUSAL);
        }
      });

      test("gets no read without that tag, none by a tag of the right database, and no write", async () => {
        await using db = open();
        await rolesWithForeign(db);
        for (const options of [{}, by({}), by({ region: "eu" }), by({ use: "other" }, {})]) {
          expect(await run(db.session(options))).toBe("main shop");
        }
        expect(await run(db.session(REPORTS), WRITE)).toBe("main shop");
      });

      test("refuses such a read of a session that has written, and of a store's new client", async () => {
        const store = memoryStore();
        await using writer = open({ store });
        await rolesWithForeign(writer);
        const first = writer.session();
        await first.query(WRITE);
        await expect(first.query(NAME, [], REPORTS), "before its bookmark is known").rejects
          .toMatchObject(REFUSAL);
        const bookmark = await first.bookmark();
        await using fresh = open();
        await using ofStore = open({ store });
        for (const db of [writer, fresh, ofStore]) {
          await expect(db.session({ bookmark }).query(NAME, [], REPORTS)).rejects
            .toMatchObject(REFUSAL);
        }
      });
    });

    test("gets no reads if it is declared readOnly", async () => {
      await using db = connect(a.url("shop"), REPLICAS);
      await run(db);
      db.addEndpoint({ id: "reports", role: "readOnly", connector: postgres(b.url("staging")) });
      expect(await run(db)).toBe("db shop");
      expect(await rolesWithForeign(db)).toEqual(["primary", "foreign"]);
    });

    test.each([["staging", "db1 shop"], ["shop", "db2 shop"]])(
      "a new client's read with a bookmark, where the replica's URL names %s, runs on %s",
      async (name, served) => {
        await using writer = connect([a.url("shop"), b.url("shop")], REPLICAS);
        const session = writer.session();
        await session.query(WRITE);
        const bookmark = await session.bookmark();
        await cluster.waitCaughtUp();
        await using db = connect([a.url("shop"), b.url(name)], REPLICAS);
        expect(await run(db.session({ bookmark }))).toBe(served);

        const doubles = [await startDouble(a.port), await startDouble(b.port)];
        try {
          const endpoints = doubles.map((double, i) => {
            const options = double.options("ordinary", "pw");
            const url =
              Object.assign(new URL(options.url), { pathname: i === 0 ? "shop" : name }).href;
            const role = i === 0 ? "primary" : "replica";
            return { id: `db${i + 1}`, role, connector: neon({ ...options, url }) } as const;
          });
          await using overHttp = createHoldfast({ endpoints, ...REPLICAS });
          expect(await run(overHttp.session({ bookmark }))).toBe(served);
        } finally {
          for (const double of doubles) await double.close();
        }
      },
    );

    test("is barred for new clients of a store, but not for the application that owns it", async () => {
      const options = { ...REPLICAS, store: memoryStore() };
      async function once(urls: string[]): Promise<string> {
        await using db = connect(urls, options);
        return await run(db);
      }
      await until(async () => await once(wrong()) === "db1 shop", { what: "a stored bar" });
      for (let i = 0; i < 3; i++) expect(await once(wrong())).toBe("db1 shop");
      expect(await once([a.url("staging"), b.url("staging")])).toBe("db2 staging");
      expect(await once([a.url("shop"), b.url("shop")])).toBe("db2 shop");
    });

    test("takes over with its replica when the primary's endpoint is removed", async () => {
      await using db = connect([a.url("shop"), b.url("shop")], REPLICAS);
      await db.discover();
      db.addEndpoint({ id: "copy", connector: postgres(b.url("staging")) });
      db.addEndpoint({ id: "green", role: "primary", connector: postgres(a.url("staging")) });
      await db.discover();
      await expect.poll(() => rolesOf(db), { timeout: 15_000 })
        .toEqual(["primary", "replica", "foreign", "foreign"]);
      expect([await run(db, WRITE), await run(db)]).toEqual(["db1 shop", "db2 shop"]);
      await db.removeEndpoint("db1");
      expect([await run(db, WRITE), await run(db)]).toEqual(["green staging", "copy staging"]);
    });

    test("takes over on the primary's server by an operator's command", async () => {
      await using db = connect(a.url("shop"));
      await db.discover();
      db.addEndpoint({
        id: "green",
        promotable: false,
        connector: postgres(a.url("staging")),
      });
      await db.discover();
      await db.failover("db", "green");
      await db.discover();
      expect(await run(db, WRITE)).toBe("green staging");
    });

    test("a database that is created again, or swapped by renaming, keeps its replica", async () => {
      await create(cluster, "live", "next");
      await using db = connect([a.url("live"), b.url("live")], REPLICAS);
      await reaches(db, "db2 live");
      const roles: string[] = [];
      db.on("role", ({ to }) => roles.push(to));
      await a.query("drop database live with (force)");
      await create(cluster, "live");
      await reaches(db, "db1 live", WRITE);
      await reaches(db, "db2 live");
      expect(roles).toEqual([]);

      // The replica's sessions survive this, and stay in the former database.
      await a.query("alter database live allow_connections false");
      await disconnect("live");
      await a.query("alter database live rename to former; alter database next rename to live");
      await cluster.waitCaughtUp();
      await reaches(db, "db1 live", WRITE);
      await reaches(db, "db2 live");
    });

    test("gets no writes when its server is promoted", async () => {
      await using own = await startCluster({ replicas: 1 });
      await create(own, "shop", "staging");
      const [old, promoted] = own.nodes as [ClusterNode, ClusterNode];
      const urls = [old.url("shop"), promoted.url("staging")];
      const store = memoryStore();
      const refuses = (db: Holdfast) =>
        expect(db.query(WRITE, [], { timeoutMs: 1_500 })).rejects.toThrow(
          "leads to another database of the cluster",
        );
      const first = connect(urls, { store });
      await run(first, WRITE);
      expect(await rolesWithForeign(first)).toEqual(["primary", "foreign"]);
      await first.close();
      await using warm = connect(urls);
      expect(await rolesWithForeign(warm)).toEqual(["primary", "foreign"]);
      await old.stop();
      await promoted.promote();
      await using withStore = connect(urls, { store });
      await Promise.all([refuses(warm), refuses(withStore)]);
      await old.start({ as: "standby", follow: promoted });
      await using withoutStore = connect(urls);
      await Promise.all([warm, withStore, withoutStore].map(refuses));
      expect(await promoted.query("select n from t", [], { database: "staging" })).toEqual([]);
      expect(rolesOf(withoutStore)).toEqual(["replica", "foreign"]);
    });
  },
);
