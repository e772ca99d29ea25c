/**
 * One client of the pool proxy. It borrows a connection for each statement and returns it after the
 * answer. Within a transaction it keeps the same one until the transaction is over, the client is
 * gone, or the connection was idle for too long.
 *
 * @module
 */

import { isCold } from "./rules/permits.ts";
import { classifyFailure } from "../outcomes/classify-failure.ts";
import type { Role } from "../model/endpoint.ts";
import { Failure } from "../model/failure.ts";
import type { Answer } from "../model/result.ts";
import type { Connection, RunOptions } from "../ports/connector.ts";
import type { Clock, Timer } from "../ports/runtime.ts";
import { afterAwake } from "../time/awake.ts";
import type { Lease, Waiter } from "./lease.ts";
import {
  ACQUIRE_TIMEOUT,
  asFailure,
  clientFailure,
  noFirstConnection,
  usageOf,
} from "./pool-failure.ts";
import { cancelAll, type CancelSet } from "../async/wait.ts";
import type { Pool } from "./pool.ts";
import type { Classification, Dialect } from "../model/statement.ts";
import { send, statementRequest } from "../ports/send.ts";

/** The parts of a pool proxy that its clients use. */
export interface ProxiedPool {
  readonly pool: Pool;
  readonly terms: {
    readonly clock: Clock;
    readonly acquireTimeoutMs: number;
    readonly idleTransactionMs: number;
  };
  readonly dialect: Dialect;
  open(cancels: CancelSet): Promise<Connection>;
  classify(text: string): Classification;
  clear(lease: Lease): Promise<void>;
}

/** One client of the pool proxy. It runs one statement at a time. */
export class PoolProxyClient {
  readonly #proxy: ProxiedPool;
  /** The connection of the present statement or open transaction. */
  #lease: Lease | undefined;
  #isBusy = false;
  /** Why no further statement can run. */
  #end: Failure | undefined;
  /** Leaves the pool's queue. */
  #leaveQueue: ((why: Failure) => void) | undefined;
  #patience: Timer | undefined;
  #idle: Timer | undefined;
  /** Cancels a promotion under way. */
  readonly #cancels: CancelSet = new Set();
  /** Whether something was left on the connection, so that no other client may get it. */
  #isTainted = false;
  /** Whether unknown code (a function or procedure) ran on it. */
  #isDoubtful = false;
  /**
   * Set by the owner: called when the connection of an open transaction is lost between two
   * statements.
   */
  onLost: (() => void) | undefined;
  /** The role of the endpoint that the last connection reported. */
  toldRole: Role | undefined;

  constructor(proxy: ProxiedPool) {
    this.#proxy = proxy;
  }

  /** Whether a connection is kept, because a transaction is open on it. */
  get holds(): boolean {
    return this.#lease !== undefined;
  }

