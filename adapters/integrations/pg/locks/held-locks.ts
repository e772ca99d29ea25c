/**
 * The session advisory locks of one client behind a transaction pooler: counts them, and waits for them.
 *
 * A lock must not keep its holder from the server. So a client that has no lock waits without a server session, by trying
 * again after a pause, and a first lock is kept only if the pooler can still lend another session.
 *
 * @module
 */

import { wait } from "../../../../src/async/wait.ts";
import { backoffMs } from "../../../../src/time/backoff.ts";
import { randomRatio } from "../../../shared/runtimes/prerender.ts";
import type { ConnectionUsage } from "../client-group.ts";
import { LOST } from "../to-pg-error.ts";
import { type Lock, LockConnection, type LockServer } from "./lock-connection.ts";
import { abortedLock, noSecondSession, waitedInTransaction } from "./lock-errors.ts";

/** The pauses between two attempts. All limits are our choice. */
const PAUSES = { firstMs: 10, maxMs: 250 };
/** The waits for another server session, and the pauses between them, in which other clients can use the last one. */
const SPARE_WAITS = { firstMs: 200, maxMs: 1_000 };
const MAX_SPARE_WAITS = 5;
/** The longest wait of a client whose transaction keeps a server session, and perhaps rows that the holder needs. */
const IN_TRANSACTION_MS = 5_000;

/** A time limit, and the error for its end. */
export interface Limit {
  readonly ms: number;
  error(): Error;
}

export interface LockRequest {
  readonly server: LockServer;
  readonly lock: Lock;
  /** False for `pg_try_advisory_lock()`. */
  readonly waits: boolean;
  readonly isInTransaction: boolean;
  /** The pooler may be in session mode, where the client's own connection may have its last session. */
  readonly mayKeepSession: boolean;
  /** The caller's timeout, and the server's `statement_timeout`. */
  readonly limits: readonly Limit[];
  /** The server's `lock_timeout`. */
  readonly waitLimits: readonly Limit[];
  readonly signal: AbortSignal | undefined;
}

/** How an attempt at a first lock has ended. */
type Attempt = "taken" | "busy" | "no spare session";

export class HeldLocks {
  /** By `idOf`. PostgreSQL releases a lock after as many unlocks as there were locks. */
  readonly #held = new Map<string, Lock & { count: number }>();
  /** Open while a lock is held or being taken. */
  #connection: LockConnection | undefined;
  #ended: AbortController | undefined;
  readonly #shared: Pick<ConnectionUsage, "lastLockTurn">;
  readonly #onLost: (error: Error) => void;

  /** `onLost` is called while `isHeld` is still true. */
  constructor(shared: Pick<ConnectionUsage, "lastLockTurn">, onLost: (error: Error) => void) {
    this.#shared = shared;
    this.#onLost = onLost;
  }

  get isHeld(): boolean {
    return this.#held.size > 0;
  }

  /** Whether another session that asks for `lock` would have to wait for this client. */
  excludes({ key, isShared }: Lock): boolean {
    return this.#held.has(idOf({ key, isShared: false })) ||
      !isShared && this.#held.has(idOf({ key, isShared: true }));
  }

  /** Resolves to whether the client has the lock. */
  async take(request: LockRequest): Promise<boolean> {
    const { lock } = request, held = this.#held.get(idOf(lock));
    if (held) return ++held.count > 0;
    this.#ended = new AbortController();
    const deadline = new Deadline(request, this.#ended.signal);
    try {
      const isTaken = this.#connection
        ? await this.#takeFurther(this.#connection, request, deadline)
        : await this.#takeFirst(request, deadline);
      if (!isTaken) return false;
      if (this.#connection?.isClosed !== false) throw new Error(LOST);
      this.#held.set(idOf(lock), { ...lock, count: 1 });
      this.#connection.onLost = this.#onLost;
      return true;
    } finally {
      if (!this.isHeld) await this.releaseAll();
    }
  }

  /** Resolves to whether the client had the lock. */
  async release(lock: Lock): Promise<boolean> {
    const held = this.#held.get(idOf(lock));
    if (held === undefined) return false;
    if (--held.count > 0) return true;
    this.#held.delete(idOf(lock));
    await (this.isHeld ? this.#connection?.keepOnly([...this.#held.values()]) : this.releaseAll());
    return true;
  }

  /** Never rejects. */
  async releaseAll(): Promise<void> {
    const connection = this.#connection;
    this.#connection = undefined;
    this.#held.clear();
    await connection?.close();
  }

  /** Also ends a wait. Returns `undefined` if there is nothing to wait for. Never rejects. */
  end(): Promise<void> | undefined {
    this.#ended?.abort();
    return this.#connection && this.releaseAll();
  }

  async #takeFirst(request: LockRequest, deadline: Deadline): Promise<boolean> {
    const { server, lock, waits, isInTransaction, mayKeepSession } = request;
    const noSession = () => noSecondSession(server.endpoint);
    const limit = isInTransaction || mayKeepSession
      ? { ms: IN_TRANSACTION_MS, error: noSession }
      : undefined;
    const connection = this.#connection = await deadline.open(limit);
    const loginMs = Math.min(deadline.elapsedMs, SPARE_WAITS.maxMs);
    const attempt = async (number: number): Promise<Attempt> => {
      await deadline.within(connection.begin(deadline.leftMs), limit);
      const isTaken = await deadline.within(connection.tryLock(lock, false)) === "taken";
      const limitMs = loginMs + backoffMs(number, randomRatio(), SPARE_WAITS);
      // The session of an open transaction is the other one.
      if (isTaken && (isInTransaction || await hasSpareSession(server, deadline, limitMs))) {
        return "taken";
      }
      await deadline.within(connection.rollBack());
      return isTaken ? "no spare session" : "busy";
    };
    for (let attempts = 1;; attempts++) {
      let outcome = await attempt(1);
      if (outcome === "no spare session") outcome = await this.#retryInTurn(attempt, deadline);
      if (outcome === "no spare session") throw noSession();
      if (outcome === "taken" || !waits) return outcome === "taken";
      await deadline.pauseForLock(attempts);
    }
  }

  /** Clients that all try at once take the pooler's last sessions from each other, so they go one at a time. */
  async #retryInTurn(
    attempt: (number: number) => Promise<Attempt>,
    deadline: Deadline,
  ): Promise<Attempt> {
    const before = this.#shared.lastLockTurn;
    const turn = deadline.within(before).then(async () => {
      for (let number = 2;; number++) {
        const outcome = await attempt(number);
        if (outcome !== "no spare session" || number === MAX_SPARE_WAITS) return outcome;
        await deadline.pause(backoffMs(number, randomRatio(), SPARE_WAITS));
      }
    });
    this.#shared.lastLockTurn = before.then(() => turn).then(() => {}, () => {});
    return await turn;
  }

  /** The client keeps its server session anyway, so it waits in the server. */
  async #takeFurther(
    connection: LockConnection,
    { lock, waits }: LockRequest,
    deadline: Deadline,
  ): Promise<boolean> {
    const hasKey = this.excludes({ key: lock.key, isShared: false });
    for (let attempts = 1;; attempts++) {
      const found = await connection.tryLock(lock, hasKey);
      if (found === "taken" || !waits) return found === "taken";
      if (found === "busy" && await connection.waitFor(lock, deadline.leftForLockMs)) {
        return true;
      }
      await deadline.pauseForLock(found === "busy" ? 1 : attempts);
    }
  }
}

