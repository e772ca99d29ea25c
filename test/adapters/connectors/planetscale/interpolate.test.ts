/**
 * Where parameters go: in step with what the core counts, and with what PlanetScale's own client does.
 */

import { format } from "@planetscale/database";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { interpolate } from "../../../../adapters/shared/fetch/interpolate.ts";
import { Failure } from "../../../../src/model/failure.ts";
import { analyse } from "../../../../src/statement/placeholders.ts";

test.each([
  ["select ?", ["a"], "select 'a'"],
  ["select '?', \"?\", `?`, ? -- ?\n, ? # ?", [1, 2], "select '?', \"?\", `?`, 1 -- ?\n, 2 # ?"],
  ["select '\\'?', 'it''s ?', ?", [1], "select '\\'?', 'it''s ?', 1"],
  ["select /* ? */ ? /*+ ? */", [1], "select /* ? */ 1 /*+ ? */"],
  ["select 5--?", [1], "select 5--(1)"],
  ["select 5---?", [-1], "select 5---(-1)"],
  ["select ?--?, 2", [1, "a"], "select 1 --('a'), 2"],
  ["select -?", [-1], "select - -1"],
  ["select * from t limit?", [3], "select * from t limit 3"],
  ["select ?and ?", [1, 2], "select 1 and 2"],
  ["select a from t where b in (?)", [[1, "x"]], "select a from t where b in (1, 'x')"],
  ["select @`?`, ?", [1], "select @`?`, 1"],
  ["select '?", [], "select '?"],
])("only the placeholders are replaced in %s", (text, params, expected) => {
  expect(interpolate(text, params)).toBe(expected);
});

class Money {
  readonly cents = 1250;
  toString(): string {
    return "12.50";
  }
}

test.each<[string, unknown]>([
  ["a decimal", Object.assign(new Money(), { toJSON: () => "12.50" })],
  ["an instance with only toString", new Money()],
  ["a text that differs from its JSON", { toString: () => "it's", toJSON: () => "other" }],
  ["a wrapper of a text", { value: "a-1", toString: () => "a-1" }],
  ["a URL", new URL("https://example.com/a?b")],
  ["URLSearchParams", new URLSearchParams("a=1")],
  ["boxed values", [Object("a"), Object(1.5), Object(true), Object(1n)]],
  ["nested lists", [[new Money(), 1], [[null]]]],
  ["numbers", [-0, 1e21, 1e-7, 2n ** 64n, false]],
  ["bytes", [Buffer.from([0, 255]), new Uint8Array()]],
])("the literal of PlanetScale's client is sent for %s", (_, value) => {
  expect(interpolate("select ?", [value])).toBe(format("select ?", [value]));
});

test.each<[unknown, string]>([
  [{ toJSON: () => "12.50" }, "'12.50'"],
  [{ id: 1, name: "Ann", toString: () => "Ann" }, `'{"id":1,"name":"Ann"}'`],
  [{ toString: "a" }, `'{"toString":"a"}'`],
  [Object.assign(new Money(), { toJSON: () => ({ a: 1 }) }), `'{"a":1}'`],
])(
  "an object without a text of its own, or with a document, is sent by its JSON: %j",
  (value, literal) => {
    expect(interpolate("?", [value])).toBe(literal);
  },
);

