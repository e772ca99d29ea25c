/**
 * An alert sink that writes to the console.
 *
 * @module
 */

import { escapeControls } from "../../../src/model/escape-controls.ts";
import type { Alert, AlertSink } from "../../../src/ports/observer.ts";

/** The options of {@link toConsole}. */
export interface ConsoleOptions {
  /**
   * The logger. Firing alerts go to its `error` method, resolved alerts to `info`.
   * @default {console}
   */
  readonly console?: Pick<Console, "error" | "info">;
}

/**
 * Creates an alert sink that logs each alert as one line, such as
 * `ALERT: fewer than half of the endpoints are available (fewEndpoints: 0.333, threshold 0.5)`.
 * The line for a resolved alert begins with `RESOLVED:`.
 */
export function toConsole(options: ConsoleOptions = {}): AlertSink {
  const sink: AlertSink = (alert) => {
    const logger = options.console ?? console;
    switch (alert.phase) {
      case "firing":
        return logger.error(formatAlert("ALERT", alert));
      case "resolved":
        return logger.info(formatAlert("RESOLVED", alert));
      default:
        return alert.phase satisfies never;
    }
  };
  const isGlobal = (options.console ?? console) === console;
  return Object.assign(sink, {
    "~needsNoRequest": isGlobal,
    sinkId: isGlobal ? "console" : `logger ${String(options.console?.error)}`,
  });
}

function formatAlert(prefix: string, { says, rule, value, threshold }: Alert): string {
  const measured = `${formatNumber(value)}, threshold ${formatNumber(threshold)}`;
  return escapeControls(`${prefix}: ${says} (${rule}: ${measured})`);
}

/** Rounds to three significant digits (0.333), or to an integer from 100 upwards (1342). */
function formatNumber(value: number): string {
  return String(Math.abs(value) >= 100 ? Math.round(value) : Number(value.toPrecision(3)));
}
