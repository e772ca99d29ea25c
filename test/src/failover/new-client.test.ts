/** A client without options starts while its server is out. */

import { describe, expect, test } from "vitest";
import { RetryStrategy } from "../../../mod.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import { failure, server } from "../../support/stage/mod.ts";
import { INSERT, written } from "../../support/stage/waiting.ts";
import { virtualRuntime } from "../../support/virtual.ts";

const READ = "select 1";
const CALLS: Record<string, (db: Holdfast) => PromiseLike<unknown>> = {
  "read": (db) => db.query(READ),
  "write": (db) => db.query(INSERT),
  "transaction": (db) => db.transaction((tx) => tx.query(INSERT)),
  "read that prefers a replica": (db) =>
    db.query(READ, [], { readPreference: "secondaryPreferred" }),
};

const RESTARTS = [
  "ECONNREFUSED",
  "CONNECT_TIMEOUT",
  "ETIMEDOUT",
  "EHOSTUNREACH",
  "ECONNRESET",
  "CONNECTION_CLOSED",
  "HTTP_521",
];
const MISTAKES = [
  "ENOTFOUND",
  "EAI_AGAIN",
  "HTTP_530",
  "ENETUNREACH",
  "ERR_ACCESS_DENIED",
  "TLS_HANDSHAKE",
  "HTTP_526",
  "PROTOCOL",
  "SELF_SIGNED_CERT_IN_CHAIN",
];

const ofNetwork = (code: string) => failure({ origin: "network", phase: "connecting", code });
const ofServer = (code: string) => failure({ origin: "server", phase: "connecting", code });

describe.each([["a process", true], ["a request", false]])("in %s", (_, isLasting) => {
  function start(refusal: Error, { isRemote = true, replicas = 0, options = {} } = {}) {
    const warnings: string[] = [];
    const runtime = {
      ...virtualRuntime(7),
      persistentIO: isLasting,
      background: isLasting,
      warn: (line: string) => void warnings.push(line),
    };
    const { clock } = runtime;
    const primary = server(clock, "primary");
    const all = [primary, ...Array.from({ length: replicas }, () => server(clock, "replica"))];
    const refuse = (loginRefusal: Error): void => {
      for (const one of all) {
        Object.assign(one, { isRemote, condition: "refusingLogins", loginRefusal });
      }
    };
    refuse(refusal);
    const endpoints = all.map((connector, i) => ({ id: `db${i + 1}`, connector }));
    const db = createHoldfastOn(runtime, { endpoints, ...options as Partial<HoldfastOptions> });
    const revive = (): void => all.forEach((one) => one.revive());
    const errorOfWrite = (): Promise<Error> =>
      clock.runUntil(db.query(INSERT).then(() => new Error("It succeeded"), (error) => error));
    return { db, clock, primary, warnings, refuse, revive, errorOfWrite };
  }

  describe.each([0, 1])("with %d replicas", (replicas) => {
    test.each(Object.entries(CALLS))("a first %s waits for a restart", async (name, call) => {
      const s = start(ofNetwork("ECONNREFUSED"), { replicas });
      s.clock.after(12_000, s.revive);
      await s.clock.runUntil(Promise.resolve(call(s.db)), 16_000);
      expect(written(s.primary)).toBe(name.startsWith("read") ? 0 : 1);
    });
  });

  test.each(RESTARTS)("%s of another machine counts as a restart", async (code) => {
    const s = start(ofNetwork(code));
    s.clock.after(5_000, s.revive);
    await s.clock.runUntil(s.db.query(INSERT), 7_000);
    expect(written(s.primary)).toBe(1);
  });

  test("a proxy on another machine that reports its server as out is waited for", async () => {
    const s = start(ofServer("08006"));
    s.clock.after(5_000, s.revive);
    await s.clock.runUntil(s.db.query(INSERT), 7_000);
    expect(written(s.primary)).toBe(1);
  });

  test.each(RESTARTS)("%s on loopback fails at once", async (code) => {
    const s = start(ofNetwork(code), { isRemote: false });
    expect(await s.errorOfWrite()).toMatchObject({ networkCode: code, executed: "no" });
    expect(s.clock.now()).toBeLessThan(1_000);
  });

  test("with buffer, a server on loopback is waited for", async () => {
    const s = start(ofNetwork("ECONNREFUSED"), { isRemote: false, options: { buffer: {} } });
    s.clock.after(5_000, s.revive);
    await s.clock.runUntil(s.db.query(INSERT), 7_000);
    expect(written(s.primary)).toBe(1);
  });

  test.each([...MISTAKES.map(ofNetwork), ...["28P01", "3D000"].map(ofServer)])(
    "$code fails at once",
    async (refusal) => {
      const s = start(refusal);
      expect(await s.errorOfWrite()).toMatchObject({ executed: "no" });
      expect(s.clock.now()).toBeLessThan(1_000);
    },
  );

  test("a wrong password ends the wait when the server is back", async () => {
    const s = start(ofNetwork("ECONNREFUSED"));
    s.clock.after(5_000, () => s.refuse(ofServer("28P01")));
    expect(await s.errorOfWrite()).toMatchObject({ sqlState: "28P01" });
    expect(s.clock.now()).toBeLessThan(7_500);
  });

  test.each([
    { buffer: { windowMs: 0 } },
    { circuit: { maxWaiting: 0 } },
    { execution: { retry: RetryStrategy.none() } },
  ])("%j turns the wait off", async (options) => {
    const s = start(ofNetwork("ECONNREFUSED"), { options });
    expect(await s.errorOfWrite()).toMatchObject({ executed: "no" });
    expect(s.clock.now()).toBeLessThan(1_000);
  });

  test.each([false, true])(
    "a wrong port is logged at once, and named when the wait ends; scales to zero: %s",
    async (scalesToZero) => {
      const advice = /check the host, the port and the firewall$/;
      const s = start(ofNetwork("ECONNREFUSED"));
      Object.assign(s.primary, { scalesToZero });
      const failing = s.db.query(INSERT).catch((error) => error);
      await s.clock.advance(500);
      expect(s.warnings).toEqual([expect.stringMatching(advice)]);
      expect(await s.clock.runUntil(failing)).toMatchObject({
        executed: "no",
        message: expect.stringMatching(advice),
      });
      expect(s.warnings).toHaveLength(1);
      expect(s.primary.connects).toBeLessThan(45);
    },
  );

  test("a first listen() at a wrong port fails after the wait, also without a timeout", async () => {
    const s = start(ofNetwork("ECONNREFUSED"));
    const listening = s.db.listen("news", () => {}, { timeoutMs: 3_600_000 }).catch((error) =>
      error
    );
    expect(await s.clock.runUntil(listening, 35_000)).toMatchObject({
      networkCode: "ECONNREFUSED",
    });
    expect(s.clock.now()).toBeGreaterThanOrEqual(29_000);
  });

  test("after a minute of failures calls no longer wait, and an hour later they do", async () => {
    const s = start(ofNetwork("ECONNREFUSED"));
    await s.errorOfWrite();
    await s.errorOfWrite();
    await s.clock.advance(3_000);
    const before = s.clock.now();
    expect((await s.errorOfWrite()).message).toContain("The call did not wait");
    expect(s.clock.now() - before).toBeLessThan(1_000);
    await s.clock.advance(3_600_000);
    s.clock.after(3_000, s.revive);
    await s.clock.runUntil(s.db.query(INSERT), 5_000);
  });
});
