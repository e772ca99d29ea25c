/**
 * A connection to PlanetScale is a session without a socket. The first statement creates the session. Each response
 * contains the session's state, which the next request sends back.
 *
 * @module
 */

import type { ConnectSlots } from "../../../src/ports/connect-slots.ts";
import { classifyFailure } from "../../../src/outcomes/classify-failure.ts";
import { isReparent } from "../../../src/outcomes/vitess.ts";
import { changed, Failure } from "../../../src/model/failure.ts";
import type { Answer, Row } from "../../../src/model/result.ts";
import type {
  Connection,
  DriverOptions,
  Inspection,
  RunOptions,
  TransactionState,
  Vitals,
} from "../../../src/ports/connector.ts";
import { mayHideEarlierTry } from "./error-code.ts";
import { type Exchange, isExchange } from "./exchange.ts";
import { execute } from "./http-request.ts";
import { broken, databaseFailure, failureAfterClose, protocolFailure } from "./failure.ts";
import { interpolate } from "../../shared/fetch/interpolate.ts";
import type { PlanetscaleTarget } from "./options.ts";
import type { PlanetscaleHealthChecks } from "./health-checks.ts";
import { answerOf, type SessionState, stateOf, undecodedAnswerOf } from "./reply.ts";
import { leavesNoSessionState, type SessionCache } from "./sessions.ts";
import { rollBack } from "./roll-back.ts";
import { textProblem, withMysqlComment } from "./text.ts";
import { commits, stepOf, type TransactionStep } from "./transaction-step.ts";
import { RequestSlot } from "../../shared/fetch/request-slot.ts";
import { busy, clientFailure, connectionFailure } from "../../shared/postgres/protocol/failure.ts";
import { thenRollBack } from "../../shared/postgres/admin/transaction-blocks.ts";

/** The dependencies of a connection. */
export interface PlanetscaleConnectionParts {
  readonly target: PlanetscaleTarget;
  readonly sessions: SessionCache;
  readonly healthChecks: PlanetscaleHealthChecks;
  readonly waitUntil: ((work: Promise<unknown>) => void) | undefined;
  readonly slots: ConnectSlots | undefined;
}

interface StatementOptions extends DriverOptions {
  /** Whether the statement is a health check rather than an application's statement. */
  readonly isBackground?: boolean;
  /** Whether parameter values were escaped into the text. @default {false} */
  readonly hasValues?: boolean;
  readonly exchange?: Exchange | undefined;
  readonly safety?: RunOptions["safety"];
  readonly comment?: string | undefined;
}

/** A statement that was sent. */
interface SentStatement {
  readonly text: string;
  readonly step: TransactionStep | undefined;
  /** The session's state before it. */
  readonly sent: SessionState;
  readonly mayWrite: boolean;
}

/**
 * Codes after which the connector gives up a transaction, whatever the session says: a deadlock, an XA deadlock, a
 * failed commit or rollback, and a lost transaction or tablet. After a lock wait timeout (1205), MySQL may have
 * rolled back without Vitess's knowledge (`innodb_rollback_on_timeout`).
 */
const ENDS_TRANSACTION: ReadonlySet<string | undefined> = new Set(
  "1205 1213 1614 1180 1181 3101 ABORTED UNAVAILABLE".split(" "),
);

/** A session with one PlanetScale branch. */
export class PlanetscaleConnection implements Connection {
  /** Never called: an idle session has no socket that could close. */
  onLost: (() => void) | undefined;
  readonly toldRole = undefined;
  readonly #parts: PlanetscaleConnectionParts;
  #state: "open" | "closed" | "dead" = "open";
  #fatalFailure: Failure | undefined;
  readonly requests: RequestSlot;
  #isBusy = false;
  #session: unknown = null;
  /** The session's state right after the setup statements (`use @replica`). `undefined` if no setup has run. */
  #sessionAfterSetup: unknown;
  #isReusable = true;
  /** The request whose caller keeps the session. */
  #adopted: Exchange | undefined;
  /**
   * `ending`: a COMMIT is in flight, or its response was lost. `failed`: the server has rolled back after an error, and
   * would commit each further statement by itself. As in PostgreSQL, they are refused until the caller ends the
   * transaction.
   */
  #transaction: TransactionState | "ending" = "idle";

