/** Which alerts the clients of one store show, and which sinks get them. */

import { describe, expect, test } from "vitest";
import { checkHealth } from "../../../src/check-health.ts";
import { toConsole, webhook } from "../../../adapters/telemetry/alerts/mod.ts";
import type { Alert, AlertRule, Holdfast } from "../../../mod.ts";
import { digest } from "../../../src/model/digest.ts";
import { sinkNames } from "../../../src/sharing/rules/identity/sink-name.ts";
import { sharedStage } from "../../support/stage/shared.ts";

function fleet(background = true) {
  const stage = sharedStage({ background });
  return {
    ...stage,
    /** Each client reads once a second. */
    async use(seconds: number, ...clients: Holdfast[]) {
      for (let i = 0; i < seconds; i++) {
        for (const db of clients) {
          db.query("select 1").catch(() => {});
          if (!background) void db.tick();
        }
        await stage.clock.advance(1_000);
      }
    },
    /** What a new client shows an operator. */
    async shown(alerts: object = {}) {
      const db = stage.isolate({ alerts });
      await stage.clock.runUntil(checkHealth(db, "statistics", () => {}));
      const { firing } = db.stats().alerts;
      await stage.clock.runUntil(db.close());
      return firing;
    },
  };
}

function above(of: AlertRule["of"], threshold: number): { rules: AlertRule[] } {
  return { rules: [{ name: "mine", says: "x", of, when: "above", threshold }] };
}

describe.each([true, false])("a new client (timers: %s)", (background) => {
  test("shows a rule's alert once it fires, and not after its end although its process is gone", async () => {
    const f = fleet(background), alerts = above("highestLagMs", 10_000), db = f.isolate({ alerts });
    f.b.vitals = () => ({ lagMs: 20_000 });
    await f.use(4, db);
    expect(await f.shown(alerts)).toEqual([]);
    await f.use(30, db);
    await f.clock.runUntil(db.close());
    expect(await f.shown(alerts)).toEqual(["mine"]);
    await f.clock.advance(600_000);
    expect(await f.shown(alerts)).toEqual(["mine"]);
    f.b.vitals = () => ({ lagMs: 0 });
    await f.clock.advance(6_000);
    expect(await f.shown(alerts)).toEqual([]);
  });

  test("shows an alert that it cannot check for as long as a process renews it", async () => {
    const f = fleet(background), alerts = above("avgResponseMs", -1), db = f.isolate({ alerts });
    await f.use(400, db);
    expect(await f.shown(alerts)).toEqual(["mine"]);
    await f.clock.runUntil(db.close());
    await f.clock.advance(300_000);
    expect(await f.shown(alerts)).toEqual([]);
  });

  test("shows a change of history that another one saw, for five minutes", async () => {
    const f = fleet(background), db = f.isolate();
    f.a.report = () => ({ role: "primary", generation: 1, system: "1", server: "1" });
    await f.use(5, db);
    f.a.report = () => ({ role: "primary", generation: 1, system: "2", server: "2" });
    await f.use(90, db);
    expect(db.stats().alerts.firing).toContain("historyChanged");
    await f.clock.runUntil(db.close());
    expect(await f.shown()).toContain("historyChanged");
    await f.clock.advance(300_000);
    expect(await f.shown()).toEqual([]);
  });

  test("shows a second primary, until that follows the first", async () => {
    const f = fleet(background), db = f.isolate();
    f.a.report = () => ({ role: "primary", generation: 2 });
    await f.use(5, db);
    f.b.report = () => ({ role: "primary", generation: 1 });
    await f.use(30, db);
    expect(db.stats().alerts.firing).toContain("secondPrimary");
    await f.clock.runUntil(db.close());
    expect(await f.shown()).toContain("secondPrimary");
    f.b.report = () => ({ role: "replica", timeline: 2 });
    expect(await f.shown()).not.toContain("secondPrimary");
  });

  test("shows no alert about another process", async () => {
    const f = fleet(background), alerts = above("totalConnections", 0);
    await f.use(30, f.isolate({ alerts }));
    expect(await f.shown(alerts)).toEqual([]);
  });
});

test("an isolate that no longer checks its rules drops an alert that has ended", async () => {
  const f = fleet(false), db = f.isolate({ alerts: above("highestLagMs", 10_000) });
  f.b.vitals = () => ({ lagMs: 20_000 });
  await f.use(30, db);
  expect(db.stats().alerts.firing).toEqual(["mine"]);
  f.b.vitals = () => ({ lagMs: 0 });
  await f.clock.advance(30_000);
  await f.clock.runUntil(checkHealth(db, "statistics", () => {}));
  expect(db.stats().alerts.firing).toEqual([]);
});

describe("sinks", () => {
  test.each([above("replicaDown", 0), above("highestLagMs", 10_000)])(
    "each get an alert on $rules.0.of once, and its all-clear after the senders have ended",
    async ({ rules }) => {
      const f = fleet(), paged: string[] = [], logged: string[] = [];
      const page = ({ phase }: Alert): void => void paged.push(phase);
      const log = ({ phase }: Alert): void => void logged.push(phase);
      const start = () =>
        [[log], [page], [page, log], []].map((deliver) =>
          f.isolate({ alerts: { rules, deliver } })
        );
      const first = start();
      f.b.die();
      f.c.vitals = () => ({ lagMs: 20_000 });
      await f.use(40, ...first);
      for (const db of first) await f.clock.runUntil(db.close());
      f.b.revive();
      f.c.vitals = () => ({ lagMs: 0 });
      await f.use(70, ...start());
      expect([paged, logged]).toEqual([["firing", "resolved"], ["firing", "resolved"]]);
    },
  );

  test("get only the all-clear of an alert that an earlier release has claimed", async () => {
    const f = fleet(), sent: string[] = [];
    const deliver = ({ phase }: Alert): void => void sent.push(phase);
    const db = f.isolate({ alerts: { ...above("replicaDown", 0), deliver } });
    const alert = { key: digest("mine,0,b"), phase: "firing" } as const;
    await f.store.sync({ v: 1, reporter: "earlier", seq: 0, sinceMs: 1, endpoints: [], alert });
    f.b.die();
    await f.use(40, db);
    f.b.revive();
    await f.use(60, db);
    expect(sent).toEqual(["resolved"]);
  });

  test("differ by URL, sinkId or place in their list, and not by secret or sender", () => {
    const hook = (path: string, key = "a") =>
      webhook(`https://hooks.example/${path}`, { secret: `whsec_${key.repeat(32)}`, source: key });
    const named = (sinkId: string) => Object.assign(() => {}, { sinkId });
    const sinks = [hook("one"), hook("two"), toConsole(), named("one"), named("two"), () => {}];
    expect(new Set(sinks.flatMap((one) => sinkNames([one]))).size).toBe(sinks.length);
    expect(new Set(sinkNames([() => {}, () => {}])).size).toBe(2);
    expect(sinkNames([hook("one", "b"), toConsole()])).toEqual(
      sinkNames([hook("one"), toConsole()]),
    );
    expect(JSON.stringify(Object.entries(hook("token")))).not.toContain("token");
  });
});
