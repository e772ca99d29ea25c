/**
 * Decides how long a `pg` client keeps its connection. The connection is reserved only for a transaction or for known
 * session state. Otherwise it is idle in holdfast's pool, where no other caller gets it (`src/pool/lease-owner.ts`).
 *
 * Views, triggers and functions may leave session state that the SQL text does not show. The system catalog is asked
 * about the objects that the client has used only when other callers need the connection, or when it is lost.
 *
 * @module
 */

import {
  clientFailure,
  diedIdle,
  type HealthEndpoint,
  inSession,
  knownLending,
  type Lease,
  LeaseOwner,
  type NativeSession,
  type NativeStatement,
  refuseNativeLeak,
  type Reservation,
  type ReserveRequest,
} from "../../../src/entries/native-session.ts";
import { callAndLog } from "../../../src/async/callback-errors.ts";
import type { CloseReason } from "../../../src/model/connection-event.ts";
import type { Notice, Notification } from "../../../src/ports/connector.ts";
import { hasEffects } from "../../../src/statement/session/code.ts";
import type { ClientGroup } from "./client-group.ts";
import { refuseHiddenLock } from "./locks/hidden-lock.ts";
import { clearTimeout, setImmediate, setTimeout, sleep } from "./platform.ts";
import type { SessionListener } from "./session-loss.ts";
import { AppliedSettings } from "./settings/applied-settings.ts";
import type { CarriedSettings } from "./settings/carried-settings.ts";
import { type SessionNeeds, SessionStateTracker } from "./state/needs.ts";
import type { Failure } from "../../../src/model/failure.ts";
import type { RawRow } from "../../../src/model/result.ts";
import type { HiddenEffects } from "./state/catalog.ts";
import { LOST, toFatalError } from "./to-pg-error.ts";

/**
 * A checked-out client that is idle this long gives its connection to waiting calls, because the application may be
 * awaiting one of those calls before it releases the client (our choice).
 */
const YIELD_MS = 500;
/** The pause between catalog lookups that try to find out whether a lost session held a lock (our choice). */
const RETRY_MS = 1_000;
/** The longest wait for a connection at checkout (our choice). After this time the client continues without one. */
const CONNECT_MS = 1_000;
const IN_DOUBT: HiddenEffects = { sets: true, holds: false, locks: false };

/** The client that a connection is kept for. */
export interface HoldingClient {
  /** The signal that cancels the client's statements. */
  readonly signal: AbortSignal;
  /** Receives the unredacted failure of each attempt, from which the error of `pg` is built. */
  readonly failed: (failure: Failure) => void;
  /** A write was committed on the reserved connection, or may have been. */
  readonly written: (isDoubtful: boolean) => void;
  /** Called when a session with state is lost. `fatal` is the server's error. */
  lostState(error: Error, fatal: Error | undefined): void;
  /** Called between statements, when the session has turned out to have state, or is lost. */
  reconsider(): void;
}

/** The objects that a lost connection or a failed statement has used. If any leaves session state, that state is lost. */
interface PossibleLoss {
  readonly names: readonly string[];
  readonly error: Error;
  readonly fatal: Error | undefined;
}

export class OwnConnection extends LeaseOwner {
  readonly state: SessionStateTracker = new SessionStateTracker();
  endpoint: HealthEndpoint | undefined;
  reservation: Reservation | undefined;
  readonly applied: AppliedSettings;
  possibleLoss: PossibleLoss | undefined;
  /** Whether a statement has been handed to the core. */
  isBusy = false;
  /**
   * Whether the client has run more than plain reads since its checkout. It then sticks to its connection, because it may
   * call `currval()` next.
   */
  isSticky = false;
  /** Whether the pool wanted to close the connection, for example for its age, while the client still needed it. */
  #isOutdated = false;
  #isEnded = false;
  #watching: Promise<void> | undefined;
  #hasLostState = false;
  /**
   * When the running statement's connection becomes the client's own. `any`: always. `socket`: if it has a lasting server
   * session, unlike HTTP. `primary`: if it also leads to no replica, and the client has no state elsewhere.
   */
  #takes: "any" | "socket" | "primary" | undefined;
  /** The endpoint and connection of the running statement, if the client could keep that connection. */
  #sent: Parameters<OwnConnection["take"]> | undefined;
  running: SessionNeeds | undefined;
  /** The names in the running statement, if it calls the application's code, until `refuseHiddenLock` has seen them. */
  calledNames: readonly string[] | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  readonly #group: ClientGroup;
  readonly #client: HoldingClient;
  readonly #noticed: (notice: Notice) => void;
  readonly #notified: (notification: Notification) => void;

