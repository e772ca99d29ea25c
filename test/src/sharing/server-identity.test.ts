/** Deploys that change the list of URLs, and several databases under one key. */

import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import {
  durableObject,
  onCloudflare,
  workersKv,
} from "../../../adapters/integrations/cloudflare/mod.ts";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/postgres.ts";
import { type Cell, cellStore } from "../../../adapters/stores/cell/mod.ts";
import { memoryStore } from "../../../adapters/stores/memory/mod.ts";
import {
  type Connector,
  createHoldfast,
  type EndpointReport,
  type Holdfast,
  type Snapshot,
  type Store,
} from "../../../mod.ts";
import { toCluster } from "../../../src/sharing/rules/read-state.ts";
import {
  FakeBase,
  FakeStorage,
  stateOf,
} from "../../adapters/integrations/cloudflare/fake-object.ts";
import { entryOf } from "../../adapters/contract/store-stage.ts";

beforeEach(() =>
  void vi.useFakeTimers({ toFake: ["Date", "performance", "setTimeout", "clearTimeout"] })
);
afterEach(() => void vi.useRealTimers());

async function settled<T>(work: Promise<T>): Promise<T> {
  return (await Promise.all([work, vi.advanceTimersByTimeAsync(1_000)]))[0];
}

/** Hosts that begin with "p" are primaries, "-" has no address, and "a,b" are two hosts of one URL. */
function connectorAt(host: string): Connector {
  const server = scripted({ role: host.startsWith("p") ? "primary" : "replica" });
  if (host === "-") return server;
  const { serverAddress } = postgres(`postgres://app:secret@${host}/shop`);
  const connect: Connector["connect"] = (options) => server.connect(options);
  const each = new Map(host.split(",").map((name) => [`${name}:5432`, connect.bind(undefined)]));
  if (each.size > 1) Object.assign(connect, { hosts: { each } });
  const { name, dialect, transport, transactions } = server;
  return { name, dialect, transport, transactions, hasCatalog: false, serverAddress, connect };
}

function listOf(hosts: string) {
  return hosts.split(" ").map((host, i) => ({ id: `db${i + 1}`, connector: connectorAt(host) }));
}

async function started(db: Holdfast): Promise<Holdfast> {
  await settled(db.query("select 1"));
  return db;
}

function client(store: Store, hosts: string): Promise<Holdfast> {
  return started(createHoldfast({ endpoints: listOf(hosts), store }));
}

function isolatedIn(db: Holdfast): readonly string[] {
  return db.stats().endpoints.filter(({ circuit }) => circuit === "isolated").map(({ id }) => id);
}

/** What a client finds isolated that makes one call and ends. */
async function isolatedFor(starting: Promise<Holdfast>): Promise<readonly string[]> {
  const db = await starting;
  const ids = isolatedIn(db);
  await settled(db.close());
  return ids;
}

async function command(
  starting: Promise<Holdfast>,
  type: "isolate" | "release",
  endpoint: string,
): Promise<void> {
  await (await starting).command({ type, endpoint });
  await isolatedFor(starting);
}

function newCell(): Cell {
  let [text, mark]: [string | undefined, number] = [undefined, 0];
  const read = async () => ({ text, mark: `${mark}`, now: Date.now() });
  return {
    name: "test",
    read,
    async swap(from, next) {
      const swapped = from.mark === `${mark}`;
      if (swapped) [text, mark] = [next, mark + 1];
      return { swapped, reading: await read() };
    },
  };
}

function coordinatorOf(hosts: string) {
  const Class = onCloudflare<object>(() => ({ endpoints: listOf(hosts) })).coordinator(FakeBase);
  const object = new Class(stateOf(new FakeStorage()), {});
  return durableObject({ getByName: () => object });
}

function namesOf(hosts: string) {
  return { servers: hosts.split(" ").map((server, i) => ({ id: `db${i + 1}`, server })) };
}

/** The report of a new process. */
function report(
  store: Store,
  hosts: string,
  ...findings: Partial<EndpointReport>[]
): Promise<Snapshot> {
  const { servers } = namesOf(hosts);
  const endpoints = servers.map(({ id }, i) => ({ id, ...findings[i] }));
  return store.sync({
    v: 1,
    reporter: crypto.randomUUID(),
    seq: 1,
    sinceMs: 0,
    servers,
    endpoints,
  });
}

const PRIMARY = { saw: "up", role: { role: "primary", agoMs: 0 } } as const;
const FAILOVER = { type: "failover", from: "db1", to: "db2" } as const;

describe.each([
  ["a cell", () => cellStore(newCell())],
  ["a coordinator", () => coordinatorOf("p q r")],
])("an isolation in %s", (_, open) => {
  it.each([
    ["q p", "p", []],
    ["q p", "p r q", ["db3"]],
    ["q p", "r p", []],
    ["q p", "s p2", []],
    ["q q p", "q q p", ["db1"]],
    ["- p", "- p", ["db1"]],
    ["- p", "- p2", []],
    ["q,r s,t p", "t,s r,q p", ["db2"]],
  ])("of the first of [%s] means for [%s]: %j", async (before, after, isolated) => {
    const store = open();
    await command(client(store, before), "isolate", "db1");
    expect(await isolatedFor(client(store, after))).toEqual(isolated);
    expect(await isolatedFor(client(store, before))).toEqual(["db1"]);
  });

  it("by store.command() means the ids of the latest deploy", async () => {
    const store = open();
    await isolatedFor(client(store, "q p r"));
    await isolatedFor(client(store, "p q r"));
    const snapshot = await store.command({ type: "isolate", endpoint: "db2" });
    expect(entryOf(snapshot, "db2").phase).toBe("isolated");
    expect(snapshot.endpoints.map(({ id }) => id).toSorted()).toEqual(["db1", "db2", "db3"]);
    expect(await isolatedFor(client(store, "q p r"))).toEqual(["db1"]);
  });

  it("holds at once for a server that is added under another id", async () => {
    const store = open();
    await command(client(store, "p q"), "isolate", "db2");
    const db = await client(store, "p");
    db.addEndpoint({ id: "db2", connector: connectorAt("r") });
    db.addEndpoint({ id: "late", connector: connectorAt("q") });
    expect(isolatedIn(db)).toEqual(["late"]);
  });
});

