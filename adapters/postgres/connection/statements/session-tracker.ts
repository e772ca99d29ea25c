/**
 * Follows the statements of one connection: under which settings the next one is parsed, and when the schema has changed.
 *
 * @module
 */

import { randomUUID } from "node:crypto";
import type { SessionSettings } from "../../../../src/model/session-settings.ts";
import { type Change, PARSE_SETTINGS } from "../sql/session-changes.ts";
import { schemaChanged } from "./descriptions.ts";
import { afterRun, afterTransaction, DEFAULTS, keyOf, type Run } from "./parse-settings.ts";

/** Whether they hold a time zone. The server reports none that has ended with its statement. */
export function setsZone(settings: SessionSettings | undefined): boolean {
  return settings?.entries.some(([name]) => name === "timezone") === true;
}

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

  /** As `key`, for a statement with a session's settings. Tenants that differ in none of the parser's share statements. */
  keyWith(settings: SessionSettings | undefined): string {
    const own = settings?.entries.filter(([name]) => PARSE_SETTINGS.includes(name));
    if (own === undefined || own.length === 0) return this.key;
    // A RESET takes one of them back, and leaves `key` empty.
    const { current } = this.#sent.reduce(afterRun, this.#settings);
    return JSON.stringify([own, Object.keys(current), this.key]);
  }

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
