/** Holdfasts that nobody uses any more, as hot reload leaves them behind. */

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { processInstances } from "../../../adapters/shared/runtimes/instances.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { scripted, type ScriptedConnector } from "../../../adapters/connectors/scripted/mod.ts";
import {
  createHoldfast,
  createHoldfastOn,
  type Holdfast,
  type HoldfastOptions,
} from "../../../mod.ts";
import { type VirtualClock, virtualRuntime } from "../../support/virtual.ts";

const HOUR = 3_600_000;

/** A module that makes a holdfast, evaluated anew. */
class Module {
  readonly database: ScriptedConnector;
  readonly db: Holdfast;
  /** How often the database was asked who it is. */
  looks = 0;

  constructor(clock: VirtualClock, id: string, options: Partial<HoldfastOptions> = {}) {
    const runtime = { ...virtualRuntime(), clock, instances: processInstances };
    this.database = scripted({ role: "primary", latencyMs: 1, clock });
    const report = this.database.report.bind(this.database);
    this.database.report = () => {
      this.looks++;
      return report();
    };
    this.db = createHoldfastOn(runtime, {
      endpoints: [{ id, role: "primary", connector: this.database }],
      ...options,
    });
  }
}

test("a client replaced by a module reload closes its connections and slows its health checks", async () => {
  const { clock } = virtualRuntime();
  const modules: Module[] = [];
  for (let save = 0; save < 20; save++) {
    const module = new Module(clock, "reloaded", { observer: () => {}, pool: { min: 2 } });
    modules.push(module);
    await clock.runUntil(module.db.query("select 1"));
    await clock.advance(3_000);
    expect(modules.filter(({ database }) => database.open > 0).length).toBeLessThan(10);
  }
  await clock.advance(HOUR);
  const before = modules.map(({ looks }) => looks);
  await clock.advance(HOUR);
  const [newest = 0, ...replaced] = modules.map(({ looks }, n) => looks - (before[n] ?? 0))
    .reverse();
  expect(newest).toBeGreaterThan(100);
  expect(Math.max(...replaced)).toBeLessThanOrEqual(1);
  expect(modules.slice(0, -1).map(({ database }) => database.open)).toEqual(Array(19).fill(0));
  for (const { db } of modules) await clock.runUntil(db.close());
});

test("a replaced client resumes health checks when it is used again", async () => {
  const { clock } = virtualRuntime();
  const [one, two] = [new Module(clock, "twin"), new Module(clock, "twin")];
  await clock.runUntil(one.db.query("select 1"));
  await clock.runUntil(two.db.query("select 1"));
  await clock.advance(HOUR);
  one.database.die();
  await clock.runUntil(one.db.query("select 1", [], { timeoutMs: 100 }).catch(() => {}));
  await clock.advance(10_000);
  expect(one.db.stats().endpoints[0]?.health).toBe("down");
  one.database.revive();
  await clock.advance(10_000);
  expect(one.db.stats().endpoints[0]?.health).toBe("alive");
  const { looks } = one;
  await clock.runUntil(two.db.close());
  await clock.advance(HOUR / 4);
  expect(one.looks - looks).toBeGreaterThan(20);
  await clock.runUntil(one.db.close());
});

const SHOP = "postgres://app@db/shop";

test.each([
  ["the same URL", SHOP, 3, 0],
  ["another database", "postgres://app@db/blog", 3, 3],
  ["another user", "postgres://jobs@db/shop", 3, 3],
  ["another startup parameter", `${SHOP}?application_name=jobs`, 3, 3],
  ["another pool", SHOP, 1, 3],
])("pool.min after a second client with %s", async (id, url, min, left) => {
  const { clock } = virtualRuntime();
  const [one, two] = [
    new Module(clock, id, { pool: { min: 3 } }),
    new Module(clock, id, { pool: { min } }),
  ];
  for (const [{ db, database }, to] of [[one, SHOP], [two, url]] as const) {
    Object.assign(database, { serverAddress: postgres(to).serverAddress });
    await clock.runUntil(db.query("select 1"));
  }
  await clock.advance(60_000);
  expect(one.database.open).toBe(left);
  for (const { db } of [one, two]) await clock.runUntil(db.close());
});

test("a client that is still used keeps pool.min, however many equal ones start", async () => {
  const { clock } = virtualRuntime();
  const create = (): Module => new Module(clock, "equal", { pool: { min: 3 } });
  const used = create();
  const others = [create(), create(), create()];
  for (const other of others) {
    await clock.runUntil(used.db.query("select 1"));
    await clock.runUntil(other.db.query("select 1"));
    await clock.advance(60_000);
  }
  expect(used.database.open).toBe(3);
  for (const { db } of [used, ...others]) await clock.runUntil(db.close());
});

test("an idle client stops its health checks, unless it has an observer, alerts or failover", async () => {
  for (
    const [id, options, goesOn] of [
      ["called", {}, false],
      ["heard", { observer: () => {} }, true],
      ["alerting", { alerts: { deliver: () => {} } }, true],
      ["replacing", { recovery: { failover: "automatic" } }, true],
    ] as const
  ) {
    const { clock } = virtualRuntime();
    const module = new Module(clock, id, options);
    const { db, database } = module;
    await clock.runUntil(db.query("select 1"));
    await clock.advance(HOUR / 3);
    const { looks } = module;
    expect(looks > 100).toBe(goesOn);
    await clock.advance(2 * HOUR);
    expect([id, module.looks - looks > 200]).toEqual([id, goesOn]);
    expect(database.open).toBe(0);
    expect((await clock.runUntil(db.query("select 1"))).servedBy).toBe(id);
    await clock.runUntil(db.close());
  }
});

test("a garbage-collected client closes its connections", async () => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  const use = async (id: string): Promise<ScriptedConnector> => {
    const database = scripted({ role: "primary" });
    const endpoints = [{ id, connector: database }];
    await createHoldfast({ endpoints, pool: { min: 2 } }).query("select 1");
    return database;
  };
  const forgotten = await use("forgotten");
  const database = scripted({ role: "primary" });
  const session = createHoldfast({ endpoints: [{ id: "kept", connector: database }] }).session();
  await session.query("select 1");
  while (forgotten.open > 0) {
    collect();
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
  expect((await session.query("select 1")).servedBy).toBe("kept");
  expect(database.open).toBeGreaterThan(0);
});
