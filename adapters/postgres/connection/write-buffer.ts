/**
 * The statements that a connection has encoded and not yet written, and when they are written. A write to a socket wakes a
 * server process and costs more than all the rest of a query on the client's side.
 *
 * The only statement of the process is written at once. With several, the write waits until all sockets that have data
 * were read: the callers that were answered meanwhile send their next statements, which then share it.
 *
 * @module
 */

import type { Socket } from "node:net";
import { setImmediate } from "node:timers";
import { isFake } from "../../runtimes/fake-timers.ts";
import { MessageWriter } from "../protocol/frontend.ts";
import { isWorkerd } from "./workerd.ts";

/** A pipeline of so many bytes is written when the next one begins: the server works while that one is filled. */
const WORTH_A_WRITE = 256;

/** A request of so many bytes is written at once: the server works while the next one is encoded. */
const LARGE_REQUEST = 4_096;

/** The connections of this isolate that wait for the answer to a buffered statement. */
let busy = 0;
let due: WriteBuffer[] = [];

/** One connection's. While its size is above 0, the server has seen none of its statements, and more may be added. */
export class WriteBuffer extends MessageWriter {
  #isDue = false;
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
    if (this.#isDue) return;
    this.#isDue = true;
    if (!this.#isBusy) busy++;
    this.#isBusy = true;
    const isAlone = (busy === 1 && !moreFollow) || this.size >= LARGE_REQUEST;
    if (isAlone || isWorkerd || isFake(setImmediate)) return this.flush();
    const previous = due.at(-1);
    if (previous !== undefined && previous.size >= WORTH_A_WRITE) previous.flush();
    if (due.push(this) === 1) setImmediate(flushDue);
  }

  flush(): void {
    this.#isDue = false;
    if (this.size > 0) this.#socket.write(this.take());
  }

  /** The connection has all its answers, so the server has read all that was written; or it is lost, and writes no more. */
  settle(): void {
    this.#isDue = false;
    this.clear();
    if (this.#isBusy) busy--;
    this.#isBusy = false;
  }
}

function flushDue(): void {
  const buffers = due;
  due = [];
  for (const buffer of buffers) buffer.flush();
}
