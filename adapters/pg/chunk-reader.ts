/**
 * Emulates the server's responses to a cursor: each Flush returns the requested rows, and Sync closes the portal. It
 * uses the SQL cursor of `db.stream` directly, because a stream reads ahead, and `pg-cursor` runs only the rows it asks for.
 *
 * @module
 */

import type { EventEmitter } from "node:events";
import { setImmediate } from "node:timers";
import {
  emitColumns,
  emitCommand,
  emitRows,
  emitSafely,
  type RawStatementResult,
} from "./messages.ts";
import type { Answer } from "../../src/model/result.ts";
import type { Plan } from "../../src/statement/statement-cache.ts";
import { SqlCursor } from "../../src/streaming/sql-cursor.ts";
import type { ClientSession } from "./client-session.ts";
import { nextTick } from "./waiting/next-tick.ts";

/** The statement of a cursor. */
export interface CursorStatement {
  readonly plan: Plan;
  readonly params: readonly unknown[];
}

let cursors = 0;

/** Reads one portal in chunks and emits the chunks as protocol messages. */
export class ChunkReader {
  readonly #emitter: EventEmitter;
  readonly #session: ClientSession;
  readonly #statement: CursorStatement;
  readonly #cursor: SqlCursor;
  #ownsTransaction = false;
  readonly #end: () => void;
  #requestedRows: number | undefined;
  #isDescribed = false;
  #isReading = false;
  #isSynced = false;
  #hasFailed = false;

  /** `end` is called when the next query may run. */
  constructor(
    emitter: EventEmitter,
    session: ClientSession,
    statement: CursorStatement,
    end: () => void,
  ) {
    this.#emitter = emitter;
    this.#session = session;
    this.#statement = statement;
    this.#cursor = new SqlCursor(statement.plan, `holdfast_${++cursors}`);
    this.#end = end;
  }

  /** Sets the number of rows that the next `flush()` fetches. 0 means all rows. */
  request(rows: number): void {
    this.#requestedRows = rows;
  }

  flush(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    // Wait a tick: a new cursor is often read immediately, and one fetch then returns both columns and rows.
    nextTick(() => void this.#read());
  }

  sync(): void {
    this.#isSynced = true;
    this.flush();
  }

  async #read(): Promise<void> {
    // Loop because an event listener may synchronously request more rows or close the cursor.
    while (
      !this.#isSynced && !this.#hasFailed &&
      (this.#requestedRows !== undefined || !this.#isDescribed)
    ) {
      const count = this.#requestedRows === 0 ? Infinity : this.#requestedRows ?? 0;
      this.#requestedRows = undefined;
      try {
        if (!this.#isDescribed) await this.#open();
        const chunk: unknown = await this.#cursor.fetch(count, this.#run);
        emitSafely(() => this.#emitChunk(chunk as RawStatementResult, count));
      } catch (error) {
        this.#fail(error);
      }
    }
    this.#isReading = false;
    if (!this.#isSynced) return;
    try {
      const { isQuery, name } = this.#cursor;
      if (this.#ownsTransaction) await this.#run(this.#hasFailed ? "rollback" : "commit");
      else if (isQuery && this.#isDescribed && !this.#hasFailed) await this.#run(`close ${name}`);
    } catch (error) {
      this.#fail(error);
    }
    // After an error, pg-cursor's `close()` waits for ReadyForQuery, which `#end` emits. Delay the message as a network
    // round trip would, so that it does not arrive before `close()` is listening.
    if (this.#hasFailed) setImmediate(this.#end);
    else this.#end();
  }

  async #open(): Promise<void> {
    const cursor = this.#cursor, { plan: { text }, params } = this.#statement;
    if (cursor.isQuery && this.#session.transactionState === "idle") {
      await this.#run("begin");
      this.#ownsTransaction = true;
    }
    await cursor.open({ text, params }, this.#run).catch((error: Error & { position?: string }) => {
      if (error.position) error.position = String(Number(error.position) - cursor.prefix.length);
      throw error;
    });
  }

  /** An unnamed statement has one result, whose rows are raw. */
  readonly #run = async (text: string, values: readonly unknown[] = []): Promise<Answer> => {
    const result = await this.#session.run({ text, values, protocol: "unnamed" });
    return ("rows" in result ? result : result.at(-1)) as unknown as Answer;
  };

  #emitChunk(chunk: RawStatementResult, count: number): void {
    const emitter = this.#emitter;
    if (!this.#isDescribed) {
      this.#isDescribed = true;
      if (chunk.fields.length === 0) emitter.emit("noData", { name: "noData" });
      emitColumns(emitter, chunk);
    }
    if (count === 0) return;
    emitRows(emitter, chunk.rows);
    if (chunk.rows.length < count) emitCommand(emitter, chunk);
    else emitter.emit("portalSuspended", { name: "portalSuspended" });
  }

  #fail(error: unknown): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    emitSafely(() => this.#emitter.emit("errorMessage", error));
  }
}
