/**
 * Emits results as the protocol message events that a `pg` client forwards to its active query.
 *
 * @module
 */

import type { EventEmitter } from "node:events";
import type { Field, RawRow, Result } from "../../../src/model/result.ts";
import type { SessionSettings } from "../../../src/model/session-settings.ts";
import type { RowReceiver, RunningStep, Transfer } from "../../../src/model/transfer.ts";
import { pgColumns } from "../../shared/query-builders/pg-fields.ts";
import { callerContext, nextTick } from "./platform.ts";
import { LOST } from "./to-pg-error.ts";

/** A statement with its parameter values and the protocol that `pg` chose for it. */
export interface BoundStatement {
  readonly text: string;
  readonly values: readonly unknown[];
  readonly protocol: "simple" | "unnamed" | "named";
  /** The query's own `query_timeout`, if it replaces the pool's. */
  timeoutMs?: number | undefined;
  /** Set if the query may not need its rows all at once. */
  receiver?: RowReceiver | undefined;
  /** Set for a `rollback` that is skipped outside a transaction. */
  readonly isOnlyIfOpen?: true;
  /** The data transfer of a COPY. Allowed only inside a transaction. */
  readonly transfer?: Transfer;
  /** Set if the statement computes the values of a SET (`settings/carried-settings.ts`). It runs with `settings`. */
  readonly evaluation?: {
    readonly settings: SessionSettings | undefined;
    readonly onSession: boolean;
  };
}

/** The result of one statement, with its values not yet parsed. */
export interface RawStatementResult {
  readonly rows: readonly RawRow[];
  readonly fields: readonly Field[];
  readonly rowsAffected: number;
  readonly command?: string | undefined;
}

/** The result of a statement that has only a command tag. */
export function commandResult(command: string): RawStatementResult {
  return { command, rows: [], fields: [], rowsAffected: 0 };
}

/** The result of a single statement, or one result for each statement of a script. */
export type RunResult = Result<RawRow> | readonly RawStatementResult[];

/** Rows are emitted as they are, whatever type the driver gives them. */
type Emitted = Omit<RawStatementResult, "rows"> & { readonly rows: readonly unknown[] };

/** Emits the columns, the rows and the command tag. */
export function emitResult(emitter: EventEmitter, result: Emitted): void {
  if (result.fields.length > 0 || result.rows.length > 0) {
    emitColumns(emitter, result);
    emitRows(emitter, result.rows);
  } else if (result.command === undefined) {
    return void emitter.emit("emptyQuery", { name: "emptyQuery" });
  }
  emitCommand(emitter, result);
}

/** Calls `emit`. If a listener throws, the error is rethrown on the next tick, so that the next query still runs. */
export function emitSafely(emit: () => void): void {
  try {
    emit();
  } catch (error) {
    throwLater(error);
  }
}

export function throwLater(error: unknown): void {
  nextTick(() => {
    throw error;
  });
}

export function emitColumns(emitter: EventEmitter, result: Pick<Emitted, "fields">): void {
  emitter.emit("rowDescription", { name: "rowDescription", fields: pgColumns(result.fields) });
}

export function emitRows(emitter: EventEmitter, rows: readonly unknown[]): void {
  for (const fields of rows) emitter.emit("dataRow", { name: "dataRow", fields });
}

/** Commands whose tag includes a count of changed or returned rows (PostgreSQL's `cmdtaglist.h`). */
const COUNTED = /^(?:INSERT|UPDATE|DELETE|MERGE|COPY|SELECT|FETCH|MOVE)$/;

/** Rebuilds the server's command tag, such as `INSERT 0 1`, `SELECT 3` or `CREATE TABLE`. */
export function emitCommand(emitter: EventEmitter, result: Emitted): void {
  const { command = "SELECT", rows, rowsAffected } = result;
  const count = COUNTED.test(command) ? ` ${rowsAffected || rows.length}` : "";
  const text = (command === "INSERT" ? "INSERT 0" : command) + count;
  emitter.emit("commandComplete", { name: "commandComplete", text });
}

/** Up to this size the rows are held back, so that the statement can still be retried (our choice). */
const MAX_HELD_BYTES = 1_048_576;

/** Emits the rows of a large result while they arrive, so that a query with `row` listeners runs in constant memory. */
export class RowEvents implements RowReceiver {
  step: RunningStep | undefined;
  readonly #connection: EventEmitter;
  readonly #query: Partial<EventEmitter>;
  /** The listeners must run in the caller's context, not in the context that opened the socket. */
  readonly #caller = callerContext();
  #bytes = 0;
  /** The rows of the result that is being emitted, and the number of a script's results before it. */
  #rows: unknown[] | undefined;
  #completed = 0;

  constructor(connection: EventEmitter, query: Partial<EventEmitter>) {
    this.#connection = connection;
    this.#query = query;
  }

  receive(step: RunningStep, rows: unknown[], fields: readonly Field[], bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes < MAX_HELD_BYTES) return;
    if (this.step === undefined && this.#query.listenerCount?.("row") === 0) return;
    this.step ??= step;
    // A reservation may send its first statement again, which would repeat the rows.
    if (this.step !== step) throw new Error(LOST);
    this.#caller.runInAsyncScope(() =>
      emitSafely(() => {
        if (rows !== this.#rows) {
          this.#emitCompleted(step);
          this.#rows = rows;
          emitColumns(this.#connection, { fields });
        }
        emitRows(this.#connection, rows.splice(0));
      })
    );
  }

  /**
   * Emits the rest of a successful statement. If `step` did not complete, a retry without rows has succeeded instead: the
   * rows emitted so far are then invalid, and the query fails.
   */
  finish(step: RunningStep): void {
    if (step.answers.length > this.#completed) this.#emitCompleted(step);
    else this.#connection.emit("errorMessage", new Error(LOST));
  }

  #emitCompleted({ answers }: RunningStep): void {
    for (const result of answers.slice(this.#completed)) {
      this.#completed++;
      emitResult(
        this.#connection,
        result.rows === this.#rows ? { ...result, fields: [] } : result,
      );
    }
  }
}
