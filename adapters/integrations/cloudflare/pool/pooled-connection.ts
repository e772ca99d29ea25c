/**
 * The Worker's side of a pooled connection. The database connections are held by a Durable Object, the pool object. For
 * each statement or transaction, the Worker opens a checkout (an RPC handle to the pool), and then releases it.
 *
 * @module
 */

import type { Role } from "../../../../src/model/endpoint.ts";
import type { Failure } from "../../../../src/model/failure.ts";
import type { Answer, Row } from "../../../../src/model/result.ts";
import { replaceExactNumbers } from "../../../../src/model/values/exact-number.ts";
import type {
  Connection,
  Inspection,
  RunOptions,
  Vitals,
} from "../../../../src/ports/connector.ts";
import { callFailure, unsendable } from "./failure.ts";
import type { CheckoutStub, PoolStub } from "./namespace.ts";
import { isCloneable, toCloneable } from "./cloneable.ts";
import { type HealthCheckReplies, readOutcome, type StatementReply } from "./rpc-messages.ts";
import { busy, connectionFailure } from "../../../shared/postgres/protocol/failure.ts";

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
      const answer = readOutcome(returned);
      replaceExactNumbers(answer.rows);
      // The caller declares the row type, which cannot be checked at run time.
      return answer as Answer<R>;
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
    this.#end("CONNECTION_DESTROYED");
  }

  close(): Promise<void> {
    this.#end("CONNECTION_ENDED");
    return Promise.resolve();
  }

  #end(code: string): void {
    if (this.usable) this.#closeWith(connectionFailure(code, this.#isBusy ? "sent" : "connecting"));
  }

  #assertReady(): void {
    if (this.#closeReason !== undefined) {
      const { code = "CONNECTION_ENDED", message } = this.#closeReason;
      throw connectionFailure(code, "connecting", message);
    }
    if (this.#isBusy) throw busy();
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
    // Drop `mayDecode`, which would let the pool object decode some values of raw rows: RPC would turn a decoded
    // Buffer into a plain Uint8Array. RPC cannot carry `limit`, `receiver` or `rowTexts`. A pool object never reads
    // from a result cache.
    const { mayDecode: _, receiver: _r, rowTexts: _t, limit, ...rest } = options;
    const whole = { ...rest, mayBeOld: false, format: limit?.values?.name };
    if (options.settings !== undefined) {
      return await this.#checkout.runWithSettings(text, sent, whole);
    }
    const { prepare, raw, mayStay = prepare } = options;
    const more = { ...whole, mayStay };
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
    this.#closeWith(connectionFailure("CONNECTION_CLOSED", "connecting", message));
    this.onLost?.();
  }

  /**
   * Requests a health check, and retries once if the pool object crashed. Such a crash does not mean that the database
   * is unhealthy, and Cloudflare restarts the object at once.
   */
  async #healthCheck<Check extends keyof HealthCheckReplies>(
    check: Check,
    isFull = false,
  ): Promise<HealthCheckReplies[Check]> {
    this.#assertReady();
    const { stub, endpoint } = this.#parts;
    const request = async () => await stub().look(endpoint, check, isFull);
    const retry = (thrown: unknown) =>
      callFailure(thrown).phase === "sent" && this.usable ? request() : Promise.reject(thrown);
    return await this.#call(() => this.#unlessClosed(request().catch(retry)).then(readOutcome));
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
      // workerd reports an uncaught error if the stub is disposed before this call has arrived.
      this.#checkout = undefined;
      const aborting = checkout.cut().catch(() => {}).then(() => checkout[Symbol.dispose]());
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
