/**
 * The connection that holds a client's advisory locks behind a transaction pooler. Its open transaction keeps one server
 * session, and the locks are those of that transaction. So they end with the connection, whatever the pooler does with the
 * session afterwards. It is opened beside the pool, which may be full.
 *
 * CREATE INDEX CONCURRENTLY waits for the end of every transaction in which it sees a snapshot. So this one is READ
 * COMMITTED, uses the simple protocol, whose portals do not stay open, and is replaced by a new one from time to
 * time, in case one of its few queries was seen.
 *
 * @module
 */

import { boundOf, withTimeout } from "../../../../src/async/wait.ts";
import {
  type HealthEndpoint,
  openConnection,
  type Reservation,
  sendText,
  watchLimits,
} from "../../../../src/entries/native-session.ts";
import { Failure } from "../../../../src/model/failure.ts";
import type { RawRow } from "../../../../src/model/result.ts";
import type { Connection } from "../../../../src/ports/connector.ts";
import { clearTimeout, setTimeout } from "../platform.ts";
import { LOST } from "../to-pg-error.ts";

/** One lock. `key` is one `int8` or two of `int4`. */
export interface Lock {
  readonly key: readonly bigint[];
  readonly isShared: boolean;
}

/** The server of a client's connection, and the scope in which the client runs. */
export type LockServer = Pick<Reservation, "scope" | "terms"> & {
  readonly endpoint: HealthEndpoint;
};

/** A pooler may limit how long a transaction is idle, in whole seconds (PgBouncer's `idle_transaction_timeout`). */
const HEARTBEAT_MS = 500;
/** How often a heartbeat replaces the transaction (our choice). */
const RENEW_EVERY = 20;
/** After this time without an answer the connection counts as lost (our choice). */
const ANSWER_MS = 30_000;
/** The longest wait for the rollback that releases the locks. The connection is closed in any case (our choice). */
const CLOSE_MS = 2_000;
export const LOCK_NOT_AVAILABLE = "55P03";

const BEGIN = "begin isolation level read committed";
/** Older servers lack `transaction_timeout`. */
const WITHOUT_TIMEOUTS = "select pg_catalog.set_config(name, '0', true) from pg_catalog.unnest(" +
  "array['idle_in_transaction_session_timeout', 'transaction_timeout', 'statement_timeout']) name " +
  "where pg_catalog.current_setting(name, true) is not null";
/** Long enough for the server to look for a deadlock. */
const TURN_MS =
  "extract(epoch from pg_catalog.current_setting('deadlock_timeout')::interval) * 1000 + 250";

export class LockConnection {
  /** Called once if the connection ends otherwise than by `close()`. */
  onLost: ((error: Error) => void) | undefined;
  readonly server: LockServer;
  readonly #connection: Connection;
  readonly #stopWatching: () => void;
  /** The end of the last request. Never rejects. */
  #answered: Promise<unknown> = Promise.resolve();
  #state: "idle" | "in transaction" | "closed" = "idle";
  /** The locks that the transaction has. */
  #locks: readonly Lock[] = [];
  #isBusy = false;
  #beats = 0;
  #heartbeat: ReturnType<typeof setTimeout> | undefined;

  static async open(server: LockServer): Promise<LockConnection> {
    const { scope, endpoint } = server;
    const bound = boundOf(scope, scope.client.settings.pool.connectTimeoutMs);
    return new LockConnection(server, await openConnection(endpoint.connector, bound));
  }

  private constructor(server: LockServer, connection: Connection) {
    const { scope, terms, endpoint } = server;
    this.server = server;
    this.#connection = connection;
    connection.onLost = () => this.#lose(connection.endedBy ?? new Error(LOST));
    // The client decides whether the process may exit.
    connection.setRef?.(false);
    const limits = { ...terms, signal: undefined };
    this.#stopWatching = watchLimits(scope, limits, endpoint, (loss) => this.#lose(loss("no")));
  }

  get isClosed(): boolean {
    return this.#state === "closed";
  }

  /** Resolves when the pooler has lent a server session. */
  async begin(limitMs: number): Promise<void> {
    await this.#send(BEGIN, limitMs);
    if (!this.isClosed) this.#state = "in transaction";
    await this.#send(WITHOUT_TIMEOUTS);
  }

  /** Releases all locks, and the server session. */
  async rollBack(): Promise<void> {
    if (!this.isClosed) this.#state = "idle";
    this.#locks = [];
    await this.#send("rollback");
  }

  /** Resolves when the pooler has lent a server session for one statement. */
  async ping(): Promise<void> {
    await this.#send("select pg_catalog.pg_backend_pid()");
  }