  constructor(parts: PlanetscaleConnectionParts) {
    this.#parts = parts;
    this.requests = new RequestSlot(parts.slots);
  }

  get usable(): boolean {
    return this.#state === "open";
  }

  get transactionState(): TransactionState {
    return this.#transaction === "ending" ? "open" : this.#transaction;
  }

  run<R = Row>(
    text: string,
    params: readonly unknown[],
    options: Partial<RunOptions> = {},
  ): Promise<Answer<R>> {
    // The row type is the caller's assertion and cannot be checked.
    return this.#run(text, params, options) as Promise<Answer<R>>;
  }

  async #run(text: string, params: readonly unknown[], options: StatementOptions): Promise<Answer> {
    if (this.#state !== "open") throw failureAfterClose(this.#fatalFailure);
    if (this.#isBusy) throw busy();
    const exchange = isExchange(options.values) ? options.values : undefined;
    const problem = exchange ? undefined : textProblem(text);
    if (problem !== undefined) throw problem;
    const query = exchange ? exchange.query : interpolate(text, params, this.#parts.target.format);
    this.#isBusy = true;
    try {
      if (exchange?.session !== undefined) this.#adopt(exchange);
      // Skip the `await` if there are no setup statements. The request then starts synchronously, and a `destroy()`
      // right after `run()` reports the statement as sent.
      if (this.#parts.target.setup.length > 0) await this.#setUp();
      if (exchange?.success || exchange?.failure) await this.#beginAgain(exchange);
      const hasValues = params.length > 0 || exchange !== undefined;
      return await this.#statement(text, query && withMysqlComment(query, options.comment), {
        ...options,
        hasValues,
        exchange,
      });
    } finally {
      this.#isBusy = false;
    }
  }

  /** Continues the caller's session, which must not go to the cache. */
  #adopt(exchange: Exchange): void {
    this.#adopted = exchange;
    this.#isReusable = false;
    if (exchange.session === null) return;
    this.#session = exchange.session;
    this.#sessionAfterSetup = exchange.session;
  }

