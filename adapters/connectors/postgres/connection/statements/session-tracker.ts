/**
 * Watches a connection's statements for changes to the schema and to the parse settings: the settings that affect how
 * SQL is parsed, such as `search_path` and the role.
 *
 * @module
 */

import type { SessionSettings } from "../../../../../src/model/session-settings.ts";
import type { SessionChange } from "../../../../../src/statement/session/session-use.ts";
import {
  PARSE_SETTINGS,
  PLAN_SETTINGS,
  trackedAs,
} from "../../../../shared/postgres/sql/tracked-settings.ts";
import { schemaChanged } from "./descriptions.ts";
import {
  afterRun,
  afterTransaction,
  DEFAULTS,
  keyOf,
  type ParseSettings,
  type TextExecution,
} from "./parse-settings.ts";
import { randomUuid } from "../../../../shared/runtimes/prerender.ts";

/** Tracks the parse settings of one connection. */
export class SessionTracker {
  /** The cache key of the settings under which the next statement is parsed. */
  key = "";
  #settings = DEFAULTS;
  /** `#settings`, if the statements in flight succeed. */
  #assumed = DEFAULTS;
  /** The statements in flight that change the session. */
  #sent: TextExecution[] = [];
  /** A text with changes was sent, and its transaction has not ended yet. */
  #isWatching = false;
  #hasDdl = false;
  /** The value of `PLAN_SETTINGS` now, and outside transactions. Statements are prepared only under the latter. */
  #currentPlans: string | undefined;
  #usualPlans: string | undefined;
  readonly #dropPlans: () => boolean;

  /** `dropPlans` is called when a lasting setting outdates all plans. It returns whether they are gone. */
  constructor(dropPlans: () => boolean) {
    this.#dropPlans = dropPlans;
  }

  /** Whether the next statement, with a holdfast session's `settings`, would be planned as the prepared ones were. */
  hasUsualPlans(settings: SessionSettings | undefined): boolean {
    return this.#currentPlans === this.#usualPlans &&
      !settings?.entries.some(([name]) => trackedAs(name) === PLAN_SETTINGS);
  }

  /**
   * `key`, extended by the parse settings among a holdfast session's `settings`. Other settings, such as a tenant id,
   * are left out, so that tenants share parameter types.
   */
  keyWith(settings: SessionSettings | undefined): string {
    const own = settings?.entries.filter(([name]) => PARSE_SETTINGS.includes(name));
    if (!own || own.length === 0) return this.key;
    // Include the names of the settings that statements have changed. A RESET overrides a value in `settings`, but does
    // not show in `key`.
    return JSON.stringify([own, Object.keys(this.#assumed.current), this.key]);
  }

  /** Records a sent statement as if it had succeeded: after a failure, the server skips the rest of the request. */
  sent(
    changes: readonly SessionChange[],
    params: readonly unknown[],
    isInTransaction: boolean,
  ): void {
    if (changes.length === 0) return;
    const unique = randomUuid();
    const run = { changes, params: [...params], isInTransaction, hasFailed: false, unique };
    this.#sent.push(run);
    this.#isWatching = true;
    this.#assume(afterRun(this.#assumed, run));
    if (!changes.some(({ kind }) => kind === "ddl")) return;
    this.#hasDdl = true;
    schemaChanged();
  }

  /** Called at ReadyForQuery, to apply the actual outcome of the sent statements. */
  answered(hasFailed: boolean, inTransaction: boolean): void {
    if (!this.#isWatching || (this.#sent.length === 0 && inTransaction)) return;
    for (const run of this.#sent.splice(0)) {
      const isInTransaction = inTransaction || run.isInTransaction;
      this.#settings = afterRun(this.#settings, { ...run, isInTransaction, hasFailed });
    }
    // Invalidate cached types again, because a rollback undoes the DDL, and a commit shows it to other sessions.
    if (this.#hasDdl) schemaChanged();
    if (!inTransaction) {
      this.#settings = afterTransaction(this.#settings);
      this.#isWatching = this.#hasDdl = false;
    }
    this.#assume(this.#settings);
    if (!inTransaction && this.#currentPlans !== this.#usualPlans && this.#dropPlans()) {
      this.#usualPlans = this.#currentPlans;
    }
  }

  #assume(settings: ParseSettings): void {
    this.#assumed = settings;
    this.key = keyOf(settings);
    this.#currentPlans = settings.current[PLAN_SETTINGS];
  }
}
