/**
 * Shows which servers `doctor` is still waiting for, since a server that has scaled to zero takes seconds to resume.
 *
 * @module
 */

import process from "node:process";
import { escapeControls } from "../../../../src/model/escape-controls.ts";
import { truncate } from "../text.ts";

/** The delay before the indicator appears. Most runs finish sooner. */
const SHOW_AFTER_MS = 1_000;
/** Moves the cursor to the start of the line, and erases the line. */
const ERASE = "\r\x1b[K";

/** A progress line on stderr, erased by `end`. Prints nothing unless stderr is a terminal. */
export class ProgressLine {
  readonly #names: string[];
  readonly #timer: NodeJS.Timeout | undefined;
  #isShown = false;

  constructor(names: readonly string[]) {
    this.#names = [...names];
    if (process.stderr.isTTY === true) this.#timer = setTimeout(() => this.#show(), SHOW_AFTER_MS);
  }

  /** Removes an address whose inspection has finished or failed. */
  remove(name: string): void {
    this.#names.splice(this.#names.indexOf(name), 1);
    if (this.#isShown && this.#names.length > 0) this.#show();
  }

  end(): void {
    clearTimeout(this.#timer);
    if (this.#isShown) process.stderr.write(ERASE);
  }

  #show(): void {
    this.#isShown = true;
    const text = escapeControls(`Waiting for ${this.#names.join(", ")} …`);
    process.stderr.write(`${ERASE}${truncate(text, (process.stderr.columns || 80) - 1)}`);
  }
}
