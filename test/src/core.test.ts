import { describe, expect, test } from "vitest";
import { memoryStore } from "../../adapters/stores/memory/mod.ts";
import { scripted } from "../../adapters/connectors/scripted/mod.ts";
import type { EndpointOptions, Holdfast, HoldfastOptions } from "../../mod.ts";
import * as core from "../../src/entries/core.ts";

const { createHoldfast, transactions, readYourWrites, exactlyOnce, failover, sharing } = core;
const { createHoldfast: _, ...every } = core;

const endpoints = (): EndpointOptions[] => [
  { id: "a", role: "primary", connector: scripted({ role: "primary" }) },
  { id: "b", role: "replica", connector: scripted({ role: "replica" }) },
];

describe("a client without capabilities", () => {
  test("supports queries, sessions and stats()", async () => {
    await using db = createHoldfast({ endpoints: endpoints() });
    await db.discover();
    expect((await db.query("select 1 as n")).servedBy).toBe("a");
    const read = await db.query("select 1 as n", [], { readPreference: "secondary" });
    expect(read.servedBy).toBe("b");
    await using session = db.session({ timeoutMs: 1_000 });
    expect((await session.query("update t set a = 1")).servedBy).toBe("a");
    expect(db.stats()).toMatchObject({ primary: "a", alerts: { firing: [] }, sharing: undefined });
    expect(await db.tick()).toMatchObject({ nextInMs: expect.any(Number) });
    db.isolate("b");
    db.release("b");
  });

  test.each<[string, (db: Holdfast) => Promise<unknown>]>([
    ["transactions", (db) => db.transaction(() => Promise.resolve())],
    ["transactions", (db) => db.batch(["select 1"])],
    ["transactions", (db) => db.reserve()],
    ["exactlyOnce", (db) => db.query("insert into t values (1)", [], { exactlyOnce: true })],
    ["exactlyOnce", async (db) => await db.tokens.outcome("k")],
    ["readYourWrites", async (db) => await db.session({ bookmark: "hf1.t" }).bookmark()],
    ["failover", (db) => db.failover("a", "b")],
    ["sharing", (db) => db.command({ type: "isolate", endpoint: "b" })],
  ])("rejects a call that needs %s, and explains how to add the capability", async (name, call) => {
    await using db = createHoldfast({ endpoints: endpoints() });
    await expect(call(db)).rejects.toMatchObject({
      code: "USAGE",
      message: expect.stringContaining(`createHoldfast(options, { ${name} })`),
    });
  });

  test.each<[keyof typeof every, Partial<HoldfastOptions>]>([
    ["alerts", { alerts: { intervalMs: 1_000 } }],
    ["sharing", { store: memoryStore() }],
    ["exactlyOnce", { tokens: { exactlyOnce: true } }],
    ["failover", { recovery: { failover: "automatic" } }],
    ["hedgedReads", { hedge: { afterMs: 10 } }],
  ])("refuses an option that needs %s", (name, options) => {
    expect(() => createHoldfast({ endpoints: endpoints(), ...options })).toThrow(`{ ${name} }`);
    const capabilities = { [name]: every[name] };
    expect(() => createHoldfast({ endpoints: endpoints(), ...options }, capabilities)).not
      .toThrow();
  });
});

describe("a client with capabilities", () => {
  test.each(Object.keys(every) as (keyof typeof every)[])("%s works alone", async (name) => {
    await using db = createHoldfast({ endpoints: endpoints() }, { [name]: every[name] });
    await db.discover();
    expect((await db.query("select 1 as n")).servedBy).toBe("a");
    await db.tick();
  });

  test("supports the calls of each capability that it was given", async () => {
    await using db = createHoldfast({ endpoints: endpoints(), store: memoryStore() }, {
      transactions,
      readYourWrites,
      exactlyOnce,
      failover,
      sharing,
    });
    await db.discover();
    await db.transaction((tx) => tx.query("update t set a = 1"));
    expect(await db.command({ type: "isolate", endpoint: "b" })).toEqual({ reach: "all" });
    await using session = db.session();
    await session.query("update t set a = 1");
    expect(await session.bookmark()).toMatch(/^hf1\./);
  });

  test("rejects an unknown capability name, or a wrong value for a known name", () => {
    const others: unknown[] = [{ failover: sharing }, { failover: true }, { other: failover }];
    for (const given of others) {
      expect(() => createHoldfast({ endpoints: endpoints() }, given as core.ChosenCapabilities))
        .toThrow(/holdfast\/core/);
    }
  });
});