  /** A session takes one request at a time, and the ROLLBACK of the first attempt must not end the second. */
  async #beginAgain({ rollback, characteristics }: Exchange): Promise<void> {
    await rollback;
    if (characteristics !== undefined) await this.#statement(characteristics, characteristics, {});
  }

  async inspect(isFull?: boolean): Promise<Inspection> {
    const { role } = await this.#parts.healthChecks.role(this.#runHealthQuery);
    return isFull ? { role, writable: role === "primary" } : { role };
  }

  measure(known?: Inspection): Promise<Vitals> {
    return this.#parts.healthChecks.vitals(this.#runHealthQuery, known);
  }

  async rehearse(known?: Inspection): Promise<{ readonly writable: boolean }> {
    if (known?.writable !== undefined) return { writable: known.writable };
    // This health check runs BEGIN and ROLLBACK, which would end a transaction that the application has open.
    if (this.#transaction !== "idle") {
      throw clientFailure("A transaction is open already", "BUSY", "connecting", "usable");
    }
    await this.#runHealthQuery("begin");
    const connection = { runQuery: this.#runHealthQuery, destroy: () => this.destroy() };
    const role = this.#parts.healthChecks.role(this.#runHealthQuery);
    return { writable: (await thenRollBack(connection, role)).role === "primary" };
  }

  destroy(): void {
    if (this.#state === "dead") return;
    const phase = this.requests.running?.phase ?? "connecting";
    this.#markBroken(
      connectionFailure("CONNECTION_DESTROYED", phase, "The client aborted the request"),
    );
  }

  close(): Promise<void> {
    if (this.#state !== "open") return Promise.resolve();
    if (this.#isBusy) {
      this.destroy();
      return Promise.resolve();
    }
    this.#state = "closed";
    if (this.#transaction === "open") return this.#rollBack();
    if (this.#sessionAfterSetup !== undefined && this.#isReusable) {
      this.#parts.sessions.release(this.#sessionAfterSetup);
    }
    return Promise.resolve();
  }

  readonly #runHealthQuery = (text: string): Promise<Answer> =>
    this.#run(text, [], { isBackground: true });

  /**
   * Reuses a cached session or runs the setup statements. A setup failure gets the phase `connecting`, because the
   * caller's statement has not been sent yet.
   */
  async #setUp(): Promise<void> {
    const { setup } = this.#parts.target;
    if (this.#sessionAfterSetup !== undefined) return;
    this.#sessionAfterSetup = this.#parts.sessions.acquire();
    if (this.#sessionAfterSetup !== undefined) {
      this.#session = this.#sessionAfterSetup;
      return;
    }
    for (const query of setup) {
      try {
        await this.#send(query);
      } catch (error) {
        const failure = broken(toFailure(error), { phase: "connecting" });
        this.#markBroken(failure);
        throw failure;
      }
    }
    this.#sessionAfterSetup = this.#session;
  }

  async #statement(
    text: string,
    query: string | undefined,
    options: StatementOptions,
  ): Promise<Answer> {
    const step = stepOf(text);
    const before = this.#transaction;
    if (before === "failed" && step !== "rolls back" && step !== "begins") {
      return this.#answerAfterRollback(step);
    }
    const mayWrite = options.safety !== "read" && options.isBackground !== true;
    const isOutside = before === "idle" && (step === undefined || step === "commits first");
    if (mayWrite && isOutside && this.#parts.healthChecks.isRefusing) await this.#checkServing();
    const sent = stateOf(this.#session);
    if (step === "commits" && before === "open") this.#transaction = "ending";
    else if (step === "begins") this.#transaction = "open";
    // `close()` caches the session only if it ran setup statements, followed only by reads that leave no state.
    this.#isReusable &&= this.#sessionAfterSetup !== undefined && step === undefined &&
      leavesNoSessionState(text);
    try {
      const answer = await this.#send(query, options);
      this.#afterAnswer(step, sent);
      return answer;
    } catch (error) {
      let failure = toFailure(error);
      if (isReparent(failure.code)) this.#parts.healthChecks.noteRefusal();
      if (failure.connection === "usable" || isReparent(failure.code)) {
        this.#transaction = before;
        failure = this.#afterRejection(failure, { text, step, sent, mayWrite });
      }
      if (failure.connection === "broken") this.#markBroken(failure);
      throw failure;
    }
  }

  /**
   * Sends a health check in place of a write, whose refusal would be ambiguous. An earlier refusal proves nothing of the
   * write: the shard may come back, commit it, and fail again. The check has its own session, to leave no trace in this one.
   */
  async #checkServing(): Promise<void> {
    const own = this.#session;
    this.#session = null;
    try {
      await this.#parts.healthChecks.role((text) => this.#send(text, { isBackground: true }));
    } catch (error) {
      const failure = changed(toFailure(error), { phase: "connecting" });
      if (failure.connection === "broken") this.#markBroken(failure);
      throw failure;
    } finally {
      this.#session = own;
    }
  }

  /** Answers a statement in a transaction that PlanetScale has already rolled back. Nothing is sent. */
  #answerAfterRollback(step: TransactionStep | undefined): Answer {
    // Its work is done, and an error here would replace the one that caused it.
    if (step === "rolls back part") return { rows: [], fields: [], rowsAffected: 0 };
    if (step === "commits") this.#transaction = "idle";
    throw clientFailure(
      "PlanetScale rolled back the whole transaction when an earlier statement failed. Nothing more can run or be " +
        "committed in it: roll back, and begin again",
      "ROLLED_BACK",
      "connecting",
      "usable",
    );
  }

  /** Updates the state of the transaction after a statement has succeeded. */
  #afterAnswer(step: TransactionStep | undefined, sent: SessionState): void {
    if (stateOf(this.#session).inTransaction) this.#transaction = "open";
    else if (sent.inTransaction || step === "commits" || step === "rolls back") {
      this.#transaction = "idle";
    }
  }

  /** Finds out what an error in a response means for the transaction. Returns the failure to report. */
  #afterRejection(
    failure: Failure,
    statement: SentStatement,
  ): Failure {
    const { step, sent, mayWrite } = statement;
    const { inTransaction, awaitsRollback, hasPartialCommit } = stateOf(this.#session);
    const { kind, executed, isThere } = classifyFailure(failure, "mysql");
    const isOpen = this.#transaction === "open";
    const isOfStatement = kind === "statement" || kind === "cancelled";
    // One shard has refused, while others may have committed their part.
    const isPartlyRefused = commitsOnShards(statement, isOpen) && executed === "no" &&
      !isOfStatement &&
      kind !== "conflict";
    const isInside = isOpen || inTransaction;
    const isHidden = mayWrite && commits(step, isInside) && mayHideEarlierTry(failure.message);
    if (hasPartialCommit || isPartlyRefused || isHidden) {
      return broken(failure, { code: "UNAVAILABLE", phase: "answering" });
    }
    // The transaction counts as open, so that the end of the connection sends the ROLLBACK.
    if (awaitsRollback) return broken(failure, {});
    // A BEGIN leaves nothing behind, so another connection may send it again.
    if (step === "begins" && !isOpen && kind === "disconnected") return broken(failure, {});
    // vtgate rolls back after many errors, such as each exceeded limit (scatter_conn.go, plan_execute.go).
    const hasEnded = sent.inTransaction && !inTransaction;
    // No transaction outlasts a reparent.
    const isLost = ENDS_TRANSACTION.has(failure.code) || isThere === true;
    if (!isOpen || !(hasEnded || isLost)) return failure;
    if (hasEnded) this.#transaction = "idle";
    if (!isOfStatement) return broken(failure, {});
    if (step === undefined || step === "rolls back part") this.#transaction = "failed";
    return failure;
  }

  async #send(
    query: string | undefined,
    options: StatementOptions = { isBackground: false },
  ): Promise<Answer> {
    // The connection may have been destroyed between the setup and the statement.
    if (this.#state !== "open") throw failureAfterClose(this.#fatalFailure);
    const { limit, isBackground = false, hasValues = false, exchange } = options;
    const request = { query, session: this.#session, limit, isBackground, exchange };
    const { session, error, result } = await execute(this.#parts.target, this.requests, request);
    if (session !== null) this.#session = session;
    if (error !== undefined) {
      throw databaseFailure(error, { phase: "answering", connection: "usable", hasValues });
    }
    try {
      if (exchange) return undecodedAnswerOf(result);
      // The application's `cast` does not apply to the results of health checks.
      return answerOf(result, isBackground ? undefined : this.#parts.target.cast, options);
    } catch (cause) {
      // The statement ran, but the result is malformed or the application's `cast` threw.
      const reason = cause instanceof Error ? cause.message : "a non-Error value was thrown";
      throw new Failure({
        origin: "client",
        phase: "answering",
        code: "PROTOCOL",
        message: `The response cannot be read: ${reason}`,
        connection: "usable",
      });
    }
  }

  #markBroken(failure: Failure): void {
    if (this.#state === "dead") return;
    // A COMMIT that never arrived leaves its locks. But a ROLLBACK must not interrupt one that goes from shard to shard.
    if (this.#transaction === "ending" && stateOf(this.#session).shards <= 1) {
      this.#transaction = "open";
    }
    const leftOpen = this.#state === "open" && this.#transaction === "open";
    this.#state = "dead";
    this.#fatalFailure = failure;
    this.requests.destroy(failure);
    if (!leftOpen) return;
    // An abandoned transaction would otherwise hold its locks until Vitess's timeout of 20 s.
    const rollback = this.#rollBack();
    this.#parts.waitUntil?.(rollback);
  }

  /** Rolls back the open transaction, if any. Never rejects. */
  async #rollBack(): Promise<void> {
    if (this.#transaction !== "open" || this.#session === null) return;
    this.#transaction = "idle";
    const rollback = rollBack(this.#parts.target, this.#session, this.#parts.slots);
    if (this.#adopted) this.#adopted.rollback = rollback;
    await rollback;
  }
}

/** Whether the statement may commit on several shards, one after the other. */
function commitsOnShards({ text, step, sent }: SentStatement, isOpen: boolean): boolean {
  return isOpen
    ? step === "commits" && sent.shards !== 1
    : /\/\*vt\+[^*]*MULTI_SHARD_AUTOCOMMIT/i.test(text);
}

function toFailure(error: unknown): Failure {
  return error instanceof Failure ? error : protocolFailure("sent");
}
