/**
 * Early reads: the read of a waiting caller is sent with the login of a new connection, which saves a round trip. So are
 * the first statements of a transaction, which count as running until its attempt has got the connection.
 *
 * The caller leaves the queue meanwhile, so that no other connection runs its read again, and returns to the front when
 * the connect ends. Then it gets the connection or the failure like any caller, after the same checks.
 *
 * @module
 */

import type { Queue } from "../async/queue.ts";
import type { Connection } from "../ports/connector.ts";
import type { Waiter } from "./lease.ts";
import { poolClosed } from "./pool-failure.ts";
import type { Permits } from "./rules/permits.ts";

/** The pool whose callers they are. */
export interface EarlyReadHost {
  readonly permits: Permits;
  readonly waiters: Queue<Waiter>;
  readonly isClosed: boolean;
}

/** The part of one connect. */
export interface EarlyRead {
  /** For `ConnectOptions.sendEarly`. */
  readonly send: (connection: Connection) => boolean;
  /** To be called when the connect has ended, right before the pool learns how. */
  end(): void;
}

/** The early reads of one pool. */
export class EarlyReads {
  readonly #host: EarlyReadHost;
  /** The callers that have left the queue and still wait. */
  readonly waiters: Set<Waiter> = new Set();
  readonly #running = new Set<Connection>();

  constructor(host: EarlyReadHost) {
    this.#host = host;
  }

  /** A connect begins. */
  begin(): EarlyRead {
    let maySend = true;
    let sent: { readonly waiter: Waiter; readonly connection: Connection } | undefined;
    return {
      send: (connection) => {
        const waiter = maySend ? this.#send(connection) : undefined;
        if (!waiter) return false;
        maySend = false;
        sent = { waiter, connection };
        return true;
      },
      end: () => {
        maySend = false;
        if (!sent) return;
        const { waiter, connection } = sent;
        sent = undefined;
        this.#requeue(waiter, connection);
      },
    };
  }

  /** Cuts the connection if its early read still runs: no other caller could use it. */
  abandon(connection: Connection): void {
    if (this.#running.has(connection)) connection.destroy();
  }

  /** Sends the read of the first caller, and takes that caller from the queue. `undefined`: nothing was sent. */
  #send(connection: Connection): Waiter | undefined {
    const { permits, waiters } = this.#host;
    if (permits.inUse + this.waiters.size >= permits.allowed) return undefined;
    // Only the first, so that calls begin in the order of their arrival.
    const waiter = waiters.at(0);
    const answer = waiter?.sendEarly?.(connection);
    if (!waiter || !answer) return undefined;
    permits.waiting--;
    waiters.take();
    this.waiters.add(waiter);
    this.#running.add(connection);
    const ended = (): boolean => this.#running.delete(connection);
    answer.then(ended, ended);
    return waiter;
  }

  /** Returns the caller to the front of the queue, if it still waits. */
  #requeue(waiter: Waiter, connection: Connection): void {
    const { permits, waiters, isClosed } = this.#host;
    if (!this.waiters.delete(waiter)) return this.abandon(connection);
    if (isClosed) return waiter.refused(poolClosed());
    if (permits.inUse >= permits.allowed) this.abandon(connection);
    waiters.insert(waiter, () => true);
    permits.waiting++;
  }
}
