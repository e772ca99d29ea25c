/** What a caller hears of procedures that fail, and of time that was too short. */

import { expect, test } from "vitest";
import { AmbiguousWriteError, QueryError } from "../../../src/errors.ts";
import { errorOf, failure, next, soloStage } from "../../support/stage/mod.ts";

const BROKEN = failure({
  origin: "server",
  phase: "answering",
  code: "23505",
  message: 'duplicate key value violates unique constraint "u"',
  connection: "usable",
  report: { severity: "ERROR", constraint: "u", detail: "Key (id)=(7) already exists." },
});

test("a failed procedure is an AmbiguousWriteError with the database's error as its cause", async () => {
  const s = soloStage();
  next(s.a, BROKEN);
  const error = await errorOf(s, s.db.query("call p()"));
  expect(error).toBeInstanceOf(AmbiguousWriteError);
  expect(error).toMatchObject({ sqlState: "23505", executed: "unknown" });
  expect(error.message).toContain("a part of its work may be committed");
  expect(error.cause).toBeInstanceOf(QueryError);
  expect(error.cause).toMatchObject({ constraint: "u", detail: "Key (id)=(…) already exists." });
});

test("a failed DO block without COMMIT is a QueryError with executed: no", async () => {
  const s = soloStage();
  next(s.a, BROKEN);
  const error = await errorOf(s, s.db.query("do $$ begin insert into t values (7); end $$"));
  expect(error).toBeInstanceOf(QueryError);
  expect(error.executed).toBe("no");
});

test.each(["select 1", "create index concurrently on t (a)"])(
  "a timeout error suggests the options timeoutMs and bulk: %s",
  async (text) => {
    const s = soloStage();
    next(s.a, "silence");
    const error = await errorOf(s, s.db.query(text, [], { timeoutMs: 10 }));
    expect(error.message).toMatch(/timeoutMs allows .* bulk: true is for migrations/);
  },
);

test("a conflict error has the database's message and hint in its cause", async () => {
  const s = soloStage();
  const deadlock = failure({
    origin: "server",
    phase: "answering",
    code: "40P01",
    message: "deadlock detected",
    connection: "usable",
    report: { severity: "ERROR", hint: "See server log for query details." },
  });
  for (let attempt = 1; attempt <= 3; attempt++) next(s.a, deadlock);
  const error = await errorOf(s, s.db.query("insert into t values (1)"));
  expect(error).toMatchObject({ code: "CONFLICT", sqlState: "40P01" });
  expect(error.message).toContain("run the whole transaction again");
  expect(error.cause).toMatchObject({
    message: "deadlock detected",
    hint: "See server log for query details.",
  });
});
