/**
 * Whether the one session of `max: 1` has anything that a later statement could miss.
 *
 * @module
 */

import type { ReservedConnection } from "../../../../mod.ts";
import type { Plan } from "../../../../src/statement/statement-cache.ts";
import {
  MAY_FREE,
  STILL_HOLDS,
  visibleEffects,
} from "../../../shared/postgres/sql/session-effects.ts";

/** Also asks whether one of the words in `$1` names a function that is not built in. 16384 is the first OID of those. */
const ASK = `${STILL_HOLDS},
  exists (select from pg_catalog.pg_proc where oid >= 16384 and lower(proname) = any($1::text[]))`;
/** A word, and the content of a quoted name. */
const WORDS = /[\w\x80-\uffff][\w$\x80-\uffff]*|(?<=")[^"]+(?="\s*\()/g;
/** A session that has run more different words counts as having a setting (our choice). */
const MAX_WORDS = 10_000;

export class SessionState {
  /** Whether a setting may have changed. No query lists the custom ones, so that is never taken back. */
  #sets = false;
  /** Whether it may hold a lock, a channel, a temporary object, a cursor or a prepared statement. */
  #holds = false;
  #mayHaveFreed = false;
  /** Of the DO blocks that the server has not been asked about. */
  readonly #words = new Set<string>();

  get mayBeMissed(): boolean {
    return this.#sets || this.#holds || this.#words.size > 0;
  }

  get needsCheck(): boolean {
    return !this.#sets && (this.#words.size > 0 || this.#holds && this.#mayHaveFreed);
  }

  note(plan: Plan): void {
    const { text, effects = [], classification: { callsUnknown, intent, queryType } } = plan;
    const { sets, holds } = visibleEffects(plan);
    this.#holds ||= holds;
    this.#mayHaveFreed ||= MAY_FREE.test(text);
    const blocks = effects.filter(({ verb }) => verb === "do");
    const runsCode = callsUnknown === true && intent !== "ddl" ||
      queryType === "procedure" && blocks.length === 0;
    for (const { start, end } of blocks) {
      for (const [word] of text.slice(start, end).toLowerCase().matchAll(WORDS)) {
        this.#words.add(word);
      }
    }
    this.#sets ||= sets || runsCode || this.#words.size > MAX_WORDS;
  }

  /** Asks the server what is left. Without an answer, all that may be there still counts. */
  async check(connection: ReservedConnection): Promise<void> {
    const result = await connection.query<boolean[]>(ASK, [[...this.#words]], { rowMode: "array" })
      .catch(() => undefined);
    const [locks, holdsOther, namesFunction] = result?.rows[0] ?? [];
    if (locks === undefined) return;
    this.#holds = locks || holdsOther === true;
    this.#sets ||= namesFunction === true;
    this.#mayHaveFreed = false;
    this.#words.clear();
  }
}
