/**
 * Asks the server to stop working on a statement nobody waits for any more, by a socket of its own.
 *
 * The statement's own line stays until that is done. A pooler forgets the key together with the line, and while the line
 * is there the session is lent to nobody else, whose statement the cancel could meet.
 *
 * @module
 */

import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { ConnectOptions } from "../../../src/ports.ts";
import type { Address } from "../config/addresses.ts";
import {
  type BackendKey,
  CANCEL_LIMIT_MS,
  cancelRequest,
  Cancels,
} from "../protocol/cancel-request.ts";
import { ConnectDeadline } from "./connect-deadline.ts";
import { openSocket } from "./socket.ts";
import { isWorkerd } from "./workerd.ts";

/** How long a server may take to heed a cancel before it is asked again. */
const PATIENCE_MS = 100;
/** How long a cancel is repeated where no answer can show that it was heeded. */
const UNCONFIRMED_MS = 500;
/** PgBouncer gives a cancel up after 10 s (`cancel_wait_timeout`). */
const LONGEST_MS = 15_000;

/** A statement that nobody waits for any more, on a line that is still there. */
export interface Abandoned {
  readonly key: BackendKey;
  readonly line: Socket;
  /** Settles when the server is done with it, or the line is gone. Absent: the line is being closed. */
  readonly over?: Promise<void>;
}

/** Sends cancels to one endpoint. */
export class Canceller {
  readonly #address: Address;
  readonly #cancels = new Cancels();

  constructor(address: Address) {
    this.#address = address;
  }

  cancel(abandoned: Abandoned, waitUntil: ConnectOptions["waitUntil"]): void {
    const end = (): void => void abandoned.line.destroy();
    if (!this.#cancels.begin(() => this.#stop(abandoned).finally(end), waitUntil)) end();
  }

  async #stop({ key, line, over = sleep(UNCONFIRMED_MS) }: Abandoned): Promise<void> {
    const deadline = new ConnectDeadline({ timeoutMs: CANCEL_LIMIT_MS });
    let isOver = false;
    void over.then(() => isOver = true);
    const address = this.#sameServer(line);
    try {
      while (!isOver) {
        const socket = await openSocket(address, deadline);
        if (isOver) return void socket.destroy();
        await deadline.race(sent(socket, key));
        // A server that had not begun with the statement yet has passed over the cancel.
        await deadline.race(Promise.race([over, sleep(PATIENCE_MS)]));
      }
    } finally {
      deadline.stop();
    }
  }

  /** A name may lead to several servers, each with keys of its own. */
  #sameServer({ remoteAddress: host }: Socket): Address {
    // workerd checks the certificate for the name that the socket was opened to.
    return host === undefined || isWorkerd ? this.#address : { ...this.#address, host };
  }
}

/**
 * Settles when the far end has closed, as it does once the cancel is passed on. The end is left to it: PgBouncer 1.18
 * crashes where the client comes first ("bad client state"), and others take that for a change of mind. They also want
 * the request in one piece.
 */
function sent(socket: Socket, key: BackendKey): Promise<void> {
  const timer = setTimeout(() => socket.destroy(), LONGEST_MS);
  // Neither is worth to stay awake for.
  timer.unref?.();
  return new Promise((resolve) => {
    socket.on("close", () => {
      clearTimeout(timer);
      resolve();
    });
    // The closing is only noticed by a socket that is read.
    socket.resume();
    socket.write(cancelRequest(key));
  });
}
