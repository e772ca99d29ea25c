/** Balancing over clients that make one call and end. */

import { describe, expect, onTestFinished, test } from "vitest";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import { STRATEGIES, STRATEGY_NAMES } from "../../../src/routing/balance/mod.ts";
import { lowest } from "../../../src/routing/balance/candidates.ts";
import type { Balancing } from "../../../src/routing/balance/strategy.ts";
import { member, seeded } from "../model/member.ts";
import { RequestPlatform } from "../../support/request-platform.ts";
import { errorOf, stage } from "../../support/stage/mod.ts";
import { all, requests, requestStage } from "../../support/stage/request.ts";
import { read, type SharedStage, sharedStage } from "../../support/stage/shared.ts";

type Options = Partial<HoldfastOptions>;

const FRESH = { readPreference: { mode: "secondaryPreferred", maxLagMs: 1_000 } } as const;
const ONLY_FRESH = { readPreference: { mode: "secondary", maxLagMs: 1_000 } } as const;
const BY_DISTANCE: readonly Options[] = [{ readPreference: "nearest" }, {
  balance: "responseTime",
}];

test.each(STRATEGY_NAMES)("%s shares the first picks of new clients by weight", (name) => {
  const draw = { random: seeded(1), now: 0, turn: 0 };
  for (const weights of [[6, 3, 1], [0.6, 0.3, 0.1]]) {
    const picked = Array.from(
      { length: 1_000 },
      () =>
        STRATEGIES[name].pick(weights.map((weight, i) => member(`${i}`, { weight })), draw).endpoint
          .id,
    );
    for (const [i, share] of [0.6, 0.3, 0.1].entries()) {
      expect(picked.filter((id) => id === `${i}`).length / 1_000).toBeCloseTo(
        name === "roundRobin" ? 1 / 3 : share,
        1,
      );
    }
  }
});

describe.each(
  [true, false].flatMap((background) =>
    [true, false].map((hasStore) => ({ background, hasStore }))
  ),
)("a first read, %j", ({ background, hasStore }) => {
  const sharing: object = hasStore ? {} : { store: undefined };

  async function firstReads(s: SharedStage, options: Options, count = 16) {
    const servers: string[] = [];
    let slowestMs = 0;
    for (let n = 0; n < count; n++) {
      const db = s.isolate({ ...options, ...sharing });
      const startedAt = s.clock.now();
      servers.push(await read(s, db));
      slowestMs = Math.max(slowestMs, s.clock.now() - startedAt);
      await s.clock.runUntil(db.close());
    }
    return { by: [...new Set(servers)].toSorted().join(""), slowestMs };
  }

  test.each([...STRATEGY_NAMES.map((balance) => ({ balance })), FRESH])(
    "reaches both replicas with %j",
    async (options) => {
      const s = sharedStage({ background });
      s.c.latencyMs = 3;
      expect((await firstReads(s, options)).by).toBe("bc");
    },
  );

  test.each(BY_DISTANCE)(
    "takes the near endpoint without waiting for the others with %j",
    async (options) => {
      const s = sharedStage({ background });
      s.a.latencyMs = s.b.latencyMs = 80;
      const { by, slowestMs } = await firstReads(s, options);
      expect(by).toBe("c");
      expect(slowestMs).toBeLessThan(40);
    },
  );

  test.each([FRESH, ONLY_FRESH])(
    "avoids the lagging replica, though the other is far, with %j",
    async (options) => {
      const s = sharedStage({ background });
      s.b.lagMs = 60_000;
      s.c.latencyMs = 150;
      expect((await firstReads(s, options)).by).toBe("c");
    },
  );

  test("has the lag measured for a strategy that declares it", async () => {
    const byLag: Balancing = {
      pick: (candidates, draw) => lowest(candidates, draw, ({ load }) => load.lagMs ?? Infinity),
      needs: ["lag"],
    };
    // No built-in strategy needs only the lag, so this one borrows a name.
    const { random } = STRATEGIES;
    Object.assign(STRATEGIES, { random: byLag });
    onTestFinished(() => void Object.assign(STRATEGIES, { random }));
    const s = sharedStage({ background });
    s.b.lagMs = 5_000;
    s.c.latencyMs = 3;
    expect((await firstReads(s, { balance: "random" }, 20)).by).toBe("c");
  });

  test("prefers the better score with healthBased", async () => {
    const s = sharedStage({ background });
    s.b.lagMs = 600_000;
    const db = s.isolate(
      { balance: "healthBased", ...sharing },
    );
    await read(s, db);
    expect(db.stats().endpoints.map(({ score }) => score)).toEqual([100, 80, 100]);
  });

  test.each<Options>([...BY_DISTANCE, FRESH, ONLY_FRESH, { balance: "healthBased" }])(
    "waits only briefly for a frozen replica with %j",
    async (options) => {
      const s = sharedStage({ background });
      s.b.condition = "silent";
      const { by, slowestMs } = await firstReads(s, options, 4);
      expect(by).not.toContain("b");
      expect(slowestMs).toBeLessThan(300);
    },
  );
});

