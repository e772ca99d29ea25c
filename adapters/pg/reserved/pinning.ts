/**
 * Decides for how long a `pg` client stays pinned: takes a spare connection, and gives back one that the client no longer
 * needs. The connection itself is held by a `Reservation`.
 *
 * @module
 */

import { setImmediate } from "node:timers";
import { setTimeout as sleep } from "node:timers/promises";
import {
  inSession,
  type NativeSession,
  type Reservation,
  type StatementListener,
} from "../../../src/entries/native-session.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";
import type { SessionNeeds } from "../state/needs.ts";
import type { ClientGroup } from "../client-group.ts";
import type { IdleHolder } from "../idle-holders.ts";
import type { ReleaseAction, SessionListener } from "../session-loss.ts";
import type { CarriedSettings } from "../settings/carried-settings.ts";
import { toFatalError } from "../to-pg-error.ts";
import { OwnConnection } from "./own-connection.ts";

/**
 * The longest wait for a connection that is reserved only in case the application reads `client.processID`, the
 * backend's process ID (our choice). After this time the client continues without a connection.
 */
const CONNECT_MS = 1_000;

/** The client that a connection is held for. */
export interface HoldingClient extends StatementListener {
  readonly isRunning: boolean;
  readonly isAborted: boolean;
  /** Called when a connection that the client needs is lost between statements. `fatal` is the server's error. */
  lostIdle(error: Error, fatal: Error | undefined): void;
}

/** The own connection of one client, if it has one. */
export class Pinning implements IdleHolder {
  own: OwnConnection | undefined;
  /**
   * Whether `own` is a spare: held only for its carried settings, or in case the application next reads `processID` or
   * calls `currval()`.
   */
  isSpare = false;
  /** True until the client's first checkout. */
  #isNew = true;
  /** Whether the client is in its pool. */
  isReleased = false;
  /** Whether the client belongs to a `Pool`. A library that pools clients itself never reports their release. */
  isPooled = false;
  readonly #group: ClientGroup;
  readonly #client: HoldingClient;
  readonly #listener: SessionListener;
  readonly #carried: CarriedSettings;

  constructor(
    group: ClientGroup,
    client: HoldingClient,
    listener: SessionListener,
    carried: CarriedSettings,
  ) {
    this.#group = group;
    this.#client = client;
    this.#listener = listener;
    this.#carried = carried;
  }

