import { expect, test } from "vitest";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { EVERY_OPTION } from "../../../src/options/every-option.ts";
import { resolveOptions } from "../../../src/options/resolve.ts";

const endpoints = [{ id: "a", connector: scripted() }];
const settingsOf = (options: object) =>
  resolveOptions({ endpoints, ...options }, EVERY_OPTION).settings;

test.each([
  ["pool", {}],
  ["session", {}],
  ["circuit", {}],
  ["outlier", {}],
  ["recovery", {}],
  ["readPreference", {}],
  ["balance", "p2c"],
  ["classify", {}],
  ["alerts", {}],
])("leaving out %s gives the same settings as %j", (option, value) => {
  expect(settingsOf({})).toStrictEqual(settingsOf({ [option]: value }));
});
