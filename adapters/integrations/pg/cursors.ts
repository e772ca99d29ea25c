/**
 * Runs cursors, which fetch their rows in chunks.
 *
 * @module
 */

import type { Answer } from "../../../src/model/result.ts";
import { SqlCursor } from "../../../src/streaming/sql-cursor.ts";
import type { ClientGroup } from "./client-group.ts";
import type { ClientSession } from "./client-session.ts";
import { type BoundStatement, emitColumns, emitCommand, emitRows, emitSafely } from "./messages.ts";
import { type EventEmitter, nextTick, setImmediate } from "./platform.ts";

const IDLE_TIMEOUT = "idle_in_transaction_session_timeout";

let cursors = 0;

/**
 * Emulates the server's responses to a cursor: each Flush returns the requested rows, and Sync closes the portal. It
 * uses the SQL cursor of `db.stream` directly, because a stream reads ahead, and `pg-cursor` runs only the rows it asks for.
 */
export class ChunkReader {
  readonly #emitter: EventEmitter;
  readonly #session: ClientSession;
  readonly #statement: BoundStatement;
  readonly #cursor: SqlCursor;
  #ownsTransaction = false;
  readonly #end: () => void;
  #requestedRows: number | undefined;
  /** The value of `IDLE_TIMEOUT` before the cursor first waited for its reader. */
  #idleTimeout: string | undefined;
  #isDescribed = false;
  #isReading = false;
  #isSynced = false;
  #hasFailed = false;

  /** `end` is called when the next query may run. */
  constructor(
    emitter: EventEmitter,
    { group, session }: { readonly group: ClientGroup; readonly session: ClientSession },
    statement: BoundStatement,
    end: () => void,
  ) {
    this.#emitter = emitter;
    this.#session = session;
    this.#statement = statement;
    this.#cursor = new SqlCursor(group.session.planOf(statement.text), `holdfast_${++cursors}`);
    this.#end = end;
  }

  /** `rows` is the limit of the Execute message before the Flush, if there was one. 0 means all rows. */
  flush(rows?: number): void {
    this.#requestedRows = rows ?? this.#requestedRows;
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
        const chunk = await this.#cursor.fetch(count, this.#run);
        if (chunk.rows.length >= count) this.#idleTimeout ??= await this.#suspendIdleTimeout();
        emitSafely(() => this.#emitChunk(chunk, count));
      } catch (error) {
        this.#fail(error);
      }
    }
    this.#isReading = false;
    if (!this.#isSynced) return;
    try {
      for (const text of this.#closingStatements()) await this.#run(text);
    } catch (error) {
      this.#fail(error);
    }
    // After an error, pg-cursor's `close()` waits for ReadyForQuery, which `#end` emits. Delay the message as a network
    // round trip would, so that it does not arrive before `close()` is listening.
    if (this.#hasFailed) setImmediate(this.#end);
    else this.#end();
  }

  /** The statements that end the cursor's own transaction, or leave the application's transaction as it was. */
  #closingStatements(): string[] {
    if (this.#ownsTransaction) return [this.#hasFailed ? "rollback" : "commit"];
    if (!this.#isDescribed || this.#hasFailed) return [];
    const { isQuery, name } = this.#cursor;
    const texts = isQuery ? [`close ${name}`] : [];
    if (this.#idleTimeout) texts.push(`set local ${IDLE_TIMEOUT} = '${this.#idleTimeout}'`);
    return texts;
  }

  async #open(): Promise<void> {
    const cursor = this.#cursor, { text, values: params } = this.#statement;
    if (cursor.isQuery && this.#session.transactionState === "idle") {
      await this.#run("begin");
      this.#ownsTransaction = true;
    }
    await cursor.open({ text, params }, this.#run).catch((error: Error & { position?: string }) => {
      if (error.position) error.position = String(Number(error.position) - cursor.prefix.length);
      throw error;
    });
  }

  /**
   * Turns `IDLE_TIMEOUT` off for the transaction: it does not apply to the suspended portal of `pg`, but would apply
   * between two FETCHes. Resolves to the previous value, or to "" if there was no timeout.
   */
  async #suspendIdleTimeout(): Promise<string> {
    if (this.#session.transactionState !== "open") return "";
    const value = (await this.#run(`show ${IDLE_TIMEOUT}`)).rows[0]?.[0];
    if (typeof value !== "string" || value === "0") return "";
    await this.#run(`set local ${IDLE_TIMEOUT} = 0`);
    return value;
  }

  /** An unnamed statement has one result, whose rows are raw. */
  readonly #run = async (text: string, values: readonly unknown[] = []): Promise<Answer> => {
    const result = await this.#session.run({
      ...this.#statement,
      text,
      values,
      protocol: "unnamed",
    });
    return ("rows" in result ? result : result.at(-1)) as unknown as Answer;
  };

  #emitChunk(chunk: Answer, count: number): void {
    const emitter = this.#emitter;
    if (!this.#isDescribed) {
      this.#isDescribed = true;
      if (chunk.fields.length > 0 || chunk.rows.length > 0) emitColumns(emitter, chunk);
      else emitter.emit("noData", { name: "noData" });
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
