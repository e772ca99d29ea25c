import { beforeAll, describe, expect, test } from "vitest";
import { bundle } from "../../../scripts/sizes.ts";
import { OPTION_TABLE } from "../../../src/options/table.ts";

const DESCRIPTIONS = Object.values(OPTION_TABLE).map(({ says }) => says);

describe("the bundle of connect()", () => {
  let text = "";
  beforeAll(async () => {
    ({ text } = await bundle('export { connect } from "./adapters/connectors/postgres/mod.ts";'));
  });

  test("has the options' descriptions only if OPTION_TABLE is imported", async () => {
    expect(DESCRIPTIONS.filter((says) => text.includes(says))).toEqual([]);
    const table = await bundle('export { OPTION_TABLE } from "./mod.ts";');
    expect(table.text).toContain(OPTION_TABLE["pool.max"].says);
  });

  test("has only Latin-1 characters, so that V8 stores one byte per character", () => {
    expect(text.match(/.{0,20}[\u0100-\uffff]/g)).toBeNull();
  });

  test("has no regex literal with a Unicode property escape, which is slow to parse", () => {
    // In a text the backslash is doubled.
    expect(text.match(/(?<!\\)\\p\{\w+\}/gi)).toBeNull();
  });
});
