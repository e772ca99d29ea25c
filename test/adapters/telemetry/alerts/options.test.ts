import { describe, expect, test } from "vitest";
import { toConsole, webhook } from "../../../../adapters/telemetry/alerts/mod.ts";
import { OptionError } from "../../../../src/errors.ts";
import { ALERT, never } from "./runtime.ts";
import { SECRET } from "./receiver.ts";
import { CONTROLS, PRINTABLE } from "../../../support/controls.ts";
import { problemsOf } from "../../../support/problems.ts";

/** The paths that are refused; the whole error must hold nothing of what was given. */
function refused(url: unknown, options: unknown): string[] {
  try {
    webhook(url as string, options as { secret: string }); // wrong on purpose
  } catch (error) {
    expect(error).toBeInstanceOf(OptionError);
    expect(`${(error as Error).stack}`).not.toMatch(/hunter2|MfKQ9r8/);
    return (error as OptionError).problems.map(({ path }) => path.replace("webhook.", ""));
  }
  return [];
}

const URL = "https://hooks.example/hunter2";

describe("webhook() options", () => {
  test.each([
    "https://hooks.example/x",
    "http://localhost:8080/x",
    "http://hooks.localhost/x",
    "http://127.0.0.1/x",
    "http://[::1]:80/x",
  ])("accepts the URL %s", (url) => expect(refused(url, { secret: SECRET })).toEqual([]));

  test.each([
    "http://hooks.example/hunter2",
    "http://127.0.0.1.example/hunter2",
    "http://localhost.example/hunter2",
    "https://app:hunter2@hooks.example/",
    "ftp://hooks.example/hunter2",
    "hunter2",
    "",
    undefined,
    {},
  ])("rejects the URL %s", (url) => {
    expect(refused(url, { secret: SECRET })).toEqual(["url"]);
  });

  test.each([
    ["none", undefined],
    ["an empty list", []],
    ["no prefix", SECRET.slice(6)],
    ["no base64", "whsec_hunter2 hunter2 hunter2 hunter2!"],
    ["too short", `whsec_${btoa("x".repeat(23))}`],
    ["too long", `whsec_${btoa("x".repeat(65))}`],
    ["too many", [SECRET, SECRET, SECRET, SECRET]],
    ["one bad", [SECRET, "hunter2"]],
  ])("rejects an invalid secret: %s", (_, secret) => {
    expect(refused(URL, { secret })).toEqual(["secret"]);
  });

  test("reports all invalid options in one error", () => {
    expect(refused("hunter2", {
      secret: "hunter2",
      source: "",
      attempts: 0,
      timeoutMs: 5,
      retries: "hunter2",
      "https://hunter2": 1,
    })).toEqual([
      "retries",
      "(a key that is not shown)",
      "source",
      "attempts",
      "timeoutMs",
      "url",
      "secret",
    ]);
    expect(refused(URL, undefined)).toEqual(["secret"]);
  });

  test("the error shows invalid numbers and hides invalid strings", () => {
    const wrong = { secret: "hunter2", attempts: 0, timeoutMs: "5" } as never;
    expect(problemsOf(() => webhook(URL, wrong))).toMatchObject([
      { path: "webhook.attempts", value: "0" },
      { path: "webhook.timeoutMs", value: expect.not.stringContaining("5") },
      { path: "webhook.secret", value: expect.not.stringContaining("hunter2") },
    ]);
  });

  test.each([0, 1.5, 11, "4", NaN])("refuses %s attempts", (attempts) => {
    expect(refused(URL, { secret: SECRET, attempts })).toEqual(["attempts"]);
  });
});

describe("toConsole()", () => {
  test("escapes control characters", async () => {
    const lines: string[] = [], log = (line: string) => lines.push(line);
    const sink = toConsole({ console: { error: log, info: log } });
    await sink({ ...ALERT, rule: CONTROLS, says: CONTROLS }, never());
    expect(lines).toEqual([expect.stringMatching(PRINTABLE)]);
  });

  test("logs a firing alert as an error and a resolved alert as info", async () => {
    const lines: string[] = [];
    const sink = toConsole({
      console: {
        error: (line: string) => lines.push(`error ${line}`),
        info: (line: string) => lines.push(`info ${line}`),
      },
    });
    await sink({ ...ALERT, value: 1 / 3, threshold: 0.5 }, never());
    await sink({ ...ALERT, phase: "resolved", value: 1_234.56, threshold: 1_000 }, never());
    expect(lines).toEqual([
      `error ALERT: ${ALERT.says} (lowScore: 0.333, threshold 0.5)`,
      `info RESOLVED: ${ALERT.says} (lowScore: 1235, threshold 1000)`,
    ]);
  });
});
