/**
 * Batches socket writes. A write wakes a server process, and costs the client more than all the rest of a query.
 *
 * If the process has only one statement in flight, it is written at once. Otherwise the write waits until all readable
 * sockets were read, so that callers who just got a result can add their next statements.
 *
 * @module
 */

import type { Socket } from "node:net";
import { setImmediate } from "node:timers";
import { isFake } from "../../../shared/runtimes/fake-timers.ts";
import { MessageWriter } from "../../../shared/postgres/protocol/frontend.ts";
import { isWorkerd } from "../../../shared/runtimes/workerd.ts";
import { WORTH_A_WRITE } from "./limits.ts";

/** The number of connections in this isolate that await a response. */
let busy = 0;
let due: WriteBuffer[] = [];

/** The unsent messages of one connection. More statements may be added while its size is above 0. */
export class WriteBuffer extends MessageWriter {
  #isDue = false;
  readonly #socket: Socket;
  #isBusy = false;

  constructor(socket: Socket) {
    super();
    this.#socket = socket;
  }

  /**
   * Writes the messages now, or later in this turn of the event loop. On workerd they are always written now. A
   * deferred write could run in another request or Durable Object than the socket's owner, and both would hang (seen
   * with workerd 1.20261102.1).
   */
  send(moreFollow: boolean): void {
    if (this.#isDue) return;
    this.#isDue = true;
    if (!this.#isBusy) busy++;
    this.#isBusy = true;
    const isAlone = busy === 1 && !moreFollow;
    if (isAlone || isWorkerd || isFake(setImmediate)) return this.flush();
    const previous = due.at(-1);
    if (previous && previous.size >= WORTH_A_WRITE) previous.flush();
    if (due.push(this) === 1) setImmediate(flushDue);
  }

  flush(): void {
    this.#isDue = false;
    if (this.size > 0) this.#socket.write(this.take());
  }

  /** Frees the buffer for reuse. Called when all responses have arrived, or the connection is lost. */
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
