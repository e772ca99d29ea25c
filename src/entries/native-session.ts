/**
 * A session of holdfast, as an entry uses it that stands in for another driver (`holdfast/pg`): texts and values go
 * as they are, and a connection can be kept after a statement. Only that entry imports this file.
 *
 * @module
 */

import type { NativeStatement } from "../call/state.ts";
import type { ReserveTerms } from "../transactions/reserved-statement.ts";
import type { ClientState, EndpointState, ScopeSource } from "../client/client-state.ts";
import { raiseDefaultPoolMax } from "../client/endpoints.ts";
import type { RequestScope } from "../client/request-scope.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { Failure } from "../model/failure.ts";
import type { RawRow, Result } from "../model/result.ts";
import { type SessionSettings, settingsOf } from "../model/session-settings.ts";
import { NO_OPTIONS, type QueryOptions } from "../options/call.ts";
import type { ReserveOptions } from "../options/reserve.ts";
import type { Lease } from "../pool/lease.ts";
import { reserveTerms } from "../dispatch/reserving.ts";
import type { Session } from "../session.ts";
import type { SessionInternals } from "../dispatch/current-session.ts";
import { declarePlan, type Plan, planFor } from "../statement/statement-cache.ts";
import { Reservation, reserve } from "../transactions/reservation.ts";

export type { RequestScope, Reservation };
export { keepsSession, type ReservedCall } from "../transactions/reserved-statement.ts";
export { AbortListeners } from "../async/abort-listeners.ts";
export { type Queued, WaitQueue } from "../pool/wait-queue.ts";
export { inSession } from "../sessions/session-context.ts";
export { suspensionOf } from "../client/suspension.ts";

/** Receives the progress and the outcome of a statement. */
export interface StatementListener {
  /** Gets the failure that the call's error is made of. Its texts are not redacted. */
  failed(failure: Failure): void;
  /** It was sent on a connection that no other statement shares. `undefined`: that one cannot be kept. */
  sent(processId: number | undefined): void;
  /** Asked when it has ended on such a connection. */
  wantsConnection(): boolean;
  keep(reservation: Reservation): void;
  /** It has committed a write on a reserved connection, or may have. */
  written(isDoubtful: boolean): void;
}

/** The options of one statement. */
export interface NativeOptions {
  readonly native: NativeStatement;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly readPreference: QueryOptions["readPreference"];
  /** They replace the session's settings. */
  readonly settings?: SessionSettings | undefined;
  /** It only evaluates transaction-local settings, and so counts as a read. */
  readonly isEvaluation?: boolean;
}

/** One session, as one pool uses it. */
export class NativeSession {
  /** The state of the holdfast. */
  readonly client: ClientState;
  readonly #parts: SessionInternals<Session>;
  #primaryTerms: ReserveTerms | undefined;

  constructor(session: Session) {
    this.#parts = session.internals;
    this.client = this.#parts.client;
  }

  /** Whether requests share it, each with connections of its own. */
  get spansRequests(): boolean {
    return !this.client.runtime.persistentIO && this.#parts.source.isBound !== true;
  }

  /** The owner of its connections. Throws a `UsageError` in the global scope of a Worker. */
  get scope(): object {
    return this.#parts.scope;
  }

  /** The same session on the connections of one request. */
  within(request: RequestScope): NativeSession {
    const { derive, defaults, bookmarks } = this.#parts;
    const source: ScopeSource = {
      client: this.client,
      current: () => request,
      close: () => Promise.resolve(),
    };
    return new NativeSession(derive(source, defaults, bookmarks));
  }

