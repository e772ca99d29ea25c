/**
 * What stands in for the socket of a `pg` client. pg-copy-streams reads and writes the messages of a COPY there.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import { EventEmitter } from "node:events";
import type { Sink } from "../../src/model/transfer.ts";
import type { Activity } from "../../src/streaming/activity.ts";
import { type CopyIn, HEADER_BYTES, messageOf } from "../copy/copy-in.ts";
import { MESSAGE } from "../postgres/protocol/backend.ts";
import { tellSafely } from "./messages.ts";

/** One client's. */
export class ClientSocket extends EventEmitter {
  readonly writable = true;
  /** Clients end a connection by it when something takes too long. */
  readonly destroy: () => void;
  copyIn: CopyIn | undefined;
  /** How much is still to be written of a CopyData message. */
  #bodyBytes = 0;
  /** The messages of one read of the real socket, or of two. */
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

  /** After a COPY. pg-copy-streams expects to find the one listener of `pg`. */
  reset(): void {
    for (const event of ["data", "readable", "drain"]) this.removeAllListeners(event);
    this.on("data", () => {});
    this.copyIn = undefined;
    this.#bodyBytes = 0;
    this.#unread = [];
    this.read();
  }

  /** Takes a message's header, or its body: pg-copy-streams writes each by itself. */
  write(bytes: Buffer): boolean {
    const { copyIn } = this;
    if (copyIn === undefined || copyIn.isOver) return false;
    if (this.#bodyBytes === 0 && bytes.length === HEADER_BYTES) {
      this.#bodyBytes = bytes.readInt32BE(1) - 4;
      if (bytes[0] === MESSAGE.copyDone) copyIn.done();
      return true;
    }
    this.#bodyBytes -= bytes.length;
    const written = copyIn.write(bytes);
    void written?.then(() => copyIn.isOver || tellSafely(() => this.emit("drain")));
    return written === undefined;
  }

  read(): Buffer | null {
    const message = this.#unread.shift() ?? null;
    if (this.#unread.length === 0) { for (const resume of this.#onRead.splice(0)) resume(); }
    return message;
  }

  /** Makes a message readable, and returns whether it was read at once. */
  offer(type: number, body?: Uint8Array): boolean {
    this.#unread.push(messageOf(type, body));
    tellSafely(() => this.emit("readable"));
    return this.#unread.length === 0;
  }

  /** Resolves when all messages are read, or dropped. */
  allRead(): Promise<void> {
    return new Promise((resolve) =>
      this.#unread.length === 0 ? resolve() : this.#onRead.push(resolve)
    );
  }

  /** For the data of a `COPY … TO STDOUT`. */
  sinkFor(activity: Activity): Sink<Uint8Array> {
    return {
      push: (chunk) => {
        if (activity.isStopped) return true;
        const isRead = this.offer(MESSAGE.copyData, chunk);
        if (isRead) activity.awaitServer();
        else activity.awaitApplication();
        return isRead;
      },
      drained: () => this.allRead().then(() => activity.awaitServer()),
    };
  }
}
