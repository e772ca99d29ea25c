import { describe, expect, test } from "vitest";
import { classifyFailure } from "../../../src/outcomes/classify-failure.ts";
import { failure, words } from "./failures.ts";

const RUNNING = {
  "readOnly client no": ["1836"],
  "overloaded endpoint no": ["1040", "1203", "1226"],
  "conflict statement no": ["1205", "1213", "1020", "1614", "3101", "3572"],
  "cancelled statement no": ["1317", "3024", "1969"],
  "disconnected endpoint unknown": ["1053", "1927", "2006", "2013", "3169"],
  "disconnected client no": ["4031"],
  "conflict statement unknown": ["1180", "1181"],
  "unavailable statement unknown": ["1105"],
  "unavailable endpoint no": ["3168"],
  "overloaded statement no": ["1021", "1037", "1041", "1114"],
  "statement statement no": [
    "1038",
    "1062",
    "1064",
    "1146",
    "1452",
    "1044",
    "1049",
    "1792",
    "99999",
  ],
} as const;

const CONNECTING = {
  "misconfigured endpoint no": ["1045", "1044", "1049", "1130", "1251", "2026"],
  "overloaded endpoint no": ["1040", "1203"],
  "unavailable endpoint no": ["1053", "2013", "3168", "1105", "99999"],
} as const;

function answered(code: string, message = "it failed") {
  return failure({ origin: "server", phase: "answering", connection: "usable", code, message });
}

describe("classifyFailure() for MySQL", () => {
  for (const [expected, codes] of Object.entries(RUNNING)) {
    test.each(codes.map((code) => [code]))(`classifies errno %s as "${expected}"`, (code) => {
      expect(words(classifyFailure(answered(code), "mysql"))).toBe(expected);
    });
  }

  for (const [expected, codes] of Object.entries(CONNECTING)) {
    test.each(codes.map((code) => [code]))(
      `classifies errno %s while connecting as "${expected}"`,
      (code) => {
        const refused = failure({ origin: "server", phase: "connecting", code });
        expect(words(classifyFailure(refused, "mysql"))).toBe(expected);
      },
    );
  }

  test("distinguishes errno 1290 of a read-only server from its other causes", () => {
    const readOnly = "The MySQL server is running with the --super-read-only option so it cannot";
    const files = "The MySQL server is running with the --secure-file-priv option so it cannot";
    expect(words(classifyFailure(answered("1290", readOnly), "mysql"))).toBe("readOnly client no");
    expect(words(classifyFailure(answered("1290", files), "mysql"))).toBe("statement statement no");
  });

  test("treats DDL refused by safe migrations as not executed", () => {
    const refused = answered("1105", "direct DDL is disabled");
    expect(words(classifyFailure(refused, "mysql"))).toBe("statement statement no");
  });

  test("classifies an unknown errno on a broken connection as disconnected", () => {
    const dead = failure({ origin: "server", code: "99999", connection: "broken" });
    expect(words(classifyFailure(dead, "mysql"))).toBe("disconnected endpoint unknown");
  });
});
