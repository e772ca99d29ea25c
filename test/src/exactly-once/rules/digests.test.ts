/** The digests that are stored after a result. */

import { expect, test } from "vitest";
import { readDigests, writeDigests } from "../../../../src/exactly-once/rules/digests-v1.ts";
import { digestOfRequest } from "../../../../src/exactly-once/rules/request-digest.ts";
import { identityOf } from "../../../../src/exactly-once/rules/work-identity.ts";

test.each(["1", '"text "', "null", "[]"])("%s is still JSON with digests after it", (json) => {
  for (const digests of [{}, { work: "0f" }, { firstStatement: "00", request: "a1" }]) {
    const outcome = json + writeDigests(digests);
    expect(JSON.parse(outcome)).toEqual(JSON.parse(json));
    expect(readDigests(outcome)).toEqual(digests);
  }
});

test("what is stored does not change", () => {
  expect(writeDigests({ firstStatement: "1c", request: "f" })).toBe("\n   \t\t\t  \n\t\t\t\t\n");
  expect(digestOfRequest({ b: [1, "x", null], a: new Date(0), c: Uint8Array.of(1), d: 2n }))
    .toMatchInlineSnapshot(`"8b01edd8d70032b4"`);
  const statements = [{ text: "/* a */ delete /* b */ from t", params: [] }];
  const settings = { entries: [["app.tenant", "7"], ["lock_timeout", "1"]] as const };
  expect(identityOf("postgres", "statement", statements, { settings }).digest)
    .toMatchInlineSnapshot(`"a33f8a44744cdc10d5ef1e799d8d2449"`);
});

test.each<[unknown, unknown]>([
  [{ a: 1, b: { c: 2, d: 3 } }, { b: { d: 3, c: 2 }, a: 1, e: undefined }],
  [Buffer.from([1, 2]), Uint8Array.of(1, 2).buffer],
  [{ at: new Date(0) }, { at: "1970-01-01T00:00:00.000Z" }],
])("the request %o is the same as %o", (one, other) => {
  expect(digestOfRequest(one)).toBeDefined();
  expect(digestOfRequest(one)).toBe(digestOfRequest(other));
});

test("requests with other content differ", () => {
  const all = ["1", 1, [1], { 0: 1 }, [1, 2], [2, 1], "", null, {}, [], Uint8Array.of(1)];
  expect(new Set(all.map(digestOfRequest)).size).toBe(all.length);
});

test("a request that hides its content has no digest", () => {
  const circular: unknown[] = [];
  circular.push(circular);
  const all = [
    new Request("http://a/"),
    Promise.resolve("body"),
    { a: new Map() },
    () => 1,
    circular,
  ];
  expect(all.map(digestOfRequest)).toEqual(all.map(() => undefined));
});
