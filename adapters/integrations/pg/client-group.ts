/**
 * State that `pg` clients share, either within one pool or across all pools of one holdfast client.
 *
 * @module
 */

import type { Holdfast } from "../../../src/holdfast.ts";
import type { QueryOptions } from "../../../src/options/call.ts";
import type { Session } from "../../../src/session.ts";
import { isClient, MAX_TIMEOUT_MS, sessionOf } from "../../shared/query-builders/session.ts";
import {
  AbortListeners,
  type Lending,
  NativeSession,
  type RequestScope,
} from "../../../src/entries/native-session.ts";
import type { LostTenant } from "./config/lost-tenant.ts";
import { type DriverErrors, isUsageError } from "./to-pg-error.ts";
import { Catalog, CatalogCache } from "./state/catalog.ts";
import { sleep } from "./platform.ts";

/** The options that `holdfast/pg` adds to those of `pg`. */
export interface HoldfastPgOptions {
  /**
   * The read preference, which selects the endpoints that may serve reads.
   * @default {the holdfast client's `readPreference`}
   */
  readonly readPreference?: QueryOptions["readPreference"];
  /**
   * Whether to prepare every query, as `db.query` does. Otherwise only queries with a `name` are prepared. Preparing is
   * faster, but the restrictions of prepared statements apply.
   * @default {false}
   */
  readonly prepare?: boolean;
  /**
   * Whether to replace parameter values with `$1` or `…` in an error's `message`, `detail`, `hint` and `where`. The
   * error that `findHoldfastError` returns is always redacted.
   * @default {false}
   */
  readonly redactErrors?: boolean;
}

/** The pool and client options that a `ClientGroup` reads. */
export interface GroupOptions extends HoldfastPgOptions {
  readonly query_timeout?: number | undefined;
  readonly connectionTimeoutMillis?: number | undefined;
  readonly allowExitOnIdle?: boolean | undefined;
  readonly lostTenant?: LostTenant;
}

/**
 * Facts about the database and the application, cached per holdfast client. They hold no I/O objects, so requests in
 * Workers can share them.
 */
export class ClientFacts {
  readonly catalog: CatalogCache = new CatalogCache();
  /** Whether the application has read the `processID` (the backend's process ID) of any `pg` client. */
  readsProcessIds = false;
  serverVersion: string | undefined;
}

/** Tracks the `pg` clients that share connections: per holdfast client, or per request in Workers. */
export class ConnectionUsage {
  /** The statements running on reserved connections, keyed by backend process ID. */
  readonly running: Map<number, object> = new Map();
  /** The number of connected clients. */
  clients = 0;
  /** The catalog of all groups that were given a holdfast client, not a session. Many new clients thus share one lookup. */
  catalog: Catalog | undefined;
  /** The running test of a pooler's mode. */
  poolerTest: Promise<Lending> | undefined;
  /** Resolves when no client waits for a pooler's session for its advisory lock. */
  lastLockTurn: Promise<void> = Promise.resolve();
}

const FACTS = new WeakMap<object, ClientFacts>();
const USAGE = new WeakMap<object, ConnectionUsage>();

/** Returns the facts cached for a holdfast client, given the client's internal state object. */
function factsOf(client: object): ClientFacts {
  const facts = FACTS.get(client) ?? new ClientFacts();
  FACTS.set(client, facts);
  return facts;
}

