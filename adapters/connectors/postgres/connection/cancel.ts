/**
 * Cancels a statement whose caller no longer waits, by a CancelRequest on a separate socket.
 *
 * If possible, the statement's own socket stays open until the cancel is done. When that socket closes, a pooler drops
 * the cancel key and may assign the session to another client, whose statement the cancel could hit.
 *
 * @module
 */

import type { Socket } from "node:net";
import { nodeModule } from "../../../shared/postgres/protocol/node-modules.ts";
import type { ConnectOptions } from "../../../../src/ports/connector.ts";
import type { Address } from "../../../shared/postgres/config/addresses.ts";
import {
  type BackendKey,
  CANCEL_LIMIT_MS,
  cancelRequest,
  Cancels,
} from "../../../shared/postgres/protocol/cancel-request.ts";
import { ConnectDeadline } from "../../../shared/postgres/connecting/connect-deadline.ts";
import { openSocket } from "./socket.ts";
import { isWorkerd } from "../../../shared/runtimes/workerd.ts";
import { type Backoff, backoffMs } from "../../../../src/time/backoff.ts";
import { SOCKET_TIMEOUT_MS, UNCONFIRMED_MS } from "./limits.ts";

/** How long to wait for a cancel to take effect before sending it again. */
export const RESENDS: Backoff = { firstMs: 100, maxMs: 400, jitterRatio: 0.2 };

/** A running statement whose caller no longer waits, with its socket. */
export interface AbandonedStatement {
  readonly key: BackendKey;
  readonly statementSocket: Socket;
  /** Settles when the statement ends or the socket closes. Absent if the socket is already being closed. */
  readonly over?: Promise<void>;
}

/** Sends cancels to one endpoint. */
export class Canceller {
  readonly #address: Address;
  readonly #cancels = new Cancels();

  constructor(address: Address) {
    this.#address = address;
  }

  cancel(abandoned: AbandonedStatement, { waitUntil, slots }: ConnectOptions): void {
    const end = (): void => void abandoned.statementSocket.destroy();
    if (!this.#cancels.begin(() => this.#stop(abandoned, slots).finally(end), waitUntil)) end();
  }

  /** Sends one request for a statement whose caller goes on waiting. Rejects unless the server has passed it on in time. */
  async interrupt(key: BackendKey, statementSocket: Socket, limits: ConnectOptions): Promise<void> {
    const deadline = new ConnectDeadline(limits);
    try {
      const socket = await openSocket(this.#sameServer(statementSocket), deadline);
      await deadline.race(sendCancel(socket, key));
    } finally {
      deadline.stop();
    }
  }

  async #stop(
    { key, statementSocket, over = sleep(UNCONFIRMED_MS) }: AbandonedStatement,
    slots: ConnectOptions["slots"],
  ): Promise<void> {
    const deadline = new ConnectDeadline({ timeoutMs: CANCEL_LIMIT_MS, slots });
    let isOver = false;
    void over.then(() => isOver = true);
    const address = this.#sameServer(statementSocket);
    try {
      for (let sent = 1; !isOver; sent++) {
        const socket = await openSocket(address, deadline);
        if (isOver) return void socket.destroy();
        await deadline.race(sendCancel(socket, key));
        // The server ignores a cancel that arrives before the statement starts, so the cancel is repeated.
        const pauseMs = backoffMs(sent, Math.random(), RESENDS);
        await deadline.race(Promise.race([over, sleep(pauseMs)]));
      }
    } finally {
      deadline.stop();
    }
  }

  /** Uses the socket's IP address: a host name may resolve to several servers, and the key is valid on only one. */
  #sameServer({ remoteAddress: host }: Socket): Address {
    // On workerd, keep the host name: the certificate would be verified against the IP address.
    return host === undefined || isWorkerd ? this.#address : { ...this.#address, host };
  }
}

/**
 * Sends the request in one write, as poolers require, and resolves when the peer closes the socket. The client must not
 * close first: PgBouncer 1.18 then crashes ("bad client state"), and other poolers drop the cancel.
 */
function sendCancel(socket: Socket, key: BackendKey): Promise<void> {
  const timer = setTimeout(() => socket.destroy(), SOCKET_TIMEOUT_MS);
  // The timer must not keep the process alive.
  timer.unref?.();
  return new Promise((resolve) => {
    socket.on("close", () => {
      clearTimeout(timer);
      resolve();
    });
    // A socket notices the peer's close only while it is being read.
    socket.resume();
    socket.write(cancelRequest(key));
  });
}

function sleep(ms: number): Promise<void> {
  return nodeModule("timers/promises").setTimeout(ms);
}