  constructor(
    group: ClientGroup,
    client: HoldingClient,
    listener: SessionListener,
    carried: CarriedSettings,
  ) {
    super();
    this.applied = new AppliedSettings(carried);
    this.#group = group;
    this.#client = client;
    this.#noticed = inSession(group.session.client, listener.noticed.bind(listener));
    const notified = inSession(group.session.client, listener.notified.bind(listener));
    const { warn } = group.session.client.runtime;
    this.#notified = (notification) =>
      callAndLog(warn, "a notification listener", notified, notification);
  }

  /** Whether health checks must avoid the connection: their timeout would close it, and end a lock that a function took. */
  get isPrivate(): boolean {
    return this.state.hasUncheckedCalls || this.state.isPresent;
  }

  /** Whether a transaction pooler shares the server session with other clients (`lent`). `undefined`: not tested yet. */
  get lending(): ReturnType<typeof knownLending> {
    return this.lease && this.endpoint && knownLending(this.endpoint, this.lease.connection);
  }

  /** Whether the connection should go back to the pool. */
  get isWanted(): boolean {
    return this.isAwaited || !this.isSticky && (this.#isOutdated || this.pool?.keeps === false);
  }

  /** Makes the client the owner of a connection that was acquired for it. */
  take(endpoint: HealthEndpoint, lease: Lease): void {
    if (lease === this.lease || lease.state !== "inUse" || this.#isEnded) return;
    // Close any previous connection: the statement went to another server, as after a failover.
    this.cut();
    this.endpoint = endpoint;
    this.#isOutdated = false;
    this.own(this.#group.session.poolOf(endpoint), lease, this.#client.signal);
    lease.connection.onNotification ??= this.#notified;
  }

  /** Takes the connection of the running statement, or an idle one to the primary. */
  takeAny(): boolean {
    if (this.#sent !== undefined) this.take(...this.#sent);
    if (this.lease === undefined) this.#group.session.offerIdle(this);
    return this.lease !== undefined;
  }

  /** Implements `client.connect()`. Rejects if the database is unreachable. */
  async connect(): Promise<void> {
    // A busy pool shows that the database is reachable. The first statement waits for a connection, within its timeout.
    if (this.#group.session.isPrimaryBusy) return;
    await this.#group.checkReachable();
    // Grow the pool to one connection per client, as in `pg`.
    if (this.#group.connectsEagerly) {
      await this.#takeEarly(this.#group.session.growTowards(this.#group.usage.clients)).catch(
        () => {},
      );
    }
  }

  /** Called at a later checkout. Returns `undefined` if there is nothing to wait for. Never rejects. */
  ensureConnection(): Promise<void> | undefined {
    if (this.lease !== undefined || this.isBusy) return undefined;
    const availability = this.#group.session.primaryConnection;
    // Take nothing if the checkout would have to queue for a connection. Also take nothing if a connection is idle, unless
    // the application is known to read `processID`: another client could take the idle connection first.
    const isUseful = availability === "new" ||
      availability === "idle" && this.#group.facts.readsProcessIds;
    return isUseful && this.#group.connectsEagerly ? this.#takeEarly().catch(() => {}) : undefined;
  }

  /**
   * Provides `client.processID`, and pins the connection until the client ends. The getter cannot wait, so a checkout
   * opens a connection beforehand. Returns `undefined` if no connection is available immediately.
   */
  claimProcess(): number | undefined {
    this.#group.facts.readsProcessIds = true;
    if (this.lease === undefined && !this.state.isNeeded) this.takeAny();
    const processId = this.lease?.connection.processId;
    if (processId !== undefined) this.state.sets = this.state.hadState = true;
    return processId;
  }

  async #takeEarly(opened?: Promise<void>): Promise<void> {
    const { session, options: { connectionTimeoutMillis } } = this.#group;
    const timeoutMs = Math.min(CONNECT_MS, Math.ceil((connectionTimeoutMillis || Infinity) / 4));
    if (opened) await Promise.race([opened, sleep(timeoutMs)]);
    if (!session.isIdleInDoubt && this.takeAny()) return;
    const reservation = await session.reserve({ timeoutMs }), { endpoint, lease } = reservation;
    if (endpoint && lease && !this.lease && !this.isBusy) this.take(endpoint, lease);
    await reservation.release(false);
  }

  async reserve(session: NativeSession, request: ReserveRequest): Promise<Reservation> {
    this.#takes = "any";
    this.#group.request?.join(this);
    const native = this.native("unnamed");
    const reservation = await session.reserve(request, native, this.#client.written);
    if (this.#isEnded) void reservation.release(false);
    this.applied.attach(reservation);
    reservation.listeners.add(this.#notified);
    reservation.noticeListeners.add(this.#noticed);
    void reservation.closed.then((error) => {
      // A running statement reports the loss itself.
      if (error === undefined || this.reservation !== reservation || this.isBusy) return;
      if (!this.state.isNeeded) this.unreserve();
      else {this.#client.lostState(
          error,
          toFatalError(reservation.idleFailure, error, this.#group.driver),
        );}
    });
    return this.reservation = reservation;
  }

  /** Ends the reservation. The connection remains the client's, and is reset only when the client gives it up. */
  unreserve(): void {
    const { reservation } = this;
    if (reservation === undefined) return;
    if (reservation.waiveReset()) this.state.needsReset = true;
    this.reservation = undefined;
    if (!this.lease || !this.applied.isOnSession) this.applied.clear();
    reservation.connection?.setRef?.(true);
    void reservation.release(false);
  }

  /**
   * Called before each statement. With `mayYield`, the connection may go back to the pool here, so that a client that is
   * never idle does not starve other callers. `shares`: the statement can run on any connection.
   */
  begin(mayYield: boolean, shares: boolean): void {
    if (this.#timer) this.#stopTimer();
    if (this.reservation?.isLost && !this.state.isNeeded) this.unreserve();
    this.isBusy = true;
    if (!mayYield || this.lease?.state !== "idle") return;
    const isSpare = shares && !this.applied.isOnSession || this.isWanted;
    if (this.isRetired || isSpare && !this.isSticky) void this.check(true);
  }

  /**
   * Called before an unreserved statement. Returns whether it may leave or need state that the catalog has not ruled out.
   */
  expect(needs: SessionNeeds): boolean {
    const isUnchecked = needs.names.length > 0 || this.state.unchecked.size > 0;
    this.#takes = isUnchecked || this.possibleLoss
      ? "socket"
      : needs.isPlainRead
      ? undefined
      : "primary";
    // In Workers, a request's connection limit grows with each client that joins it.
    if (this.#takes !== undefined) this.#group.request?.join(this);
    return isUnchecked;
  }

  /** The options with which holdfast runs a statement for this client. */
  native(
    protocol: NativeStatement["protocol"],
    receiver?: NativeStatement["receiver"],
  ): NativeStatement {
    const mayShare = !this.lease && !receiver && (this.#takes ?? "primary") === "primary";
    const owner = mayShare ? undefined : this;
    return {
      protocol,
      receiver,
      onFailure: this.#client.failed,
      onSent: this.#onSent,
      owner,
      refuseLeak: refuseNativeLeak,
      connectTimeoutMs: +(this.#group.options.connectionTimeoutMillis ?? 0),
    };
  }

  readonly #onSent = (endpoint: HealthEndpoint, lease: Lease): Promise<void> | undefined => {
    const takes = this.#takes, { connection } = lease;
    if (takes === "any" ? lease !== this.lease : connection.transactionState !== undefined) {
      this.#sent = endpoint.member.role === "replica" ? undefined : [endpoint, lease];
      const isTaken = takes === "primary" ? this.#sent && !this.state.isPresent : takes;
      if (isTaken && lease !== this.lease) this.take(endpoint, lease);
    }
    const loss = connection.usable ? this.possibleLoss : undefined;
    if (loss) return this.#confirmNoLoss(loss, lease);
    const reading = this.readSession(lease), names = this.calledNames;
    if (reading || !names || !lease.isViaPooler) return reading;
    this.calledNames = undefined;
    const checked = refuseHiddenLock(this.#group, endpoint, lease, names);
    return checked?.then(() => this.#noteHiddenSettings(names)) ?? this.#noteHiddenSettings(names);
  };

  /** Behind a pooler, a commit resets what a function may have set, before another client gets the server session. */
  #noteHiddenSettings(names: readonly string[]): undefined {
    if (!this.state.isInTransaction || this.lending === "kept") return;
    const found = this.#group.catalog.effectsOf(names);
    if (found?.sets !== false) this.reservation?.noteUnseenSettings(found?.showsSet);
  }

  /** Called after each statement. Even after a success the connection may be gone, if it closed right behind the result. */
  finish(needs: SessionNeeds, hasSucceeded: boolean): void {
    if (this.lease !== undefined) this.state.noteRun(needs);
    else if (this.#sent && this.#takes === "socket") {
      this.mayHaveLost(needs.names, new Error(LOST));
      if (hasSucceeded && !this.#isEnded) this.#watching = this.#watchLoss();
    }
    this.#sent = this.running = this.calledNames = undefined;
    this.isBusy = false;
  }

  /** Called between statements. Ends the reservation unless a transaction or session state needs it. */
  settle(isReleased: boolean): void {
    const { state, reservation } = this, group = this.#group;
    if (isReleased) {
      if (this.#timer) this.#stopTimer();
      this.isSticky = state.hasDefinedState = false;
    }
    // Leave one connection for other callers.
    if (state.isPresent) group.session.raiseDefaultPoolMax(group.usage.clients + 1);
    if (reservation === undefined) return this.review();
    if (isReleased) reservation.setDispensable(true);
    // Behind a transaction pooler a lock belongs to the pooler's server session, and does not end with this connection.
    state.locks &&= this.lending !== "lent";
    if (state.isInTransaction) return;
    // A tainted connection cannot be reset and closes with its reservation, which would lose any unchecked state.
    state.sets ||= reservation.isTainted && state.unchecked.size > 0;
    const mayBeOpen = this.isSticky && this.lease && !this.lease.connection.transactionState;
    if (this.applied.local?.hasClosed || reservation.hasResetFailed) {
      state.sets = state.holds = state.locks = false;
    }
    if (!state.isPresent && !mayBeOpen) this.unreserve();
    else this.#verifyState(reservation, isReleased);
  }

  /** Checks that a session that stays reserved is alive, and still holds its locks and other resources. */
  #verifyState(reservation: Reservation, isReleased: boolean): void {
    const { state } = this, group = this.#group;
    // Report a dead connection now. The reservation would do so only after the pool has handed the client out again.
    if (this.lease?.connection.usable === false && state.isPresent) {
      const error = new Error(LOST);
      return this.#client.lostState(
        error,
        toFatalError(this.lease.connection.endedBy, error, this.#group.driver),
      );
    }
    if (state.mayHaveFreedResources && (isReleased || state.locks || group.lacksConnections)) {
      const native = { protocol: "unnamed" } as const;
      void state.checkResources((text) => reservation.run<RawRow>({ text, params: [], native }))
        .then(() => this.#client.reconsider());
    }
  }

  /** Called when the pool wants to close the connection. Returns whether the client keeps it open. */
  keeps(because: CloseReason): boolean {
    const { state, lease, endpoint } = this;
    if (lease === undefined || endpoint === undefined) return false;
    const { usable, endedBy } = lease.connection;
    const hasUse = this.isSticky || state.unchecked.size > 0 || state.isPresent;
    const mayRemain = ["idle", "lifetime", "retired", "recovery", "only reads"].includes(because);
    if (usable && mayRemain && (hasUse || this.isBusy)) {
      this.#isOutdated ||= because !== "idle" || this.pool?.watch.isPaused?.() === true;
      return true;
    }
    this.#noteLoss(endpoint, endedBy);
    this.disown();
    // Tell the client before its next checkout, but after a reservation has reported the loss itself.
    (this.reservation ? setImmediate : queueMicrotask)(() => this.#client.reconsider());
    return false;
  }

  /** Reports the known state that ends with the connection, or records the names that may have left state. */
  #noteLoss(endpoint: HealthEndpoint, endedBy: Failure | undefined): void {
    const { state, running } = this;
    const error = diedIdle(endpoint, endedBy)("no"),
      fatal = toFatalError(endedBy, error, this.#group.driver);
    if (state.isPresent && !this.reservation) {
      this.mayHaveLost([], error, fatal);
      this.#hasLostState = true;
      this.#client.lostState(error, fatal);
    } else if (state.unchecked.size > 0 && !this.#isEnded) {
      this.mayHaveLost([...state.unchecked], error, fatal);
      // Unless a function may have taken a lock, skip the catalog lookup during a statement, whose retry makes the
      // lookup, and for a database that scales to zero, which the lookup would wake.
      const asks = state.hasUncheckedCalls || !this.isBusy && !endpoint.connector.scalesToZero;
      if (asks) this.#watching = this.#watchLoss();
    }
    // A retry cannot restore what the running statement may have set: a retried read is rolled back, and carried settings
    // would override the value.
    const isUndone = running?.isPlainRead || this.applied.isOnSession;
    if (isUndone && running?.names.length) this.mayHaveLost(running.names, error, fatal);
  }

  override review(): void {
    super.review();
    if (this.lease?.state !== "idle") return;
    this.lease.connection.onNotification = this.#notified;
    if (this.isBusy || this.#timer !== undefined || !this.isWanted) return;
    // Wait before giving up the connection, because the next `pool.query` may call `lastval()`.
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      if (this.isWanted) void this.#group.session.keep(this.check(true));
    }, this.isSticky ? YIELD_MS : 0);
  }

  #stopTimer(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /** Checks the idle connection for session state. With `frees`, a clean connection returns to the pool. Never rejects. */
  async check(frees: boolean): Promise<void> {
    const { pool, state } = this, { session } = this.#group;
    const lease = state.isPresent ? undefined : pool?.takeIdle(this);
    if (lease === undefined) return;
    if (state.unchecked.size > 0) {
      const effects = await this.#lookUp([...state.unchecked], lease);
      if (effects !== undefined) state.noteChecked(effects);
      // Reset the session anyway, because the catalog does not show an object that was dropped after its use.
      state.needsReset ||= !lease.isViaPooler;
      if (state.holds) await state.checkResources((text) => session.askOver(lease, text));
    }
    const isFree = frees && lease === this.lease && !state.isPresent && state.unchecked.size === 0;
    if (isFree) return await this.#free(lease);
    pool?.putBack(lease, pool.clock.now());
    if (state.isPresent) this.#client.reconsider();
  }

  mayHaveLost(names: readonly string[], error: Error, fatal?: Error): void {
    // Behind a transaction pooler, no state ends with the connection.
    if (this.lending === "lent") return;
    const earlier = this.possibleLoss;
    this.possibleLoss = {
      ...earlier ?? { error, fatal },
      names: [...new Set([...earlier?.names ?? [], ...names])],
    };
  }

  /** Called before a statement is sent on `lease`. Rejects if the client has lost state that the statement may rely on. */
  async #confirmNoLoss(loss: PossibleLoss, lease: Lease): Promise<void> {
    if (!this.#hasLostState && !this.#judge(loss, await this.#lookUp(loss.names, lease))) return;
    throw clientFailure(undefined, loss.error.message, loss.error);
  }

  /** While the catalog is asked about a lost session: resolves when it has answered, or after `RETRY_MS`. */
  judgement(): Promise<void> | undefined {
    if (!this.#watching || !this.possibleLoss) return undefined;
    return Promise.race([this.#watching, sleep(RETRY_MS)]);
  }

  /** Resets the connection and returns it to the pool. Never rejects. */
  end(): Promise<void> | undefined {
    if (this.isBusy) void this.reservation?.release(true);
    this.begin(false, false);
    this.#isEnded = true;
    const watching = this.state.isNeeded && !this.lease ? this.#watching : undefined;
    this.state.sets = this.state.holds = false;
    this.unreserve();
    // Wait for the catalog lookup about a lost lock, because ending the client may close the holdfast client that runs
    // it.
    if (watching) return Promise.race([watching, sleep(RETRY_MS)]);
    return this.lease && this.#group.session.keep(this.#freeWhenIdle());
  }

  async #freeWhenIdle(): Promise<void> {
    while (this.lease !== undefined) {
      const lease = this.pool?.takeIdle(this);
      if (this.lease !== undefined) await (lease ? this.#free(lease) : this.returned());
    }
  }

  protected override disown(): void {
    if (this.lease !== undefined) this.lease.connection.onNotification = undefined;
    // A reservation applies the settings to its next connection.
    if (this.reservation === undefined) this.applied.clear();
    this.state.forgetSession();
    super.disown();
  }

  /** Asks the catalog whether a lock or LISTEN was lost, and tells the client, which may never send another statement. */
  async #watchLoss(): Promise<void> {
    const { session, catalog } = this.#group, { possibleLoss: loss, isBusy } = this;
    await sleep(0);
    while (loss && this.possibleLoss && !session.client.closed) {
      const effects = await catalog.lookUp(loss.names);
      // A loss during a statement may come from a timeout. Only a lost lock or LISTEN then justifies an `error` event.
      if (!isBusy || effects?.locks) this.#judge(loss, effects);
      if (effects !== undefined) return;
      await sleep(RETRY_MS);
    }
  }

  /** Reports or dismisses a possible loss, given the catalog's answer. Returns whether state was lost. */
  #judge(loss: PossibleLoss, effects: HiddenEffects | undefined): boolean {
    if (effects === undefined) return false;
    if (!hasEffects(effects)) {
      if (this.possibleLoss === loss) this.possibleLoss = undefined;
      return false;
    }
    this.state.locks ||= effects.locks;
    this.#client.lostState(loss.error, loss.fatal);
    return true;
  }

  /** Asks the catalog over `lease`. A failed lookup counts as state, unless the connection broke (`undefined`). */
  async #lookUp(names: readonly string[], lease: Lease): Promise<HiddenEffects | undefined> {
    const { session, catalog } = this.#group;
    return await catalog.lookUp(names, async (text) => (await session.askOver(lease, text)).rows) ??
      (lease.connection.usable ? IN_DOUBT : undefined);
  }

  #free(lease: Lease): Promise<void> {
    const { needsReset, hadState, unchecked } = this.state;
    const mayHaveState = hadState || unchecked.size > 0;
    const mayHaveSet = hadState || this.applied.isOnSession;
    // Behind a pooler a reset might reach the server session of another client, and end its locks.
    const how = mayHaveState && lease.isViaPooler && this.lending !== "kept"
      ? "close"
      : mayHaveSet
      ? "discard"
      : needsReset || mayHaveState
      ? "reset"
      : "reuse";
    return this.giveBack(how, this.#group.session.bound);
  }
}
