import { describe, expect, test } from "vitest";
import { holdfastApp } from "../../../adapters/apps/http/mod.ts";
import { summarise } from "../../../dashboard/text/summary.ts";
import { errorOf, failure, type Stage, stage, told } from "../../support/stage/mod.ts";
import { read, sharedStage } from "../../support/stage/shared.ts";
import { statsOf, watched } from "../../support/stage/watch.ts";

const OWN = ["28P01", "28000", "3D000", "CERT_HAS_EXPIRED", "CREDENTIALS_FAILED"];

function refuse(server: Stage["a"], code: string): void {
  const origin = code.length === 5 ? "server" : "network";
  server.condition = "refusingLogins";
  server.loginRefusal = failure({ origin, phase: "connecting", code, message: "not for alice" });
}

async function ready({ db, clock }: Stage): Promise<object> {
  const app = holdfastApp(db, { health: "everybody" });
  const response = await clock.runUntil(Promise.resolve(app.request("/ready")));
  const text = await response.text();
  expect(text).not.toContain("alice");
  return { ...JSON.parse(text), http: response.status };
}

describe.each([...OWN, "53300"])("a login that fails with %s", (code) => {
  test.each([true, false])("fails the first /ready (long-lived: %s)", async (lives) => {
    const s = stage({}, { background: lives, persistentIO: lives });
    refuse(s.a, code);
    expect(await ready(s)).toMatchObject({ http: 503, loginError: code, available: 2 });
    expect(statsOf(s, "a")).toMatchObject({ health: "down", score: 0, loginError: code });
    expect(summarise(s.db.stats(), undefined).text).toBe("Logins fail at a");
  });

  test("shows without periodic checks, once no open connection answers", async () => {
    const s = stage();
    expect(await ready(s)).toMatchObject({ http: 200 });
    await s.clock.runUntil(s.db.execute("insert into t values (1)"));
    refuse(s.a, code);
    await s.clock.advance(2_000);
    expect(await ready(s)).toMatchObject({ http: 200 });
    s.a.cut();
    await s.clock.advance(2_000);
    expect(await ready(s)).toMatchObject({ http: 503, loginError: code });
    s.a.revive();
    await s.clock.advance(10_000);
    expect(await ready(s)).toMatchObject({ http: 200 });
  });

  test("raises an alert, and starts no failover", async () => {
    const s = await watched({ recovery: { failover: "automatic" } });
    refuse(s.a, code);
    s.a.cut();
    await s.clock.advance(300_000);
    expect(told(s, "failover")).toEqual([]);
    expect(s.db.stats().alerts.firing).toContain("noPrimary");
  });
});

test.each(OWN)("processes whose logins fail with %s leave the server to others", async (code) => {
  const s = sharedStage({ background: true });
  refuse(s.b, code);
  const all = [s.isolate(), s.isolate(), s.isolate()];
  for (let round = 0; round < 30; round++) {
    for (const db of all) await read(s, db);
    await s.clock.advance(500);
  }
  const reports = s.store.reports.flatMap(({ endpoints }) => endpoints);
  expect(reports.filter((one) => one.saw === "down" || one.silent || one.trial)).toEqual([]);
});

test("a call gets the server's refusal at once after /ready has failed", async () => {
  const s = stage({ probe: {} });
  refuse(s.a, "28P01");
  await ready(s);
  await s.clock.advance(60_000);
  const before = s.clock.now();
  expect(await errorOf(s, s.db.execute("delete from t"))).toMatchObject({ sqlState: "28P01" });
  expect(s.clock.now() - before).toBeLessThan(50);
});

test("the first /ready fails if the declared primary is dead", async () => {
  const s = stage();
  s.a.die();
  expect(await ready(s)).toMatchObject({ http: 503, reason: "No primary is available" });
});
