/**
 * A checker that finds nothing proves nothing until it has been shown what it is to find.
 */

import { describe, expect, test } from "vitest";
import { check } from "./checker.ts";
import type { Rule } from "./checks/violation.ts";
import type { FinalState } from "./final-state.ts";
import type { Answer, Op, OpKind } from "./history.ts";

const DOER = { node: "a", timeline: 1 };

/** A call that began at `at` and, unless it says otherwise, was answered a millisecond later by `a`. */
function op(id: string, kind: OpKind, at: number, more: Partial<Op> = {}): Op {
  return { id, kind, invokedAt: at, answer: answer(id, at), ...more };
}

function answer(id: string, at: number, more: Partial<Answer> = {}): Answer {
  return { id, endedAt: at + 1, end: "ok", servedBy: "a", doer: DOER, ...more };
}

/** One call of each kind, all acknowledged. */
const OPS: readonly Op[] = [
  op("c1.0-1", "append", 10),
  op("c1.0-2", "count", 20, { key: "k1" }),
  op("c1.0-3", "transfer", 30),
  op("c1.0-4", "note", 40, { key: "s1", value: 1 }),
  op("c1.0-5", "recall", 50, { key: "s1", answer: answer("c1.0-5", 50, { value: 1 }) }),
];

const FINAL: FinalState = {
  primary: DOER,
  appends: [{ id: "c1.0-1", ...DOER }],
  transfers: [{ id: "c1.0-3", ...DOER, source: 1, target: 2, amount: 5 }],
  counters: { k1: 1 },
  balances: { "1": 95, "2": 105 },
  openingBalance: 100,
  notes: { s1: 1 },
  digests: { a: "x", b: "x", c: "x" },
};

function rules(ops: readonly Op[], final: FinalState): readonly Rule[] {
  return check(ops, final).map(({ rule }) => rule);
}

/** The history with one call told otherwise. */
function told(id: string, more: Partial<Answer>): readonly Op[] {
  return OPS.map((each) =>
    each.id === id ? { ...each, answer: answer(id, each.invokedAt, more) } : each
  );
}

describe("check()", () => {
  test("a clean history has no violation", () => {
    expect(check(OPS, FINAL)).toEqual([]);
  });

  test("accepts a crashed client's pending write, whether it was applied or not", () => {
    const dead: Op = { id: "c1.0-9", kind: "append", invokedAt: 60 };
    expect(rules([...OPS, dead], FINAL)).toEqual([]);
    const appends = [...FINAL.appends, { id: "c1.0-9", ...DOER }];
    expect(rules([...OPS, dead], { ...FINAL, appends })).toEqual([]);
  });

  test("reports an acknowledged append that is missing", () => {
    expect(rules(OPS, { ...FINAL, appends: [] })).toEqual(["lost"]);
  });

  test("reports a duplicate row, acknowledged or not", () => {
    const twice = { ...FINAL, appends: [...FINAL.appends, ...FINAL.appends] };
    expect(rules(OPS, twice)).toEqual(["twice"]);
    expect(rules(told("c1.0-1", { end: "unknown" }), twice)).toEqual(["twice"]);
  });

  test("reports a row whose write failed with executed: no", () => {
    expect(rules(told("c1.0-1", { end: "failed", code: "DEADLINE" }), FINAL)).toEqual(["denied"]);
  });

  test("reports a row that no client wrote", () => {
    const appends = [...FINAL.appends, { id: "c7.0-1", ...DOER }];
    expect(rules(OPS, { ...FINAL, appends })).toEqual(["unasked"]);
  });

  test("reports a counter below the acknowledged or above the attempted increments", () => {
    expect(rules(OPS, { ...FINAL, counters: { k1: 0 } })).toEqual(["counter"]);
    expect(rules(OPS, { ...FINAL, counters: { k1: 2 } })).toEqual(["counter"]);
    const doubtful = told("c1.0-2", { end: "unknown" });
    expect(rules(doubtful, { ...FINAL, counters: { k1: 0 } })).toEqual([]);
    expect(rules(doubtful, FINAL)).toEqual([]);
  });

  test("reports a partial transfer, and balances that do not match the transfers", () => {
    expect(rules(OPS, { ...FINAL, balances: { "1": 95, "2": 100 } })).toEqual(["money", "money"]);
    expect(rules(OPS, { ...FINAL, balances: { "1": 94, "2": 106 } })).toEqual(["money", "money"]);
  });

  test("reports a session that does not read its own write", () => {
    expect(rules(told("c1.0-5", { value: 0 }), FINAL)).toEqual(["session"]);
  });

  test("reports a session's non-monotonic read, even if the write was ambiguous", () => {
    const back = op("c1.0-6", "recall", 60, {
      key: "s1",
      answer: answer("c1.0-6", 60, { value: 0 }),
    });
    const doubtful = told("c1.0-4", { end: "unknown" });
    expect(rules([...doubtful, back], FINAL)).toEqual(["session"]);
  });

  test("reports a session's acknowledged write that is missing", () => {
    expect(rules(OPS, { ...FINAL, notes: { s1: 0 } })).toEqual(["lost"]);
  });

  test("reports two primaries on one timeline, from stored rows or from results", () => {
    const other = { node: "b", timeline: 1 };
    const appends = [{ id: "c1.0-1", ...other }];
    expect(rules(OPS, { ...FINAL, appends })).toEqual(["primaries"]);
    expect(rules(told("c1.0-1", { doer: other }), FINAL)).toEqual(["primaries"]);
  });

  test("reports an old primary that acknowledges a write after a newer primary did", () => {
    const newer = told("c1.0-1", { doer: { node: "b", timeline: 2 } });
    const appends = [{ id: "c1.0-1", node: "b", timeline: 2 }];
    // All the others began after that answer and were served by the older one.
    const found = rules(newer, { ...FINAL, appends });
    expect(new Set(found)).toEqual(new Set(["primaries"]));
    expect(found.length).toBe(4);
  });

  test("accepts calls that overlap a change of primary", () => {
    const late = op("c1.0-8", "append", 5, {
      answer: answer("c1.0-8", 70, { doer: DOER }),
    });
    const newer = op("c1.0-9", "append", 60, {
      answer: answer("c1.0-9", 60, { doer: { node: "b", timeline: 2 } }),
    });
    const appends = [
      ...FINAL.appends,
      { id: "c1.0-8", ...DOER },
      { id: "c1.0-9", node: "b", timeline: 2 },
    ];
    const ops = [...OPS, late, newer].sort((one, two) => one.invokedAt - two.invokedAt);
    expect(rules(ops, { ...FINAL, appends })).toEqual([]);
  });

  test("reports a replica whose rows differ", () => {
    expect(rules(OPS, { ...FINAL, digests: { a: "x", b: "x", c: "y" } })).toEqual(["replicas"]);
  });
});
