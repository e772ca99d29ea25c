/** A request that may make no more subrequests: that is its own affair, and no endpoint suffers for it. */

import { expect, test } from "vitest";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { planetscale } from "../../../adapters/connectors/planetscale/mod.ts";
import { socketFailure } from "../../../adapters/shared/postgres/protocol/failure.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import { virtualRuntime } from "../../support/virtual.ts";
import { errorOf, soloStage } from "../../support/stage/mod.ts";

const refuse = () => Promise.reject(new Error("Too many subrequests by single Worker invocation."));

test.each([
  ["neon", neon({ url: "postgres://app:pw@ep-double.neon.tech/shop", fetch: refuse })],
  [
    "planetscale",
    planetscale({ host: "x.example", username: "app", password: "pw", fetch: refuse }),
  ],
])(
  "%s: a write over the platform's limit has executed: no, and the circuit stays closed",
  async (_, connector) => {
    const runtime = virtualRuntime(7);
    const db = createHoldfastOn(runtime, {
      endpoints: [{ id: "a", role: "primary", connector }],
      probe: { intervalMs: 0 },
    });
    for (let n = 0; n < 20; n++) {
      const error = await errorOf(runtime, db.execute("insert into t values (1)"));
      expect(error).toMatchObject({ code: "EXHAUSTED", executed: "no" });
      expect(error.message).toContain("Too many subrequests");
    }
    await runtime.clock.runUntil(db.discover().catch(() => {}));
    const [endpoint] = db.stats().endpoints;
    expect(endpoint).toMatchObject({ health: "alive", circuit: "closed", score: 100 });
  },
);

test("a connect over the platform's limit is no endpoint failure, and calls use open connections", async () => {
  const s = soloStage({ pool: { max: 4 }, probe: { intervalMs: 1_000 } });
  s.a.latencyMs = 50;
  await s.clock.runUntil(s.db.query("select 1"));
  s.a.connect = () =>
    refuse().catch((error: unknown) => {
      throw socketFailure(error, "connecting");
    });
  const calls = Array.from({ length: 12 }, () => s.db.execute("insert into t values (1)"));
  await s.clock.runUntil(Promise.all(calls), 5_000);
  s.a.cut();
  expect(await errorOf(s, s.db.execute("insert into t values (1)"))).toMatchObject({
    code: "EXHAUSTED",
    executed: "no",
  });
  await s.clock.advance(5_000);
  expect(s.db.stats().endpoints[0]).toMatchObject({ health: "alive", circuit: "closed" });
});
