/**
 * Runs the streams of pg-copy-streams.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import { UsageError } from "../../../src/errors.ts";
import type { Sink } from "../../../src/model/transfer.ts";
import { Activity } from "../../../src/streaming/activity.ts";
import { refuseConnector } from "../../../src/streaming/host.ts";
import * as MESSAGE from "../../shared/postgres/protocol/message-types.ts";
import { CopyIn, HEADER_BYTES, messageOf } from "../copy/copy-in.ts";
import { CopyOut } from "../copy/copy-out.ts";
import { withoutData } from "../copy/redact.ts";
import { directionOf } from "../copy/statement.ts";
import { emitCommand, emitSafely, type RawStatementResult } from "./messages.ts";
import { type CallerContext, callerContext } from "./platform.ts";
import { ClientSocket, type CopyJob } from "./socket.ts";

/** Runs the COPY and delivers its messages to the stream. On failure, rejects with the error that `pg` would throw. */
async function runCopyStream(
  socket: CopySocket,
  { connection, group, session, bound, stream }: CopyJob,
): Promise<[]> {
  const { client } = group.session;
  const activity = new Activity(client.runtime.clock, { idleTimeoutMs: Infinity });
  const control = (text: string) => session.run({ ...bound, text });
  const begins = session.transactionState === "idle";
  const isIn = "write" in stream;
  // The stream's listeners must run in the caller's context, not in the context that opened the socket.
  const caller = callerContext();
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

/** pg-copy-streams reads and writes COPY messages directly on the socket. */
export class CopySocket extends ClientSocket {
  copyIn: CopyIn | undefined;
  /** The number of body bytes of the current CopyData message that have not been written yet. */
  #bodyBytes = 0;
  /** Messages waiting for `read()`. Backpressure limits the queue to the data of one or two network reads. */
  #unread: Buffer[] = [];
  #onRead: (() => void)[] = [];

  override runCopy(job: CopyJob): Promise<[]> {
    return runCopyStream(this, job);
  }

  override failCopy(reason: string): void {
    this.copyIn?.fail(reason);
  }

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
  sinkFor(activity: Activity, caller: CallerContext): Sink<Uint8Array> {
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
