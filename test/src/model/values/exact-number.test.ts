import { inspect } from "node:util";
import { expect, test } from "vitest";
import { ExactNumber } from "../../../../mod.ts";
import { decode, encode } from "../../../../src/exactly-once/rules/codec.ts";
import { replaceExactNumbers } from "../../../../src/model/values/exact-number.ts";
import { jsonOf } from "../../../../src/model/values/parameter-rule.ts";

const ID = "1234567890123456789";
const id = new ExactNumber(ID);
/** As a program without types has it. */
const untyped = id as unknown as bigint;

test("it converts to a string, a BigInt and a number", () => {
  expect([String(id), `${untyped}`, "" + untyped]).toEqual([ID, ID, ID]);
  expect(BigInt(untyped)).toBe(1234567890123456789n);
  expect(Number(id)).toBe(Number(ID));
  expect(inspect({ id })).toBe(`{ id: ExactNumber(${ID}) }`);
});

test("operators take it as a BigInt", () => {
  expect(untyped + 1n).toBe(1234567890123456790n);
  expect(new ExactNumber("999999999999999999") < id).toBe(true);
  expect(() => (id as unknown as number) + 1).toThrow(TypeError);
});

test("JSON has it as a number", async () => {
  expect(JSON.stringify({ id })).toBe(`{"id":${ID}}`);
  expect(await Response.json([id]).text()).toBe(`[${ID}]`);
  expect(jsonOf({ id, big: -(2n ** 70n) })).toBe(`{"id":${ID},"big":-1180591620717411303424}`);
});

test("a structured clone is saved as the number, and JSON.stringify refuses it", () => {
  const clone = structuredClone({ list: [id] });
  expect(jsonOf(clone)).toBe(`{"list":[${ID}]}`);
  expect(() => JSON.stringify(clone)).toThrow(TypeError);
  expect(replaceExactNumbers(clone)).toStrictEqual({ list: [id] });
});

test("data with the same keys is no copy of one", () => {
  expect(jsonOf({ text: "1", mark: 2n })).toBe('{"text":"1","mark":2}');
});

test.each(["", "1 or true", "01", "1.", '"1"', 1])("%o is refused as its text", (text) => {
  expect(() => new ExactNumber(text as string)).toThrow(SyntaxError);
});

test("a stored result has it under the tag that earlier releases read as a number", () => {
  const stored = encode([id, -0, Infinity]);
  expect(stored).toContain(`{"$holdfast":"number","is":"${ID}"}`);
  expect(decode(stored, { dateOf: Number, bufferOf: (bytes) => bytes }))
    .toStrictEqual([id, -0, Infinity]);
});
