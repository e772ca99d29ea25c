/**
 * A portal for connectors that have none, made of DECLARE, FETCH and CLOSE. These are sent in place of the caller's
 * statement, so routing, traces and errors still refer to that statement.
 *
 * @module
 */

import { Failure, type FailureFacts } from "../model/failure.ts";
import type { Answer } from "../model/result.ts";
import type { BoundText } from "../model/transaction.ts";
import type { Portal, RunText } from "../model/transfer.ts";
import type { Plan } from "../statement/statement-cache.ts";

const QUERY = /^(?:[\s(]|--.*\n|\/\*(?:[^*]|\*(?!\/))*\*\/)*(?:select|with|values|table)\b/i;
const WRITES = /\b(?:into|delete\s+from|update\s[^]*\bset)\b/i;
const NO_ROWS: Answer = { rows: [], fields: [], rowsAffected: 0 };

/** What DECLARE refuses, such as a write or an EXPLAIN, is run as it is, and all its rows are held. */
export function sqlCursor({ text, classification }: Plan, name: string): Portal["emulate"] {
  const isQuery = QUERY.test(text) && (classification.intent === "read" || !WRITES.test(text));
  let whole = NO_ROWS;
  let taken = 0;
  let isOpen = false;
  const next = async (run: RunText, count: number): Promise<Answer> => {
    if (!isQuery) return { ...whole, rows: whole.rows.slice(taken, taken += count) };
    const answer = await run(`fetch ${count} from ${name}`, []);
    isOpen = answer.rows.length === count;
    if (!isOpen) await run(`close ${name}`, []);
    return { ...answer, command: "SELECT" };
  };
  return async (transfer, statement, run) => {
    if (transfer.kind === "open") {
      taken = 0;
      if (isQuery) await declare(name, statement, run);
      else whole = await run(statement.text, statement.params);
      transfer.portal.needsBatches = true;
      return await next(run, 1);
    }
    if (transfer.kind === "fetch") {
      const answer = await next(run, transfer.maxRows);
      for (const row of answer.rows) transfer.sink.push(row, bytesOf(row));
      return { ...answer, rows: [] };
    }
    // A statement of the loop may have ended the cursor. CLOSE would then abort the transaction.
    const exists = "select 1 from pg_catalog.pg_cursors where name = $1";
    if (isOpen && (await run(exists, [name])).rows.length > 0) await run(`close ${name}`, []);
    return NO_ROWS;
  };
}

async function declare(name: string, { text, params }: BoundText, run: RunText): Promise<void> {
  const prefix = `declare ${name} no scroll cursor for `;
  try {
    await run(prefix + text, params);
  } catch (error) {
    if (!(error instanceof Failure) || error.report?.position === undefined) throw error;
    const report = { ...error.report, position: error.report.position - prefix.length };
    throw new Failure(Object.assign({}, error, { message: error.message, report }) as FailureFacts);
  }
}

/** An estimate, by which the next batch is sized. */
function bytesOf(value: unknown, depth = 16): number {
  if (typeof value === "string") return 8 + value.length;
  if (typeof value !== "object" || value === null || depth === 0) return 8;
  if (ArrayBuffer.isView(value)) return value.byteLength;
  return Object.values(value).reduce<number>((sum, one) => sum + bytesOf(one, depth - 1), 8);
}
