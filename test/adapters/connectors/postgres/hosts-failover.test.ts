/** A URL with several hosts in front of real servers, directly and with a PgBouncer on each. */

import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { type Connector, createHoldfast, type Holdfast } from "../../../../mod.ts";
import {
  type Cluster,
  type Pooler,
  startCluster,
  startPooler,
  until,
  whyNoCluster,
  whyNoPooler,
  writeOwned,
} from "../../../support/cluster/mod.ts";
import { VERSIONS } from "../postgres-js/versions.ts";

const missing = whyNoCluster() ?? whyNoPooler();
if (missing) console.error(missing);

const WRITE = "insert into t values (1)";
const PORT = "select current_setting('port')::int as port";
const DRIVERS: readonly (readonly [string, (url: string) => Connector])[] = [
  ["holdfast", (url) => postgres(url)],
  ...VERSIONS.map(({ version, postgresJs }) => [`postgres.js ${version}`, postgresJs] as const),
];

function urlOf(hosts: readonly { readonly port: number }[], query = ""): string {
  return `postgres://app@${hosts.map(({ port }) => `127.0.0.1:${port}`).join()}/postgres${query}`;
}

function open(connector: Connector, options: object = {}): Holdfast {
  return createHoldfast({ endpoints: [{ id: "main", connector }], ...options });
}

async function portOf(db: Holdfast): Promise<unknown> {
  return (await db.query(PORT)).rows[0]?.["port"];
}

// The tests that take a server away come last.
describe.skipIf(missing)(`a URL with several hosts ${missing ?? ""}`, () => {
  let cluster: Cluster;
  const poolers: Pooler[] = [];
  const users = (): string => join(cluster.folder, "users");
  const pooler = (node: Cluster["primary"]): Promise<Pooler> =>
    startPooler(cluster, { mode: "transaction", node, settings: { auth_file: users() } });
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 2 });
    await cluster.primary.query("create role app login");
    await cluster.primary.query("create table t (n int)");
    await cluster.primary.query("grant all on t to app");
    await cluster.waitCaughtUp();
    writeOwned(users(), '"app" ""\n');
    for (const node of cluster.nodes) poolers.push(await pooler(node));
  });
  afterAll(async () => {
    for (const one of poolers) await one[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  test.each(DRIVERS)("%s: target_session_attrs selects the host", async (_, connect) => {
    const [primary, standby] = cluster.nodes.map(({ port }) => port);
    for (const hosts of [cluster.nodes, poolers]) {
      for (const kind of ["primary", "read-write", "standby", "read-only", "prefer-standby"]) {
        const writes = kind === "primary" || kind === "read-write";
        const two = hosts.slice(0, 2);
        const url = urlOf(writes ? two.toReversed() : two, `?target_session_attrs=${kind}`);
        await using db = open(connect(url), { readPreference: "secondaryPreferred" });
        if (kind === "prefer-standby") {
          await db.discover();
          const roles = (): unknown =>
            db.stats().endpoints[0]?.hosts?.map(({ role }) => role).join();
          await until(() => roles() === "primary,replica", { what: "the roles of both hosts" });
        }
        expect([kind, await portOf(db)]).toEqual([kind, writes ? primary : standby]);
        expect(db.stats().endpoints[0]?.hosts).toHaveLength(2);
      }
    }
  });

  test("a write succeeds in one attempt when the first host refuses connections", async () => {
    await using db = open(postgres(urlOf([{ port: 1 }, ...cluster.nodes])));
    expect(await db.query(WRITE)).toMatchObject({ servedBy: "main", attempts: 1 });
  });

  test("the error names every host when all refuse connections", async () => {
    await using db = open(postgres(urlOf([{ port: 1 }, { port: 2 }])), { buffer: { windowMs: 0 } });
    await expect(db.query(WRITE)).rejects.toThrow(/127\.0\.0\.1:1\].*127\.0\.0\.1:2\]/);
  });

  test("calls move to the primary's second pooler when the first pooler stops", async () => {
    await using first = await pooler(cluster.primary);
    await using db = open(postgres(urlOf([first, ...poolers])));
    await db.query(WRITE);
    expect(db.stats().endpoints[0]?.host).toBe(`127.0.0.1:${first.port}`);
    await first[Symbol.asyncDispose]();
    expect(await portOf(db)).toBe(cluster.primary.port);
    await db.query(WRITE);
  });

  test(
    "calls move to the promoted host after the primary freezes, and again after a crash",
    async () => {
      const [first, second, third] = cluster.nodes;
      if (!first || !second || !third) throw new Error("The cluster has three nodes");
      await using all = new AsyncDisposableStack();
      const clients = DRIVERS.flatMap(([, connect]) =>
        [cluster.nodes, poolers].map((hosts) => all.use(open(connect(urlOf(hosts)))))
      );
      const ports = (): Promise<unknown[]> => Promise.all(clients.map(portOf));
      const write = (): Promise<unknown> => Promise.all(clients.map((db) => db.query(WRITE)));
      await write();
      await cluster.waitCaughtUp();
      first.freeze();
      const hanging = ports();
      await second.promote();
      await cluster.follow(third, second);
      expect(await hanging).toEqual(clients.map(() => second.port));
      await write();
      await first.kill();
      await cluster.waitCaughtUp(second);
      await second.kill();
      await third.promote();
      expect(await ports()).toEqual(clients.map(() => third.port));
      await write();
    },
    90_000,
  );
});
