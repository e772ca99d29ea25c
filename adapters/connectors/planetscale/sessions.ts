/**
 * A cache of sessions that have run their setup statements. Without it, each read on a replica would need an extra
 * round trip for `use @replica`.
 *
 * The cache holds a session's state from right after the setup, so later changes never reach the next connection. Only
 * one connection uses a session at a time, because the API rejects concurrent requests in one session.
 *
 * @module
 */

import { firstWord } from "../../../src/statement/lexer.ts";

/** The most cached sessions; a full cache drops its oldest session. This is not a limit of PlanetScale. */
const MAX_CACHED = 16;
/**
 * A session that has been idle for longer than this is not reused. PlanetScale states no session lifetime, but its
 * simulator ps-http-sim expires sessions after 10 s.
 */
const MAX_AGE_MS = 5_000;

interface CachedSession {
  readonly session: unknown;
  readonly since: number;
}

/** The idle sessions of one connector. */
export class SessionCache {
  readonly #now: () => number;
  readonly #cached: CachedSession[] = [];

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Removes and returns the most recently used session, or `undefined` if the cache has no unexpired session. */
  acquire(): unknown {
    const stored = this.#cached.pop();
    if (stored === undefined) return undefined;
    if (this.#now() - stored.since <= MAX_AGE_MS) return stored.session;
    // The remaining sessions are older, so they have expired too.
    this.#cached.length = 0;
    return undefined;
  }

  /** Adds a session to the cache. `session` must be the state from right after the setup. */
  release(session: unknown): void {
    if (this.#cached.length === MAX_CACHED) this.#cached.shift();
    this.#cached.push({ session, since: this.#now() });
  }
}

/** Whether the statement is a read that leaves no session state, such as a variable or a lock, on the server. */
export function leavesNoSessionState(text: string): boolean {
  return /^(?:select|with|show|explain)$/.test(firstWord(text, "mysql")) &&
    !/(?<!@)@(?!@)|:=|lock|into\b/i.test(text);
}
