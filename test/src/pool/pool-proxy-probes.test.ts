/** What a lender asks the endpoint itself, and what it has it do. */

import { expect, test } from "vitest";
import { Stage } from "../../support/stage/pool-proxy.ts";

test("a health check does not wait for a busy pool", async () => {
  const s = new Stage(1);
  void s.hang(s.lender.createClient());
  await s.clock.advance(20);
  const told = await s.after(20, s.lender.probe("inspect", (connection) => connection.inspect()));
  expect(told).toMatchObject({ role: "primary" });
  expect(s.endpoint.open).toBe(1);
});

test("health checks run one at a time, and requests that arrive meanwhile share the next check", async () => {
  const s = new Stage(1);
  let asked = 0;
  const look = (): Promise<number> => {
    return s.lender.probe("inspect", async (connection) => {
      const mine = ++asked;
      await connection.inspect();
      return mine;
    });
  };
  const first = [look(), look()];
  await s.clock.advance(1);
  const late = [look(), look()];
  expect(await s.after(50, Promise.all([...first, ...late]))).toEqual([1, 1, 2, 2]);
});

test("a health check closes an unresponsive idle connection and retries on a new connection", async () => {
  const s = new Stage(1);
  await s.run(s.lender.createClient(), "select 1");
  const told = s.lender.probe("inspect", (connection) => connection.inspect());
  s.endpoint.condition = "silent";
  await s.clock.advance(49);
  s.endpoint.condition = "up";
  expect(await s.after(20, told)).toMatchObject({ role: "primary" });
  expect(s.lender.stats().closed).toEqual({ "failed a probe": 1 });
});

test("a health check of an unresponsive endpoint times out without blocking the next check", async () => {
  const s = new Stage(1);
  await s.run(s.lender.createClient(), "select 1");
  const look = (): Promise<unknown> => {
    return s.lender.probe("inspect", (connection) => connection.inspect());
  };
  s.endpoint.condition = "silent";
  await expect(s.after(700, look())).rejects.toMatchObject({ code: "CONNECT_TIMEOUT" });
  s.endpoint.condition = "up";
  expect(await s.after(20, look())).toMatchObject({ role: "primary" });
  expect(s.endpoint.open).toBe(1);
});

test("a hanging health check delays the next by at most twice the probe timeout", async () => {
  const s = new Stage(1);
  const look = (): Promise<unknown> => {
    return s.lender.probe("inspect", (connection) => connection.inspect());
  };
  // It connects: from then on it is known how long that takes.
  await s.after(20, look());
  s.endpoint.condition = "silent";
  const hung = look().catch((failure: unknown) => failure);
  await s.clock.advance(90);
  const next = look();
  await s.clock.advance(9);
  s.endpoint.condition = "up";
  expect(await s.after(10, next)).toMatchObject({ role: "primary" });
  expect(await hung).toMatchObject({ code: "CONNECT_TIMEOUT" });
});

test("a health check's first connect gets the same timeout as a statement's connect", async () => {
  const s = new Stage(1);
  s.endpoint.latencyMs = 120;
  const told = s.lender.probe("inspect", () => Promise.resolve("told"));
  expect(await s.after(300, told)).toBe("told");
});

test("promote() opens its own connection and closes it afterwards", async () => {
  const s = new Stage(1);
  void s.hang(s.lender.createClient());
  await s.clock.advance(20);
  s.endpoint.role = "replica";
  await s.after(20, s.lender.createClient().promote());
  expect(s.endpoint).toMatchObject({ role: "primary", connects: 2, open: 1 });
});

test("end() cancels an unsent promotion, and a sent promotion is not repeated", async () => {
  const s = new Stage();
  s.endpoint.role = "replica";
  s.endpoint.latencyMs = 50;
  const one = s.lender.createClient();
  const early = one.promote();
  await s.clock.advance(20);
  one.end();
  await expect(s.after(200, early)).rejects.toMatchObject({
    phase: "connecting",
    code: "CONNECTION_ENDED",
  });
  expect(s.endpoint).toMatchObject({ role: "replica", open: 0 });
  await expect(one.promote()).rejects.toMatchObject({ phase: "connecting" });
  const other = s.lender.createClient();
  const late = other.promote();
  await s.clock.advance(60);
  expect(s.endpoint).toMatchObject({ role: "primary", generation: 2 });
  other.end();
  await expect(s.after(200, late)).rejects.toMatchObject({ phase: "sent", connection: "broken" });
  expect(s.endpoint).toMatchObject({ generation: 2, open: 0, connects: 2 });
});
