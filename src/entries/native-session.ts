/**
 * A session of holdfast, as an entry uses it that stands in for another driver (`holdfast/pg`): texts and values go
 * as they are, and a connection can be kept after a statement. Only that entry imports this file.
 *
 * @module
 */

import type { NativeStatement } from "../call/state.ts";
import type { ReserveTerms } from "../transactions/reserved-statement.ts";
import type { ClientState, EndpointState, ScopeSource } from "../client/client-state.ts";
import { raiseDefaultPoolMax, unrefIdle } from "../client/endpoints.ts";
import type { RequestScope } from "../client/request-scope.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { Answer, RawRow, Result } from "../model/result.ts";
import type { SessionSettings } from "../model/session-settings.ts";
import { NO_OPTIONS, type QueryOptions } from "../options/call.ts";
import type { ReserveOptions } from "../options/reserve.ts";
import type { Lease } from "../pool/lease.ts";
import type { Session } from "../session.ts";
import type { SessionScope } from "../sessions/state.ts";
import type { SessionInternals } from "../dispatch/current-session.ts";
import { type Plan, planFor } from "../statement/statement-cache.ts";
import { type Reservation, reserve } from "../transactions/reservation.ts";
import { type Bound, boundOf, withTimeout } from "../async/wait.ts";
import { hasHttp } from "../call/query.ts";
import type { Pool } from "../pool/pool.ts";
import { RAW, sendText } from "../pool/send.ts";

export type { HealthEndpoint, Lease, NativeStatement, RequestScope, Reservation };
export { keepsSession, type ReservedCall } from "../transactions/reserved-statement.ts";
export { AbortListeners, keepListener } from "../async/abort-listeners.ts";
export { type Queued, WaitQueue } from "../pool/wait-queue.ts";
export { inSession } from "../sessions/session-context.ts";
export { suspensionOf } from "../client/suspension.ts";
export { LeaseOwner } from "../pool/lease-owner.ts";
export { lendingFor, poolerError } from "../call/refuse-session-state.ts";
export { openConnection } from "../pool/open-connection.ts";
export { sendText } from "../pool/send.ts";
export { watchLimits } from "../transactions/reserve-limits.ts";
export { knownLending, type Lending } from "../health/detect-pooler.ts";
export { clientFailure } from "../pool/pool-failure.ts";
export { refuseNativeLeak } from "../call/native-leak.ts";
export { diedIdle } from "../transactions/reserve-loss.ts";

/** The options of one statement. */
export interface NativeOptions {
  native: NativeStatement;
  timeoutMs: number;
  signal: AbortSignal | undefined;
  readPreference: QueryOptions["readPreference"];
  /** They replace the session's settings. */
  settings?: SessionSettings | undefined;
  /** It only evaluates transaction-local settings, and so counts as a read. */
  isEvaluation?: boolean;
  hedge?: false | undefined;
}

/** The options of a reservation. */
export type ReserveRequest = {
  readonly [Name in "signal" | "timeoutMs" | "readPreference"]?: ReserveOptions[Name] | undefined;
};

/** The timeout of a question over a client's own connection, which is closed then (our choice). */
const ASK_MS = 5_000;

/** One session, as one pool uses it. */
export class NativeSession {
  /** The state of the holdfast. */
  readonly client: ClientState;
  readonly #parts: SessionInternals<Session>;

  constructor(session: Session) {
    this.#parts = session["~parts"];
    this.client = this.#parts.client;
  }

  /** Whether requests share it, each with connections of its own. */
  get spansRequests(): boolean {
    return !this.client.runtime.persistentIO && this.#parts.source.isBound !== true;
  }

