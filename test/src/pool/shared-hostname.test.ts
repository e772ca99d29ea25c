/** Readers behind one name (Aurora's reader endpoint): each new connection leads to the next of them. */

import { expect, test } from "vitest";
import { server, soloStage } from "../../support/stage/mod.ts";

const LIFETIME_MS = 120_000;

test("a replica added behind the same host name gets its share of calls within maxLifetimeMs", async () => {
  const s = soloStage({ pool: { max: 12, maxLifetimeMs: LIFETIME_MS } });
  const readers = [server(s.clock, "replica"), server(s.clock, "replica")];
  let turn = 0;
  s.a.connect = (options) => {
    const reader = readers[turn++ % readers.length];
    if (reader === undefined) throw new Error("Nobody is behind the name");
    return reader.connect(options);
  };
  let isOver = false;
  const callers = Array.from({ length: 12 }, async () => {
    while (!isOver) {
      await s.db.query("select 1", [], { readPreference: "secondaryPreferred" });
      // They overlap, so that all connections are needed.
      await s.db.transaction((tx) => tx.query("select 1").then(() => pause(500)), {
        readOnly: true,
        readPreference: "secondaryPreferred",
      });
    }
  });
  const pause = (ms: number): Promise<void> =>
    new Promise((resolve) => void s.clock.after(ms, resolve));
  await s.clock.advance(30_000);
  const joined = server(s.clock, "replica");
  readers.push(joined);
  await s.clock.advance(LIFETIME_MS);
  const before = readers.map(({ statements }) => statements.length);
  await s.clock.advance(30_000);
  const served = readers.map(({ statements }, i) => statements.length - (before[i] ?? 0));
  const all = served.reduce((sum, one) => sum + one, 0);
  for (const one of served) expect(one / all).toBeGreaterThan(0.2);
  isOver = true;
  await s.clock.runUntil(Promise.all(callers));
});
