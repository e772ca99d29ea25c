/** New logins fail for a while, and open connections are as good as before: they are used, and nobody is condemned. */

import { expect, test } from "vitest";
import { Failure } from "../../../adapters/connectors/scripted/mod.ts";
import { CREDENTIALS_FAILED } from "../../../src/model/failure.ts";
import { errorOf, soloStage, type StageOptions } from "../../support/stage/mod.ts";

function refusal(code: string, origin: "network" | "server" = "network"): Failure {
  return new Failure({
    origin,
    phase: "connecting",
    code,
    message: `no login: ${code}`,
    connection: "broken",
  });
}

const POOL: StageOptions = { pool: { max: 8, maxConnecting: 8 } };

/** Some connections are open, each statement takes 100 ms, and no new login works. */
async function withSomeOpen(failure: Failure, options: StageOptions = {}) {
  const s = soloStage({ ...POOL, probe: { intervalMs: 1_000 }, ...options });
  s.a.latencyMs = 100;
  const calls = Array.from({ length: 4 }, () => s.db.query("select 1"));
  await s.clock.runUntil(Promise.all(calls));
  const connect = s.a.connect.bind(s.a);
  s.a.connect = () => Promise.reject(failure);
  s.events.length = 0;
  const open = s.a.open;
  return { ...s, open, recover: () => s.a.connect = connect };
}

/** So many callers, one statement after the other. */
async function load(s: Awaited<ReturnType<typeof withSomeOpen>>, callers: number, ms: number) {
  const endsAt = s.clock.now() + ms;
  const codes: string[] = [];
  let served = 0;
  const one = async (): Promise<void> => {
    while (s.clock.now() < endsAt) {
      try {
        await s.db.query("select 1");
        served++;
      } catch (error) {
        codes.push((error as { code: string }).code);
        await new Promise<void>((resolve) => void s.clock.after(50, resolve));
      }
    }
  };
  await s.clock.runUntil(Promise.all(Array.from({ length: callers }, one)), ms + 60_000);
  return { served, codes };
}

test.each([
  ["the password function throws", refusal(CREDENTIALS_FAILED)],
  ["the name does not resolve", refusal("ENOTFOUND")],
  ["the certificate expired", refusal("CERT_HAS_EXPIRED")],
  ["the password was changed", refusal("28P01", "server")],
  ["a pooler refuses new connections", refusal("ECONNREFUSED")],
])("while logins fail (%s), the open connections serve all callers", async (_, failure) => {
  const s = await withSomeOpen(failure);
  const { served, codes } = await load(s, 12, 10_000);
  expect(codes).toEqual([]);
  expect(served).toBeGreaterThan(350);
  expect(s.events.filter(({ type }) => type === "circuit" || type === "health")).toEqual([]);
  expect(s.a.open).toBe(s.open);
  s.recover();
  await load(s, 12, 3_000);
  expect(s.a.open).toBeGreaterThan(s.open);
});

test("while logins fail, a waiting call is served when a long statement ends", async () => {
  const s = await withSomeOpen(refusal(CREDENTIALS_FAILED));
  s.a.latencyMs = 4_000;
  const long = Array.from({ length: s.open }, () => s.db.query("select long"));
  await s.clock.advance(10);
  const waits = s.db.query("select 1");
  await s.clock.runUntil(Promise.all([...long, waits]), 20_000);
  expect(s.db.stats().endpoints[0]).toMatchObject({ health: "alive", circuit: "closed" });
});

test("while logins fail, an acquire timeout and stats() report the login error", async () => {
  const s = await withSomeOpen(refusal("28P01", "server"), { probe: { intervalMs: 0 } });
  s.a.latencyMs = 9_000;
  const long = Array.from({ length: s.open }, () => s.db.query("select long"));
  await s.clock.advance(10);
  const error = await errorOf(s, s.db.query("select 1"));
  expect(error).toMatchObject({ code: "EXHAUSTED", executed: "no", sqlState: "28P01" });
  expect(error.message).toContain("no new one can be opened: no login: 28P01");
  expect(s.db.stats().endpoints[0]?.pool).toMatchObject({ refused: "28P01" });
  await s.clock.runUntil(Promise.all(long), 20_000);
  s.recover();
  s.a.latencyMs = 1;
  await load(s, 12, 3_000);
  expect(s.db.stats().endpoints[0]?.pool.refused).toBeUndefined();
});

test("while logins fail, open connections are kept past their lifetime", async () => {
  const s = await withSomeOpen(refusal(CREDENTIALS_FAILED), {
    pool: { max: 8, maxConnecting: 8, idleTimeoutMs: 1_000, maxLifetimeMs: 10_000 },
  });
  await load(s, 12, 2_000);
  await s.clock.advance(60_000);
  expect(s.a.open).toBe(s.open);
  s.recover();
  await s.clock.advance(20_000);
  expect(s.db.stats().endpoints[0]?.pool.refused).toBeUndefined();
  expect(s.a.open).toBeLessThan(s.open);
});

test("while logins fail, the circuit opens if the open connections also stop responding", async () => {
  const s = await withSomeOpen(refusal("ECONNREFUSED"));
  s.a.deafen();
  const calls = Array.from({ length: 8 }, () => s.db.query("select 1"));
  const over = Promise.allSettled(calls);
  await s.clock.advance(6_000);
  expect(s.db.stats().endpoints[0]?.circuit).not.toBe("closed");
  await s.clock.runUntil(over, 60_000);
});

test("with no open connection, a failed login fails the call with the reason", async () => {
  const s = soloStage(POOL);
  s.a.condition = "refusingLogins";
  s.a.loginRefusal = refusal(CREDENTIALS_FAILED);
  const error = await errorOf(s, s.db.query("select 1"));
  expect(error.message).toContain("no login: CREDENTIALS_FAILED");
});
