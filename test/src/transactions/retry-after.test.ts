import { expect, test } from "vitest";
import { changed, type Reply, rows } from "../../../adapters/connectors/scripted/mod.ts";
import { errorOf, failure, soloStage, told } from "../../support/stage/mod.ts";

const INSERT = "insert into t values (1)";

/** A primary that refuses the insert once with a conflict, and says when to come back. */
function conflictedOnce(retryAfterMs: number) {
  const s = soloStage();
  const insertedAt: number[] = [];
  s.a.answer = (text): Reply => {
    if (text !== INSERT) return text.startsWith("update") ? changed(0) : changed(1);
    insertedAt.push(s.clock.now());
    return insertedAt.length > 1 ? rows({ ok: true }) : failure({
      origin: "server",
      phase: "answering",
      code: "40001",
      message: "conflict",
      connection: "usable",
      retryAfterMs,
    });
  };
  return { ...s, insertedAt };
}

test.each([{}, { exactlyOnce: true }, { idempotencyKey: "k" }])(
  "a transaction is retried no sooner than the server's retryAfterMs: %o",
  async (how) => {
    const s = conflictedOnce(1_700);
    const options = { attempts: 3, ...how };
    await s.clock.runUntil(s.db.transaction(async (tx) => {
      await tx.query(INSERT);
    }, options));
    const [first = 0, second = 0] = s.insertedAt;
    expect(second - first).toBeGreaterThanOrEqual(1_700);
    expect(told(s, "retry")).toEqual(["a conflict 1 1700"]);
  },
);

test.each([{}, { exactlyOnce: true }])(
  "a transaction fails at once if retryAfterMs exceeds its remaining time: %o",
  async (how) => {
    const s = conflictedOnce(60_000);
    const options = { attempts: 3, timeoutMs: 5_000, ...how };
    const error = await errorOf(
      s,
      s.db.transaction(async (tx) => {
        await tx.query(INSERT);
      }, options),
    );
    expect(error).toMatchObject({ code: "CONFLICT", retryAfterMs: 60_000 });
    expect(s.clock.now()).toBeLessThan(100);
  },
);

test("an exactlyOnce write still honours retryAfterMs after its normal attempts are used up", async () => {
  const s = soloStage({ circuit: { consecutiveFailures: 1_000, minimumCalls: 1_000_000 } });
  const sentAt: number[] = [];
  s.a.answer = (text): Reply => {
    if (!text.startsWith("with holdfast_work")) return changed(0);
    sentAt.push(s.clock.now());
    return sentAt.length > 3 ? rows({ outcome: "1" }) : failure({ retryAfterMs: 1_700 });
  };
  await s.clock.runUntil(s.db.query(INSERT, [], { exactlyOnce: true }));
  const [, , third = 0, fourth = 0] = sentAt;
  expect(fourth - third).toBeGreaterThanOrEqual(1_700);
});
