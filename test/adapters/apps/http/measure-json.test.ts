import * as fc from "fast-check";
import { expect, test } from "vitest";
import { measureJson } from "../../../../adapters/apps/http/limits/measure-json.ts";

test("nothing inside a string counts as structure, and everything after it does", async () => {
  const unit = fc.constantFrom('"', "\\", "[", "{", ",", ":", "x");
  await fc.assert(
    fc.property(fc.string({ unit, maxLength: 80, size: "max" }), (text) => {
      const json = JSON.stringify([text, [[]]]);
      const plain = `["${"x".repeat(json.length - 9)}",[[]]]`;
      expect(measureJson(json, 64)).toEqual({ depth: 3, bytes: measureJson(plain, 64).bytes });
    }),
    { seed: 1, numRuns: 2_000 },
  );
});

test("rows that share their keys take less than objects with keys of their own", () => {
  const bytesOf = (keyOf: (index: number) => string): number => {
    const rows = Array.from({ length: 1_000 }, (_, index) => ({ [keyOf(index)]: 0 }));
    return measureJson(JSON.stringify(rows), 64).bytes;
  };
  expect(2 * bytesOf(() => "k1000")).toBeLessThan(bytesOf((index) => `k${1_000 + index}`));
});
