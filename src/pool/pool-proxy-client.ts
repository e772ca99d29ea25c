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
import type { Failure } from "../model/failure.ts";
import type { Answer } from "../model/result.ts";
import type { Connection, RunOptions } from "../ports/connector.ts";
import type { Clock } from "../ports/runtime.ts";
import type { Lease, Waiter } from "./lease.ts";
import {
  ACQUIRE_TIMEOUT,
  asFailure,
  clientFailure,
  networkFailure,
  noFirstConnection,
  usageOf,
} from "./pool-failure.ts";
import { cancelAll, type CancelSet, withTimeout } from "../async/wait.ts";
import type { Pool } from "./pool.ts";
import type { Classification, Dialect } from "../model/statement.ts";
import { type RunRequest, send, statementRequest } from "./send.ts";
import { LeaseHolder } from "./lease-holder.ts";

/** The parts of a pool proxy that its clients use. */
export interface ProxiedPool {
  readonly pool: Pool;
  readonly terms: {
    readonly clock: Clock;
    readonly limits: { readonly validateTimeoutMs: number };
    readonly acquireTimeoutMs: number;
    readonly idleTransactionMs: number;
  };
  readonly dialect: Dialect;
  readonly cancels: CancelSet;
  open(cancels: CancelSet): Promise<Connection>;
  classify(text: string): Classification;
}

/** One client of the pool proxy. It runs one statement at a time. */
export class PoolProxyClient extends LeaseHolder {
  readonly #proxy: ProxiedPool;
  #isBusy = false;
  /** Why no further statement can run. */
  #end: Failure | undefined;
  /** Cancels the wait for a connection, or a promotion. */
  readonly #cancels: CancelSet = new Set();
  /**
   * Set by the owner: called when the connection of an open transaction is lost between two
   * statements.
   */
  onLost: (() => void) | undefined;
  /** The role of the endpoint that the last connection reported. */
  toldRole: Role | undefined;

  constructor(proxy: ProxiedPool) {
    super(proxy.terms.clock, true);
    this.#proxy = proxy;
  }

  protected get pool(): Pool {
    return this.#proxy.pool;
  }

  /** Whether a connection is kept, because a transaction is open on it. */
  get holds(): boolean {
    return this.lease !== undefined;
  }

  /** Runs one statement. Rejects with a `Failure`; before it was sent, in phase `connecting`. */
  async run(text: string, params: readonly unknown[], options: RunOptions): Promise<Answer> {
    this.#begin();
    this.setBusy();
    try {
      const { connection } = this.lease ?? await this.#acquire();
      // The client may have ended between the grant and now.
      this.#throwIfEnded();
      const { leavesState, callsUnknown, intent } = this.#proxy.classify(text);
      this.isTainted ||= leavesState;
      this.needsReset ||= callsUnknown === true || options.clearsSession === true;
      this.runsCode ||= callsUnknown === true && connection.isPooled === true;
      const mayReset = this.needsReset || intent === "transaction";
      return await this.#runOn(connection, statementRequest(text, params, options), mayReset);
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
      const connection = await this.#proxy.open(this.#cancels).catch((thrown: unknown) => {
        throw this.#end ?? thrown;
      });
      try {
        this.#throwIfEnded();
        if (connection.promote === undefined) {
          throw clientFailure("CANNOT_PROMOTE", "The connector cannot promote its endpoint");
        }
        this.#cancels.add(() => connection.destroy());
        await connection.promote();
        this.pool.closer.close(connection);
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
    if (this.#end) throw this.#end;
  }

  #begin(): void {
    this.#throwIfEnded();
    if (this.#isBusy) throw clientFailure("BUSY", "A connection runs one statement at a time");
    this.#isBusy = true;
  }

  async #runOn(connection: Connection, request: RunRequest, mayReset: boolean): Promise<Answer> {
    const { pool } = this;
    try {
      const answer =
        await (mayReset ? this.sendBeforeReset(connection, request) : send(connection, request));
      this.#afterStatement(connection);
      return answer;
    } catch (thrown) {
      const failure = asFailure(thrown);
      const isCut = this.#end !== undefined;
      if (failure.connection === "usable" && connection.usable) {
        // The endpoint's sessions cannot write any more. A transaction may have asked for read-only
        // itself.
        const isRefused = classifyFailure(failure, this.#proxy.dialect).kind === "readOnly";
        if (isRefused && connection.inTransaction !== true) pool.clear("role changed");
        this.#afterStatement(connection);
      } else {
        this.destroy("broken");
        // What broke this connection most often broke the others too: else one caller after another
        // would find out.
        if (!isCut && failure.origin !== "client") pool.clear("retired");
      }
      throw failure;
    }
  }

  /** After a statement: keeps the connection if a transaction is open, else returns it. */
  #afterStatement(connection: Connection): void {
    const { dialect, cancels, terms: { clock, limits, idleTransactionMs } } = this.#proxy;
    this.toldRole = connection.toldRole;
    if (connection.inTransaction !== true || this.hasResetFailed) {
      void this.reset(dialect, { clock, limitMs: limits.validateTimeoutMs, cancels });
      return;
    }
    this.setIdle(clock.now() + idleTransactionMs, (isTimeout) => {
      const message = isTimeout
        ? `The transaction was idle for ${idleTransactionMs} ms and was given up`
        : "The connection of the open transaction was lost";
      this.#finish(isTimeout ? "IDLE_TRANSACTION" : "CONNECTION_CLOSED", message);
      this.onLost?.();
    });
  }

  #acquire(): Promise<Lease> {
    const { pool, terms: { clock, acquireTimeoutMs: limitMs } } = this.#proxy;
    let waiter!: Waiter;
    const granted = new Promise<Lease>((resolve, refused) => {
      const hold = (lease: Lease): void => {
        this.lease = lease;
        resolve(lease);
      };
      waiter = { waitsSince: 0, granted: hold, refused };
    });
    const lease = pool.acquire(waiter, clock.now());
    if (lease) {
      this.lease = lease;
      return Promise.resolve(lease);
    }
    return withTimeout(granted, { clock, limitMs, cancels: this.#cancels }, () => {
      pool.forget(waiter);
      if (this.#end) return this.#end;
      // One may have been granted in this very turn.
      this.giveBack();
      if (isCold(pool.permits)) return noFirstConnection(limitMs);
      const message = `No connection of the pool came free within ${limitMs} ms`;
      return clientFailure(ACQUIRE_TIMEOUT, `${message} (${usageOf(pool.permits)})`);
    });
  }

  #finish(code: string, message: string): void {
    if (this.#end) return;
    this.#end = networkFailure("connecting", message, code);
    cancelAll(this.#cancels);
    this.destroy(this.#isBusy ? "abandoned" : "transaction lost");
  }
}
