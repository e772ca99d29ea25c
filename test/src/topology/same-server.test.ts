/** Two endpoints that lead to one running server: by another address, or with another user's credentials. */

import { expect, test } from "vitest";
import type { ScriptedConnector } from "../../../adapters/connectors/scripted/mod.ts";
import { server, soloStage, told } from "../../support/stage/mod.ts";

const INSERT = "insert into t values (1)";

/** What all of them say of themselves, until it is changed. */
interface Identity {
  server: string;
}

function identify(connector: ScriptedConnector, identity: Identity): void {
  const report = connector.report.bind(connector);
  connector.system = "1";
  connector.report = () => ({ ...report(), server: identity.server });
}

/** `a` is the primary and has been heard; `b` leads to a primary of the same generation. */
async function twoLogins(one: Identity, other: Identity = one) {
  const s = soloStage({ probe: { intervalMs: 1_000 } });
  identify(s.a, one);
  const b = server(s.clock, "primary");
  identify(b, other);
  await s.clock.runUntil(s.db.discover());
  s.db.addEndpoint({ id: "b", role: "primary", connector: b });
  return { ...s, b };
}

const roleOf = ({ db }: Pick<Awaited<ReturnType<typeof twoLogins>>, "db">, id: string) =>
  db.stats().endpoints.find((one) => one.id === id)?.role;

test("replacing an endpoint with another for the same server fails no write or transaction", async () => {
  const s = await twoLogins({ server: "x" });
  await s.clock.advance(2_000);
  const served: unknown[] = [];
  const open = s.db.transaction(async (tx) => {
    await tx.query(INSERT);
    await new Promise<void>((resolve) => void s.clock.after(1_500, resolve));
    served.push((await tx.query(INSERT)).servedBy);
  });
  await s.clock.advance(100);
  const removed = s.db.removeEndpoint("a");
  const write = await s.clock.runUntil(s.db.query(INSERT), 50);
  expect(write.servedBy).toBe("b");
  await s.clock.runUntil(Promise.all([open, removed]), 5_000);
  expect(served).toEqual(["a"]);
  expect(told(s, "returned")).toEqual([]);
  expect(told(s, "role")).toEqual(["b primary unknown", "b unknown primary"]);
});

test("an endpoint can be replaced before the new endpoint's first health check", async () => {
  const s = await twoLogins({ server: "x" });
  const open = s.db.transaction(async (tx) => {
    await tx.query(INSERT);
    await new Promise<void>((resolve) => void s.clock.after(1_500, resolve));
    return (await tx.query(INSERT)).servedBy;
  });
  await s.clock.advance(1);
  const removed = s.db.removeEndpoint("a");
  expect((await s.clock.runUntil(s.db.query(INSERT), 1_000)).servedBy).toBe("b");
  // It had not begun: it waited for the new endpoint's role.
  expect(await s.clock.runUntil(open, 5_000)).toBe("b");
  await s.clock.runUntil(removed);
  expect(told(s, "returned")).toEqual([]);
});

test("two endpoints of one server are not reported as two primaries, even after a restart", async () => {
  const identity = { server: "x" };
  const s = await twoLogins(identity);
  await s.clock.advance(10_000);
  identity.server = "y";
  await s.clock.advance(10_000);
  expect(told(s, "returned")).toEqual([]);
  expect([roleOf(s, "a"), roleOf(s, "b")]).toEqual(["primary", "unknown"]);
});

test("a different server that claims to be primary is outdated, even while the primary is down", async () => {
  const s = await twoLogins({ server: "x" }, { server: "y" });
  s.a.die();
  await s.clock.advance(10_000);
  expect(roleOf(s, "b")).toBe("outdated");
});

test("a different server that claims to be primary in the same generation is reported", async () => {
  const s = await twoLogins({ server: "x" }, { server: "y" });
  await s.clock.advance(10_000);
  expect([roleOf(s, "a"), roleOf(s, "b")]).toEqual(["primary", "outdated"]);
  expect(told(s, "returned")).toHaveLength(1);
});
