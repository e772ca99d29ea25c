/**
 * Reads the results of a read-only caller's statements.
 *
 * @module
 */

import { type Executed, isHoldfastError, type Result, type Transaction } from "../../../../mod.ts";
import { stream } from "../../../../src/streaming/stream.ts";
import type { Dialect } from "../../../../src/model/statement.ts";
import { beginsQuery } from "../../../../src/statement/keywords.ts";
import { firstWord } from "../../../../src/statement/lexer.ts";
import type { StatementBody } from "../../../shared/api-format/statement.ts";
import type { JsonBuffer } from "../results/json-buffer.ts";
import type { ResponseLimit } from "../results/response-limit.ts";

/** The row format and the limit of a read. */
export interface ReadOptions {
  readonly raw?: boolean;
  readonly limit: ResponseLimit;
}

/**
 * Whether the text can only be a query, by its first word and without the SQL classifier. A query cannot switch its
 * transaction to READ WRITE, because PostgreSQL refuses the switch once a snapshot is taken.
 */
export function isQuery(text: string, dialect: Dialect): boolean {
  return beginsQuery(firstWord(text, dialect));
}

/** Whether a PostgreSQL text is an EXPLAIN or a SHOW, the read statements that are no queries. */
export function isExplainOrShow(text: string): boolean {
  const word = firstWord(text, "postgres");
  return word === "explain" || word === "show";
}

/** Takes the transaction's snapshot, unless its first statement certainly does. */
export async function keepReadOnly(
  tx: Transaction,
  first: StatementBody | undefined,
): Promise<void> {
  if (!isQuery(first?.statement ?? "", "postgres")) await tx.query("select 1");
}

/** Runs the statements in order, and adds the index of a failing statement to its error. */
export async function readEach(
  tx: Transaction,
  statements: readonly StatementBody[],
  { raw = false, limit }: ReadOptions,
): Promise<readonly Result<unknown>[]> {
  const { dialect, endpoints } = tx["~transferHost"].owner.client;
  if (dialect === "postgres") await keepReadOnly(tx, statements[0]);
  // Only holdfast's own driver can stop the server after a number of rows. The others need a stream for that.
  const needsStream = [...endpoints.values()].some(({ connector }) => connector.streams !== true);
  const results: Result<unknown>[] = [];
  for (const [index, body] of statements.entries()) {
    try {
      const hasRows = dialect === "postgres" && limit.maxFetchRows > 0 &&
        !isExplainOrShow(body.statement);
      if (hasRows && needsStream) {
        const rows: JsonBuffer[] = [];
        const onOpen = (first: Result) =>
          results.push({ ...first, kind: "rows", rows, rowsAffected: 0, command: "SELECT" });
        await streamRows(tx, body, { raw, limit, index, onOpen }, (row) => void rows.push(row));
      } else {
        const result = await tx.query(body.statement, body.params ?? [], limit.on({ raw }, index));
        limit.onResult(result, index);
        results.push(hasRows ? { ...result, kind: "rows" } : result);
      }
    } catch (error) {
      if (isHoldfastError(error)) Object.assign(error, { statement: index });
      throw error;
    }
  }
  return results;
}

/** How to stream a statement, the one at `index` of its request. */
export interface StreamTerms extends ReadOptions {
  readonly index: number;
  readonly onOpen: (first: Result) => void;
  /** Called if `onRow` or the limit throws, before the stream waits for the end of its fetch. */
  readonly onStop?: (reason: unknown) => void;
  /** What to report of a statement whose row is too large. @default {"yes"} */
  readonly executed?: Executed;
}

/** Gives each row to `onRow`. It does not call `tx.stream`, which a client of `holdfast/core` may lack. */
export async function streamRows(
  tx: Transaction,
  { statement, params }: StatementBody,
  { raw = false, limit, index, onOpen, onStop, executed = "yes" }: StreamTerms,
  onRow: (row: JsonBuffer) => Promise<void> | undefined,
): Promise<void> {
  let count = limit.counter([], index, executed);
  const host = {
    ...tx["~transferHost"],
    limit: limit.at(index),
    onOpen(first: Result): void {
      count = limit.counter(first.fields, index, executed);
      onOpen(first);
    },
  };
  for await (const row of stream(host, statement, params, { raw, idleTimeoutMs: 0 })) {
    try {
      const sent = onRow(count(row));
      if (sent !== undefined) await sent;
    } catch (error) {
      onStop?.(error);
      throw error;
    }
  }
}
