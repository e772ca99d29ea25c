/**
 * Over HTTP a connection serves one call, but it may have opened a session over a WebSocket. The pool keeps that
 * for the next connection that needs one. No session is opened while one is idle, so the pool's limit holds for them too.
 *
 * @module
 */

import type {
  Connection,
  IdleSession,
  SessionPool,
  SessionSource,
} from "../../../src/ports/connector.ts";

/** Where the platform suspends the process, the request stays open for this idle time at most (our choice). */
const MAX_HELD_MS = 1_000;

interface IdleEntry {
  readonly session: IdleSession;
  readonly until: number;
  /** Ends its timer, and the request's wait. */
  readonly stop: () => void;
}

/** The idle sessions of a pool. The one used last is taken first. */
export class IdleSessions implements SessionSource {
  readonly validateTimeoutMs: number;
  readonly #entries: IdleEntry[] = [];
  readonly #expiries = new WeakMap<IdleSession, number>();
  readonly #place: SessionPool["place"];
  readonly #limits: SessionPool["limits"];
  readonly #closer: SessionPool["closer"];

  constructor({ place, limits, closer }: SessionPool) {
    this.#place = place;
    this.#limits = limits;
    this.#closer = closer;
    this.validateTimeoutMs = limits.validateTimeoutMs;
  }

  /** Keeps the connection's session, if it has one. A session has the lifetime of the connection that opened it. */
  keep(connection: Connection, expiresAt: number, now: number): void {
    const session = connection.detachSession?.();
    if (!session) return;
    expiresAt = this.#expiries.get(session) ?? expiresAt;
    this.#expiries.set(session, expiresAt);
    const invocation = this.#place.invocation?.();
    const idleMs = Math.min(
      this.#limits.idleTimeoutMs || Infinity,
      session.maxIdleMs,
      expiresAt - now,
      invocation ? Math.min(MAX_HELD_MS, (invocation.leftMs ?? Infinity) / 2) : Infinity,
    );
    if (idleMs <= 0) return this.#closer.close(session);
    const expire = (): void => this.#close(entry);
    const timer = idleMs === Infinity ? undefined : this.#place.clock.background(idleMs, expire);
    let settle = (): void => {};
    const stop = (): void => {
      timer?.cancel();
      settle();
    };
    const entry = { session, until: now + idleMs, stop };
    this.#entries.push(entry);
    session.setRef(false);
    try {
      invocation?.waitUntil?.(new Promise<void>((resolve) => settle = resolve));
    } catch {
      expire(); // The request is over.
    }
  }

  take<S extends IdleSession>(fits: (session: IdleSession) => session is S): S | undefined {
    for (let entry = this.#entries.pop(); entry !== undefined; entry = this.#entries.pop()) {
      const { session, until, stop } = entry;
      stop();
      // No timer runs in a frozen process.
      if (session.usable && this.#place.clock.now() < until && fits(session)) {
        session.setRef(true);
        return session;
      }
      this.#closer.close(session);
    }
    return undefined;
  }

  clear(): void {
    for (const entry of this.#entries.slice()) this.#close(entry);
  }

  #close(entry: IdleEntry): void {
    this.#entries.splice(this.#entries.indexOf(entry), 1);
    this.#closer.close(entry.session);
    entry.stop();
  }
}
