/**
 * Adds SET LOCAL statements to a script, and takes them out of its results and error positions.
 *
 * @module
 */

import { assignment, type SessionSettings } from "../../../src/model/session-settings.ts";

/** A script that is put together from first statement to last. */
export class ExtendedScript {
  readonly #source: string;
  #head = "";
  /** How much of the source is in `#head`. */
  #copied = 0;
  /** For each statement, whether it is the application's. */
  readonly #isOriginal: boolean[] = [];
  /** The start and the end of each addition. */
  readonly #added: (readonly [number, number])[] = [];

  constructor(source: string) {
    this.#source = source;
  }

  get text(): string {
    return this.#head + this.#source.slice(this.#copied);
  }

  /** Passes one statement of the source. */
  keep(): void {
    this.#isOriginal.push(true);
  }

  /** `at` is the start or the end of a statement of the source. */
  add(at: number, settings: SessionSettings | undefined): void {
    if (settings === undefined) return;
    const sets = settings.entries.map((one) => `set local ${assignment(...one)}; `);
    this.#head += this.#source.slice(this.#copied, at);
    const start = this.#head.length;
    this.#head += `; ${sets.join("")}`;
    this.#copied = at;
    this.#added.push([start, this.#head.length]);
    this.#isOriginal.push(...sets.map(() => false));
  }

  originalResults<R>(results: readonly R[]): R[] {
    return results.filter((_, at) => this.#isOriginal[at] !== false);
  }

  /** The server counts characters, from 1. */
  originalPosition(position: number): number {
    const before = Array.from(this.text).slice(0, position - 1).join("");
    return this.#added.reduce(
      (left, range) => left - Array.from(before.slice(...range)).length,
      position,
    );
  }
}
