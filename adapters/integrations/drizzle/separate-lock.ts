/**
 * The migrations' lock on a connection of its own, which is opened beside the pool because that may be full.
 *
 * Behind a pooler it is the lock of an open transaction, so that it ends with the connection and is never left on a
 * server session. On MySQL it is a named lock. Vitess ends that when its session is idle for the transaction timeout,
 * which frees the lock of a killed process, and would free that of a session which waits for a long statement.
 *
 * @module
 */

import {
  AmbiguousWriteError,
  type HoldfastError,
  type RawRow,
  type Session,
  UnavailableError,
} from "../../../mod.ts";
import { boundOf, wait, withTimeout } from "../../../src/async/wait.ts";
import {
  type HealthEndpoint,
  openConnection,
  poolerError,
  type Reservation,
  sendText,
} from "../../../src/entries/native-session.ts";
import { messageOf } from "../../../src/model/failure.ts";
import type { Executed } from "../../../src/model/outcome.ts";
import type { Connection } from "../../../src/ports/connector.ts";
import { isLocked, retryWhileLocked, tryLock } from "./migration-lock.ts";

/** A pooler may limit how long a transaction is idle, in whole seconds. All limits are our choice. */
const HEARTBEAT_MS = 500;
/** After this time without an answer the lock counts as lost. */
const ANSWER_MS = 30_000;
/** How long, and how often, to wait for a pooler's second session. Its other clients may be waiting meanwhile. */
const SECOND_SESSION_MS = 2_500;
const MAX_SHORTAGES = 2;

/**
 * CREATE INDEX CONCURRENTLY waits for the end of every transaction in which it sees a snapshot. So this one is READ
 * COMMITTED, and uses the simple protocol, whose portals do not stay open. Older servers lack `transaction_timeout`.
 */
const BEGIN = "begin isolation level read committed";
const WITHOUT_TIMEOUTS =
  "select pg_catalog.set_config(name, '0', true) from pg_catalog.pg_settings " +
  "where name in ('idle_in_transaction_session_timeout', 'transaction_timeout')";
/** It takes no snapshot. */
const HEARTBEAT = "set local lock_timeout = 0";
/** Without Vitess, MySQL would keep the session of a killed process for eight hours. */
const IDLE_LIMIT = "set wait_timeout = 20";

export class SeparateLock {
  readonly #reservation: Reservation;
  readonly #connection: Connection;
  readonly #key: bigint;
  readonly #isMysql: boolean;
  /** The id of MySQL's connection that has the lock. */
  #holder: string | null | undefined;
  #state: "not taken" | "held" | "released" | { readonly lostBy: unknown } = "not taken";
  /** The end of the last request. Never rejects. */
  #answered: Promise<unknown> = Promise.resolve();
  #heartbeat: { cancel(): void } | undefined;

