/**
 * Follows the statements of one connection: under which settings the next one is parsed, and when the schema has changed.
 *
 * @module
 */

import { randomUUID } from "node:crypto";
import type { Change } from "../sql/session-changes.ts";
import { schemaChanged } from "./descriptions.ts";
import { afterRun, afterTransaction, DEFAULTS, keyOf, type Run } from "./parse-settings.ts";

/** One connection's. */
export class SessionTracker {
  /** Stands for the settings under which the next statement is parsed. */
  key = "";
  #settings = DEFAULTS;
  /** The texts with changes that are on their way. */
  #sent: Run[] = [];
  /** A text with changes was sent, and its transaction has not ended yet. */
  #isWatching = false;
  #hasDdl = false;

  /** A text is written. The steps behind it only run if it succeeds. */
  sent(changes: readonly Change[], params: readonly unknown[], isInTransaction: boolean): void {
    if (changes.length === 0) return;
    const unique = randomUUID();
    this.#sent.push({ changes, params: [...params], isInTransaction, hasFailed: false, unique });
    this.#isWatching = true;
    this.key = keyOf(this.#sent.reduce(afterRun, this.#settings));
    if (!changes.some(({ kind }) => kind === "ddl")) return;
    this.#hasDdl = true;
    schemaChanged();
  }

  /** The server is ready again. */
  answered(hasFailed: boolean, inTransaction: boolean): void {
    if (!this.#isWatching || (this.#sent.length === 0 && inTransaction)) return;
    for (const run of this.#sent.splice(0)) {
      const isInTransaction = inTransaction || run.isInTransaction;
      this.#settings = afterRun(this.#settings, { ...run, isInTransaction, hasFailed });
    }
    // This session sees a new schema at once and loses it by a rollback; the others see it after the commit.
    if (this.#hasDdl) schemaChanged();
    if (!inTransaction) {
      this.#settings = afterTransaction(this.#settings);
      this.#isWatching = this.#hasDdl = false;
    }
    this.key = keyOf(this.#settings);
  }
}
