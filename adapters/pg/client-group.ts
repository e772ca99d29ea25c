/**
 * What the clients of one pool share, and what all clients of one holdfast share.
 *
 * @module
 */

import { isHoldfastError } from "../../src/errors.ts";
import type { Holdfast } from "../../src/holdfast.ts";
import type { QueryOptions } from "../../src/options/call.ts";
import type { Session } from "../../src/session.ts";
import { MAX_TIMEOUT_MS, sessionOf } from "../query-builders/session.ts";
import { IdleHolders } from "./idle-holders.ts";
import { NativeSession } from "../../src/native-session.ts";
import { cancelledProcess, repeatCancel, type Running } from "./repeat-cancel.ts";
import { Catalog, CatalogCache } from "./state/catalog.ts";

/** The options that `holdfast/pg` adds to those of `pg`. */
export interface HoldfastPgOptions {
  /** Where reads go. @default {the holdfast's} */
  readonly readPreference?: QueryOptions["readPreference"];
  /**
   * Whether every query is prepared, as those of `db.query` are, and not only one with a `name`. That is faster, and has
   * the limits of prepared statements.
   * @default {false}
   */
  readonly prepare?: boolean;
  /**
   * Whether an error's `message`, `detail`, `hint` and `where` have `$1` or `…` in place of parameter values. Its `cause`
   * always has.
   * @default {false}
   */
  readonly redactErrors?: boolean;
}

/** The options that a group applies itself. */
export interface GroupOptions extends HoldfastPgOptions {
  readonly query_timeout?: number | undefined;
  readonly connectionTimeoutMillis?: number | undefined;
  readonly allowExitOnIdle?: boolean | undefined;
}

/** Of all clients of one holdfast. */
export class Shared {
  readonly catalog: CatalogCache = new CatalogCache();
  readonly running: Running = new Map();
  /** The clients that are connected, and those of them that keep a connection for its state. */
  clients = 0;
  keepers = 0;
  /** The application reads `processID`. */
  readsProcessIds = false;
}

const SHARED = new WeakMap<object, Shared>();

/** The clients of a pool, or a client without one. */
export class ClientGroup {
  /** So that each client sees what the others wrote. */
  readonly session: NativeSession;
  readonly options: GroupOptions;
  readonly shared: Shared;
  readonly catalog: Catalog;
  readonly idleHolders: IdleHolders = new IdleHolders();
  readonly allowExitOnIdle: boolean;
  /** The application's `query_timeout`; `pg` has no limit of its own. */
  readonly timeoutMs: number;
  /** Where a read goes that calls an unknown function: to the primary, where the client can stay. */
  readonly doubtfulReads: QueryOptions["readPreference"];
  /** Set by the pool: whether the application has code for each new client, which mostly needs a session. */
  setsClientsUp: () => boolean = () => false;
  readonly #readsFromPrimary: boolean;
  #reached: Promise<void> | undefined;

  constructor(db: Holdfast | Session, options: GroupOptions) {
    const session = this.session = new NativeSession(sessionOf(db));
    const { client } = session;
    this.options = options;
    this.shared = SHARED.get(client) ?? new Shared();
    SHARED.set(client, this.shared);
    this.catalog = new Catalog(session, this.shared.catalog);
    this.allowExitOnIdle = options.allowExitOnIdle ?? client.settings.pool.allowExitOnIdle === true;
    this.timeoutMs = options.query_timeout || MAX_TIMEOUT_MS;
    const mode = session.modeOf(options.readPreference);
    const hasChoice = mode === "secondaryPreferred" || mode === "nearest";
    this.doubtfulReads = hasChoice ? "primaryPreferred" : options.readPreference;
    this.#readsFromPrimary = mode === "primary";
    session.unrefIdle();
  }

  /** There are more clients than connections: one that is idle must not keep a connection for its settings. */
  get lacksConnections(): boolean {
    return this.shared.clients > this.session.maxConnections;
  }

  get usesAllConnections(): boolean {
    return this.shared.clients >= this.session.maxConnections;
  }

  /** Whether a client gets a connection before its first statement, so that it has a `processID`. */
  get connectsAtOnce(): boolean {
    const isOfUse = this.#readsFromPrimary || this.shared.readsProcessIds || this.setsClientsUp();
    return isOfUse && !this.lacksConnections && this.session.hasSessions;
  }

  /** As with `pg` each client can have a connection, and one is left for the holdfast's other calls. */
  count(what: "clients" | "keepers", by: 1 | -1): void {
    const { shared } = this;
    shared[what] += by;
    if (by > 0) this.session.raiseDefaultPoolMax(Math.max(shared.clients, shared.keepers + 1));
  }

  /** For a statement that calls `pg_cancel_backend()`. */
  repeatCancel(text: string, values: readonly unknown[]): void {
    const processId = cancelledProcess(text, values);
    if (processId === undefined) return;
    const { session, timeoutMs } = this;
    void repeatCancel(
      this.shared.running,
      processId,
      (again, to) =>
        session.query(again, to.map(String), {
          native: { protocol: "unnamed" },
          timeoutMs,
          signal: session.signal,
          readPreference: "primary",
        }),
    );
  }

  /** `pg` says on `connect()` whether there is a database, and so the first client looks whether there is one. */
  reach(): Promise<void> {
    return this.#reached ??= this.#connectOnce().catch((error: unknown) => {
      this.#reached = undefined;
      throw error;
    });
  }

  /** Opens a connection, which the first statement then finds open. */
  async #connectOnce(): Promise<void> {
    const timeoutMs = this.options.connectionTimeoutMillis;
    try {
      const limit = timeoutMs ? { timeoutMs } : {};
      const connection = await this.session.reserve({
        readPreference: "primaryPreferred",
        ...limit,
      });
      await connection.release(false);
    } catch (error) {
      // A connector without sessions.
      if (!isHoldfastError(error) || error.code !== "USAGE") throw error;
    }
  }
}