  /** Waits for the lock. If it is lost later, `reservation` is closed. */
  static async take(
    session: Session,
    reservation: Reservation,
    key: bigint,
  ): Promise<SeparateLock> {
    const { scope } = reservation;
    let shortages = 0;
    return await retryWhileLocked(session, async () => {
      // A waiter opens no second connection, which could take a session that the holder needs.
      if (await isHeldElsewhere(reservation, key)) {
        shortages = 0;
        return "locked";
      }
      const endpoint = reservation.endpoint as HealthEndpoint; // it has just answered
      const bound = boundOf(scope, scope.client.settings.pool.connectTimeoutMs);
      const connection = await openConnection(endpoint.connector, bound).catch(notTaken);
      const lock = new SeparateLock(reservation, connection, key);
      const outcome = await lock.#attempt().catch(async (error: unknown) => {
        await lock.release();
        return notTaken(error);
      });
      if (outcome === "taken") return lock;
      await lock.release();
      if (outcome === "no second session" && ++shortages === MAX_SHORTAGES) {
        throw poolerError(endpoint, "unknown", NO_SECOND_SESSION);
      }
      return "locked";
    });
  }

  private constructor(reservation: Reservation, connection: Connection, key: bigint) {
    this.#reservation = reservation;
    this.#connection = connection;
    this.#key = key;
    this.#isMysql = reservation.client.dialect === "mysql";
    connection.onLost = () => this.#lose(connection.endedBy);
  }

  /** Asks the server whether the lock is still held. Never rejects: if it is not, the reservation is closed. */
  async confirm(): Promise<void> {
    try {
      const row = await this.#ask(this.#isMysql ? holderQuery(this.#key) : HEARTBEAT);
      if (row?.[0] !== this.#holder) throw new Error("the server has ended its session");
    } catch (error) {
      this.#lose(error);
    }
  }

  /** The error of a statement that has failed after the lock was lost; `undefined`: it was not lost. */
  lossError(executed: Executed): HoldfastError | undefined {
    if (typeof this.#state === "string") return undefined;
    const cause = this.#state.lostBy;
    const message = `migrate() has lost its lock (${messageOf(cause)}), and has stopped ` +
      "because another process may be applying the same migrations";
    const facts = { cause, endpoint: this.#reservation.endpointId, kind: "disconnected" } as const;
    return new (executed === "no" ? UnavailableError : AmbiguousWriteError)(message, facts);
  }

  /** Never rejects. */
  async release(): Promise<void> {
    const mayHold = this.#state === "held" || this.#holder !== undefined;
    this.#state = "released";
    this.#heartbeat?.cancel();
    // A pooler closes a server session that is left in a transaction.
    const text = this.#isMysql ? `select release_lock(${nameOf(this.#key)})` : "rollback";
    if (mayHold || this.#connection.inTransaction) await this.#ask(text).catch(() => {});
    this.#connection.destroy();
  }

  async #attempt(): Promise<"taken" | "locked" | "no second session"> {
    const outcome = await (this.#isMysql ? this.#attemptOnMysql() : this.#attemptOnPostgres());
    if (outcome === "taken") this.#beatLater();
    return outcome;
  }

  async #attemptOnMysql(): Promise<"taken" | "locked"> {
    const row = await this.#ask(`select get_lock(${nameOf(this.#key)}, 0)`);
    if (isLocked(row)) return "locked";
    this.#state = "held";
    await this.#ask(IDLE_LIMIT).catch(() => {});
    this.#holder = (await this.#ask(holderQuery(this.#key)))?.[0];
    return this.#holder === null ? "locked" : "taken";
  }

  async #attemptOnPostgres(): Promise<"taken" | "locked" | "no second session"> {
    const text = `${BEGIN}; ${WITHOUT_TIMEOUTS}; ${tryLock(this.#key, "transaction")}`;
    const locking = this.#ask(text);
    if (!await this.#getsSession(locking)) return "no second session";
    if (isLocked(await locking)) return "locked";
    this.#state = "held";
    const working = this.#reservation.run({ text: "select 1", params: [] });
    return await this.#getsSession(working) ? "taken" : "no second session";
  }

  async #getsSession(answer: Promise<unknown>): Promise<boolean> {
    return await wait(this.#reservation.scope, undefined, SECOND_SESSION_MS, answer) !== "late";
  }

  #beatLater(): void {
    if (this.#state !== "held") return;
    const beat = () => void this.confirm().then(() => this.#beatLater());
    this.#heartbeat = this.#reservation.scope.runtime.clock.after(HEARTBEAT_MS, beat);
  }

  #lose(lostBy: unknown): void {
    if (this.#state !== "held") return;
    this.#state = { lostBy };
    void this.#reservation.release(true);
  }

  /** Resolves to the first row. One request runs at a time. */
  #ask(text: string): Promise<RawRow | undefined> {
    const row = this.#answered.then(async () => {
      const answer = sendText<RawRow>(this.#connection, text, { raw: true, protocol: "simple" });
      const bound = { clock: this.#reservation.scope.runtime.clock, limitMs: ANSWER_MS };
      return (await withTimeout(answer, bound, () => new Error("no answer"))).rows[0];
    });
    this.#answered = row.catch(() => {});
    return row;
  }
}

async function isHeldElsewhere(reservation: Reservation, key: bigint): Promise<boolean> {
  const isMysql = reservation.client.dialect === "mysql";
  const text = isMysql ? `select is_free_lock(${nameOf(key)})` : tryLock(key, "transaction");
  const { rows: [row] } = await reservation.run<RawRow>({
    text,
    params: [],
    options: { raw: true },
  });
  return isLocked(row);
}

function nameOf(key: bigint): string {
  return `'holdfast_migrate_${key}'`;
}

/** Vitess sends only a bare call to the session that has the lock. */
function holderQuery(key: bigint): string {
  return `select is_used_lock(${nameOf(key)})`;
}

function notTaken(cause: unknown): never {
  throw new UnavailableError(
    `migrate() could not take its lock on a second connection (${
      messageOf(cause)
    }). No migration was applied`,
    { cause },
  );
}

const NO_SECOND_SESSION =
  "a migration has a COMMIT, so its lock needs a second server session, and the pooler had none to lend. " +
  "No migration was applied. Give the pooler a pool size of two or more";
