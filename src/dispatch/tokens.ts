/**
 * The token table of exactly-once writes: create, query and prune it.
 *
 * @module
 */

import { explained, isQueryError, notPrepared } from "../exactly-once/token-error.ts";
import type { RawRow, Result, Row } from "../model/result.ts";
import { Inspector, refuseOptions } from "../ports/inspector.ts";
import {
  type PresentColumn,
  tokenTableQuestion,
  tokenTableStatements,
} from "../exactly-once/rules/table.ts";
import type { ClientState } from "../client/client-state.ts";
import type { QueryOptions, TransactionOptions } from "../options/call.ts";

/** The most rows that one statement of `prune()` deletes, so that none holds its locks for long (our choice). */
const BATCH = 1_000;
/** After each conflict another process may have made one of several changes. */
const MAX_TRIES = 5;
/** A transaction that uses the table may take a while. */
const MAX_LOCK_TRIES = 20;

/** Which tokens `prune()` deletes. */
export interface PruneOptions {
  /**
   * Deletes tokens older than this. Choose a longer time than any caller may take to repeat a write with its
   * key, or to ask for a token's outcome.
   */
  readonly olderThanMs: number;
  /** The maximum number of tokens to delete. @default no limit */
  readonly limit?: number;
}

/** The methods of a session by which the table is reached. */
interface TokenSession {
  execute<R = Row>(
    text: string,
    params?: readonly unknown[],
    options?: QueryOptions,
  ): Promise<Result<R>>;
  transaction(
    work: (tx: { query(text: string): Promise<unknown> }) => Promise<void>,
    options: TransactionOptions,
  ): Promise<void>;
}

/** Creates, queries and prunes the table that holds the tokens of exactly-once writes. */
export class Tokens {
  readonly #client: ClientState;
  readonly #session: TokenSession;

  /** @internal The property `tokens` of a holdfast, or of a session. */
  constructor(client: ClientState, session: TokenSession) {
    this.#client = client;
    this.#session = session;
  }

  /**
   * Creates the table, or updates one that an earlier version created. If it is up to date, nothing changes.
   * Any number of processes may call this at once, also while others write to the table. If you create tables
   * by migrations, use `tokenTableSql()` there instead.
   */
  async prepare(): Promise<void> {
    refuseOptions(arguments[0], "none. The table is an option of the client: tokens: { table }");
    const { dialect, settings: { tokens: { table } } } = this.#client;
    const question = tokenTableQuestion(dialect, table);
    for (let tries = 1;; tries++) {
      // Raw, because the connector's `transform` and `types` are for the application's own rows.
      const { rows } = await this.#session.execute<RawRow>(question.text, question.params, {
        raw: true,
      });
      const present = rows.map(([name, indexed]): PresentColumn => ({ name: name ?? "", indexed }));
      const changes = tokenTableStatements(dialect, table, present);
      try {
        for (const text of changes) await this.#change(text, rows.length > 0);
        return;
      } catch (error) {
        // Of two processes that make the same change at once, one is refused. It finds the change made when it
        // checks again.
        if (!isQueryError(error)) throw error;
        if (tries === MAX_TRIES) throw notPrepared(table, changes, error);
      }
    }
  }

  /**
   * Whether the write with this token is committed, according to the primary. `absent` is final once the
   * endpoint that got the write is no longer the primary, or has closed its connections. Until then the write
   * may still arrive.
   *
   * @param token `error.token`, or an idempotency key
   */
  async outcome(token: string): Promise<"committed" | "absent"> {
    const { rowsAffected } = await this.#ask(this.#client.tokenTexts().seen, [token]);
    return rowsAffected > 0 ? "committed" : "absent";
  }

  /** Deletes old tokens in small batches, and returns the number deleted. */
  async prune(options: PruneOptions): Promise<number> {
    const { olderThanMs, limit = Infinity } = options;
    const inspector = new Inspector();
    inspector.onlyKnown("options", { ...options }, ["olderThanMs", "limit"]);
    if (!(olderThanMs >= 0 && olderThanMs <= Number.MAX_SAFE_INTEGER)) {
      inspector.refuse("options.olderThanMs", olderThanMs, "0 or more milliseconds");
    }
    if (limit !== Infinity && !(Number.isInteger(limit) && limit >= 1)) {
      inspector.refuse("options.limit", limit, "a whole number above 0");
    }
    inspector.finish();
    let deleted = 0;
    while (deleted < limit) {
      const most = Math.min(BATCH, limit - deleted);
      const { rowsAffected } = await this.#ask(this.#client.tokenTexts().prune, [
        olderThanMs,
        most,
      ]);
      deleted += rowsAffected;
      if (rowsAffected < most) break;
    }
    return deleted;
  }

  /**
   * Changes the table. The lock timeout is short, because other statements that need the table queue behind
   * this one while it waits.
   */
  #change(text: string, isInUse: boolean): Promise<unknown> {
    if (!isInUse || this.#client.dialect === "mysql") return this.#session.execute(text);
    return this.#session.transaction(async (tx) => {
      await tx.query("set local lock_timeout = '500ms'");
      await tx.query(text);
    }, { exactlyOnce: false, attempts: MAX_LOCK_TRIES });
  }

  async #ask(text: string, params: readonly unknown[]): Promise<Result> {
    try {
      return await this.#session.execute(text, params, { idempotent: true });
    } catch (error) {
      throw explained(this.#client, error);
    }
  }
}
