import { describe, expect, test } from "vitest";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import {
  type LogLine,
  type LogOptions,
  sentenceOf,
  toLog,
} from "../../../adapters/telemetry/log/mod.ts";
import { createHoldfast, type HoldfastEvent } from "../../../mod.ts";
import { CONTROLS, PRINTABLE } from "../../support/controls.ts";

/** What was written, read again. */
function logged(
  options: LogOptions,
  events: readonly HoldfastEvent[],
): readonly (LogLine & Readonly<Record<string, unknown>>)[] {
  const lines: string[] = [];
  const log = toLog({ ...options, write: (line) => lines.push(line) });
  for (const event of events) log(event);
  return lines.map((line) => JSON.parse(line) as LogLine & Record<string, unknown>); // our own
}

function retry(at: number, endpoint = "a"): HoldfastEvent {
  return { type: "retry", at, endpoint, kind: "unavailable", attempt: 1 + at % 3, delayMs: at };
}

describe("toLog()", () => {
  test("writes an event as one line of JSON", () => {
    const event = { type: "health", endpoint: "db-a", from: "suspect", to: "down" } as const;
    const [line] = logged({}, [{ ...event, at: 12, because: "3 probes failed" }]);
    expect(line).toEqual({
      time: expect.stringMatching(/^\d{4}-\d\d-\d\dT.*Z$/),
      level: "warn",
      event: "health",
      message: "db-a is down: 3 probes failed",
      endpoint: "db-a",
      from: "suspect",
      to: "down",
      because: "3 probes failed",
    });
  });

  test("escapes control characters in the line and in its message, and keeps the fields' values", () => {
    const [endpoint, because] = [CONTROLS, CONTROLS];
    const event = { type: "health", at: 1, endpoint, from: "alive", to: "down", because } as const;
    let text = "";
    toLog({ write: (line) => text = line })(event);
    expect(text).toMatch(PRINTABLE);
    expect(JSON.parse(text)).toMatchObject({ endpoint, because, message: sentenceOf(event) });
    expect(sentenceOf(event)).toMatch(PRINTABLE);
  });

  test("omits events below the configured level", () => {
    const events: HoldfastEvent[] = [
      retry(1),
      { type: "probe", at: 2, endpoint: "a", ok: true, elapsedMs: 1 },
      { type: "failed", at: 3, code: "UNAVAILABLE", attempts: 3 },
    ];
    const typesAt = (level: LogOptions["level"] & string): unknown[] =>
      logged({ level }, events).map((line) => line.event);
    expect(typesAt("debug")).toEqual(["retry", "probe", "failed"]);
    expect(typesAt("info")).toEqual(["retry", "failed"]);
    expect(typesAt("error")).toEqual(["failed"]);
  });

  test("logs a repeated event once, and later the number of repeats", () => {
    const storm = Array.from({ length: 20_000 }, (_, n) => retry(n / 10, n % 2 === 0 ? "a" : "b"));
    const later: HoldfastEvent = { type: "panic", at: 10_001, active: false, healthy: 2, total: 2 };
    const lines = logged({}, [...storm, later]);
    expect(lines.map(({ event, endpoint, repeated }) => [event, endpoint, repeated])).toEqual([
      ["retry", "a", undefined],
      ["retry", "b", undefined],
      ["retry", "a", 9_999],
      ["retry", "b", 9_999],
      ["panic", undefined, undefined],
    ]);
    expect(lines[2]?.message).toContain("(and 9999 more like it)");
  });

  test("writes at most 200 lines for 5,000 distinct events", () => {
    const many = Array.from({ length: 5_000 }, (_, n) => retry(1, `endpoint-${n}`));
    expect(logged({}, many).length).toBeLessThanOrEqual(200);
  });

  test("logs a client's events when used as its observer", async () => {
    const lines: string[] = [];
    const b = scripted({ role: "replica" });
    const db = createHoldfast({
      endpoints: [
        { id: "a", role: "primary", connector: scripted() },
        { id: "b", role: "replica", connector: b },
      ],
      observer: toLog({ write: (line, level) => lines.push(`${level} ${line}`) }),
    });
    db.isolate("b");
    await db.close();
    expect(lines).toContainEqual(
      expect.stringMatching(/^warn .*"message":"The circuit of b is isolated: by hand"/),
    );
  });
});
