/**
 * The driver's warnings on the console.
 *
 * @module
 */

import { escapeControls } from "../../../../src/model/escape-controls.ts";

const written = new Set<string>();

/** Writes each text once per process. Texts are kept, so there must be few different ones. */
export function warnOnce(text: string): void {
  // oxlint-disable-next-line no-console -- the warning must be visible without an event listener
  if (!written.has(text)) console.warn(`holdfast: ${escapeControls(text)}`);
  written.add(text);
}
