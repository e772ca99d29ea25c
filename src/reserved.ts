/**
 * A reserved connection: one session of the database for the application alone.
 *
 * @module
 */

import { forAnyCaller } from "./async/caller-stack.ts";
import { refuseDetached } from "./dispatch/detached-method.ts";
import type { Reservation } from "./transactions/reservation.ts";
import { type HoldfastError, UsageError } from "./errors.ts";
import type { Answer, Result, Row } from "./model/result.ts";
import { Notifications } from "./dispatch/notifications.ts";
import { checkedOptions, checkListener, driverOptions, NO_OPTIONS } from "./options/call.ts";
import { refuseOptions, show } from "./ports/inspector.ts";
import type { ReservedStatementOptions } from "./options/reserve.ts";
import { RESERVED_STATEMENT_KEYS } from "./options/generated/keys.ts";
import type { Notice, Notification, TransactionState } from "./ports/connector.ts";
import { nestedAll, readSql, type Sql } from "./options/statement.ts";
import { deferCall, deferQuietly } from "./sessions/deferred-call.ts";
import type { SessionOwner } from "./sessions/state.ts";
import { nested } from "./statement/tag/fragment.ts";
import { StatementRunner } from "./statement-runner.ts";
import { Transaction } from "./transaction.ts";
import { runOnReserved } from "./transactions/reserved-transaction.ts";
import { runAwaitingList } from "./transactions/returned-list.ts";
import { inSession } from "./sessions/session-context.ts";
import { statementTexts } from "./statement/statements.ts";
import type { TransferHost } from "./streaming/host.ts";
import type { ReservedStreamOptions } from "./streaming/options.ts";
import type { ReservedCall } from "./transactions/reserved-statement.ts";
import { resultsOf } from "./call/to-result.ts";

/**
 * A connection that is yours until you release it: one session of the database. You may send any text on it,
 * `begin` and `listen` too; statements run one after the other. Only the first is retried, and only if it certainly
 * did nothing.
 *
 * A lost connection or a new primary is an `UnavailableError`, a timeout a `DeadlineError`; during a commit, or a
 * write outside a transaction, it may be an `AmbiguousWriteError`. Later calls get a `ClosedError`. `db.close()` ends
 * the reservation after `closeTimeoutMs`, or at once if the connection only listens.
 */
