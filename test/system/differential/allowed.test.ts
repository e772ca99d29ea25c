import { expect, test } from "vitest";
import { allowanceFor, ROWS } from "./judge/allowed.ts";
import type { Difference, PastCall } from "./judge/compare.ts";
import { RECOGNISERS } from "./judge/recognisers.ts";
import { type Fragment, fragment } from "./program.ts";

test("the rows of docs/reference/drop-ins.md and the recognisers match one to one", () => {
  expect(ROWS.map(({ name }) => name).toSorted()).toEqual(Object.keys(RECOGNISERS).toSorted());
});

test("each documented difference names the affected APIs and a remedy", () => {
  expect(ROWS.filter(({ surfaces, remedy }) => surfaces.length === 0 || remedy === "")).toEqual([]);
});

/** A wrong value, or with `end` an error where `pg` has none. */
function differenceAfter(call: PastCall, statement: Fragment, end = "ok"): Difference {
  return {
    ...end === "ok"
      ? { aspect: "value", expected: 1, actual: 2 }
      : { aspect: "end", expected: "ok", actual: end },
    outcomes: [{ end: "ok", answers: [] }, { end, answers: [] }],
    point: {
      setting: { surface: "methods", topology: "direct" },
      program: { limit: undefined, onConnect: undefined, hearsNotices: false, steps: [] },
      path: "1",
      place: "call",
      statements: [{ ...statement, form: "parameters" }],
      earlier: [call],
      blocksReads: false,
      ownHistory: [],
      overlaps: false,
      followsOpenRelease: false,
    },
  };
}

const NEXT = fragment("select nextval('shop.ticket_id_seq')", ["nextval"]);

test.for<[string, PastCall, Fragment]>([
  [
    "State set in a function",
    { place: "call", statements: [fragment("select shop.enter(¤)", ["hidden"], "north")] },
    fragment("select shop.tenant()"),
  ],
  [
    "Prepared statements",
    {
      place: "outside",
      statements: [fragment("alter table shop.item alter code type text", ["ddl"])],
    },
    fragment("select id from item where code = ¤", [], "07"),
  ],
  ["Retries", { place: "call", statements: [NEXT], outcome: { end: "40001", answers: [] } }, NEXT],
])("%s: only what the earlier call can have caused is allowed", ([name, cause, shows]) => {
  const unrelated = fragment("select amount from item where id = ¤", [], 1);
  const otherCause = {
    ...cause,
    statements: [fragment("select shop.claim(1)", ["hidden", "ddl"])],
  };
  expect(allowanceFor(differenceAfter(cause, shows))?.name).toBe(name);
  expect(allowanceFor(differenceAfter(cause, unrelated))).toBeUndefined();
  expect(allowanceFor(differenceAfter(cause, shows, "42P10"))).toBeUndefined();
  expect(allowanceFor(differenceAfter(otherCause, shows))).toBeUndefined();
});
