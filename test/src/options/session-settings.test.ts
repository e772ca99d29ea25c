import { expect, test } from "vitest";
import { OptionError } from "../../../mod.ts";
import { readSettings } from "../../../src/options/session-settings.ts";

test("settings are converted to strings and sorted by name, with the role last", () => {
  const settings = { "Z.a": 1n, search_path: ["a", 'b", c'], "a.b": false, "a.a": 0.5 };
  expect(readSettings({ role: "r", settings })?.entries).toEqual([
    ["a.a", "0.5"],
    ["a.b", "false"],
    ["search_path", '"a", "b"", c"'],
    ["z.a", "1"],
    ["role", "r"],
  ]);
  expect(readSettings({ settings: {} })).toBeUndefined();
});

test.each<[string, object]>([
  ["the role none", { role: "none" }],
  ["the role none among the settings", { settings: { ROLE: "none" } }],
  ["an empty role", { role: "" }],
  ["a role that is missing", { role: undefined }],
  ["settings that are missing", { settings: undefined }],
  ["a role that is null", { role: null }],
  ["a value that is missing", { settings: { "a.b": undefined } }],
  ["NaN", { settings: { "a.b": NaN } }],
  ["an object as a value", { settings: { "a.b": { secret: 1 } } }],
  ["a NUL", { settings: { "a.b": "secret\0" } }],
  ["a lone surrogate", { settings: { "a.b": "secret\ud800" } }],
  ["a schema name that would be truncated", { settings: { search_path: ["ä".repeat(32)] } }],
  ["a promise", { settings: Promise.resolve({ "a.b": 1 }) }],
  ["a Map", { settings: new Map([["a.b", 1]]) }],
  ["a setting that the driver depends on", { settings: { DateStyle: "German" } }],
  ["a setting that only affects later transactions", {
    settings: { default_transaction_read_only: true },
  }],
  ["too long a value", { settings: { "a.b": "secret".repeat(200_000) } }],
])("%s is refused, and no value is shown", (_, options) => {
  expect(() => readSettings(options)).toThrow(OptionError);
  expect(() => readSettings(options)).not.toThrow("secret");
});