/** The options and state shared by the clients of one pool. A standalone client has its own group. */
export class ClientGroup {
  /**
   * The session passed as `db`. If `db` is a holdfast client, this is a separate session for internal queries, and the
   * application's statements use `caller()`.
   */
  readonly session: NativeSession;
  /** The Workers request that owns the group's clients. Set only on a group created by `within()`. */
  readonly request: RequestScope | undefined;
  /** Whether Workers requests share this group. If so, each request's clients are in a group created by `within()`. */
  readonly spansRequests: boolean;
  readonly driver: DriverErrors;
  readonly facts: ClientFacts;
  readonly options: GroupOptions;
  readonly usage: ConnectionUsage;
  readonly catalog: Catalog;
  readonly abortListeners: AbortListeners = new AbortListeners();
  readonly allowExitOnIdle: boolean;
  /** The `query_timeout` option, or else the longest possible timeout, because `pg` has no default limit. */
  readonly timeoutMs: number;
  /**
   * Whether the application has a `connect` listener or an `onConnect` hook. Such hooks usually run `set` or similar
   * statements, which need a reserved connection. The pool assigns this function.
   */
  hasConnectHook: () => boolean = () => false;
  readonly #db: Holdfast | Session;
  readonly #callers = new WeakMap<Session, NativeSession>();
  readonly #readsFromPrimary: boolean;
  #reached: Promise<void> | undefined;

  constructor(
    driver: DriverErrors,
    db: Holdfast | Session,
    options: GroupOptions,
    request?: RequestScope,
  ) {
    this.driver = driver;
    this.#db = db;
    this.request = request;
    const given = this.#nativeOf(sessionOf(db));
    const session = this.session = isClient(db) ? given.unrelated() : given;
    const { client } = session;
    this.spansRequests = request === undefined && !client.runtime.persistentIO &&
      (isClient(db) || session.spansRequests);
    if (!isClient(db)) this.#callers.set(db, session);
    this.options = options;
    this.facts = factsOf(client);
    const owner = client.runtime.persistentIO || this.spansRequests ? client : session.scope;
    this.usage = USAGE.get(owner) ?? new ConnectionUsage();
    USAGE.set(owner, this.usage);
    const catalog = new Catalog(session, this.facts.catalog);
    this.catalog = isClient(db) ? this.usage.catalog ??= catalog : catalog;
    this.allowExitOnIdle = options.allowExitOnIdle ?? client.settings.pool.allowExitOnIdle === true;
    this.timeoutMs = options.query_timeout || MAX_TIMEOUT_MS;
    // This flag lets clients connect before their first statement. It is false in a Workers request, which saves a
    // round trip by sending its first read together with the login.
    this.#readsFromPrimary = session.modeOf(options.readPreference) === "primary" &&
      request === undefined;
    if (request === undefined) session.unrefIdle();
    // A request's connections stay open only while they have a registered user. Register the group, because the
    // caller's session may close before the `pg` clients end.
    request?.join(this.usage);
  }