export class ReservedConnection
  extends StatementRunner<ReservedStatementOptions, ReservedStreamOptions>
  implements AsyncDisposable {
  /** @internal */
  readonly "~isQuiet" = true;
  readonly #reservation: Reservation;
  readonly #owner: SessionOwner;

  /** @internal Made by `reserve()`. */
  constructor(reservation: Reservation, session: SessionOwner) {
    super();
    this.#reservation = reservation;
    this.#owner = {
      ...session,
      connection: reservation,
      onRefused: (error) => reservation.noteRefusedInTurn(error),
    };
  }

  /** The id of the connection's endpoint. */
  get endpoint(): string | undefined {
    return this.#reservation.endpointId;
  }

  /** The id of the server process, for `pg_cancel_backend` and the server's logs; `undefined`: not known (yet). */
  get processId(): number | undefined {
    return this.#reservation.connection?.processId;
  }

  /**
   * Whether a transaction is open. `failed`: an error aborted it, and the server refuses statements until a rollback.
   */
  get transactionState(): TransactionState {
    return this.#reservation.transactionState;
  }

  /**
   * Settles when the reservation ends: with the error if the connection was lost, with `undefined` after
   * `release()`. Never rejects.
   */
  get closed(): Promise<HoldfastError | undefined> {
    return this.#reservation.closed;
  }

  /**
   * Runs one statement. The result's `command` is the server's command tag. A `commit` of a failed transaction rolls
   * it back, and throws a `UsageError`.
   *
   * @throws a {@link HoldfastError}. If the connection is lost, its whole session is lost, and the next call
   * reports that too.
   */
  query<R = Row>(
    statement: Sql,
    params?: readonly unknown[],
    options?: ReservedStatementOptions,
  ): Promise<Result<R>> {
    if (!(this instanceof ReservedConnection)) refuseDetached();
    if (this.#reservation.client.deferredCalls > 0) {
      const start = this.query.bind(this, nested(statement), nestedAll(params), options);
      return deferQuietly(this.#reservation.client, start, true) as Promise<Result<R>>;
    }
    const call = readSql(this.#owner, statement, params);
    return this.#reservation.run<R>(withOptions(call, options), forAnyCaller);
  }

  /**
   * @internal Begins a transaction, for `holdfast/kysely`. The text may be sent with the next statement.
   * @param isOnly whether the connection is released after this transaction
   */
  async "~begin"(text: string, isOnly = false): Promise<void> {
    this.#reservation.isForOneTransaction = isOnly;
    await this.#reservation.run({ text, params: [], mayDefer: true }, forAnyCaller);
  }

  /** @internal */
  "~sender"(): this {
    return this;
  }

  /** @internal For nested statements, and for `lazySql`. */
  get "~statementOwner"(): SessionOwner {
    return this.#owner;
  }

  /** @internal For streams, and for `holdfast/copy`. */
  get "~transferHost"(): TransferHost {
    return { kind: "reserved", owner: this.#reservation, sender: this.#owner };
  }

  /**
   * Runs `work` once, in a transaction on this connection, which is committed when `work` returns and rolled back when it
   * throws. No other transaction may be open, and until its end the connection takes statements only through `tx`.
   */
  async transaction<T>(work: (tx: Transaction) => Promise<T>): Promise<T> {
    if (!(this instanceof ReservedConnection)) refuseDetached();
    refuseOptions(arguments[1], "none. Begin with a statement such as set transaction read only");
    const { client } = this.#reservation;
    if (client.deferredCalls > 0) return await deferCall(client, () => this.transaction(work));
    return await runOnReserved(
      this.#reservation,
      (open) => runAwaitingList(work, new Transaction(open, this.#owner), open),
    );
  }

  /**
   * Runs a text of any number of statements, without parameters, and returns the result of each. If one fails,
   * PostgreSQL rolls all of them back, unless the text begins and ends transactions itself.
   */
  async script(text: string, options?: ReservedStatementOptions): Promise<Result[]> {
    if (!(this instanceof ReservedConnection)) refuseDetached();
    const { client } = this.#reservation;
    if (client.deferredCalls > 0) return await deferCall(client, () => this.script(text, options));
    const call = withOptions(readSql(this.#owner, text, undefined), options);
    if (client.dialect === "mysql") {
      const results: Result[] = [];
      for (const one of statementTexts(text, "mysql")) {
        results.push(await this.#reservation.run({ ...call, text: one }, forAnyCaller));
      }
      return results;
    }
    const whole = await this.#reservation.run<Answer>({ ...call, isScript: true }, forAnyCaller);
    return resultsOf(whole, call.options);
  }

  /**
   * Calls `listener` for each notification that the connection receives. The returned function removes the listener.
   */
  on(type: "notification", listener: (notification: Notification) => void): () => void;
  /** Calls `listener` for each notice of the server (`raise notice`). The returned function removes the listener. */
  on(type: "notice", listener: (notice: Notice) => void): () => void;
  on(type: "notification" | "notice", listener: (event: never) => void): () => void {
    if (!(this instanceof ReservedConnection)) refuseDetached();
    if (type !== "notification" && type !== "notice") {
      throw new UsageError(
        `There is no event ${
          show(type)
        } of a reserved connection; there are notification and notice`,
      );
    }
    checkListener(type, listener);
    const { client, listeners, noticeListeners } = this.#reservation;
    const own = inSession(client, listener, client.currentSession?.get());
    // The overloads say which listener goes with which event.
    const all: Set<typeof own> = type === "notice" ? noticeListeners : listeners;
    all.add(own);
    return () => void all.delete(own);
  }

  /**
   * Yields the notifications that arrive from now on, for `for await`. The loop ends with `release()`, and throws if
   * the connection is lost. Notifications sent while no connection listens are lost, so check for changes when you
   * listen again.
   */
  notifications(): AsyncIterableIterator<Notification> {
    if (!(this instanceof ReservedConnection)) refuseDetached();
    return new Notifications(this.#reservation);
  }

  /**
   * Releases the connection to the pool once its statements are done. An open transaction is rolled back, and settings,
   * locks and temporary objects of the session are removed. With `true` or an error, the connection is closed at once.
   * A second call does nothing. Never rejects, and you need not wait for it.
   */
  release(destroy?: boolean | Error): Promise<void> {
    if (!(this instanceof ReservedConnection)) refuseDetached();
    const { client } = this.#reservation;
    if (client.deferredCalls > 0) return deferCall(client, () => this.release(destroy));
    return this.#reservation.release(destroy !== undefined && destroy !== false);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

function withOptions(
  { text, params }: ReservedCall,
  given: ReservedStatementOptions = NO_OPTIONS,
): ReservedCall {
  const { timeoutMs, signal } = checkedOptions(given, RESERVED_STATEMENT_KEYS);
  return { text, params, timeoutMs, signal, options: driverOptions(given) };
}
