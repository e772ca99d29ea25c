/** A new client's first call where the URLs name different databases, on real servers and poolers. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { connect, postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { memoryStore } from "../../../adapters/stores/memory/mod.ts";
import { type Connector, createHoldfast, type Holdfast } from "../../../mod.ts";
import { startDouble } from "../../adapters/connectors/neon/double.ts";
import {
  type Cluster,
  type ClusterNode,
  type Pooler,
  startCluster,
  startPooler,
  startProxy,
  whyNoCluster,
  whyNoPooler,
} from "../../support/cluster/mod.ts";

const missing = whyNoCluster() ?? whyNoPooler();
const REPLICAS = { readPreference: "secondaryPreferred", warnings: false } as const;
const NAME = "select current_database() as name";
const WRITE = "insert into t values (1) returning current_database() as name";

/** The endpoint and the database that run the statement. */
async function run(db: Pick<Holdfast, "query">, text = NAME, options = {}): Promise<string> {
  const { servedBy, rows } = await db.query<{ name: string }>(text, [], options);
  return `${servedBy} ${rows[0]?.name}`;
}

async function startWithDatabases(): Promise<Cluster> {
  const cluster = await startCluster({ replicas: 1 });
  for (const database of ["shop", "staging"]) {
    await cluster.createDatabase(database);
    const text = "create table t (n int); grant all on t to public";
    await cluster.primary.query(text, [], { database });
  }
  await cluster.waitCaughtUp();
  return cluster;
}

