/** While the primary is silent, a new client's write waits as long with a bookmark as without one. */

import { describe, expect, test } from "vitest";
import { reportPositions } from "../../support/stage/positions.ts";
import { sharedStage } from "../../support/stage/shared.ts";

const INSERT = "insert into t values (1)";

describe.each([
  ["a process", { background: true }],
  ["a Worker", { persistentIO: false }],
])("a write with a bookmark in %s", (_, allows) => {
  async function afterFirstVisit() {
    const s = sharedStage(allows);
    const stream = reportPositions(s);
    const warm = s.isolate();
    const session = warm.session();
    await s.clock.runUntil(session.query(INSERT));
    const bookmark = await s.clock.runUntil(session.bookmark());
    await s.clock.advance(2_000);
    function promote(): void {
      Object.assign(s.b, { role: "primary", generation: 2 });
      stream.timeline = 2;
    }
    return { ...s, warm, bookmark, promote };
  }

  test.each([[0, 7_000], [3_000, 12_000], [20_000, 19_000], [20_000, 27_000]])(
    "%i ms into the silence follows a promotion %i ms later",
    async (silentMs, promotionMs) => {
      const { a, clock, warm, bookmark, promote, ...s } = await afterFirstVisit();
      a.condition = "silent";
      for (let at = 0; at <= silentMs; at += 4_000) {
        clock.after(at, () => void warm.query(INSERT).catch(() => {}));
      }
      await clock.advance(silentMs);
      const promotedAt = clock.now() + promotionMs;
      clock.after(promotionMs, promote);
      const write = s.isolate().session({ bookmark }).query(INSERT);
      expect(await clock.runUntil(write)).toMatchObject({ servedBy: "b" });
      expect(clock.now() - promotedAt).toBeLessThan(1_000);
    },
  );

  test("leaves the silent server once the client knows the new primary", async () => {
    const { a, clock, bookmark, promote, ...s } = await afterFirstVisit();
    a.condition = "silent";
    const db = s.isolate();
    const write = db.session({ bookmark }).query(INSERT);
    let knownAt = NaN;
    db.on("role", ({ endpoint, to }) => {
      if (endpoint === "b" && to === "primary") knownAt = clock.now();
    });
    await clock.advance(1_000);
    promote();
    void db.discover();
    expect(await clock.runUntil(write)).toMatchObject({ servedBy: "b" });
    expect(clock.now() - knownAt).toBeLessThan(1_000);
  });

  test("stays with a primary that is only slow, and sends it no further statement", async () => {
    const { a, clock, bookmark, ...s } = await afterFirstVisit();
    a.latencyMs = 900;
    await clock.runUntil(s.isolate().session({ bookmark }).query(INSERT));
    expect(a.statements).toEqual([INSERT, INSERT]);
  });
});