  /** The owner of its connections. Throws a `UsageError` in the global scope of a Worker. */
  get scope(): SessionScope {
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

  /** Each statement of a reservation has the settings and the comment of its own caller. */
  get defaults(): Pick<SessionInternals<Session>["defaults"], "settings" | "comment"> {
    return this.#parts.defaults;
  }

  /** The error of `requireTenant` for the application's statements. The methods here serve the pool's own too, and do not ask. */
  tenantRefusal(): Error | undefined {
    return this.client.settings.tenantRefusal?.(this.#parts.defaults);
  }

  /** Whether a connection can be reserved at all. */
  get hasSessions(): boolean {
    return this.#endpoints.some(({ connector }) => connector.transactions);
  }

  /** Whether a call may get a connection whose session ends with it. */
  get hasHttp(): boolean {
    return hasHttp(this.client);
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

  /** Whether the only endpoint is a database with sessions, and allows so many connections. */
  hasOneServerFor(clients: number): boolean {
    const { endpoints } = this.client;
    if (endpoints.size !== 1) return false;
    const { connector, pool } = endpoints.values().next().value as EndpointState;
    return connector.transport === "socket" && connector.transactions &&
      connector.hasCatalog !== false && clients <= pool.permits.most;
  }

  poolOf(endpoint: HealthEndpoint): Pool {
    return this.#parts.scope.poolOf(endpoint);
  }

  /** The limit of a session's reset. */
  get bound(): Bound {
    return boundOf(this.#parts.scope, this.client.settings.probe.timeoutMs);
  }

  /** Keeps a request from ending before `work` does. */
  keep<T>(work: Promise<T>): Promise<T> {
    this.#parts.scope.keep(work);
    return work;
  }

  /** Sends a text of our own over a connection that the caller has taken. */
  askOver({ connection }: Lease, text: string): Promise<Answer<RawRow>> {
    if (!this.#hasCatalog) return Promise.resolve({ rows: [], fields: [], rowsAffected: 0 });
    const bound = boundOf(this.#parts.scope, ASK_MS);
    return withTimeout(sendText<RawRow>(connection, text, RAW), bound, (how) => {
      connection.destroy();
      return new Error(how);
    });
  }

  /** As `query`, without an idempotency key: with one the parameters would be written by their values, not taken for texts. */
  query(
    plan: Plan,
    params: readonly unknown[],
    { native, timeoutMs, signal, readPreference, settings = this.settings, isEvaluation, hedge }:
      NativeOptions,
  ): Promise<Result<RawRow>> {
    const { run, reads, defaults } = this.#parts;
    return run(() => {
      const { preference, bookmark } = reads.where(readPreference);
      const intent = isEvaluation ? "read" : undefined, isControl = isEvaluation;
      return {
        text: plan.text,
        plan,
        params,
        native,
        timeoutMs,
        signal,
        settings,
        comment: defaults.comment?.text,
        hedge,
        intent,
        isControl,
        preference,
        bookmark,
      };
    });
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
  async queryCatalog<R>(text: string, timeoutMs: number): Promise<R[]> {
    if (!this.#hasCatalog || !this.hasSessions) return [];
    const asked = this.#parts.run<R>(() => ({
      text,
      params: [],
      intent: "read",
      idempotent: true,
      hedge: false,
      isUnlogged: true,
      native: { protocol: "simple" },
      timeoutMs,
      signal: this.signal,
      ...this.#parts.reads.where("primaryPreferred"),
    }));
    return (await this.keep(asked)).rows;
  }

  /** Reserves a connection, for as long as the caller likes. May throw. `written` hears of its writes in place of this session. */
  reserve(
    request: ReserveRequest,
    native?: NativeStatement,
    written?: ReserveTerms["written"],
  ): Promise<Reservation> {
    const ready = this.#parts.begin(() => this.#termsOf(request));
    const take = () => reserve(this.#parts.scope, this.#termsOf(request, native, written));
    return ready?.then(take) ?? take();
  }

  /** How a connection to the primary can be had: there is an `idle` one, one can be opened, or a caller has to `queue`. */
  get primaryConnection(): "idle" | "new" | "queue" {
    const primary = this.#primary;
    if (primary === undefined) return "queue";
    const { leases, permits } = this.poolOf(primary);
    if (permits.inUse >= permits.allowed) return "queue";
    for (const { state, owner } of leases) if (state === "idle" && !owner) return "idle";
    return "new";
  }

  /** Whether all connections that the primary may have are in use. */
  get isPrimaryBusy(): boolean {
    return this.#primary !== undefined && this.primaryConnection === "queue";
  }

  /** Opens one more connection to the primary if there are fewer than `size`. Never rejects. */
  growTowards(size: number): Promise<void> | undefined {
    const primary = this.#primary;
    return primary ? this.#parts.scope.poolOf(primary).growTowards(size) : undefined;
  }

  /** Whether the primary's idle connection may have died while the process was frozen: `reserve` validates it. */
  get isIdleInDoubt(): boolean {
    const primary = this.#primary;
    return primary?.pool.limits.mayFreeze === true && primary.pool.isIdleInDoubt;
  }

  /** Offers an idle connection to the primary, if there is one. */
  offerIdle(owner: { take(endpoint: HealthEndpoint, lease: Lease): void }): void {
    const primary = this.#primary;
    if (primary === undefined || this.#parts.scope.over || !this.hasSessions) return;
    const pool = this.poolOf(primary), lease = pool.takeIdle();
    if (lease === undefined) return;
    owner.take(primary, lease);
    pool.putBack(lease, pool.clock.now());
  }

  /** Raises `pool.max`, unless the application set it. */
  raiseDefaultPoolMax(max: number): void {
    raiseDefaultPoolMax(this.client, max);
  }

  /** The clients keep the process alive themselves: idle connections no longer do. */
  unrefIdle(): void {
    unrefIdle(this.client);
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

  get #hasCatalog(): boolean {
    return this.#endpoints.every(({ connector }) => connector.hasCatalog !== false);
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

  #termsOf(
    { signal = this.signal, timeoutMs = this.timeoutMs, readPreference }: ReserveRequest,
    native?: NativeStatement,
    written: ReserveTerms["written"] = () => {},
  ): ReserveTerms {
    const { reads } = this.#parts, onPrimary = readPreference === undefined;
    const { preference, bookmark } = onPrimary ? reads.onPrimary() : reads.where(readPreference);
    return {
      preference,
      bookmark,
      onPrimary,
      timeoutMs: timeoutMs ?? this.client.settings.execution.timeout.queryMs,
      idleTimeoutMs: Infinity,
      maxDurationMs: Infinity,
      signal,
      native,
      written,
    };
  }
}