describe.skipIf(missing)(`URLs with different names ${missing ?? ""}`, { timeout: 60_000 }, () => {
  let cluster: Cluster;
  let a: ClusterNode;
  let b: ClusterNode;
  let writer: Pooler;
  let reader: Pooler;
  beforeAll(async () => {
    cluster = await startWithDatabases();
    [a, b] = cluster.nodes as [ClusterNode, ClusterNode];
    const mode = "transaction";
    writer = await startPooler(cluster, { mode, aliases: { shop_rw: "shop" } });
    const aliases = { shop_ro: "shop", staging_ro: "staging" };
    reader = await startPooler(cluster, { mode, node: b, aliases });
  }, 60_000);
  afterAll(() => cluster.stop());

  test.each<[string, () => string[], string]>([
    ["another database", () => [a.url("shop"), b.url("staging")], "db1 shop"],
    ["an alias of another", () => [writer.url("shop_rw"), reader.url("staging_ro")], "db1 shop"],
    ["the replica's alias", () => [a.url("shop"), reader.url("shop_ro")], "db2 shop"],
    ["the primary's alias", () => [writer.url("shop_rw"), b.url("shop")], "db2 shop"],
    ["two aliases", () => [writer.url("shop_rw"), reader.url("shop_ro")], "db2 shop"],
  ])("the first reads, with %s", async (_, urls, served) => {
    await using db = connect(urls(), REPLICAS);
    const readPreference = served === "db2 shop" ? "secondary" : undefined;
    const reads = Array.from({ length: 20 }, () => run(db, NAME, { readPreference }));
    expect([...new Set(await Promise.all(reads))]).toEqual([served]);
  });

  test("the first read, with each connector, and in either order without declared roles", async () => {
    const doubles = [await startDouble(a.port), await startDouble(b.port)];
    const overHttp = (url: string): Connector => {
      const { port, pathname } = new URL(url);
      const options = doubles[Number(port) === a.port ? 0 : 1]!.options("ordinary", "pw");
      return neon({ ...options, url: Object.assign(new URL(options.url), { pathname }).href });
    };
    try {
      for (const connectorOf of [postgres, postgresJs, overHttp]) {
        const endpoints = () => [
          { id: "a", connector: connectorOf(a.url("shop")) },
          { id: "b", connector: connectorOf(b.url("staging")) },
        ];
        for (const list of [endpoints(), endpoints().toReversed()]) {
          await using db = createHoldfast({ endpoints: list, ...REPLICAS });
          expect(await Promise.all([run(db), run(db), run(db)]), `with ${connectorOf.name}`)
            .toEqual(["a shop", "a shop", "a shop"]);
        }
      }
    } finally {
      for (const double of doubles) await double.close();
    }
  });

  test.each(["refuse", "blackHole"] as const)(
    "no read goes to an uncompared replica while the primary does not answer (%s)",
    async (kind) => {
      await using proxy = await startProxy(a.port);
      await proxy.behave({ kind });
      await using db = connect([proxy.via(a.url("shop")), b.url("staging")], REPLICAS);
      await expect(run(db, NAME, { timeoutMs: 2_000 })).rejects.toMatchObject({ executed: "no" });
      await expect(run(db, NAME, { timeoutMs: 2_000, readPreference: "secondary" })).rejects
        .toThrow(/names the database "staging", and that of "db1" names "shop".*an answer of db1/);
    },
  );

  test("a replica that reports the name in the primary's URL needs no primary", async () => {
    await using proxy = await startProxy(a.port);
    await proxy.behave({ kind: "blackHole" });
    for (const url of [b.url("shop"), reader.url("shop_ro")]) {
      await using db = connect([proxy.via(a.url("shop")), url], REPLICAS);
      expect(await run(db)).toBe("db2 shop");
    }
  });

  test("two aliases work again when the primary is back", async () => {
    await using proxy = await startProxy(writer.port);
    await proxy.behave({ kind: "refuse" });
    await using db = connect([proxy.via(writer.url("shop_rw")), reader.url("shop_ro")], REPLICAS);
    const options = { readPreference: "secondary", timeoutMs: 500 };
    await expect(run(db, NAME, options)).rejects.toMatchObject({ executed: "no" });
    await proxy.behave({ kind: "pass" });
    await expect.poll(() => run(db, NAME, options).catch(String), { timeout: 30_000 })
      .toBe("db2 shop");
  });

  test("a store passes on that two aliases are one database", async () => {
    await using proxy = await startProxy(writer.port);
    const urls = [proxy.via(writer.url("shop_rw")), reader.url("shop_ro")];
    const options = { ...REPLICAS, readPreference: "secondary", store: memoryStore() } as const;
    const first = connect(urls, options);
    expect(await run(first)).toBe("db2 shop");
    await first.close();
    await proxy.behave({ kind: "refuse" });
    await using db = connect(urls, options);
    expect(await run(db, NAME, { timeoutMs: 5_000 })).toBe("db2 shop");
  });

  test.each(["refuse", "blackHole"] as const)(
    "the primary serves while an uncompared replica does not answer, but no read that names that (%s)",
    async (kind) => {
      await using proxy = await startProxy(b.port);
      await proxy.behave({ kind });
      const tags = { use: "reports" };
      await using db = createHoldfast({
        endpoints: [
          { id: "a", role: "primary", connector: postgres(a.url("shop")) },
          { id: "b", role: "replica", tags, connector: postgres(proxy.via(b.url("staging"))) },
        ],
        ...REPLICAS,
      });
      expect([await run(db), await run(db, WRITE)]).toEqual(["a shop", "a shop"]);
      const readPreference = { mode: "secondaryPreferred", tags: [tags] };
      await expect(run(db, NAME, { readPreference, timeoutMs: 1_500 })).rejects
        .toThrow('names the database "staging"');
    },
  );

  test("a promoted server gets no write while the first URL does not answer, until an operator chooses it", async () => {
    await using own = await startWithDatabases();
    const [old, promoted] = own.nodes as [ClusterNode, ClusterNode];
    await using pooler = await startPooler(own, {
      mode: "transaction",
      node: promoted,
      aliases: { shop_ro: "shop" },
    });
    await old.stop();
    await promoted.promote();
    await using wrong = connect([old.url("shop"), promoted.url("staging")], REPLICAS);
    await expect(run(wrong, WRITE, { timeoutMs: 5_000 })).rejects
      .toThrow('names the database "staging"');
    expect(await promoted.query("select n from t", [], { database: "staging" })).toEqual([]);

    await using alias = connect([old.url("shop"), pooler.url("shop_ro")], REPLICAS);
    expect(await run(alias, WRITE)).toBe("db2 shop");
    await using chosen = connect([old.url("shop_rw"), promoted.url("shop")], REPLICAS);
    await chosen.failover("db1", "db2");
    expect(await run(chosen, WRITE)).toBe("db2 shop");
  });
});