function idOf({ key, isShared }: Lock): string {
  return `${key.join()} ${isShared}`;
}

/** A login may need a server session too, so it counts towards the limit. */
async function hasSpareSession(
  server: LockServer,
  deadline: Deadline,
  limitMs: number,
): Promise<boolean> {
  const opened = LockConnection.open(server), answer = opened.then((other) => other.ping());
  try {
    if (await deadline.pause(limitMs, answer) === "late") return false;
    await answer;
    return true;
  } finally {
    opened.then((other) => other.close(), () => {});
  }
}

/** The limits of one request. Its methods reject when one is reached, or the request is aborted. */
class Deadline {
  readonly #server: LockServer;
  readonly #signal: AbortSignal;
  readonly #startedAt: number;
  readonly #limit: Limit;
  /** The limit while another session has the lock. */
  readonly #lockLimit: Limit;

  constructor(
    { server, signal, limits, waitLimits, isInTransaction }: LockRequest,
    ended: AbortSignal,
  ) {
    const inTransaction = {
      ms: isInTransaction ? IN_TRANSACTION_MS : Infinity,
      error: () => waitedInTransaction(IN_TRANSACTION_MS),
    };
    this.#server = server;
    this.#signal = signal ? AbortSignal.any([signal, ended]) : ended;
    this.#startedAt = this.#now;
    this.#limit = shortest(limits);
    this.#lockLimit = shortest([this.#limit, ...waitLimits, inTransaction]);
  }

  get elapsedMs(): number {
    return this.#now - this.#startedAt;
  }

  get leftMs(): number {
    return this.#leftOf(this.#limit);
  }

  get leftForLockMs(): number {
    return this.#leftOf(this.#lockLimit);
  }

  async open(own: Limit | undefined): Promise<LockConnection> {
    const opened = LockConnection.open(this.#server);
    try {
      return await this.within(opened, own);
    } catch (error) {
      opened.then((late) => late.close(), () => {});
      throw error;
    }
  }

  /** `own` limits this step alone. */
  async within<T>(work: Promise<T>, own?: Limit): Promise<T> {
    if (await this.pause(own?.ms ?? Infinity, work) === "late" && own) throw own.error();
    return await work;
  }

  async pauseForLock(attempts: number): Promise<void> {
    if (this.leftForLockMs === 0) throw this.#lockLimit.error();
    await this.pause(Math.min(backoffMs(attempts, randomRatio(), PAUSES), this.leftForLockMs));
  }

  /** Waits for `ms`, or until `work` has settled. */
  async pause(ms: number, work?: Promise<unknown>): Promise<"done" | "late"> {
    const { leftMs } = this;
    const how = await wait(this.#server.scope, this.#signal, Math.min(ms, leftMs), work);
    if (how === "aborted") throw abortedLock(this.#signal.reason);
    if (how === "closed") throw new Error(LOST);
    if (how === "late" && leftMs <= ms) throw this.#limit.error();
    return how;
  }

  get #now(): number {
    return this.#server.scope.runtime.clock.now();
  }

  #leftOf({ ms }: Limit): number {
    return Math.max(0, ms - this.elapsedMs);
  }
}

function shortest(limits: readonly Limit[]): Limit {
  return limits.reduce((best, one) => one.ms < best.ms ? one : best);
}
