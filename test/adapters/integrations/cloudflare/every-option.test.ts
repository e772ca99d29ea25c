/** The coordinator and the pool object read the options of their client again, so they have to take all of them. */

import { expect, test } from "vitest";
import { scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import {
  coordinator,
  durableObject,
  pooled,
  poolObject,
} from "../../../../adapters/integrations/cloudflare/mod.ts";
import { createHoldfast, type HoldfastOptions } from "../../../../mod.ts";
import { RULES } from "../../../../src/options/generated/rules.ts";
import { FakeBase, FakeStorage, stateOf } from "./fake-object.ts";

const by = { getByName: () => ({}) as never };

/** Each value switches its capability on, if it has one. */
const EVERY: Required<HoldfastOptions> = {
  endpoints: [{ id: "a", connector: pooled(scripted(), { by }) }],
  readPreference: "secondaryPreferred",
  balance: "roundRobin",
  execution: { timeout: { queryMs: 5_000 } },
  circuit: { cooldownMs: 2_000 },
  retryBudget: {},
  hedge: { after: "p95" },
  pool: { max: 3 },
  probe: { intervalMs: 0 },
  recovery: { failover: "automatic" },
  buffer: {},
  tokens: { table: "own_token" },
  outlier: {},
  rampMs: 0,
  store: durableObject(by),
  sharing: {},
  alerts: {},
  columnCase: "snake",
  classify: { readingFunctions: ["total"] },
  session: { catchUpMs: 100 },
  requireTenant: ["role", "app.tenant"],
  closeTimeoutMs: 0,
  observer: () => {},
  warnings: false,
  tracer: { begin: () => undefined as never },
  logQueries: () => {},
};

test("the list has every option of a client", () => {
  expect(Object.keys(EVERY).sort()).toEqual(Object.keys(RULES[""]).sort());
});

test("the coordinator takes every option", async () => {
  await using db = createHoldfast(EVERY);
  const object = new (coordinator(db, FakeBase))(stateOf(new FakeStorage()), {});
  expect(await object.snapshot()).toMatchObject({ done: { endpoints: [] } });
});

test("the pool object takes every option", async () => {
  await using db = createHoldfast(EVERY);
  const object = new (poolObject(db, FakeBase))({}, {});
  expect(await object.look("a", "inspect")).toMatchObject({ done: { role: "primary" } });
});
