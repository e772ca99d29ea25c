/**
 * Chooses the connection for each statement of a `pg` client. A plain read (a read that leaves no session state) runs
 * on any connection, as with `db.query`. Any other statement pins the client to one connection, called its "own
 * connection" below. The client keeps that connection until the client is released, or longer if session state may
 * remain. Settings pin no connection if they can be carried (`settings/`).
 *
 * @module
 */

import { isHoldfastError } from "../../src/errors.ts";
import type { Failure } from "../../src/model/failure.ts";
import type { RawRow, Result } from "../../src/model/result.ts";
import type { TransactionState } from "../../src/ports/connector.ts";
import type { Plan } from "../../src/statement/statement-cache.ts";
import { ClientCancel } from "./client-cancel.ts";
import type { ClientGroup } from "./client-group.ts";
import type { BoundStatement, RunResult } from "./messages.ts";
import type { NativeSession, Reservation } from "../../src/entries/native-session.ts";
import { type HoldingClient, Pinning } from "./reserved/pinning.ts";
import type { OwnConnection } from "./reserved/own-connection.ts";
import {
  CarriedSettings,
  type Evaluate,
  isAboutSetting,
  isRejection,
} from "./settings/carried-settings.ts";
import { commandsOf, type SettingCommand } from "./settings/commands.ts";
import type { Send } from "./settings/per-transaction.ts";
import { hasEffects } from "../../src/statement/session/code.ts";
import { checkPrisma } from "./prisma-sessions.ts";
import { type ReleaseAction, type SessionListener, SessionLoss } from "./session-loss.ts";
import type { SessionNeeds } from "./state/needs.ts";
import { StatementOptions } from "./statement-options.ts";
import { withinLimits } from "./waiting/caller-limits.ts";
import { isTimeout, toPgError, toQueryTimeout } from "./to-pg-error.ts";

const PLAIN_READ: SessionNeeds = {
  connection: false,
  isPlainRead: true,
  effects: { sets: false, holds: false },
  readsSequence: false,
  mayFreeResources: false,
  changesSchema: false,
  definesState: false,
  definesSharedState: false,
  callsUnlisted: false,
  cancels: false,
};

/** Runs the statements of one `pg` client. */
export class ClientSession implements HoldingClient {
  readonly #group: ClientGroup;
  readonly #listener: SessionListener;
  #cancel: ClientCancel;
  #options: StatementOptions;
  /** The holdfast session that issued the latest statement. */
  #caller: NativeSession;
  readonly #carried = new CarriedSettings();
  readonly #pinning: Pinning;
  /**
   * Describes the statement that is running on an unreserved connection: whether the client keeps that connection
   * afterwards, whether it does so permanently, and the backend's process ID.
   */
  #unreserved: { keeps: boolean; permanently: boolean; processId: number | undefined } | undefined;
  /** The failures of all attempts of the current statement, unredacted. */
  #failures: Failure[] = [];
  /** Whether `requireTenant` accepted the caller that began the open transaction. */
  #beganWithTenant = false;
  #isRunning = false;
  /** Set when the client's server session was lost or could not be opened. */
  #loss: SessionLoss | undefined;
  #lastProcessId: number | undefined;

  constructor(group: ClientGroup, listener: SessionListener) {
    this.#group = group;
    this.#listener = listener;
    this.#caller = group.session;
    this.#pinning = new Pinning(group, this, listener, this.#carried);
    this.#cancel = new ClientCancel(group.session.signal);
    this.#options = new StatementOptions(group, this, this.#signal);
  }

