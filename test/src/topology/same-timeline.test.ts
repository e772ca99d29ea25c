/** Two servers of one database say that they are the primary, and both are of one timeline. */

import { expect, test } from "vitest";
import { after, cluster, primary, replica, roles } from "./rules/words.ts";

/** All that `a` wrote is on `b`. */
const two = after(
  cluster("a", "b"),
  [0, "a", primary(1, 500, { followers: 1 })],
  [0, "b", replica(1, 500)],
);
const refusing = { refusesWrites: true };

test("of two primaries on one timeline, the writable server wins if it lacks no transaction", () => {
  const heard = after(
    two,
    [60, "b", primary(1, 500)],
    [61, "a", primary(1, 500, refusing)],
    [62, "b", primary(1, 500)],
  );
  expect(roles(heard)).toEqual({ a: "outdated", b: "primary" });
  // It gets nothing, also when it takes writes again and the other one does not.
  const back = after(
    heard,
    [70, "b", primary(1, 510)],
    [71, "a", primary(1, 500)],
    [72, "b", primary(1, 510, refusing)],
    [73, "a", primary(1, 500)],
  );
  expect(roles(back)).toEqual({ a: "outdated", b: "primary" });
});

test("a writable server that lacks a transaction does not replace a read-only primary", () => {
  const heard = after(
    two,
    [60, "b", primary(1, 499)],
    [61, "a", primary(1, 500, refusing)],
    [62, "b", primary(1, 499)],
  );
  expect(roles(heard)).toEqual({ a: "primary", b: "outdated" });
});
