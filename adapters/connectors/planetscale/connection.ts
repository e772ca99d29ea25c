/**
 * A connection to PlanetScale is a session without a socket. The first statement creates the session. Each response
 * contains the session's state, which the next request sends back.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type { Answer, Row } from "../../../src/model/result.ts";
import type {
  Connection,
  Inspection,
  RunOptions,
  TransactionState,
  Vitals,
} from "../../../src/ports/connector.ts";
import { HttpRequest } from "./http-request.ts";
import {
  broken,
  clientFailure,
  databaseFailure,
  failureAfterClose,
  transportFailure,
} from "./failure.ts";
import { interpolate } from "../http-shared/interpolate.ts";
import type { PlanetscaleTarget } from "./options.ts";
import type { PlanetscaleHealthChecks } from "./health-checks.ts";
import { answerOf, type PlanetscaleReply } from "./reply.ts";
import { leavesNoSessionState, type SessionCache } from "./sessions.ts";
import { rollBack } from "./roll-back.ts";
import { textProblem } from "./text.ts";
import { stepOf } from "./transaction-step.ts";

/** The dependencies of a connection. */
export interface PlanetscaleConnectionParts {
  readonly target: PlanetscaleTarget;
  readonly sessions: SessionCache;
  readonly healthChecks: PlanetscaleHealthChecks;
  readonly waitUntil: ((work: Promise<unknown>) => void) | undefined;
}

interface StatementOptions {
  readonly raw: boolean;
  readonly rowMode?: RunOptions["rowMode"];
  /** Whether the statement is a health check rather than an application's statement. */
  readonly isBackground: boolean;
  /** Whether parameter values were escaped into the text. @default {false} */
  readonly hasValues?: boolean;
}

/**
 * Error codes after which the transaction has ended while the session continues in autocommit mode: a deadlock (InnoDB
 * rolls back the whole transaction), an XA deadlock, a failed commit or rollback, and Vitess's codes for a lost
 * transaction or tablet (a MySQL instance managed by Vitess).
 */
const ENDS_TRANSACTION: ReadonlySet<string> = new Set(
  "1213 1614 1180 1181 3101 ABORTED UNAVAILABLE CLUSTER_EVENT".split(" "),
);

/**
 * MySQL's code for a lock wait timeout. The server ends the transaction only if `innodb_rollback_on_timeout` is on. The
 * connector rolls back in either case, because the caller has to retry the whole transaction.
 */
const LOCK_WAIT_TIMEOUT = "1205";

/**
 * Vitess codes that normally mean that the statement did not run. After a COMMIT across shards, these codes may come
 * from one shard while other shards have committed.
 */
const REFUSED_BY_A_SHARD: ReadonlySet<string> = new Set(["CLUSTER_EVENT", "RESOURCE_EXHAUSTED"]);

/** A session with one PlanetScale branch. */
export class PlanetscaleConnection implements Connection {
  /** Never called: an idle session has no socket that could close. */
  onLost: (() => void) | undefined;
  readonly toldRole = undefined;
  readonly #parts: PlanetscaleConnectionParts;
  #state: "open" | "closed" | "dead" = "open";
  #fatalFailure: Failure | undefined;
  #request: HttpRequest | undefined;
  #isBusy = false;
  #session: unknown = null;
  /** The session's state right after the setup statements (`use @replica`). `undefined` if no setup has run. */
  #sessionAfterSetup: unknown;
  #isReusable = true;
  /**
   * The transaction's state. `ending` means that a COMMIT is in flight or its response was lost. No ROLLBACK is sent in
   * that state, because a ROLLBACK would hide the outcome of the COMMIT.
   */
  #transaction: "none" | "open" | "ending" = "none";

  constructor(parts: PlanetscaleConnectionParts) {
    this.#parts = parts;
  }

  get usable(): boolean {
    return this.#state === "open";
  }

  get transactionState(): TransactionState {
    return this.#transaction === "none" ? "idle" : "open";
  }

  run<R = Row>(
    text: string,
    params: readonly unknown[],
    { raw = false, rowMode }: Partial<RunOptions> = {},
  ): Promise<Answer<R>> {
    // The row type is the caller's assertion and cannot be checked.
    return this.#run(text, params, { raw, rowMode, isBackground: false }) as Promise<Answer<R>>;
  }

