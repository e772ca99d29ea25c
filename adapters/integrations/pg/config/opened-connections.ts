/**
 * The connections that `client.connect()` opens to check its login, until holdfast's pool takes them. As with `pg`, the
 * first clients of a pool log in at once. Unlike there, all are connected if one login has succeeded: a server
 * may have room for only some.
 *
 * @module
 */

import { clearTimeout, setTimeout } from "node:timers";
import type { Failure } from "../../../../src/model/failure.ts";
import { isFull } from "../../../../src/outcomes/classify-failure.ts";
import type { Connection } from "../../../../src/ports/connector.ts";

/** How long a connection stays open for the pool to take it (our choice). */
const KEEP_MS = 1_000;
/** No further login begins beside one that has taken this long, as in holdfast's pool (our choice). */
const SLOW_LOGIN_MS = 1_000;
/**
 * How long after a success the callers wait for the other logins. The first one also asks for the server's role, which
 * takes a few milliseconds there and would take a round trip later (our choice).
 */
const GRACE_MS = 20;

/** The logins for callers that wait together. It ends with the last of them, or soon after the first success. */
interface Round {
  readonly outcome: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (failure: unknown) => void;
  readonly beganAt: number;
  running: number;
  /** Whether several have run at the same time since the last one began alone. */
  hasOverlapped: boolean;
  /** Set by a success. */
  grace?: ReturnType<typeof setTimeout>;
}

/** `isFirst`: no other login of its round is running. */
type LogIn = (signal: AbortSignal, isFirst: boolean) => Promise<Connection>;

export class OpenedConnections {
  #round: Round | undefined;
  #hasFailed = false;
  /** The logins that go on after another one of their round has succeeded. */
  #late = 0;
  /** The pool's connects that wait for those. `undefined` tells one to log in by itself. */
  readonly #takers: ((connection: Connection | undefined) => void)[] = [];
  readonly #kept = new Map<Connection, ReturnType<typeof setTimeout>>();
  readonly #aborts = new Set<AbortController>();
  #isClosed = false;

  /**
   * Resolves when a login has succeeded that was running or began with this call. It begins one unless `most` are running.
   * After a failure, and beside a slow one, all callers share one.
   */
  open(logIn: LogIn, most: number): Promise<void> {
    if (!this.#round) void this.closeKept();
    const round = this.#round ??= newRound();
    const isHeldBack = this.#hasFailed || performance.now() - round.beganAt >= SLOW_LOGIN_MS;
    if (round.running < (isHeldBack ? 1 : most)) this.#begin(round, logIn);
    return round.outcome;
  }

  /** A connection that is open, or the next of those that are still logging in. */
  take(): Connection | undefined | Promise<Connection | undefined> {
    const kept = [...this.#kept.keys()];
    for (const connection of [...kept.filter(({ loginReport }) => loginReport), ...kept]) {
      this.#forget(connection);
      if (connection.usable) return connection;
    }
    if (this.#takers.length >= this.#late) return undefined;
    return new Promise((resolve) => this.#takers.push(resolve));
  }

  async closeKept(): Promise<void> {
    await Promise.all([...this.#kept.keys()].map((connection) => this.#close(connection)));
  }

  close(): Promise<void> {
    this.#isClosed = true;
    for (const abort of this.#aborts) abort.abort();
    return this.closeKept();
  }

  #begin(round: Round, logIn: LogIn): void {
    const abort = new AbortController();
    this.#aborts.add(abort);
    round.hasOverlapped = round.running > 0;
    round.running++;
    logIn(abort.signal, !round.hasOverlapped).finally(() => this.#aborts.delete(abort)).then(
      (connection) => this.#succeeded(round, connection),
      (failure: Failure) => this.#failed(round, failure, logIn),
    );
  }

  #succeeded(round: Round, connection: Connection): void {
    round.running--;
    if (round !== this.#round) this.#late--;
    else if (round.running === 0) this.#resolve(round);
    else round.grace ??= setTimeout(() => this.#resolve(round), GRACE_MS);
    const taker = this.#takers.shift();
    if (taker) return taker(connection);
    const keepMs = this.#isClosed ? 0 : KEEP_MS;
    this.#kept.set(connection, setTimeout(() => void this.#close(connection), keepMs));
  }

  #failed(round: Round, failure: Failure, logIn: LogIn): void {
    this.#hasFailed = true;
    round.running--;
    if (round !== this.#round) {
      if (this.#takers.length > --this.#late) this.#takers.pop()?.(undefined);
      return;
    }
    if (round.running > 0) return;
    if (round.grace) return this.#resolve(round);
    // A role's connection limit also counts the logins that it then refuses (`InitializeSessionUserId` in PostgreSQL).
    if (round.hasOverlapped && isFull(failure) && !this.#isClosed) return this.#begin(round, logIn);
    this.#round = undefined;
    round.reject(failure);
  }

  #resolve(round: Round): void {
    clearTimeout(round.grace);
    this.#late += round.running;
    this.#round = undefined;
    round.resolve();
  }

  #close(connection: Connection): Promise<void> {
    this.#forget(connection);
    return connection.close();
  }

  #forget(connection: Connection): void {
    clearTimeout(this.#kept.get(connection));
    this.#kept.delete(connection);
  }
}

function newRound(): Round {
  let resolve = (): void => {}, reject: Round["reject"] = () => {};
  const outcome = new Promise<void>((onSuccess, onFailure) => {
    resolve = onSuccess;
    reject = onFailure;
  });
  return { outcome, resolve, reject, beganAt: performance.now(), running: 0, hasOverlapped: false };
}
