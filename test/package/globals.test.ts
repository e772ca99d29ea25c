import { expect, test } from "vitest";
import { globalsOf } from "./globals.ts";

const NAMES = ["process", "Buffer", "Math.random"];

test.each([
  ["process.exit();", ["process"]],
  ["export const roll = () => Math.random();", ["Math.random"]],
  ["export const kind = typeof Buffer;", ["Buffer"]],
  ["export const text = `one process. ${Math.floor(1)} Buffer (s)`;", []],
  ["export const end = (child) => child.process.kill();", []],
  ["export function read(Buffer) { return Buffer.from([]); }", []],
])("%s uses the globals %j", async (source, globals) => {
  expect(await globalsOf(source, NAMES)).toEqual(globals);
});
