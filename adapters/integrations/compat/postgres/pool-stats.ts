/**
 * `sql.stats` of postgres.js 4. `attachDatabasePool(sql)` of `@vercel/functions` reads it, and calls nothing on the tag.
 * So once it was read, the tag's connections are closed before Vercel suspends the instance. Elsewhere that has no effect.
 *
 * @module
 */

import type { Session } from "../../../../mod.ts";
import type { ClientState } from "../../../../src/client/client-state.ts";
import { suspensionOf } from "../../../../src/client/suspension.ts";
import type { Sql } from "./types.ts";

export class PoolStats {
  /** The calls that are still in a queue, although they were cancelled. */
  withdrawn = 0;
  /** The option `idle_timeout`; 0: none. */
  readonly #idleMs: number;
  /** The client of the tag's last call, which another tag may have taken since. */
  #client: ClientState | undefined;
  #wasRead = false;

  constructor(idleMs: number) {
    this.#idleMs = idleMs;
  }

  /** @param waitingForTurn the calls that wait for the one session of `max: 1` */
  read(waitingForTurn: number): Sql["stats"] {
    this.#wasRead = true;
    const pools = [...this.#client?.endpoints.values() ?? []].map(({ pool }) => pool.permits);
    const sum = (name: "idle" | "inUse" | "connecting" | "waiting"): number =>
      pools.reduce((all, permits) => all + permits[name], 0);
    const idle = sum("idle"), leased = sum("inUse"), opening = sum("connecting");
    const waiting = Math.max(0, sum("waiting") + waitingForTurn - this.withdrawn);
    return { connections: idle + leased + opening, opening, idle, leased, waiting };
  }

  /** @param releaseSession ends the one session of `max: 1` */
  noteCall(session: Session, releaseSession: (() => void) | undefined): void {
    this.#client = session["~parts"].client;
    const suspension = this.#wasRead ? suspensionOf(this.#client) : undefined;
    suspension?.attach(this.#idleMs);
    suspension?.noteCall();
    // Without `idle_timeout` the program relies on keeping its session.
    if (releaseSession && this.#idleMs > 0) suspension?.onPause.add(releaseSession);
  }

  /** A suspension does not wait for a statement on the kept session of `max: 1`. Its request then has to wait anew. */
  noteEnd(): void {
    const suspension = this.#wasRead ? this.#client?.suspension : undefined;
    if (suspension?.isPaused === true) suspension.noteCall();
  }
}
