/**
 * An observer that writes a line of JSON for each event.
 *
 * @module
 */

import type { HoldfastEvent, Observer } from "../../../mod.ts";
import { escapeControls } from "../../../src/model/escape-controls.ts";
import { isAtLeast, levelOf, type LogLevel } from "./level.ts";
import { withoutRepeats } from "./repeats.ts";
import { sentenceOf } from "./event-message.ts";
import { epochMs } from "../../shared/runtimes/prerender.ts";

/** The options of `toLog()`. */
export interface LogOptions {
  /** The lowest level that is written. @default {"info"} */
  readonly level?: LogLevel;
  /**
   * Receives each log line, without a trailing newline.
   * @default the `console` method for the level
   */
  readonly write?: (line: string, level: LogLevel) => void;
  /**
   * The deduplication window in milliseconds. Events that differ only in numeric fields are logged once per window, and
   * the number of repeats is logged with the first event after the window. At most 200 distinct events are logged per
   * window.
   * @default {10000}
   */
  readonly repeatAfterMs?: number;
}

/** The fields common to all log lines. Each line also has its event's fields, such as `endpoint` and `because`. */
export interface LogLine {
  /** When the line was written, in ISO 8601. Absent in a Worker's global scope, which has no clock. */
  readonly time?: string;
  /** The event's severity. */
  readonly level: LogLevel;
  /** The event's type. */
  readonly event: HoldfastEvent["type"];
  /** A human-readable description of the event. */
  readonly message: string;
  /** The number of suppressed repeats that this line summarizes. The other fields describe the last repeat. */
  readonly repeated?: number;
}

/**
 * Creates an observer for `HoldfastOptions.observer` that logs events as lines of JSON, for example:
 *
 * `{"time":"2026-12-18T09:30:00.000Z","level":"warn","event":"health","message":"db-a is down: …",…}`
 */
export function toLog(options: LogOptions = {}): Observer {
  const { level: minLevel = "info", write = toConsole, repeatAfterMs = 10_000 } = options;
  const log = withoutRepeats(repeatAfterMs, (event, times) => {
    const level = levelOf(event);
    write(formatLine(event, level, times), level);
  });
  return (event) => {
    if (isAtLeast(levelOf(event), minLevel)) log(event);
  };
}

function formatLine(event: HoldfastEvent, level: LogLevel, times: number): string {
  const { type, ...fields } = event;
  // In a Worker's global scope `Date.now()` is 0.
  const now = epochMs();
  const line: LogLine = {
    ...(now === 0 ? {} : { time: new Date(now).toISOString() }),
    level,
    event: type,
    message: sentenceOf(event) + (times === 0 ? "" : ` (and ${times} more like it)`),
    ...(times === 0 ? {} : { repeated: times }),
  };
  // Omit `at`: it is a value of the monotonic clock, which has no meaning outside this process.
  const json = JSON.stringify({ ...line, ...fields, at: undefined });
  // `JSON.stringify` escapes only the controls below U+0020.
  return escapeControls(json);
}

function toConsole(line: string, level: LogLevel): void {
  console[level](line);
}
