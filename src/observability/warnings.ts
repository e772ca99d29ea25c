/**
 * The warnings of a client without a logger: one line for each change of state.
 *
 * @module
 */

import { escapeControls } from "../model/escape-controls.ts";
import type { ObservabilityClient } from "./state.ts";

/** Writes the line, unless the application has a logger or has turned warnings off. */
export function warn({ settings, bus, runtime, over }: ObservabilityClient, line: string): void {
  if (over || !(settings.warnings ?? (!settings.observer && bus.loggers === 0))) return;
  // A server's message may have line breaks.
  runtime.warn?.(`holdfast: ${escapeControls(line.replaceAll(/\s+/g, " "))}`);
}
