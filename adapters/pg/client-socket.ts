/**
 * Emulates the socket of a `pg` client, because pg-copy-streams reads and writes COPY messages directly on the socket.
 *
 * @module
 */

import type { AsyncResource } from "node:async_hooks";
import type { Buffer } from "node:buffer";
import { EventEmitter } from "node:events";
import type { Sink } from "../../src/model/transfer.ts";
import type { Activity } from "../../src/streaming/activity.ts";
import { type CopyIn, HEADER_BYTES, messageOf } from "../copy/copy-in.ts";
import * as MESSAGE from "../postgres/protocol/message-types.ts";
import { emitSafely } from "./messages.ts";

/** The object that a `pg` client sees as `connection.stream`. */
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