  /**
   * `inherited`: another client of the pooler has left the lock on this very session, so the server would grant it
   * wrongly. `hasKey`: this transaction has the key in the other mode, which rules that out.
   */
  async tryLock(lock: Lock, hasKey: boolean): Promise<"taken" | "busy" | "inherited"> {
    const attempt = callOf("pg_try_advisory_xact_lock", lock);
    const row = await this.#send(
      `select ${hasKey ? attempt : `case when not ${isOnSession(lock)} then ${attempt} end`}`,
    );
    if (row?.[0] === null) return "inherited";
    if (row?.[0] !== "t") return "busy";
    this.#locks = [...this.#locks, lock];
    return "taken";
  }

  /**
   * Waits in the server for a short time, so that the server can find a deadlock. Resolves to whether it has the lock.
   * The transaction is then a new one, in case CREATE INDEX CONCURRENTLY has seen the wait's snapshot.
   */
  async waitFor(lock: Lock, limitMs: number): Promise<boolean> {
    const timeout = `least(${TURN_MS}, ${
      Math.max(1, Math.ceil(Math.min(limitMs, ANSWER_MS / 2)))
    })::int8::text`;
    try {
      await this.#send(
        `savepoint attempt; select pg_catalog.set_config('lock_timeout', ${timeout}, true); ` +
          `select ${callOf("pg_advisory_xact_lock", lock)}`,
      );
    } catch (error) {
      if (this.isClosed) throw error;
      await this.keepOnly(this.#locks, "rollback to attempt; ");
      if (error instanceof Failure && error.code === LOCK_NOT_AVAILABLE) return false;
      throw error;
    }
    await this.keepOnly([...this.#locks, lock]);
    return true;
  }

  /** Replaces the transaction by one that has these of its locks. `first` is sent in front. */
  async keepOnly(locks: readonly Lock[], first = ""): Promise<void> {
    this.#locks = locks;
    await this.#send(first + renewalWith(locks)).catch((error: Error) => {
      this.#lose(error);
      throw error;
    });
  }

  /** Unless a request is running, the locks are free when it resolves. Never rejects. */
  async close(): Promise<void> {
    this.onLost = undefined;
    if (this.#state === "in transaction" && !this.#isBusy) {
      const bound = boundOf(this.server.scope, CLOSE_MS);
      await withTimeout(this.rollBack(), bound).catch(() => {});
    }
    this.#lose(new Error(LOST));
  }

  #send(text: string, limitMs = ANSWER_MS): Promise<RawRow | undefined> {
    this.#isBusy = true;
    return this.#enqueue(text, Math.max(limitMs, ANSWER_MS)).finally(() => this.#isBusy = false);
  }

  #enqueue(text: string, limitMs: number): Promise<RawRow | undefined> {
    const row = this.#answered.then(() => this.#ask(text, limitMs));
    this.#answered = row.catch(() => {});
    return row;
  }

  async #ask(text: string, limitMs: number): Promise<RawRow | undefined> {
    if (this.isClosed) throw new Error(LOST);
    const connection = this.#connection, bound = boundOf(this.server.scope, limitMs);
    clearTimeout(this.#heartbeat);
    try {
      const answer = sendText<RawRow>(connection, text, { raw: true, protocol: "simple" });
      return (await withTimeout(answer, bound, () => new Error(LOST))).rows[0];
    } catch (error) {
      if (!(error instanceof Failure) || !connection.usable) this.#lose(error as Error);
      throw error;
    } finally {
      if (this.#state === "in transaction") {
        this.#heartbeat = setTimeout(this.#beat, HEARTBEAT_MS);
        this.#heartbeat.unref?.();
      }
    }
  }

  /** SHOW takes no snapshot. */
  readonly #beat = (): void => {
    this.#beats++;
    const text = this.#beats % RENEW_EVERY === 0
      ? renewalWith(this.#locks)
      : "show transaction_isolation";
    this.#enqueue(text, ANSWER_MS).catch((error: Error) => this.#lose(error));
  };

  #lose(error: Error): void {
    if (this.isClosed) return;
    this.#state = "closed";
    clearTimeout(this.#heartbeat);
    this.#stopWatching();
    this.#connection.destroy();
    this.onLost?.(error);
  }
}

/** The session holds the locks between the two transactions. The pooler sees no end of one, because this is one request. */
function renewalWith(locks: readonly Lock[]): string {
  const each = (name: string) => locks.map((lock) => `select ${callOf(name, lock)}`);
  return [
    ...each("pg_advisory_lock"),
    "rollback",
    BEGIN,
    ...each("pg_advisory_xact_lock"),
    ...each("pg_advisory_unlock"),
    WITHOUT_TIMEOUTS,
  ].join("; ");
}

function callOf(name: string, { key, isShared }: Lock): string {
  const parts = key.map((part) => `'${part}'::${key.length === 1 ? "int8" : "int4"}`);
  return `pg_catalog.${name}${isShared ? "_shared" : ""}(${parts.join(", ")})`;
}

/** The condition that the session has a lock that conflicts with this one. `pg_locks` shows a key as two OIDs. */
function isOnSession({ key, isShared }: Lock): string {
  const [first = 0n, second] = key;
  const ids = (second === undefined ? [first >> 32n, first] : [first, second]).map((half) =>
    `'${BigInt.asUintN(32, half)}'::oid`
  );
  return "exists (select from pg_catalog.pg_locks where locktype = 'advisory' " +
    `and pid = pg_catalog.pg_backend_pid() and (classid, objid, objsubid) = (${
      ids.join(", ")
    }, ${key.length})` +
    `${isShared ? " and mode = 'ExclusiveLock'" : ""})`;
}
