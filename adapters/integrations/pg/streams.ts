/**
 * Runs the queries that transfer their data in chunks: cursors, and the streams of pg-copy-streams.
 *
 * @module
 */

import { EventEmitter } from "node:events";
import { setImmediate } from "node:timers";
import {
  type BoundStatement,
  emitColumns,
  emitCommand,
  emitRows,
  emitSafely,
  nextTick,
  type RawStatementResult,
} from "./messages.ts";
import type { Answer } from "../../../src/model/result.ts";
import { SqlCursor } from "../../../src/streaming/sql-cursor.ts";
import type { ClientGroup } from "./client-group.ts";
import type { ClientSession } from "./client-session.ts";
import { AsyncResource } from "node:async_hooks";
import { UsageError } from "../../../src/errors.ts";
import { Activity } from "../../../src/streaming/activity.ts";
import { refuseConnector } from "../../../src/streaming/host.ts";
import { CopyIn, HEADER_BYTES, messageOf } from "../copy/copy-in.ts";
import { CopyOut } from "../copy/copy-out.ts";
import { withoutData } from "../copy/redact.ts";
import { directionOf } from "../copy/statement.ts";
import * as MESSAGE from "../../shared/postgres/protocol/message-types.ts";
import type { Buffer } from "node:buffer";
import type { Sink } from "../../../src/model/transfer.ts";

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

/** A pg-copy-streams object, which is both a `pg` query and a Node stream. */
export interface CopyStream extends EventEmitter {
  readonly destroyed: boolean;
}

/** Detects a COPY stream by its properties, because pg-copy-streams exports no class. */
export function isCopyStream(query: object): query is CopyStream {
  return "pipe" in query && "rowCount" in query;
}

/** Runs the COPY and delivers its messages to the stream. On failure, rejects with the error that `pg` would throw. */
export async function runCopyStream(
  connection: EventEmitter & { readonly stream: ClientSocket },
  { group, session }: { readonly group: ClientGroup; readonly session: ClientSession },
  bound: BoundStatement,
  stream: CopyStream,
): Promise<[]> {
  const { client } = group.session;
  const socket = connection.stream;
  const activity = new Activity(client.runtime.clock, { idleTimeoutMs: Infinity });
  const control = (text: string) => session.run({ ...bound, text });
  const begins = session.transactionState === "idle";
  const isIn = "write" in stream;
  // The stream's listeners must run in the caller's context, not in the context that opened the socket.
  const caller = new AsyncResource("holdfast/pg");
  // If the stream closes early, discard the remaining data so that the client becomes ready for its next query.
  const drop = (): void => {
    activity.stop();
    socket.reset();
  };
  try {
    refuseConnector(client);
    const direction = isIn ? "from stdin" : "to stdout";
    if (directionOf(group.session.planOf(bound.text)) !== direction) {
      throw new UsageError(`This stream takes one statement of the form "copy ... ${direction}"`);
    }
    if (isIn) {
      socket.copyIn = new CopyIn(activity, {
        ready: () =>
          caller.runInAsyncScope(() =>
            emitSafely(() => connection.emit("copyInResponse", { name: "copyInResponse" }))
          ),
        refused: (fields) => group.options.redactErrors === true ? withoutData(fields) : fields,
      });
    } else if (stream.destroyed) drop();
    else stream.once("close", drop);
    const handler = socket.copyIn ?? new CopyOut(socket.sinkFor(activity, caller));
    const transfer = { kind: "copy", handler, progress: activity } as const;
    // Nothing is committed unless the stream finishes.
    if (begins) await control("begin");
    activity.awaitServer();
    const result = await session.run({ ...bound, transfer });
    if (begins) await control(activity.isStopped ? "rollback" : "commit");
    // Emit the command tag before CopyDone, because applications read `rowCount` when the stream ends.
    emitCommand(connection, result as RawStatementResult); // a single COPY has one result
    if (!isIn && !activity.isStopped) socket.offer(MESSAGE.COPY_DONE);
    await socket.allRead();
  } catch (error) {
    socket.copyIn?.fail();
    // Ignore a failed rollback: the connection is then lost, which also ends the transaction.
    if (begins && session.transactionState !== "idle") await control("rollback").catch(() => {});
    if (!activity.isStopped) throw error;
  } finally {
    stream.off("close", drop);
    socket.reset();
  }
  return [];
}

/** Emulates `connection.stream`, because pg-copy-streams reads and writes COPY messages directly on the socket. */
export class ClientSocket extends EventEmitter {
  readonly writable = true;
  /** Ends the connection. `pg` calls this method on a timeout. */
  readonly destroy: () => void;
  copyIn: CopyIn | undefined;
  /** The number of body bytes of the current CopyData message that have not been written yet. */
  #bodyBytes = 0;
  /** Messages waiting for `read()`. Backpressure limits the queue to the data of one or two network reads. */
  #unread: Buffer[] = [];
  #onRead: (() => void)[] = [];

  constructor(destroy: () => void) {
    super();
    this.destroy = destroy;
    this.reset();
  }

  ref(): void {}
  unref(): void {}
  pause(): void {}
  resume(): void {}

  /**
   * Clears the state of the last COPY. Leaves one `data` listener, which pg-copy-streams expects `pg` to have added.
   */
  reset(): void {
    for (const event of ["data", "readable", "drain"]) this.removeAllListeners(event);
    this.on("data", () => {});
    this.copyIn = undefined;
    this.#bodyBytes = 0;
    this.#unread = [];
    this.read();
  }

  /** Accepts either the header or the body of a message, because pg-copy-streams writes them separately. */
  write(bytes: Buffer): boolean {
    const { copyIn } = this;
    if (copyIn === undefined || copyIn.isOver) return false;
    if (this.#bodyBytes === 0 && bytes.length === HEADER_BYTES) {
      this.#bodyBytes = bytes.readInt32BE(1) - 4;
      if (bytes[0] === MESSAGE.COPY_DONE) copyIn.done();
      return true;
    }
    this.#bodyBytes -= bytes.length;
    const written = copyIn.write(bytes);
    void written?.then(() => copyIn.isOver || emitSafely(() => this.emit("drain")));
    return written === undefined;
  }

  read(): Buffer | null {
    const message = this.#unread.shift() ?? null;
    if (this.#unread.length === 0) { for (const resume of this.#onRead.splice(0)) resume(); }
    return message;
  }

  /** Queues a message for `read()`, and returns whether it was read synchronously. */
  offer(type: number, body?: Uint8Array): boolean {
    this.#unread.push(messageOf(type, body));
    emitSafely(() => this.emit("readable"));
    return this.#unread.length === 0;
  }

  /** Resolves when all queued messages have been read or discarded. */
  allRead(): Promise<void> {
    return new Promise((resolve) =>
      this.#unread.length === 0 ? resolve() : this.#onRead.push(resolve)
    );
  }

  /** Returns a sink that queues the output of `COPY … TO STDOUT` as CopyData messages. */
  sinkFor(activity: Activity, caller: AsyncResource): Sink<Uint8Array> {
    return {
      push: (chunk) => {
        if (activity.isStopped) return true;
        const isRead = caller.runInAsyncScope(() => this.offer(MESSAGE.COPY_DATA, chunk));
        if (isRead) activity.awaitServer();
        else activity.awaitApplication();
        return isRead;
      },
      drained: () => this.allRead().then(() => activity.awaitServer()),
    };
  }
}
