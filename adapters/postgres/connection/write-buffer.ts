/**
 * The statements that a connection has encoded and not yet written, and when they are written. A write to a socket wakes a
 * server process and costs more than all the rest of a query on the client's side.
 *
 * The only statement of the process is written at once. With several, the write waits until all sockets that have data
 * were read: the callers that were answered meanwhile send their next statements, which then share it.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { setImmediate } from "node:timers";
import { isFake } from "../../runtimes/fake-timers.ts";
import { isWorkerd } from "./workerd.ts";

const SLAB_BYTES = 16_384;
/** A pipeline of so many bytes is written when the next one begins: the server works while that one is filled. */
const WORTH_A_WRITE = 1_024;
const EMPTY: Buffer = Buffer.alloc(0);

/** Messages, encoded one after the other into a slab. No byte is used twice: a socket may still hold what was taken. */
export class MessageBuffer {
  bytes: Buffer = EMPTY;
  /** Where the next message begins. */
  end = 0;
  #start = 0;

  get size(): number {
    return this.end - this.#start;
  }

  /** Makes room for `size` bytes after `end`; `bytes` and `end` may be others afterwards. */
  reserve(size: number): void {
    if (this.end + size <= this.bytes.length) return;
    const used = this.size;
    const larger = Buffer.allocUnsafe(Math.max(SLAB_BYTES, 2 * used + size));
    this.bytes.copy(larger, 0, this.#start, this.end);
    this.bytes = larger;
    this.#start = 0;
    this.end = used;
  }

  append(message: Buffer): void {
    if (message.length > SLAB_BYTES && this.size === 0) {
      // A large message is not copied.
      this.bytes = message;
      this.#start = 0;
      this.end = message.length;
      return;
    }
    this.reserve(message.length);
    this.end += message.copy(this.bytes, this.end);
  }

  /** Removes and returns the messages. */
  take(): Buffer {
    const messages = this.bytes.subarray(this.#start, this.end);
    // The memory of a large parameter must not stay with an idle connection.
    if (this.bytes.length > SLAB_BYTES) {
      this.bytes = EMPTY;
      this.end = 0;
    }
    this.#start = this.end;
    return messages;
  }
}

/** The connections of this isolate that wait for the answer to a buffered statement. */
let busy = 0;
let due: WriteBuffer[] = [];

/** One connection's. */
export class WriteBuffer extends MessageBuffer {
  /** Whether it holds statements: the server has seen none of them, and more may be added. */
  isPending = false;
  readonly #socket: Socket;
  #isBusy = false;

  constructor(socket: Socket) {
    super();
    this.#socket = socket;
  }

  /**
   * Has the messages written, now or in this turn of the event loop. In workerd always now: a request or an object that
   * writes for another hangs both (seen with 1.20261102.1).
   */
  send(moreFollow: boolean): void {
    if (this.isPending) return;
    this.isPending = true;
    if (!this.#isBusy) busy++;
    this.#isBusy = true;
    if ((busy === 1 && !moreFollow) || isWorkerd || isFake(setImmediate)) return this.flush();
    const previous = due.at(-1);
    if (previous !== undefined && previous.size >= WORTH_A_WRITE) previous.flush();
    if (due.push(this) === 1) setImmediate(flushDue);
  }

  flush(): void {
    if (!this.isPending) return;
    this.isPending = false;
    this.#socket.write(this.take());
  }

  /** The connection has all its answers, or is lost: what is still pending then is never written. */
  settle(): void {
    this.isPending = false;
    if (this.#isBusy) busy--;
    this.#isBusy = false;
  }
}

function flushDue(): void {
  const buffers = due;
  due = [];
  for (const buffer of buffers) buffer.flush();
}
