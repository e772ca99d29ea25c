import { expect, test } from "vitest";
import { ROWS } from "./judge/allowed.ts";
import { RECOGNISERS } from "./judge/recognisers.ts";

test("the test recognises the rows of docs/differences.md, and nothing else", () => {
  expect(ROWS.map(({ name }) => name).toSorted()).toEqual(Object.keys(RECOGNISERS).toSorted());
});

test("each row says where it applies, and has a remedy", () => {
  expect(ROWS.filter(({ surfaces, remedy }) => surfaces.length === 0 || remedy === "")).toEqual([]);
});
