/**
 * The Worker's side of a pooled connection. The database connections are held by a Durable Object, the pool object. For
 * each statement or transaction, the Worker opens a checkout (an RPC handle to the pool), and then releases it.
 *
 * @module
 */

import type { Role } from "../../../src/model/endpoint.ts";
import { Failure } from "../../../src/model/failure.ts";
import type { Answer, Row } from "../../../src/model/result.ts";
import type { Connection, Inspection, RunOptions, Vitals } from "../../../src/ports/connector.ts";
import { callFailure, poolFailure, unsendable } from "./failure.ts";
import type { CheckoutStub, PoolStub } from "./namespace.ts";
import { isCloneable, toCloneable } from "./cloneable.ts";
import {
  type HealthCheckReplies,
  readOutcome,
  type RpcOutcome,
  type StatementReply,
} from "./rpc-messages.ts";

/** The dependencies of a `PooledConnection`. */
export interface PooledConnectionParts {
  readonly endpoint: string;
  /** Creates a stub of this connection's pool object. Each checkout gets a new stub, since some errors break a stub. */
  readonly stub: () => PoolStub;
  readonly waitUntil: ((work: Promise<unknown>) => void) | undefined;
}

/** A `Connection` that sends its statements to a pool object over RPC. */
export class PooledConnection implements Connection {
  /**
   * Called when the database connection is lost between two statements of a transaction. Outside a transaction, no
   * database connection is held between statements.
   */
  onLost: (() => void) | undefined;
  readonly #parts: PooledConnectionParts;
  #checkout: CheckoutStub | undefined;
  /** Signals to the pool object that the checkout is released, by resolving the result of the callback in `#open`. */
  #resolveLiveness: (() => void) | undefined;
  #isBusy = false;
  #inTransaction = false;
  #role: Role | undefined;
  #closeReason: Failure | undefined;
  #reject: ((failure: Failure) => void) | undefined;

  constructor(parts: PooledConnectionParts) {
    this.#parts = parts;
  }

  get usable(): boolean {
    return this.#closeReason === undefined;
  }

  get toldRole(): Role | undefined {
    return this.#role;
  }

  get inTransaction(): boolean {
    return this.#inTransaction;
  }

