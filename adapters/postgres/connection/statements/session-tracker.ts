/**
 * Follows the statements of one connection: under which settings the next one is parsed, and when the schema has changed.
 *
 * @module
 */

import { randomUUID } from "node:crypto";
import { schemaChanged } from "./description-age.ts";
import { afterRun, afterTransaction, DEFAULTS, keyOf, type Run } from "./parse-settings.ts";
import { factsOf } from "../sql/text-facts.ts";

/** One connection's. */
export class SessionTracker {
  readonly #line: { readonly inTransaction: boolean };
  #settings = DEFAULTS;
  #key = "";
  /** The text with changes that is on its way. */
  #sent: Pick<Run, "changes" | "params" | "isInTransaction"> | undefined;
  /** A text with changes was sent, and its transaction has not ended yet. */
  #isWatching = false;
  #hasDdl = false;

  constructor(line: { readonly inTransaction: boolean }) {
    this.#line = line;
  }

  /** Stands for the settings under which the next statement is parsed. */
  key(): string {
    // A text whose answer was not reported may have run or not.
    this.answered(true);
    return this.#key;
  }

  /** Before a text is sent. */
  note(text: string, params: readonly unknown[]): void {
    this.answered(true);
    const { changes } = factsOf(text);
    if (changes.length === 0) return;
    this.#sent = { changes, params: [...params], isInTransaction: this.#line.inTransaction };
    this.#isWatching = true;
  }

  /** When the server is ready again. */
  answered(hasFailed: boolean): void {
    if (!this.#isWatching) return;
    const sent = this.#sent;
    const { inTransaction } = this.#line;
    if (sent === undefined && inTransaction) return;
    this.#sent = undefined;
    if (sent !== undefined) {
      const isInTransaction = inTransaction || sent.isInTransaction;
      const run = { ...sent, isInTransaction, hasFailed, unique: randomUUID() };
      this.#settings = afterRun(this.#settings, run);
      this.#hasDdl ||= sent.changes.some(({ kind }) => kind === "ddl");
    }
    // This session sees a new schema at once and loses it by a rollback; the others see it after the commit.
    if (this.#hasDdl) schemaChanged();
    if (!inTransaction) {
      this.#settings = afterTransaction(this.#settings);
      this.#isWatching = this.#hasDdl = false;
    }
    this.#key = keyOf(this.#settings);
  }
}