  /** Runs one statement. Rejects with a `Failure`; before it was sent, in phase `connecting`. */
  async run(text: string, params: readonly unknown[], options: RunOptions): Promise<Answer> {
    this.#begin();
    this.#idle?.cancel();
    try {
      const lease = this.#lease ?? await this.#acquire();
      // The client may have ended between the grant and now.
      this.#throwIfEnded();
      lease.connection.onLost = undefined;
      const { leavesState, callsUnknown } = this.#proxy.classify(text);
      this.#isTainted ||= leavesState;
      this.#isDoubtful ||= callsUnknown === true || options.clearsSession === true;
      return await this.#runOn(
        lease,
        () => send(lease.connection, statementRequest(text, params, options)),
      );
    } finally {
      this.#isBusy = false;
    }
  }

  /**
   * Promotes the endpoint to primary, over a new connection: it does not wait for the pool, is sent
   * once, and not at all if the client ended before. Rejects with a `Failure`; before it was sent,
   * in phase `connecting`.
   */
  async promote(): Promise<void> {
    this.#begin();
    try {
      const connection = await this.#connect();
      try {
        if (connection.promote === undefined) {
          throw clientFailure("CANNOT_PROMOTE", "The connector cannot promote its endpoint");
        }
        this.#cancels.add(() => connection.destroy());
        await connection.promote();
        this.#proxy.pool.closer.close(connection);
      } catch (thrown) {
        connection.destroy();
        throw asFailure(thrown);
      }
    } finally {
      this.#cancels.clear();
      this.#isBusy = false;
    }
  }

  /**
   * Ends the client: a running statement is cut, and an open transaction with it. May be called
   * again.
   */
  end(): void {
    this.#finish("CONNECTION_ENDED", "The pooled connection was given up");
  }

  #throwIfEnded(): void {
    if (this.#end !== undefined) throw this.#end;
  }

  #begin(): void {
    this.#throwIfEnded();
    if (this.#isBusy) throw clientFailure("BUSY", "A connection runs one statement at a time");
    this.#isBusy = true;
  }

  /** Opens a connection, and closes it at once if the client has ended meanwhile. */
  async #connect(): Promise<Connection> {
    try {
      const connection = await this.#proxy.open(this.#cancels);
      if (this.#end === undefined) return connection;
      connection.destroy();
    } catch (thrown) {
      this.#throwIfEnded();
      throw thrown;
    }
    throw this.#end;
  }

  async #runOn(lease: Lease, work: () => Promise<Answer>): Promise<Answer> {
    const { pool } = this.#proxy;
    try {
      const answer = await work();
      this.#afterStatement(lease);
      return answer;
    } catch (thrown) {
      const failure = asFailure(thrown);
      const isCut = this.#end !== undefined;
      if (failure.connection === "usable" && lease.connection.usable) {
        // The endpoint's sessions cannot write any more. A transaction may have asked for read-only
        // itself.
        const isRefused = classifyFailure(failure, this.#proxy.dialect).kind === "readOnly";
        if (isRefused && lease.connection.inTransaction !== true) pool.clear("role changed");
        this.#afterStatement(lease);
      } else {
        this.#lease = undefined;
        pool.destroy(lease, "broken");
        // What broke this connection most often broke the others too: else one caller after another
        // would find out.
        if (!isCut && failure.origin !== "client") pool.clear("retired");
      }
      throw failure;
    }
  }

  /** After a statement: keeps the connection if a transaction is open, else returns it. */
  #afterStatement(lease: Lease): void {
    const { pool, terms } = this.#proxy;
    this.toldRole = lease.connection.toldRole;
    if (this.#end !== undefined) return;
    if (lease.connection.inTransaction === true) {
      this.#idle = terms.clock.background(terms.idleTransactionMs, () => {
        const message =
          `The transaction was idle for ${terms.idleTransactionMs} ms and was given up`;
        this.#loseTransaction("IDLE_TRANSACTION", message);
      });
      lease.connection.onLost = () => {
        this.#loseTransaction(
          "CONNECTION_CLOSED",
          "The connection of the open transaction was lost",
        );
      };
      return;
    }
    this.#lease = undefined;
    const [isTainted, isDoubtful] = [this.#isTainted, this.#isDoubtful];
    this.#isTainted = this.#isDoubtful = false;
    if (isDoubtful && !isTainted) void this.#proxy.clear(lease);
    else pool.release(lease, !isTainted, terms.clock.now());
  }

  #acquire(): Promise<Lease> {
    const { pool, terms: { clock, acquireTimeoutMs } } = this.#proxy;
    return new Promise((resolve, reject) => {
      const over = (): void => {
        this.#patience?.cancel();
        this.#patience = undefined;
        this.#leaveQueue = undefined;
      };
      const waiter: Waiter = {
        waitsSince: 0,
        granted: (lease) => {
          over();
          this.#lease = lease;
          resolve(lease);
        },
        refused: (failure) => {
          over();
          reject(failure);
        },
      };
      this.#leaveQueue = (why) => {
        pool.forget(waiter);
        waiter.refused(why);
      };
      const lease = pool.acquire(waiter, clock.now());
      if (lease !== undefined) return waiter.granted(lease);
      // The waiter may have been refused already.
      if (this.#leaveQueue === undefined) return;
      this.#patience = afterAwake(clock, acquireTimeoutMs, () => {
        const message = `No connection of the pool came free within ${acquireTimeoutMs} ms (${
          usageOf(pool.permits)
        })`;
        this.#leaveQueue?.(
          isCold(pool.permits)
            ? noFirstConnection(acquireTimeoutMs)
            : clientFailure(ACQUIRE_TIMEOUT, message),
        );
      });
    });
  }

  #loseTransaction(code: string, message: string): void {
    this.#finish(code, message);
    this.onLost?.();
  }

  #finish(code: string, message: string): void {
    if (this.#end !== undefined) return;
    this.#end = new Failure({
      origin: "network",
      phase: "connecting",
      code,
      message,
      connection: "broken",
    });
    this.#idle?.cancel();
    this.#leaveQueue?.(this.#end);
    cancelAll(this.#cancels);
    const lease = this.#lease;
    this.#lease = undefined;
    if (lease === undefined) return;
    this.#proxy.pool.destroy(lease, this.#isBusy ? "abandoned" : "transaction lost");
  }
}
