import { describe, expect, test } from "vitest";
import { classify } from "../../../mod.ts";
import { AmbiguousWriteError } from "../../../src/errors.ts";
import { errorOf, failure, next, stage } from "../../support/stage/mod.ts";

/** Reads a table and calls a function nobody knows: it may do anything. */
const DOUBTFUL = "select process(id) from queue";

describe("a read that calls an unknown function", () => {
  test("is ambiguous and not retried if its response from the primary is lost", async () => {
    const s = stage({ readPreference: "primary" });
    next(s.a, failure());
    expect(await errorOf(s, s.db.query(DOUBTFUL))).toBeInstanceOf(AmbiguousWriteError);
    expect(s.a.statements).toEqual([DOUBTFUL]);
  });

  test("is retried if its response from a replica is lost", async () => {
    const s = stage({ readPreference: "secondary" });
    next(s.b, failure());
    next(s.c, failure());
    const result = await s.clock.runUntil(s.db.query(DOUBTFUL));
    expect(result.attempts).toBe(3);
    expect(s.a.statements).toEqual([]);
  });

  test("is retried on the primary if it was never sent", async () => {
    const s = stage({ readPreference: "primary" });
    next(s.a, failure({ phase: "connecting" }));
    expect((await s.clock.runUntil(s.db.query(DOUBTFUL))).attempts).toBe(2);
  });

  test.for([
    { intent: "read" as const },
    { idempotent: true },
  ])("is retried on the primary with the options %o", async (options) => {
    const s = stage({ readPreference: "primary" });
    next(s.a, failure());
    expect((await s.clock.runUntil(s.db.query(DOUBTFUL, [], options))).attempts).toBe(2);
  });

  test("is retried on the primary if the function is in readingFunctions", async () => {
    const s = stage({
      readPreference: "primary",
      classify: { readingFunctions: ["process"] },
    });
    next(s.a, failure());
    expect((await s.clock.runUntil(s.db.query(DOUBTFUL))).attempts).toBe(2);
  });
});

describe("classify() and unknown functions", () => {
  test.for(
    [
      ["select 1", undefined],
      ["select count(*) from queue", undefined],
      [DOUBTFUL, true],
      ["with q as (select process(id) as p from queue) select lower(p) from q", true],
    ] as const,
  )("classify() of %s sets callsUnknown to %s", ([text, calls]) => {
    expect(classify(text)).toMatchObject({ intent: "read" });
    expect(classify(text).callsUnknown).toBe(calls);
  });
});