  /** Returns the session for a statement issued in the current asynchronous context. */
  caller(): NativeSession {
    const session = sessionOf(this.#db);
    let native = this.#callers.get(session);
    if (native === undefined) {
      native = this.#nativeOf(session);
      this.#callers.set(session, native);
    }
    return native;
  }

  /** The timeout of the caller's session, unless `query_timeout` replaces it. */
  timeoutOf(caller: NativeSession): number | undefined {
    return caller === this.session || this.options.query_timeout ? undefined : caller.timeoutMs;
  }

  /** Returns the current Workers request. Requires `spansRequests`. Throws a `UsageError` in global scope. */
  runningRequest(): RequestScope {
    return this.caller().scope as RequestScope;
  }

  within(request: RequestScope): ClientGroup {
    return new ClientGroup(this.driver, this.#db, this.options, request);
  }

  /**
   * Returns the read preference for a read that may leave session state, such as a call of an unknown function. To
   * preserve that state the client must keep the connection, and only connections to the primary can be kept. The
   * result therefore favours the primary where the configured mode allows.
   */
  statefulReadPreference(caller: NativeSession): QueryOptions["readPreference"] {
    const { readPreference } = this.options;
    const mode = caller.modeOf(readPreference);
    const hasChoice = mode === "secondaryPreferred" || mode === "nearest";
    return hasChoice ? "primaryPreferred" : readPreference;
  }

  /** Whether clients outnumber connections. If so, an idle client must not keep a connection just for its settings. */
  get lacksConnections(): boolean {
    return this.usage.clients > this.session.maxConnections;
  }

  /** Whether there is one server, with a connection for every client. Each client then keeps its connection, as in `pg`. */
  get keepsConnections(): boolean {
    return this.session.hasOneServerFor(this.usage.clients);
  }

  /** Whether a client gets a connection before its first statement, so that it has a `processID`. */
  get connectsEagerly(): boolean {
    const isUseful = this.#readsFromPrimary || this.facts.readsProcessIds || this.hasConnectHook();
    return isUseful && !this.lacksConnections && this.session.hasSessions;
  }

  /** Counts a client, and raises the holdfast client's default `pool.max` to one connection for each. */
  count(by: 1 | -1): void {
    this.usage.clients += by;
    this.session.raiseDefaultPoolMax(this.usage.clients);
  }

  /** Repeats a statement's `pg_cancel_backend()` call in the background, in case the first call arrives too early. */
  repeatCancel(text: string, values: readonly unknown[]): void {
    const processId = cancelledProcess(text, values);
    if (processId === undefined) return;
    const { session, timeoutMs } = this;
    void repeatCancel(
      this.usage.running,
      processId,
      (cancelText, params) =>
        session.query(session.planOf(cancelText), params.map(String), {
          native: { protocol: "unnamed" },
          timeoutMs,
          signal: session.signal,
          readPreference: "primary",
        }),
    );
  }

  /** Checks that the database is reachable, because `connect()` in `pg` fails otherwise. A success is cached. */
  checkReachable(): Promise<void> | undefined {
    // Skipped in Workers: the check would stop every request from pipelining its first statement with the login.
    if (this.request !== undefined) return undefined;
    const timeoutMs = this.options.connectionTimeoutMillis || undefined;
    // The connection goes to the pool, where the first statement can reuse it.
    return this.#reached ??= this.session.reserve({ readPreference: "primaryPreferred", timeoutMs })
      .then((reservation) => reservation.release(false))
      .catch((error: unknown) => {
        // A `UsageError` only means that the connector cannot reserve connections.
        if (isUsageError(error)) return;
        this.#reached = undefined;
        throw error;
      });
  }

  #nativeOf(session: Session): NativeSession {
    const native = new NativeSession(session);
    return this.request === undefined ? native : native.within(this.request);
  }
}

/** Matches the call with a literal process ID, as Kysely writes it, or with a parameter. */
const CANCEL = /\bpg_cancel_backend\s*\(\s*(?:(\d+)|\$1)\s*\)/i;
/** The nth repeat waits n times this long (our choice: longer than a statement usually takes to reach the server). */
const PAUSE_MS = 20;
/**
 * The maximum number of repeats. A statement that still runs afterwards is assumed to be cancelled but slow to stop.
 */
const MAX_REPEATS = 5;

/** Returns the process ID that a statement passes to `pg_cancel_backend()`, or `undefined` if there is none. */
export function cancelledProcess(text: string, [value]: readonly unknown[]): number | undefined {
  const found = CANCEL.exec(text);
  if (found === null) return undefined;
  const processId = Number(found[1] ?? value);
  return Number.isSafeInteger(processId) ? processId : undefined;
}

/**
 * PostgreSQL ignores a cancel for an idle backend. With `pg`, opening a new connection delays the cancel enough. holdfast
 * reuses an open connection, so the cancel can overtake the statement.
 *
 * Repeats the cancel while the same statement runs. Never rejects: the caller gets the result of the original cancel.
 */
export async function repeatCancel(
  running: ConnectionUsage["running"],
  processId: number,
  send: (text: string, values: readonly unknown[]) => Promise<unknown>,
): Promise<void> {
  const statement = running.get(processId);
  if (statement === undefined) return;
  for (let times = 1; times <= MAX_REPEATS; times++) {
    await sleep(times * PAUSE_MS);
    if (running.get(processId) !== statement) return;
    await send("select pg_catalog.pg_cancel_backend($1)", [processId]).catch(() => undefined);
  }
}