  async run<R = Row>(
    text: string,
    params: readonly unknown[],
    options: RunOptions,
  ): Promise<Answer<R>> {
    this.#assertReady();
    if (!isCloneable(params)) throw unsendable();
    return await this.#call(async () => {
      const returned = await this.#unlessClosed(this.#send(text, params, options));
      this.#role = returned.toldRole ?? this.#role;
      this.#inTransaction = returned.holds;
      // The caller declares the row type, which cannot be checked at run time.
      return readOutcome(returned) as Answer<R>;
    });
  }

  inspect(isFull?: boolean): Promise<Inspection> {
    return this.#healthCheck("inspect", isFull);
  }

  rehearse(known?: Inspection): Promise<{ readonly writable: boolean }> {
    const writable = known?.writable;
    return writable === undefined ? this.#healthCheck("rehearse") : Promise.resolve({ writable });
  }

  measure(known?: Inspection): Promise<Vitals> {
    return Promise.resolve(known?.vitals ?? this.#healthCheck("measure"));
  }

  async promote(): Promise<void> {
    this.#assertReady();
    await this.#call(async () => {
      this.#checkout ??= this.#open();
      readOutcome(await this.#unlessClosed(this.#checkout.promote()));
    });
  }

  destroy(): void {
    if (this.#closeReason !== undefined) return;
    const phase = this.#isBusy ? "sent" : "connecting";
    const message = "The client aborted the connection";
    this.#closeWith(poolFailure("CONNECTION_DESTROYED", phase, { message }));
  }

  close(): Promise<void> {
    if (this.#closeReason === undefined) {
      const message = "The client closed the connection";
      this.#closeWith(
        poolFailure("CONNECTION_ENDED", this.#isBusy ? "sent" : "connecting", { message }),
      );
    }
    return Promise.resolve();
  }

  #assertReady(): void {
    if (this.#closeReason !== undefined) throw alreadyClosed(this.#closeReason);
    if (!this.#isBusy) return;
    throw new Failure({
      origin: "client",
      phase: "connecting",
      code: "BUSY",
      message: "A connection runs one statement at a time",
      connection: "usable",
    });
  }

  /** Runs one operation, then releases the checkout unless a transaction is open. */
  async #call<T>(work: () => Promise<T>): Promise<T> {
    this.#isBusy = true;
    try {
      return await work();
    } catch (thrown) {
      const failure = callFailure(thrown);
      if (failure.connection === "broken") this.#closeWith(failure);
      throw failure;
    } finally {
      this.#isBusy = false;
      if (!this.#inTransaction) this.#dispose();
    }
  }

  async #send(
    text: string,
    params: readonly unknown[],
    options: RunOptions,
  ): Promise<StatementReply> {
    this.#checkout ??= this.#open();
    const sent = params.map(toCloneable);
    const format = options.limit?.values?.name;
    if (options.settings !== undefined) {
      // Drop `mayDecode`, which would let the pool object decode some values of raw rows: RPC would turn a decoded
      // Buffer into a plain Uint8Array. RPC cannot carry `limit`.
      const { mayDecode: _, limit: __, ...forObject } = options;
      return await this.#checkout.runWithSettings(text, sent, { ...forObject, format });
    }
    const { prepare, raw, mayStay = prepare, readOnly = false, protocol, rowMode } = options;
    const more = {
      mayStay,
      readOnly,
      protocol,
      rowMode,
      format,
      clearsSession: options.clearsSession,
    };
    // `runRaw` is a separate method: an object of an older version would ignore a flag and return decoded rows.
    return await (raw === true
      ? this.#checkout.runRaw(text, sent, prepare, more)
      : this.#checkout.run(text, sent, prepare, more));
  }

  #open(): CheckoutStub {
    const { stub, endpoint } = this.#parts;
    const released = new Promise<void>((resolve) => this.#resolveLiveness = resolve);
    return stub().open(endpoint, (event) => {
      if (event === "lost") this.#handleLoss();
      return released;
    });
  }

  /**
   * Closes this connection when the pool object reports that the transaction's database connection was lost. Does
   * nothing while a statement is running, because that statement fails with its own error.
   */
  #handleLoss(): void {
    if (this.#isBusy || this.#closeReason !== undefined) return;
    const message = "The connection of the open transaction was lost";
    this.#closeWith(poolFailure("CONNECTION_CLOSED", "connecting", { message }));
    this.onLost?.();
  }

  async #healthCheck<Check extends keyof HealthCheckReplies>(
    check: Check,
    isFull = false,
  ): Promise<HealthCheckReplies[Check]> {
    this.#assertReady();
    return await this.#call(async () =>
      readOutcome(await this.#unlessClosed(this.#requestHealthCheck(check, isFull)))
    );
  }

  /**
   * Requests a health check, and retries once if the pool object crashed. Such a crash does not mean that the database
   * is unhealthy, and Cloudflare restarts the object at once.
   */
  async #requestHealthCheck<Check extends keyof HealthCheckReplies>(
    check: Check,
    isFull: boolean,
  ): Promise<RpcOutcome<HealthCheckReplies[Check]>> {
    const { stub, endpoint } = this.#parts;
    try {
      return await stub().look(endpoint, check, isFull);
    } catch (thrown) {
      const hasCrashed = callFailure(thrown).phase === "sent";
      if (!hasCrashed || this.#closeReason !== undefined) throw thrown;
      return await stub().look(endpoint, check, isFull);
    }
  }

  /**
   * Settles like `work`, but rejects as soon as the connection is closed. Also disposes the RPC result, because workerd
   * retains undisposed results and logs a warning about them. The result's data stays readable afterwards.
   */
  #unlessClosed<T>(work: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      work.then((result) => {
        resolve(result);
        (result as Partial<Disposable> | undefined)?.[Symbol.dispose]?.();
      }, reject);
    });
  }

  #closeWith(failure: Failure): void {
    if (this.#closeReason !== undefined) return;
    this.#closeReason = failure;
    this.#inTransaction = false;
    const checkout = this.#checkout;
    // Disposing the stub does not stop a running statement, so abort the statement explicitly.
    if (this.#isBusy && checkout !== undefined) {
      const aborting = checkout.cut().catch(() => {});
      this.#parts.waitUntil?.(aborting);
    }
    this.#reject?.(failure);
    this.#dispose();
  }

  #dispose(): void {
    const checkout = this.#checkout;
    this.#checkout = undefined;
    this.#resolveLiveness?.();
    checkout?.[Symbol.dispose]();
  }
}

/** The failure for a call on a closed connection. The phase `connecting` means that nothing was sent. */
function alreadyClosed({ code = "CONNECTION_ENDED", message }: Failure): Failure {
  return poolFailure(code, "connecting", { message });
}
