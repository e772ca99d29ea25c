import { describe, expect, test } from "vitest";
import type { Session } from "../../../src/session.ts";
import type { TransactionOptions } from "../../../src/options/call.ts";
import { errorOf, soloStage } from "../../support/stage/mod.ts";

const INSERT = "insert into t values (1)";

describe.each<[string, (session: Session, options: TransactionOptions) => Promise<unknown>]>([
  ["a transaction", (session, options) => session.transaction((tx) => tx.query(INSERT), options)],
  ["a batch", (session, options) => session.batch([INSERT, INSERT], options)],
])("the timeout of %s", (_, run) => {
  test.each([
    ["is the session's if that is longer than the default", 600_000, {}, 600_000],
    ["is the default if the session's is shorter", 1_000, {}, 60_000],
    ["is its own if it has one", 600_000, { timeoutMs: 5_000 }, 5_000],
  ])("%s", async (_, ofSession, options, timeoutMs) => {
    const s = soloStage();
    const usual = s.a.answer;
    s.a.answer = (text, params) => text === INSERT ? "silence" : usual(text, params);
    const began = s.clock.now();
    const error = await errorOf(s, run(s.db.session({ timeoutMs: ofSession }), options));
    expect(error.code).toBe("DEADLINE");
    expect(s.clock.now() - began).toBeCloseTo(timeoutMs, -2);
  });
});
