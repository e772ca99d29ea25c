/**
 * The read preference and bookmark of a session's reads.
 *
 * @module
 */

import type { Bookmarks } from "./bookmarks.ts";
import type { Call } from "../call/prepare-operation.ts";
import { hasHttp } from "../call/query.ts";
import { isHoldfastError } from "../errors.ts";
import type { Executed } from "../model/outcome.ts";
import { isDuplicate } from "../outcomes/duplicate.ts";
import { planFor } from "../statement/statement-cache.ts";
import { FROM_PRIMARY } from "../topology/replication-positions.ts";
import type { Bookmark } from "../model/replication-position.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import { parsePreference, type QueryOptions, type SessionDefaults } from "../options/call.ts";
import type { ClientState } from "../client/client-state.ts";

/** What one read asks of its endpoint. */
export interface ReadTerms {
  readonly preference: ReadPreference | undefined;
  readonly bookmark: Bookmark | undefined;
}

/** The preference `primary` of a session that has not asked for it itself, but was given a bookmark. */
const AFTER_BOOKMARK: ReadPreference = { ...FROM_PRIMARY, source: "bookmark" };

/** The reads of one session. */
export class SessionReads {
  readonly #client: ClientState;
  readonly #own: QueryOptions["readPreference"];
  readonly #bookmarks: Bookmarks | undefined;

  constructor(
    client: ClientState,
    { readPreference }: SessionDefaults,
    bookmarks: Bookmarks | undefined,
  ) {
    this.#client = client;
    this.#own = readPreference;
    this.#bookmarks = bookmarks;
  }

  /** The session's read preference, for calls without one. */
  get usual(): ReadPreference {
    const fallback = this.#client.settings.readPreference;
    return this.#own === undefined ? fallback : withLimit(parsePreference(this.#own), fallback);
  }

  /** Records a write, or a possible one: later reads of the session have to see it. */
  written(isDoubtful: boolean): void {
    this.#bookmarks?.own.note(isDoubtful, this.usual);
  }

  /**
   * Records the write, also one that may have been committed: a read that checks whether it is there must not go to
   * a replica without it.
   */
  async noting<T>(written: Promise<T>, call?: Call): Promise<T> {
    let executed: Executed = "yes";
    try {
      return await written;
    } catch (error) {
      executed = isHoldfastError(error) ? error.executed : "no";
      if (executed === "no" && isDuplicate(error)) this.written(false);
      throw error;
    } finally {
      const { plans, dialect } = this.#client;
      const hasWritten = executed !== "no" &&
        (!call || !call.intent && call.plan?.classification.intent === "write" ||
          (call.intent ?? planFor(plans, call.text, dialect).classification.intent) !== "read");
      if (hasWritten) this.written(executed === "unknown");
    }
  }

  /** The terms of a call with this read preference, or without one. */
  where(given: QueryOptions["readPreference"]): ReadTerms {
    const preference = given !== undefined
      ? this.preferenceOf(given)
      : this.#own === undefined
      ? undefined
      : this.usual;
    const { mode, tags } = preference ?? this.#client.settings.readPreference;
    if (mode === "primary") {
      const terms = this.onPrimary(preference);
      // Over TCP the login checks the caller's bookmark. Over HTTP the read's own request can.
      const isCarried = this.#bookmarks?.isReady === false && hasHttp(this.#client);
      return isCarried ? { ...terms, bookmark: this.#bookmarks.unchecked() } : terms;
    }
    const need = this.#bookmarks?.need();
    if (need !== "primary") return { preference, bookmark: need };
    // The tags may name another database, whose rows the primary does not have.
    const keepsTags = tags.length > 0 && mode !== "primaryPreferred";
    return {
      preference: keepsTags ? { ...FROM_PRIMARY, tags } : FROM_PRIMARY,
      bookmark: undefined,
    };
  }

  /** The terms of a call for the primary. A lone replica may lack the writes of the caller's bookmark. */
  onPrimary(preference?: ReadPreference): ReadTerms {
    const isStrict = this.#bookmarks?.hasGiven === true;
    return {
      preference: preference ?? (isStrict ? AFTER_BOOKMARK : undefined),
      bookmark: undefined,
    };
  }

  /** A call's own read preference, completed by the session's. */
  preferenceOf(given: NonNullable<QueryOptions["readPreference"]>): ReadPreference {
    return withLimit(parsePreference(given), this.usual);
  }
}

/**
 * Adds the default `maxLagMs`. It limits how old a row may be, and another mode must not silently remove that
 * limit.
 */
function withLimit(preference: ReadPreference, { maxLagMs }: ReadPreference): ReadPreference {
  return preference.maxLagMs !== undefined || maxLagMs === undefined
    ? preference
    : { ...preference, maxLagMs };
}