describe("a statement that cannot be escaped safely is rejected", () => {
  test.each<[string, string, readonly unknown[]]>([
    ["too few placeholders", "select 1", ["secret"]],
    ["too many", "select ?, ?", ["secret"]],
    ["a comment that is run", "select /*!80000 ?, */ 1", ["secret"]],
    ["MariaDB's comment that is run", "select /*M! ?, */ 1", ["secret"]],
    ["what is a comment to Vitess only", "select 1 // ?\n + ?", ["secret", "secret"]],
    ["a quoted text right behind", "select ? 'alias'", ["secret"]],
    ["a quoted text behind a comment", 'select ? /* x */ -- y\n "alias"', ["secret"]],
    ["a variable with a name in quotes", "select @'a b', ?", ["secret"]],
    ["a quote right behind a variable", "select @a'?', ?", ["secret"]],
    ["an empty list", "select ?", [[]]],
    ["an empty list in a list", "select ?", [["secret", []]]],
    ["a list in itself", "select ?", [((list: unknown[]) => Object.assign(list, [list]))([])]],
    ["NaN", "select ?", [Number.NaN]],
    ["an invalid date", "select ?", [new Date(Number.NaN)]],
    ["a year beyond MySQL's", "select ?", [new Date(8.64e15)]],
    ["half a letter", "select ?", ["secret\ud800"]],
    ["a function", "select ?", [(): string => "secret"]],
    ["a symbol", "select ?", [Symbol("secret")]],
    ["undefined", "select ?", [undefined]],
    ["an object with a Set in it", "select ?", [{ secret: new Set([1]) }]],
  ])("%s", (_, text, params) => {
    let thrown: unknown;
    try {
      interpolate(text, params);
    } catch (error) {
      thrown = error;
    }
    expect(thrown).toBeInstanceOf(Failure);
    expect(thrown).toMatchObject({ origin: "client", phase: "connecting", connection: "usable" });
    expect((thrown as Failure).message).not.toContain("secret");
  });
});

const piece = fc.constantFrom(
  "?",
  " ? ",
  "a",
  " ",
  ",",
  "(",
  ")",
  "=",
  "'",
  '"',
  "`",
  "\\",
  "''",
  "-- ",
  "--",
  "#",
  "\n",
  "/*",
  "*/",
  "/* ",
  "@",
  "@@",
  ":x",
  "1",
  ".",
  "select ",
  "-",
  "/",
  "*",
  "é",
  "$",
);

test("in random texts, every placeholder that the core counts is replaced, or the text is rejected", async () => {
  await fc.assert(
    fc.property(fc.array(piece, { maxLength: 25 }).map((all) => all.join("")), (text) => {
      const { expected } = analyse(text, "mysql");
      if (expected === undefined || expected === 0) return;
      let filled: string;
      try {
        filled = interpolate(text, Array.from({ length: expected }, () => 7));
      } catch (error) {
        expect(error).toBeInstanceOf(Failure);
        // Only what Vitess reads otherwise, the end of a comment that never began, and odd variables.
        expect(text).toMatch(/\/\/|\*\/\*|@/);
        return;
      }
      expect(analyse(filled, "mysql").expected ?? 0).toBe(0);
    }),
    { numRuns: 5_000 },
  );
});

test("in random texts, no parameter becomes part of a comment", async () => {
  await fc.assert(
    fc.property(fc.array(piece, { maxLength: 25 }).map((all) => all.join("")), (text) => {
      const { expected } = analyse(text, "mysql");
      if (expected === undefined || expected === 0) return;
      let filled: string;
      try {
        filled = interpolate(text, Array.from({ length: expected }, () => 777));
      } catch {
        return;
      }
      expect(analyse(filled.replaceAll("777", "?"), "mysql").expected).toBe(expected);
    }),
    { numRuns: 5_000 },
  );
});

/** Without blanks, nor the brackets that stand where a blank would begin a comment. */
function bare(text: string): string {
  return text.replaceAll(" ", "").replaceAll(/--\((\d+)\)/g, "--$1");
}

test("in random texts, the same placeholders are replaced as by PlanetScale's client", async () => {
  await fc.assert(
    fc.property(fc.array(piece, { maxLength: 25 }).map((all) => all.join("")), (text) => {
      const expected = analyse(text, "mysql").expected ?? 0;
      if (expected === 0) return;
      const values = Array.from({ length: expected }, (_, at) => 1_000 + at);
      let theirs: string;
      let ours: string;
      try {
        theirs = format(text, values);
        ours = interpolate(text, values);
      } catch {
        return;
      }
      expect(bare(ours)).toBe(bare(theirs));
    }),
    { numRuns: 5_000, examples: [["--(?)"], ["--?1"], ["--(?1)"]] },
  );
});

test("a placeholder after a string literal of 3 MB is replaced", () => {
  const text = `select '${"a\\'".repeat(1_000_000)}', ?`;
  expect(interpolate(text, [1]).endsWith(", 1")).toBe(true);
});
