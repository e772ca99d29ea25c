/** No number of a body becomes its neighbour; what a double holds stays the number it was. */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { rowText } from "../../../../adapters/apps/http/json.ts";
import { parseDocument, parseExactly } from "../../../../adapters/shared/web/exact-json.ts";
import { ExactNumber } from "../../../../mod.ts";

test.each([
  "9007199254740993",
  "-9007199254740993",
  "18446744073709551615",
  "0.12345678901234567890",
  "123456789.123456789",
  "0.10000000000000001",
  "1e400",
  "-1e-400",
  "1.00000000000000000001e+3",
])("%s keeps its digits, at every depth", (number) => {
  for (const text of [`[${number}]`, `{"a": ${number}}`, `[1, {"a":[true,${number}]}]`]) {
    expect(JSON.stringify(parseExactly(text))).toBe(text.replaceAll(" ", ""));
  }
  expect(String((parseExactly(`[${number}]`) as unknown[])[0])).toBe(number);
});

test.each([
  "9007199254740992",
  "9007199254740991",
  "123456789012345680000",
  "0.30000000000000004",
  "1.50000000000000000000",
  "-0.000000000000000000001",
  "1e300",
  "5e-324",
  "0e999",
])("%s is parsed as an ordinary number", (number) => {
  expect(parseExactly(`[${number}]`)).toEqual([Number(number)]);
});

test("a large integer loses a trailing .0, so that it fits an integer column", () => {
  expect(parseExactly("[9007199254740993.0]")).toEqual([new ExactNumber("9007199254740993")]);
});

test("strings are unchanged, even if they contain large numbers", () => {
  const strings = ["[9007199254740993]", '\\", 9007199254740993', ": 1e400", "\\\\", "\u2028"];
  const body = { strings, id: 7, ["__proto__"]: { a: 1 } };
  const text = JSON.stringify(body).replace(":7", ":9007199254740993");
  const parsed = parseExactly(text) as typeof body;
  expect(parsed.strings).toEqual(strings);
  expect(String(parsed.id)).toBe("9007199254740993");
  expect(Object.getPrototypeOf(parsed)).toBe(Object.prototype);
});

test("parseExactly() accepts and rejects the same input as JSON.parse, with the same values", async () => {
  await fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 5 }), fc.bigInt(), (value, id) => {
      const text = JSON.stringify([value, "id"]).replace(/"id"\]$/, `${id}]`);
      const [same, exact] = parseExactly(text) as [unknown, unknown];
      expect(same).toEqual(JSON.parse(JSON.stringify(value)));
      expect(BigInt(String(exact))).toBe(id);
    }),
    { seed: 15, numRuns: 500 },
  );
  expect(() => parseExactly("[9007199254740993")).toThrow(SyntaxError);
  for (const text of ["[09007199254740993]", "[1e999.5]", "[1-2e999]", "{ 1e999:1}", "[.1e999]"]) {
    expect(() => parseExactly(text)).toThrow(SyntaxError);
  }
  expect(JSON.stringify(parseExactly('[1e999,"1"]'))).toBe('[1e999,"1"]');
  expect(parseExactly("1e999")).toEqual(new ExactNumber("1e999"));
});

describe("parsing takes linear time for", () => {
  test.each([
    ["a number", (size: number) => `[${"1".repeat(size)}]`],
    ["zeros", (size: number) => `[1${"0".repeat(size)}1.${"0".repeat(size)}1]`],
    ["quotes", (size: number) => `[9007199254740993,"${'\\"'.repeat(size)}"]`],
    ["numbers", (size: number) => `[${"9007199254740993,".repeat(size / 16)}1]`],
    ["a string with many dotted numbers", (size: number) => `["${": 1.1.1".repeat(size / 8)}"]`],
  ])("%s", (_, make) => {
    // Quadratic, a million characters would take minutes, and the test's own limit would end it.
    expect(parseExactly(make(1_000_000))).toBeInstanceOf(Array);
  });
});

describe("a JSON document from the database", () => {
  const text = '{"id": 9007199254740993, "a": [0.12345678901234567890]}';

  test("has exact integers and rounded fractions, and the HTTP API writes the digits of both", () => {
    const doc = parseDocument(text);
    expect(doc).toStrictEqual({
      id: new ExactNumber("9007199254740993"),
      a: [0.12345678901234568],
    });
    const other = parseDocument('{\n "b": 9007199254740993 }');
    const row = { doc, n: 1, deep: [other], small: parseDocument('{"a": 1}') };
    expect(rowText(row)).toBe(
      `{"doc":${text},"n":1,"deep":[{  "b": 9007199254740993 }],"small":{"a":1}}`,
    );
    expect(rowText({ doc: { a: 1 } })).toBe('{"doc":{"a":1}}');
  });

  test.each([
    ["9007199254740993", new ExactNumber("9007199254740993")],
    ["-9007199254740993.00", new ExactNumber("-9007199254740993")],
    ["1.234567890123456789e18", new ExactNumber("1.234567890123456789e18")],
    ["1e400", new ExactNumber("1e400")],
    ["9007199254740992", 2 ** 53],
    ["9007199254740993.5", 2 ** 53 + 2],
    ["0.1234567890123456789", 0.12345678901234568],
  ])("has %s as %o, alone and at any place", (token, value) => {
    expect(parseDocument(` ${token} `)).toStrictEqual(value);
    expect(parseDocument(`[0.5,${token}]`)).toStrictEqual([0.5, value]);
    expect(parseDocument(`{"a":1,"a":{"b":${token}}}`)).toStrictEqual({ a: { b: value } });
  });

  test("has every number that JavaScript has written as that number", async () => {
    await fc.assert(
      fc.property(fc.double({ noNaN: true, noDefaultInfinity: true }), (number) => {
        const written = JSON.stringify([number]);
        expect(parseDocument(written)).toStrictEqual(JSON.parse(written));
      }),
      { seed: 15, numRuns: 2_000 },
    );
  });

  test("keeps its integer at any depth, and beside any number of escapes", () => {
    const id = new ExactNumber("9007199254740993");
    let deep = parseDocument(`${"[".repeat(50_000)}${id.text}${"]".repeat(50_000)}`);
    while (Array.isArray(deep)) deep = deep[0];
    expect(deep).toStrictEqual(id);
    expect(parseDocument(`["${"\\n".repeat(10_000_000)}",${id.text}]`)).toContainEqual(id);
  });
});