  /** Whether the client may keep a connection only because that has its carried settings. */
  get #maySpareSettings(): boolean {
    return !this.#group.lacksConnections && this.own?.reservation.isAwaited !== true;
  }

  /**
   * Whether a statement should use a connection that keeps the carried settings, which is faster than sending them each
   * time. Not if it may run on a replica, or if connections are scarce.
   */
  wantsSettings(
    { classification }: Plan,
    { isPlainRead }: SessionNeeds,
    caller: NativeSession,
  ): boolean {
    if (this.#carried.current === undefined) return false;
    const { session, options, request } = this.#group;
    // VACUUM and the like cannot share a transaction with their settings.
    if (classification.intent === "write" && classification.queryType === "other") {
      return session.hasSessions;
    }
    const hasThem = this.own?.applied.isOnSession === true;
    if (!hasThem && (!this.#carried.wereSent || request || !this.own && session.isPrimaryBusy)) {
      return false;
    }
    return this.#maySpareSettings &&
      (hasThem && !isPlainRead || caller.modeOf(options.readPreference) === "primary");
  }

  /** Whether a plain read follows the read preference while the client keeps its connection for later statements. */
  mayReadElsewhere(caller: NativeSession): boolean {
    const { own } = this;
    const { session, options, usage } = this.#group;
    if (
      own === undefined || own.isNeeded ||
      caller.modeOf(options.readPreference).startsWith("primary")
    ) return false;
    if (this.isSpare ? !own.applied.isOnSession : this.isPooled || this.#listener.wantsNotices()) {
      return false;
    }
    // The read may have to use the primary after all.
    if (!this.isPooled) session.raiseDefaultPoolMax(usage.clients + 1);
    return !session.isPrimaryBusy;
  }

  /** Rejects if the database is unreachable. */
  async connect(): Promise<void> {
    // The database has been reached then. The first statement waits instead, within its caller's limits.
    if (this.#group.session.isPrimaryBusy) return;
    await this.#group.checkReachable();
    if (!this.#group.connectsEagerly) return;
    // The `processID` getter is synchronous, so it can only take a connection that is already open. Grow the pool to
    // one connection per client, as in `pg`.
    await this.#takeSpare(this.#group.session.growTowards(this.#group.usage.clients));
  }

  /**
   * Reserves a connection at checkout if `processID` may need one. Returns `undefined` if there is nothing to wait for.
   * Never rejects.
   */
  ensureConnection(): Promise<void> | undefined {
    const isNew = this.#isNew;
    this.#isNew = false;
    if (isNew || this.own !== undefined || this.#client.isRunning) {
      return undefined;
    }
    const { session, facts } = this.#group;
    const availability = session.primaryConnection;
    // Reserve nothing if the checkout would have to queue for a connection. Also reserve nothing if a connection is
    // idle, unless the application is known to read `processID`: another client could take the idle connection first.
    if (availability === "queue" || availability === "idle" && !facts.readsProcessIds) {
      return undefined;
    }
    return this.#group.connectsEagerly ? this.#takeSpare() : undefined;
  }

  async #takeSpare(opened?: Promise<void>): Promise<void> {
    const { session, options: { connectionTimeoutMillis } } = this.#group;
    const timeoutMs = Math.min(CONNECT_MS, Math.ceil((connectionTimeoutMillis || Infinity) / 4));
    // Load the catalog (the list of database objects that may leave session state) before reserving. Otherwise the
    // first statement might have to release the reserved connection so that the catalog query can run.
    const loaded = this.#group.catalog.load();
    if (loaded !== undefined || opened !== undefined) {
      await Promise.race([
        Promise.all([loaded, opened]),
        sleep(timeoutMs, undefined, { ref: false }),
      ]);
    }
    const reservation = (session.isIdleInDoubt ? undefined : session.reserveIdle(this.#client)) ??
      await session.reserve({ timeoutMs }, this.#client).catch(() => undefined);
    if (reservation === undefined) return;
    const isLate = this.#client.isAborted || this.own !== undefined || this.#client.isRunning;
    if (isLate) return void reservation.release(false);
    this.take(reservation);
    this.isSpare = true;
    this.markIdle();
  }

  /** Decides what becomes of the connection, and of the client, once the client is released and idle. */
  afterRelease(): ReleaseAction {
    const { own } = this;
    if (own === undefined) return "keep";
    own.wasReleased = true;
    const { state, isInTransaction } = own;
    if (own.mayHaveFreedResources) {
      void own.checkResources().then(() => this.#releaseIfUnused(own));
    }
    if (!state.holds && !isInTransaction) {
      if (state.sets && this.#group.lacksConnections) return "remove";
      if (!state.sets && own.applied.isOnSession && this.#maySpareSettings) this.isSpare = true;
      else if (!state.sets && !state.hasSequences) this.release();
      else if (!state.sets && !this.isSpare) this.#keepAsSpare(own);
    }
    this.markIdle();
    return "keep";
  }

  releaseIfAwaited(): void {
    if (this.own?.isNeeded === false && this.own.reservation.isAwaited) this.release();
  }

  take(reservation: Reservation): OwnConnection {
    // In Workers, a request's connection limit grows with the number of objects that have called `join()`. Each client
    // joins, so that each client can have a connection.
    this.#group.request?.join(this.#client);
    const own = this.own = new OwnConnection(this.#group, reservation, this.#carried);
    const { client } = reservation;
    reservation.listeners.add(
      inSession(client, (notification) => this.#listener.notified(notification)),
    );
    reservation.noticeListeners.add(inSession(client, (notice) => this.#listener.noticed(notice)));
    void reservation.closed.then((error) => {
      // A running statement reports the loss itself.
      if (error === undefined || this.own !== own || this.#client.isRunning) return;
      if (own.isNeeded) this.#client.lostIdle(error, toFatalError(reservation.idleFailure, error));
      else this.release();
    });
    return own;
  }

  /** Marks the own connection as idle, so that it can be reclaimed if the client does not need it. */
  markIdle(): void {
    const own = this.own;
    if (own === undefined) return;
    own.reservation.setDispensable(this.isReleased || !own.isNeeded);
    if (!own.isNeeded) this.#group.idleHolders.add(this);
  }

  /** Keeps the connection for this turn of the event loop, in case a `pool.query` calls `lastval()` after an insert. */
  #keepAsSpare(own: OwnConnection): void {
    this.isSpare = true;
    setImmediate(() => {
      if (this.own === own && this.isSpare) this.release();
    });
  }

  #releaseIfUnused(own: OwnConnection): void {
    if (this.own === own && this.isReleased && !this.#client.isRunning && !own.isNeeded) {
      this.release();
    }
  }

  release(): void {
    void this.detach()?.release(false);
  }

  detach(): OwnConnection | undefined {
    const own = this.own;
    this.own = undefined;
    this.isSpare = false;
    this.#group.idleHolders.delete(this);
    return own;
  }
}