  /** A session on the same connections without defaults or writes, for work that several callers wait for. */
  unrelated(): NativeSession {
    return new NativeSession(this.#parts.derive(this.#parts.source, NO_OPTIONS));
  }

  /** The timeout that the session was made with. */
  get timeoutMs(): number | undefined {
    return this.#parts.defaults.timeoutMs;
  }

  /** The signal that the session was made with. */
  get signal(): AbortSignal | undefined {
    return this.#parts.defaults.signal;
  }

  /** Its role and settings. Its reservations have none, because a client may serve other sessions too. */
  get settings(): SessionSettings | undefined {
    return this.#parts.defaults.settings;
  }

  /** The error of `requireTenant` for the application's statements. The methods here serve the pool's own too, and do not ask. */
  tenantRefusal(): Error | undefined {
    return this.client.settings.tenantRefusal?.(this.#parts.defaults);
  }

  /** Whether a connection can be reserved at all. */
  get hasSessions(): boolean {
    return this.#endpoints.some(({ connector }) => connector.transactions);
  }

  get appliesSettings(): boolean {
    return this.#endpoints.every(({ connector }) => connector.appliesSettings === true);
  }

  get hasOnlyReplicas(): boolean {
    return this.#endpoints.every(({ member }) => member.role === "replica");
  }

  /** The most connections that every endpoint allows. */
  get maxConnections(): number {
    let most = Infinity;
    for (const { pool } of this.client.endpoints.values()) most = Math.min(most, pool.permits.most);
    return most;
  }

  /** Where reads go, with the pool's own read preference. */
  modeOf(readPreference: QueryOptions["readPreference"]): string {
    const { reads } = this.#parts;
    return (readPreference === undefined ? reads.usual : reads.preferenceOf(readPreference)).mode;
  }

  planOf(text: string): Plan {
    return planFor(this.client.plans, text, this.client.dialect);
  }

  /** What to give statements as `native`. */
  statement(protocol: NativeStatement["protocol"], listener: StatementListener): NativeStatement {
    return {
      protocol,
      onFailure: (failure) => listener.failed(failure),
      onSent: (endpoint, lease) =>
        listener.sent(canBeKept(endpoint, lease) ? lease.connection.processId : undefined),
      keeps: (endpoint, lease) => {
        const isKept = listener.wantsConnection() && canBeKept(endpoint, lease);
        if (isKept) listener.keep(this.#adopt(endpoint, lease, listener));
        return isKept;
      },
    };
  }

  /** As `query`, without an idempotency key: with one the parameters would be written by their values, not taken for texts. */
  query(
    text: string,
    params: readonly unknown[],
    { native, timeoutMs, signal, readPreference, settings = this.settings, isEvaluation }:
      NativeOptions,
  ): Promise<Result<RawRow>> {
    const { run, reads } = this.#parts;
    return run(() => ({
      text,
      params,
      native,
      timeoutMs,
      signal,
      settings,
      intent: isEvaluation ? "read" : undefined,
      isControl: isEvaluation,
      ...reads.where(readPreference),
    }));
  }

  /** Later reads of the session have to see what was written, or may have been. */
  noteWrite(isDoubtful: boolean): void {
    this.#parts.reads.written(isDoubtful);
  }

  /** What a statement on a connection that is reserved already has to wait for: the check of the session's bookmark. */
  ready(): Promise<unknown> | undefined {
    const { bookmarks, begin } = this.#parts;
    return bookmarks?.isReady === false ? begin(() => this.#termsOf({})) : undefined;
  }

  /** The rows of a query about the system catalog; none where the answer would be of no use, or there is no catalog. */
  async queryCatalog<R>(query: string, timeoutMs: number): Promise<R[]> {
    const connectors = this.#endpoints.map(({ connector }) => connector);
    if (connectors.some(({ hasCatalog }) => hasCatalog === false) || !this.hasSessions) return [];
    // The planner's estimate for a recursive query is so high that the server would spend seconds on compiling it. Over
    // HTTP a script would need a session, so the setting is one of the call there.
    const takesScript = connectors.every(({ transport }) => transport === "socket");
    const prefix = takesScript ? "set local jit = off; " : "";
    const text = prefix + query;
    // The first statement of a process would wait while a thousand tokens are analysed.
    declarePlan(this.client.plans, text, `${prefix}select 1`);
    const asked = this.#parts.run<R>(() => ({
      text,
      params: [],
      intent: "read",
      idempotent: true,
      hedge: false,
      isUnlogged: true,
      native: { protocol: "simple" },
      settings: !takesScript && this.appliesSettings ? settingsOf([["jit", "off"]]) : undefined,
      timeoutMs,
      signal: this.signal,
      ...this.#parts.reads.where("primaryPreferred"),
    }));
    // Nobody waits for a question in the background, and a request would end before its answer.
    this.#parts.scope.keep(asked);
    return (await asked).rows;
  }

  /** Reserves a connection, for as long as the caller likes. `listener` hears of its writes in place of this session. */
  async reserve(options: ReserveOptions, listener?: StatementListener): Promise<Reservation> {
    const terms = (): ReserveTerms => withListener(listener, this.#termsOf(options));
    await this.#parts.begin(terms);
    return await reserve(this.#parts.scope, terms());
  }

  /** How a connection to the primary can be had: there is an `idle` one, one can be opened, or a caller has to `queue`. */
  get primaryConnection(): "idle" | "new" | "queue" {
    const primary = this.#primary;
    if (primary === undefined) return "queue";
    const { hasIdle, permits } = this.#parts.scope.poolOf(primary);
    return permits.inUse >= permits.allowed ? "queue" : hasIdle ? "idle" : "new";
  }

  /** Whether all connections that the primary may have are in use. */
  get isPrimaryBusy(): boolean {
    return this.#primary !== undefined && this.primaryConnection === "queue";
  }

  /** Opens one more connection to the primary if there are fewer than `size`. Never rejects. */
  growTowards(size: number): Promise<void> | undefined {
    const primary = this.#primary;
    return primary && this.#parts.scope.poolOf(primary).growTowards(size);
  }

  /** Whether the primary's idle connection may have died while the process was frozen: `reserve` validates it. */
  get isIdleInDoubt(): boolean {
    const primary = this.#primary;
    return primary?.pool.mayFreeze === true && primary.pool.isIdleInDoubt;
  }

  /** Reserves a connection to the primary at once; `undefined`: none is idle. */
  reserveIdle(listener: StatementListener): Reservation | undefined {
    const primary = this.#primary;
    const { scope } = this.#parts;
    if (primary === undefined || scope.over || !this.hasSessions) return undefined;
    const pool = scope.poolOf(primary);
    const lease = pool.permits.inUse < pool.permits.allowed ? pool.takeIdle() : undefined;
    return lease && this.#adopt(primary, lease, listener);
  }

  /** Reserves a connection to the primary that is in use for the caller. */
  #adopt(endpoint: HealthEndpoint, lease: Lease, listener: StatementListener): Reservation {
    const reservation = new Reservation(
      this.#parts.scope,
      withListener(listener, this.#primaryTerms ??= this.#termsOf({})),
    );
    reservation.adopt(endpoint, lease);
    return reservation;
  }

  /** Raises `pool.max`, unless the application set it. */
  raiseDefaultPoolMax(max: number): void {
    raiseDefaultPoolMax(this.client, max);
  }

  /** The clients keep the process alive themselves: idle connections no longer do. */
  unrefIdle(): void {
    this.client.unrefsIdle = true;
    for (const { pool } of this.#endpoints) pool.unrefIdle();
  }

  /**
   * Calls `listener` when the holdfast is closed; the returned function removes it. `undefined`: it would never be
   * called, because the holdfast is closed already or I/O belongs to requests.
   */
  onClose(listener: () => void): (() => void) | undefined {
    const { cancels, closed, runtime } = this.client;
    if (closed || !runtime.persistentIO) return undefined;
    cancels.add(listener);
    return () => void cancels.delete(listener);
  }

  get #endpoints(): readonly EndpointState[] {
    return [...this.client.endpoints.values()];
  }

  get #primary(): EndpointState | undefined {
    for (const endpoint of this.client.endpoints.values()) {
      if (endpoint.member.role === "primary") return endpoint;
    }
    return undefined;
  }

  #termsOf(options: ReserveOptions): ReserveTerms {
    const { defaults, reads } = this.#parts;
    const terms = reserveTerms(this.client, defaults, reads, { ...options, idleTimeoutMs: 0 });
    return { ...terms, settings: undefined };
  }
}

/** A client may keep its connection longer than the session that has reserved it. */
function withListener(listener: StatementListener | undefined, terms: ReserveTerms): ReserveTerms {
  return listener === undefined
    ? terms
    : { ...terms, written: (isDoubtful) => listener.written(isDoubtful) };
}

/** Whether the connection is a session of the primary. */
function canBeKept({ member }: HealthEndpoint, { connection }: Lease): boolean {
  return member.role !== "replica" && connection.transactionState !== undefined;
}