test.each<Options>([FRESH, { balance: "healthBased" }])(
  "a stored lag spares the measurement with %j",
  async (options) => {
    const s = sharedStage();
    s.b.lagMs = 600_000;
    s.store.hear("other", { id: "b", lag: { lagMs: 600_000, agoMs: 0 } }, {
      id: "c",
      lag: { lagMs: 0, agoMs: 0 },
    });
    const db = s.isolate(options);
    await read(s, db);
    expect(s.b.connects + s.c.connects).toBe(1);
    expect(db.stats().endpoints[1]).toMatchObject({ lagMs: 600_000, score: 80 });
  },
);

describe("maxLagMs without health checks", () => {
  test("measures again when the figure is too old, and not before", async () => {
    const s = stage(FRESH);
    const by = async (): Promise<string> =>
      (await s.clock.runUntil(s.db.query("select 1"))).servedBy;
    for (let n = 0; n < 5; n++) expect(await by()).not.toBe("a");
    expect(s.events.filter(({ type }) => type === "probe")).toHaveLength(2);
    s.b.lagMs = s.c.lagMs = 3_000;
    await s.clock.advance(3_000);
    expect(await by()).toBe("a");
    s.c.lagMs = 0;
    await s.clock.advance(3_000);
    expect(await by()).toBe("c");
  });

  test.each([300, 3_000, 6_000])(
    "never reads from a lagging replica that answers after %i ms",
    async (ms) => {
      const s = stage(ONLY_FRESH);
      for (const replica of [s.b, s.c]) {
        replica.lagMs = 60_000;
        replica.condition = "silent";
        s.clock.after(ms, () => replica.revive());
      }
      expect(await errorOf(s, s.db.query("select 1"))).toMatchObject({ executed: "no" });
    },
  );

  test("does not try a login at a full replica for every read", async () => {
    const s = stage(FRESH);
    s.b.maxConnections = s.c.maxConnections = 0;
    for (let n = 0; n < 10; n++) await s.clock.runUntil(s.db.query("select 1"));
    expect(s.events.filter(({ type }) => type === "probe")).toHaveLength(2);
  });

  test("leaves frozen replicas for the primary within a second", async () => {
    const s = stage({ ...FRESH, probe: { intervalMs: 0, timeoutMs: 5_000 } });
    for (const replica of [s.b, s.c]) {
      const connect = replica.connect.bind(replica);
      replica.condition = "silent";
      replica.connect = (options) => {
        s.clock.after(1, () => options?.onProgress?.());
        return connect({ timeoutMs: 5_000 });
      };
    }
    const startedAt = s.clock.now();
    expect((await s.clock.runUntil(s.db.query("select 1"))).servedBy).toBe("a");
    expect(s.clock.now() - startedAt).toBeLessThan(1_000);
  });

  test("ends its wait at the caller's signal, and at the deadline", async () => {
    const s = stage(ONLY_FRESH);
    s.b.latencyMs = s.c.latencyMs = 400;
    const controller = new AbortController();
    s.clock.after(10, () => controller.abort());
    const startedAt = s.clock.now();
    await errorOf(s, s.db.query("select 1", [], { signal: controller.signal }));
    await errorOf(s, s.db.query("select 1", [], { timeoutMs: 20 }));
    expect(s.clock.now() - startedAt).toBeLessThan(50);
  });

  test("shares the measurements between the requests of a Worker", async () => {
    using place = new RequestPlatform();
    const s = requestStage(place, FRESH);
    s.b.lagMs = 60_000;
    const results = await all(
      place,
      requests(place, s.db, 10, (session) => session.query("select 1")),
    );
    expect(new Set(results.map(({ servedBy }) => servedBy))).toEqual(new Set(["c"]));
    expect(s.looks()).toBe(2);
  });
});

test("a first read measures a lag that may have outgrown maxLagMs since it was stored", async () => {
  const s = sharedStage();
  s.store.hear("other", ...["b", "c"].map((id) => ({ id, lag: { lagMs: 0, agoMs: 5_000 } })));
  s.b.lagMs = 5_000;
  for (let n = 0; n < 8; n++) {
    expect(await read(s, s.isolate({ readPreference: { mode: "secondary", maxLagMs: 1_000 } })))
      .toBe("c");
  }
});