describe("another list", () => {
  it("moves no role and no failover, also after the endpoints were forgotten", async () => {
    const store = cellStore(newCell());
    await report(store, "a b", {}, PRIMARY);
    await store.command(FAILOVER);
    expect(entryOf(await report(store, "b a"), "db1").role?.role).toBe("primary");
    vi.advanceTimersByTime(2 * 3_600_000);
    await report(store, "x y");
    expect((await report(store, "b a")).assignment).toMatchObject({ from: "db2", to: "db1" });
  });

  it("raises the version once, however often two lists take turns", async () => {
    const store = cellStore(newCell());
    await report(store, "a b");
    const { version } = await report(store, "b a");
    for (const hosts of ["a b", "b a", "b a", "a b"]) {
      expect((await report(store, hosts)).version).toBe(version);
    }
  });

  it("puts no address into the store", async () => {
    const cell = newCell();
    await isolatedFor(client(cellStore(cell), "p.example"));
    expect((await cell.read()).text).not.toMatch(/example|secret|shop/);
  });
});

describe("two databases with equal ids under one key", () => {
  it("do not replace each other's last primary, or share the pace of an incident", async () => {
    const store = cellStore(newCell());
    const { nextSyncMs } = await report(store, "x y", PRIMARY, { saw: "up" });
    for (let i = 0; i < 3; i++) await report(store, "a", { ...PRIMARY, saw: "down" });
    expect((await report(store, "a")).endpoints).toMatchObject([{
      id: "db1",
      phase: "closed",
      held: true,
    }]);
    const other = await report(store, "x y");
    expect([entryOf(other, "db1").held, other.nextSyncMs]).toEqual([undefined, nextSyncMs]);
  });

  it("each get their own ids from Workers KV, and are written rarely but never forgotten", async () => {
    const written: string[] = [];
    const store = workersKv({
      get: async () => written.at(-1) ?? null,
      put: async (_, text) => void written.push(text),
    });
    await report(store, "a", PRIMARY);
    vi.advanceTimersByTime(1_000); // KV takes one write a second
    await report(store, "x", PRIMARY);
    for (let minutes = 0; minutes < 120; minutes += 5) {
      vi.advanceTimersByTime(298_000);
      for (const host of ["a", "x"]) {
        vi.advanceTimersByTime(1_000);
        expect((await report(store, host)).endpoints).toMatchObject([{
          id: "db1",
          role: { role: "primary" },
        }]);
      }
    }
    expect(written.length).toBeLessThanOrEqual(12);
  });

  it("keep a failover each", async () => {
    const store = cellStore(newCell());
    await store.command({ ...FAILOVER, ...namesOf("a b") });
    expect((await report(store, "x y z")).assignment).toBeUndefined();
    await store.command({ ...FAILOVER, to: "db3", ...namesOf("x y z") });
    expect((await report(store, "a b")).assignment?.to).toBe("db2");
    expect((await report(store, "x y z")).assignment?.to).toBe("db3");
  });

  it("elect a prober each", async () => {
    const store = memoryStore();
    const all = [
      await client(store, "p q"),
      await client(store, "p2 s"),
      await client(store, "s p2"),
    ];
    for (let s = 0; s < 10; s++) for (const db of all) await started(db);
    const [first, ...others] = all.map((db) => db.stats().sharing?.prober);
    expect([first, new Set(others)]).toEqual(["this", new Set(["this", "another"])]);
  });

  it("are checked and promoted only by a coordinator that knows them", async () => {
    const store = coordinatorOf("p q");
    expect((await report(store, "x y")).probes).toBe(false);
    await store.command({ ...FAILOVER, ...namesOf("x y") });
    expect((await client(store, "p q")).stats()).toMatchObject({
      primary: "db1",
      sharing: { prober: "store" },
    });
  });
});

/** A process of an earlier release names no servers, and drops the fields that it does not know. */
function earlier(cell: Cell, hosts: string): Promise<Holdfast> {
  const endpoints = listOf(hosts).map(({ id, connector }) => ({
    id,
    connector: { ...connector, serverAddress: undefined },
  }));
  const swap: Cell["swap"] = (from, text) =>
    cell.swap(from, JSON.stringify(toCluster(JSON.parse(text))));
  return started(createHoldfast({ endpoints, store: cellStore({ ...cell, swap }) }));
}

it("an earlier release shares isolations and releases, and its writes move none", async () => {
  const cell = newCell();
  const store = cellStore(cell);
  await command(earlier(cell, "q p r"), "isolate", "db1");
  expect(await isolatedFor(client(store, "q p r"))).toEqual(["db1"]);
  await command(earlier(cell, "q p r"), "isolate", "db3");
  expect(await isolatedFor(client(store, "p r q"))).toEqual(["db2", "db3"]);
  await command(client(store, "p r q"), "release", "db2");
  expect(await isolatedFor(earlier(cell, "q p r"))).toEqual(["db1"]);
  await command(earlier(cell, "q p r"), "release", "db1");
  expect(await isolatedFor(client(store, "p r q"))).toEqual([]);
  await command(client(store, "p r q"), "isolate", "db2");
  expect(await isolatedFor(earlier(cell, "q p r"))).toEqual(["db3"]);
});
