/**
 * Emits the rows of a large result while they arrive, so that a query with `row` listeners runs in constant memory.
 *
 * @module
 */

import { AsyncResource } from "node:async_hooks";
import type { EventEmitter } from "node:events";
import type { Field } from "../../src/model/result.ts";
import type { RowReceiver, RunningStep } from "../../src/model/transfer.ts";
import { emitColumns, emitResult, emitRows, emitSafely } from "./messages.ts";

/** Up to this size the rows are held back, so that the statement can still be retried (our choice). */
const MAX_HELD_BYTES = 1_048_576;
const LOST = "Connection terminated unexpectedly";

/** The rows of one query. */
export class RowEvents implements RowReceiver {
  step: RunningStep | undefined;
  readonly #connection: EventEmitter;
  readonly #query: Partial<EventEmitter>;
  /** The listeners must run in the caller's context, not in the context that opened the socket. */
  readonly #caller = new AsyncResource("holdfast/pg");
  #bytes = 0;
  /** The rows of the result that is being emitted, and the number of a script's results before it. */
  #rows: unknown[] | undefined;
  #completed = 0;

  constructor(connection: EventEmitter, query: Partial<EventEmitter>) {
    this.#connection = connection;
    this.#query = query;
  }

  receive(step: RunningStep, rows: unknown[], fields: readonly Field[], bytes: number): void {
    if ((this.#bytes += bytes) < MAX_HELD_BYTES) return;
    if (this.step === undefined && this.#query.listenerCount?.("row") === 0) return;
    // A reservation may send its first statement again, which would repeat the rows.
    if ((this.step ??= step) !== step) throw new Error(LOST);
    this.#caller.runInAsyncScope(emitSafely, undefined, () => {
      if (rows !== this.#rows) {
        this.#emitCompleted(step);
        this.#rows = rows;
        emitColumns(this.#connection, { fields });
      }
      emitRows(this.#connection, rows.splice(0));
    });
  }

  /** Called after a success, which may be that of another attempt without rows. */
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