  get #own(): OwnConnection | undefined {
    return this.#pinning.own;
  }

  get #signal(): AbortSignal {
    return this.#cancel.signal;
  }

  get transactionState(): TransactionState {
    return this.#own?.reservation.transactionState ?? "idle";
  }

  get isOver(): boolean {
    return this.#loss?.isFinal === true;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  get isAborted(): boolean {
    return this.#signal.aborted;
  }

  /** Implements `client.connect()`. Rejects if the database is unreachable. */
  connect(): Promise<void> {
    return this.#pinning.connect();
  }

  /** Called at checkout. Returns `undefined` if there is nothing to wait for. Never rejects. */
  ensureConnection(): Promise<void> | undefined {
    return this.#loss === undefined ? this.#pinning.ensureConnection() : undefined;
  }

  /**
   * Pins the client to a connection and returns the backend's process ID, or `undefined` if no connection is available
   * immediately.
   */
  claimProcess(): number | undefined {
    if (this.#signal.aborted || this.#loss !== undefined) return this.#lastProcessId;
    this.#group.facts.readsProcessIds = true;
    if (this.#unreserved?.processId !== undefined) {
      this.#unreserved.permanently = true;
      return this.#unreserved.processId;
    }
    const idle = this.#own === undefined ? this.#group.session.reserveIdle(this) : undefined;
    const own = idle === undefined ? this.#own : this.#pinning.take(idle);
    this.#lastProcessId = own?.reservation.connection?.processId;
    if (this.#lastProcessId !== undefined) {
      this.#pinning.isSpare = false;
      own?.keepPermanently();
    }
    if (!this.#isRunning) this.#pinning.markIdle();
    return this.#lastProcessId;
  }

  /** Runs a statement in the current session. Rejects with the error that `pg` would throw. */
  run(bound: BoundStatement): Promise<RunResult> {
    const rollback = this.#loss?.emulateRollback(bound.text);
    if (rollback !== undefined) return Promise.resolve([rollback]);
    const { session, catalog } = this.#group;
    const plan = session.planOf(bound.text);
    this.#caller = this.#group.caller();
    const refusal = this.#tenantRefusal(plan) ?? checkPrisma(this.#group, this.#caller, bound.text);
    if (refusal !== undefined) return Promise.reject(toPgError(refusal, [], false));
    const limiting = this.#limitingSession(plan);
    if (this.#own?.reservation.isLost === true && !this.#own.isNeeded) this.#pinning.release();
    if (catalog.needsOf(plan).readsSequence) this.#pinning.isSpare = false;
    // Release a spare that was kept for `currval()` or `lastval()`, since this statement calls neither. Otherwise a
    // busy client would keep the connection forever.
    if (this.#pinning.isSpare && this.#own?.state.hasSequences && !this.#own.applied.isOnSession) {
      this.#pinning.release();
    }
    // A pinned client must not wait for the catalog query, which may itself be waiting for the client's connection.
    const updated = this.#own === undefined || this.#pinning.isSpare
      ? catalog.update(plan)
      : undefined;
    if (updated !== undefined && this.#group.usesAllConnections) this.#pinning.release();
    this.#isRunning = true;
    if (this.#failures.length > 0 && this.#loss === undefined) this.#failures = [];
    if (limiting !== session) this.#cancel.follow(limiting.signal);
    const ready = updated && withinLimits(this.#group, limiting, updated);
    const outcome = ready?.then(() => this.#send(plan, bound), (error: Error) => {
      if (this.#isPrerequisite(plan)) this.#loseWith(plan, error);
      throw error;
    }) ?? this.#send(plan, bound);
    return outcome.then(this.#onResult, this.#onError);
  }

  /**
   * Applies `requireTenant`. A transaction has the tenant that began it (`OwnConnection.settingsFor`). BEGIN, COMMIT and
   * ROLLBACK pass, because they touch no row, and Drizzle 0.45 never releases a client whose `begin` has failed.
   */
  #tenantRefusal({ control, classification, text }: Plan): Error | undefined {
    const refusal = this.#caller.tenantRefusal();
    if (this.#own?.isInTransaction !== true) this.#beganWithTenant = refusal === undefined;
    else if (this.#beganWithTenant && !this.#own.wasReleased) return undefined;
    if (refusal === undefined) return undefined;
    const isBoundary = control?.movesBoundary === true && classification.statements === 1;
    return isBoundary && !/\bprepare/i.test(text) ? undefined : refusal;
  }

  /** Called when the client is checked out of the pool. */
  acquire(): void {
    this.#pinning.isReleased = false;
    this.#pinning.isPooled = true;
    if (this.#own !== undefined) this.#own.wasReleased = true;
    if (!this.#isRunning) this.#pinning.markIdle();
  }

  /**
   * Called when the client is released. If it is still busy, a later call of `idle()` decides whether it stays in the
   * pool.
   */
  release(isBusy: boolean): ReleaseAction {
    this.#pinning.isReleased = true;
    return isBusy && this.#loss?.isCancel !== true ? "keep" : this.idle();
  }

  /**
   * Called when the client has no statement left to run. A released client keeps its connection while a transaction is
   * open or session state remains, so that `begin`, a write and `rollback` sent in separate `pool.query` calls run in
   * one transaction.
   */
  idle(): ReleaseAction {
    if (!this.#pinning.isReleased) {
      this.#pinning.markIdle();
      return "keep";
    }
    if (this.#loss !== undefined) return this.#loss.isCancel ? "remove" : "lost";
    return this.#pinning.afterRelease();
  }

  /** Sets whether the client's own connection, if any, keeps the process alive. */
  setRef(keepsAlive: boolean): void {
    this.#own?.reservation.connection?.setRef?.(keepsAlive);
  }

  /** Ends the client. Resolves when its own connection has been reset or closed. */
  end(): Promise<void> | undefined {
    const own = this.#pinning.detach();
    // Release before aborting. An abort drops the connection, whose locks then remain until the server notices.
    if (own !== undefined && !this.#isRunning) return own.release(false).then(() => this.end());
    this.#cancel.destroy();
    return own?.release(true);
  }

  failed(failure: Failure): void {
    this.#failures.push(failure);
  }

  sent(processId: number | undefined): void {
    if (this.#unreserved !== undefined) this.#unreserved.processId = processId;
  }

  wantsConnection(): boolean {
    return this.#own === undefined &&
      (this.#unreserved?.keeps === true || this.#unreserved?.permanently === true);
  }

  keep(reservation: Reservation): void {
    const own = this.#pinning.take(reservation);
    own.state.hasSequences = this.#unreserved?.keeps === true;
    if (this.#unreserved?.permanently === true) own.keepPermanently();
  }

  written(isDoubtful: boolean): void {
    this.#caller.noteWrite(isDoubtful);
  }

  lostIdle(error: Error, fatal: Error | undefined): void {
    this.#lose(error, false, fatal);
  }

  #send(plan: Plan, bound: BoundStatement): Promise<RunResult> {
    const { catalog, session } = this.#group;
    const commands = commandsOf(plan);
    const mayCarry = commands?.every((one) => one !== undefined) && this.#loss === undefined &&
      this.#own?.isInTransaction !== true && session.appliesSettings;
    return mayCarry
      ? this.#carry(plan, bound, commands)
      : this.#route(plan, bound, catalog.needsOf(plan));
  }

  /** Runs a text that only changes settings. If they cannot be carried, it is sent as it is, and pins the client. */
  async #carry(
    plan: Plan,
    bound: BoundStatement,
    commands: readonly SettingCommand[],
  ): Promise<RunResult> {
    const own = this.#own;
    let rejection: unknown;
    try {
      // A session that may have other settings is the only place where all of them are known.
      const isPinned = own?.state.sets === true && await own.applied.keepsSession();
      const result = !isPinned &&
        await this.#carried.change(commands, bound, this.#caller.settings, this.#evaluate);
      if (result) return result;
    } catch (error) {
      if (!isRejection(error)) {
        if (this.#loss === undefined) this.#loseWith(plan, error as Error);
        throw error;
      }
      if (isAboutSetting(error)) throw error;
      rejection = error;
    }
    this.#unreserved = undefined;
    return await this.#route(plan, bound, this.#group.catalog.needsOf(plan)).catch(
      (error: unknown) => {
        throw isRefusal(error) ? rejection ?? error : error;
      },
    );
  }

  readonly #evaluate: Evaluate = async (bound, settings) => {
    const plan = this.#group.session.planOf(bound.text);
    const result = await this.#route(plan, { ...bound, evaluation: { settings } }, PLAIN_READ);
    return ("rows" in result ? result : result.at(-1)) as Result<RawRow>;
  };

  #route(plan: Plan, bound: BoundStatement, needs: SessionNeeds): Promise<RunResult> {
    const group = this.#group;
    const caller = this.#caller;
    const pinning = this.#pinning;
    if (needs.cancels) group.repeatCancel(bound.text, bound.values);
    if (!needs.isPlainRead || this.#loss !== undefined || !pinning.mayReadElsewhere(caller)) {
      const needsOwn = this.#needsOwn(needs) || pinning.wantsSettings(plan, needs, caller);
      if (pinning.isSpare && !needsOwn) pinning.release();
      if (this.#own !== undefined) group.idleHolders.delete(pinning);
      pinning.isSpare = false;
      if (this.#own !== undefined || this.#loss !== undefined || needsOwn) {
        return this.#runOnOwn(plan, bound, needs);
      }
    }
    this.#unreserved = { keeps: !needs.isPlainRead, permanently: false, processId: undefined };
    const usual = this.#options.unreserved(bound, plan, caller, this.#carried);
    if (needs.isPlainRead || plan.classification.intent !== "read") {
      return caller.query(bound.text, bound.values, usual);
    }
    const options = { ...usual, readPreference: group.statefulReadPreference(caller) };
    return caller.query(bound.text, bound.values, options).then((result) => {
      if (this.#own !== undefined) caller.noteWrite(false);
      return result;
    });
  }

  /** Whether the connection has to be reserved before the statement is sent. */
  #needsOwn({ connection, isPlainRead, effects, readsSequence }: SessionNeeds): boolean {
    if (connection || isPlainRead) return connection;
    // Notices arrive only on a reserved connection. Plain reads forgo notices so that they can still use replicas.
    return (hasEffects(effects) || readsSequence || this.#listener.wantsNotices()) &&
      this.#group.session.hasSessions;
  }

  /** Runs a statement on the client's own connection, reserving a connection first if necessary. */
  async #runOnOwn(plan: Plan, bound: BoundStatement, needs: SessionNeeds): Promise<RunResult> {
    const loss = this.#loss;
    if (loss !== undefined && (this.#own === undefined || loss.rethrowsFor(bound.text))) {
      throw loss.error;
    }
    let own = this.#own;
    try {
      own ??= await this.#reserve(plan);
      const limiting = this.#limitingSession(plan);
      const ready = plan.classification.intent === "transaction" ? undefined : limiting.ready();
      if (ready !== undefined) await ready;
      const options = this.#options.of(bound, plan, limiting);
      const callers = own.settingsFor(plan, this.#caller.settings);
      const { applied, isInTransaction, isNeeded } = own;
      const forSession = isNeeded || needs.connection || hasEffects(needs.effects) ||
        this.#pinning.wantsSettings(plan, needs, this.#caller);
      if (!isInTransaction && !applied.isCurrent(forSession)) {
        await applied.update(forSession, {
          ...options,
          mayMove: !isNeeded && !needs.readsSequence,
        });
      }
      const isEvaluation = bound.evaluation !== undefined;
      const { local } = applied, connection = own;
      const send: Send = (sent, settings) => {
        const of = sent.text === plan.text ? plan : this.#group.session.planOf(sent.text);
        const how = sent === bound ? options : this.#options.of(sent, of, limiting);
        return connection.run(of, sent, needs, { how, settings, isEvaluation });
      };
      const outcome = await (isEvaluation && !applied.isOnSession
        ? send(bound, bound.evaluation.settings)
        : local?.run(plan, bound, callers, send) ?? send(bound, callers));
      applied.note(plan);
      if (own.mayHaveFreedResources && this.#group.lacksConnections) {
        await own.checkResources();
      }
      return outcome;
    } catch (error) {
      // An aborted caller cannot roll back or unlock. Close the connection so that the next caller inherits nothing.
      const isUnusable = this.#cancel.isAborted || own?.applied.hasFailed === true;
      if (isUnusable) void own?.reservation.release(true);
      const isLost = isUnusable || (own?.reservation.isLost ?? !isRefusal(error));
      if (isLost && this.#loss === undefined && !own?.applied.local?.hasClosed) {
        if (this.#isPrerequisite(plan) || own?.isNeeded) this.#loseWith(plan, error as Error);
        else this.#pinning.release();
      }
      throw error;
    } finally {
      // Behind a transaction pooler, no state ends with the connection.
      if (own?.applied.local?.hasClosed) this.#pinning.release();
    }
  }

  /** If a `begin` or `set` is lost, the statements queued behind it must not run. */
  #isPrerequisite(plan: Plan): boolean {
    return plan.control?.movesBoundary || commandsOf(plan)?.some(Boolean) ||
      hasEffects(this.#group.catalog.needsOf(plan).effects);
  }

  #loseWith({ control }: Plan, error: Error): void {
    const wasOpen = this.#own?.isInTransaction === true;
    if (this.#pinning.isSpare) this.#pinning.release();
    this.#lose(error, wasOpen || control?.movesBoundary === true);
    if (!wasOpen && control?.leavesOpen === true) this.#listener.beginFailed();
  }

  /** Returns the session whose signal and timeout apply. The caller's must not fail a `commit` or a `rollback`. */
  #limitingSession({ classification: { intent }, control }: Plan): NativeSession {
    return intent === "transaction" && !control?.leavesOpen ? this.#group.session : this.#caller;
  }

  async #reserve(plan: Plan): Promise<OwnConnection> {
    const { intent } = plan.classification;
    const { session, options, timeoutMs, request } = this.#group;
    request?.join(this);
    const limiting = this.#limitingSession(plan);
    const limitMs = options.query_timeout ? timeoutMs : limiting.timeoutMs;
    const reservation = await (intent === "transaction" ? session : limiting).reserve({
      signal: this.#signal,
      ...(limitMs === undefined ? {} : { timeoutMs: limitMs }),
      ...(intent === "read" && session.hasOnlyReplicas ? { readPreference: "nearest" } : {}),
    }, this);
    if (this.#own === undefined && !this.#signal.aborted) return this.#pinning.take(reservation);
    void reservation.release(false);
    this.#signal.throwIfAborted();
    // The application read `processID` during the wait, which reserved another connection.
    return this.#own as OwnConnection;
  }

  readonly #onResult = (outcome: RunResult): RunResult => {
    this.#afterStatement();
    return outcome;
  };

  readonly #onError = (error: unknown): never => {
    const { script } = this.#carried;
    this.#afterStatement();
    const { query_timeout: limitMs, redactErrors } = this.#group.options;
    if (limitMs && isTimeout(error)) throw toQueryTimeout(error);
    const thrown: Error & { position?: string } = toPgError(
      error,
      this.#failures,
      redactErrors === true,
    );
    if (script && thrown.position) thrown.position = `${script.originalPosition(+thrown.position)}`;
    throw thrown;
  };

  /**
   * Cleans up after a statement. After an abort, the client stays usable unless it had session state or a transaction.
   */
  #afterStatement(): void {
    this.#isRunning = false;
    this.#unreserved = this.#carried.script = undefined;
    this.#cancel.unfollow();
    if (!this.#cancel.isAborted || this.#loss !== undefined) return;
    const own = this.#own;
    if (own?.isNeeded === true) {
      void own.reservation.release(true);
      return this.#lose(new Error("The caller aborted"), own.isInTransaction);
    }
    this.#pinning.release();
    this.#cancel = new ClientCancel(this.#group.session.signal);
    this.#options = new StatementOptions(this.#group, this, this.#signal);
  }

  #lose(error: Error, endsTransaction: boolean, fatal?: Error): void {
    const report = (): void => this.#listener.lost(fatal);
    this.#loss = new SessionLoss(error, endsTransaction, this.#cancel.isAborted, report);
  }
}

function isRefusal(error: unknown): boolean {
  return isHoldfastError(error) && error.code === "USAGE";
}
