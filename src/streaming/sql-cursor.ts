/**
 * A portal for connectors that have none, made of DECLARE, FETCH and CLOSE. These are sent in place of the caller's
 * statement, so routing, traces and errors still refer to that statement.
 *
 * @module
 */

import { Failure, type FailureFacts } from "../model/failure.ts";
import type { Answer } from "../model/result.ts";
import type { ResultLimit } from "../model/result-limit.ts";
import type { BoundText } from "../model/transaction.ts";
import type { Portal, RunText } from "../model/transfer.ts";
import { bytesOf } from "../model/values/size.ts";
import type { Plan } from "../statement/statement-cache.ts";
import { beginsQuery } from "../statement/keywords.ts";
import { firstWord } from "../statement/lexer.ts";

const WRITES = /\b(?:into|delete\s+from|update\s[^]*\bset)\b/i;
const NO_ROWS: Answer = { rows: [], fields: [], rowsAffected: 0 };

/** The rows of one statement, fetched on demand. */
export class SqlCursor {
  /** Whether DECLARE takes it. Any other statement, such as a write or an EXPLAIN, is run as it is, and its rows are held. */
  readonly isQuery: boolean;
  /** What stands before the statement, and shifts the position of its errors. */
  readonly prefix: string;
  readonly name: string;
  #whole = NO_ROWS;
  #taken = 0;

  constructor({ text, classification: { intent, statements } }: Plan, name: string) {
    this.isQuery = statements === 1 && beginsQuery(firstWord(text, "postgres")) &&
      (intent === "read" || !WRITES.test(text));
    this.prefix = this.isQuery ? `declare ${name} no scroll cursor for ` : "";
    this.name = name;
  }

  async open({ text, params }: BoundText, run: RunText): Promise<void> {
    this.#taken = 0;
    try {
      this.#whole = await run(this.prefix + text, params);
    } catch (error) {
      if (!(error instanceof Failure) || error.report?.position === undefined) throw error;
      const report = { ...error.report, position: error.report.position - this.prefix.length };
      throw new Failure(
        Object.assign({}, error, { message: error.message, report }) as FailureFacts,
      );
    }
  }

  /** `Infinity` fetches all rows, and 0 before the first row only the columns. */
  async fetch(count: number, run: RunText): Promise<Answer> {
    const whole = this.#whole;
    if (!this.isQuery) {
      const from = this.#taken;
      this.#taken += count;
      return { ...whole, rows: whole.rows.slice(from, this.#taken) };
    }
    const answer = await run(`fetch ${count === Infinity ? "all" : count} from ${this.name}`, []);
    return { ...answer, command: "SELECT" };
  }
}

/** A result that is held as a whole anyway comes in one fetch if it has fewer rows than this (our choice). */
const FIRST_LIMITED_ROWS = 10;

/** The cursor as a portal. With a `limit` it is left to the end of its transaction. */
export function asPortal(cursor: SqlCursor, limit: ResultLimit | undefined): Portal["emulate"] {
  const close = `close ${cursor.name}`;
  let hasMore = false;
  const next = async (run: RunText, count: number): Promise<Answer> => {
    const answer = await cursor.fetch(count, run);
    hasMore = answer.rows.length === count;
    if (!hasMore && cursor.isQuery && !limit) await run(close, []);
    return answer;
  };
  return async (transfer, statement, run) => {
    if (transfer.kind === "open") {
      await cursor.open(statement, run);
      transfer.portal.needsBatches = true;
      return await next(run, limit?.maxFetchRows ? FIRST_LIMITED_ROWS : 1);
    }
    if (!hasMore) return NO_ROWS;
    if (transfer.kind === "fetch") {
      const answer = await next(run, transfer.maxRows);
      for (const row of answer.rows) transfer.sink.push(row, bytesOf(row));
      return { ...answer, rows: [] };
    }
    // A statement of the loop may have ended the cursor. CLOSE would then abort the transaction.
    const exists = "select 1 from pg_catalog.pg_cursors where name = $1";
    if (cursor.isQuery && (await run(exists, [cursor.name])).rows.length > 0) await run(close, []);
    return NO_ROWS;
  };
}