  async #run(text: string, params: readonly unknown[], options: StatementOptions): Promise<Answer> {
    if (this.#state !== "open") throw failureAfterClose(this.#fatalFailure);
    if (this.#isBusy) {
      throw clientFailure("A connection runs one statement at a time", "BUSY", "usable");
    }
    const problem = textProblem(text);
    if (problem !== undefined) throw problem;
    const query = interpolate(text, params);
    this.#isBusy = true;
    try {
      // Skip the `await` if there are no setup statements. The request then starts synchronously, and a `destroy()`
      // right after `run()` reports the statement as sent.
      if (this.#parts.target.setup.length > 0) await this.#setUp();
      return await this.#statement(text, query, { ...options, hasValues: params.length > 0 });
    } finally {
      this.#isBusy = false;
    }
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
    if (this.#transaction !== "none") {
      throw clientFailure("A transaction is open already", "BUSY", "usable");
    }
    await this.#runHealthQuery("begin");
    let writable: boolean;
    try {
      writable = await this.#parts.healthChecks.writable(this.#runHealthQuery);
    } catch (error) {
      // Report the original error, even if the rollback fails too.
      if (this.usable) await this.#runHealthQuery("rollback").catch(() => this.destroy());
      throw error;
    }
    await this.#runHealthQuery("rollback").catch((error: unknown) => {
      this.destroy();
      throw error;
    });
    return { writable };
  }

  destroy(): void {
    if (this.#state === "dead") return;
    const request = this.#request;
    const failure = transportFailure("CONNECTION_DESTROYED", request?.phase ?? "connecting");
    this.#markBroken(failure, request);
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
    this.#run(text, [], { raw: false, isBackground: true });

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
        const failure = this.#toFailure(error, "connecting");
        this.#markBroken(failure);
        throw failure;
      }
    }
    this.#sessionAfterSetup = this.#session;
  }

  async #statement(text: string, query: string, options: StatementOptions): Promise<Answer> {
    const step = stepOf(text);
    const before = this.#transaction;
    if (step === "commits" && before === "open") this.#transaction = "ending";
    else if (step === "begins") this.#transaction = "open";
    // `close()` caches the session only if it ran setup statements, followed only by reads that leave no state.
    this.#isReusable &&= this.#sessionAfterSetup !== undefined && step === undefined &&
      leavesNoSessionState(text);
    try {
      const answer = await this.#send(query, options);
      if (step === "commits" || step === "rolls back") this.#transaction = "none";
      return answer;
    } catch (error) {
      const failure = this.#toFailure(error);
      if (failure.connection === "broken") this.#markBroken(failure);
      // The statement was rejected and the session is intact, so the transaction's state is unchanged.
      else if (step !== undefined) this.#transaction = before;
      throw failure;
    }
  }

  async #send(
    query: string,
    options: StatementOptions = { raw: false, isBackground: false },
  ): Promise<Answer> {
    // The connection may have been destroyed between the setup and the statement.
    if (this.#state !== "open") throw failureAfterClose(this.#fatalFailure);
    const request = new HttpRequest(this.#parts.target, options.isBackground);
    this.#request = request;
    try {
      return this.#handleReply(await request.send(query, this.#session), options);
    } finally {
      this.#request = undefined;
    }
  }

  #handleReply(
    { session, error, result }: PlanetscaleReply,
    { raw, rowMode, isBackground, hasValues = false }: StatementOptions,
  ): Answer {
    if (session !== null) this.#session = session;
    if (error !== undefined) {
      throw databaseFailure(error, { phase: "answering", connection: "usable", hasValues });
    }
    try {
      // The application's `cast` does not apply to the results of health checks.
      return answerOf(
        result,
        raw ? "raw" : isBackground ? undefined : this.#parts.target.cast,
        rowMode,
      );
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

  /** Converts an error to a failure. Marks the connection as broken if the transaction was lost or the setup failed. */
  #toFailure(error: unknown, phase?: "connecting"): Failure {
    const failure = error instanceof Failure ? error : transportFailure("PROTOCOL", "sent");
    const { code: reportedCode = "" } = failure;
    // One shard rejected the COMMIT, but another shard may have committed its part.
    const mayBePartialCommit = this.#transaction === "ending" &&
      REFUSED_BY_A_SHARD.has(reportedCode);
    const code = mayBePartialCommit ? "UNAVAILABLE" : reportedCode;
    const isInTransaction = this.#transaction !== "none";
    if (isInTransaction && ENDS_TRANSACTION.has(code)) this.#transaction = "none";
    const isLost = isInTransaction && (ENDS_TRANSACTION.has(code) || code === LOCK_WAIT_TIMEOUT);
    if (phase === undefined && !isLost) return failure;
    return broken(failure, {
      ...(phase === undefined ? {} : { phase }),
      ...(mayBePartialCommit ? { code } : {}),
    });
  }

  #markBroken(failure: Failure, running?: HttpRequest): void {
    if (this.#state === "dead") return;
    const leftOpen = this.#state === "open" && this.#transaction === "open";
    this.#state = "dead";
    this.#fatalFailure = failure;
    running?.abort(failure);
    if (leftOpen) this.#rollBackInBackground();
  }

  /**
   * Starts a rollback without waiting for it. An abandoned transaction would otherwise hold its locks until Vitess's
   * timeout of 20 s.
   */
  #rollBackInBackground(): void {
    const rollback = this.#rollBack();
    this.#parts.waitUntil?.(rollback);
  }

  /** Rolls back the open transaction, if any. Never rejects. */
  async #rollBack(): Promise<void> {
    if (this.#transaction !== "open" || this.#session === null) return;
    this.#transaction = "none";
    await rollBack(this.#parts.target, this.#session);
  }
}
