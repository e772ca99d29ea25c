/**
 * The failover lease: a shared store that offers leases elects the coordinator, and the lease's token is the failover's
 * fencing token. The servers' own locks keep two coordinators apart; the lease only saves the second one from trying.
 *
 * @module
 */

import { isLeasing, reporterOf } from "../sharing/shared-state.ts";
import { boundOf, succeeds, withTimeout } from "../async/wait.ts";
import type { FailoverClient } from "./state.ts";

const NAME = "failover";
/** Ten times what a failover takes. After so long another process takes over from a dead coordinator. */
const TTL_MS = 3_000;
/** The lease is renewed after this share of its time. */
const RENEW_RATIO = 1 / 3;
/** A slow store must not delay a failover that the servers' locks make safe. */
const LIMIT_MS = 250;

/** A lease that is renewed until it is given back. */
export class FailoverLease {
  /** `nobody`: there is no store with leases, or it does not answer. The servers' locks alone decide then. */
  holder: "mine" | "theirs" | "nobody" = "nobody";
  /** Rises with each new holder; `undefined`: no store gave one. */
  token: number | undefined;
  readonly #client: FailoverClient;
  #askAt = -Infinity;
  #asking: Promise<void> | undefined;

  constructor(client: FailoverClient) {
    this.#client = client;
  }

  /** Renews the lease if that is due. Only the first answer is awaited: a slow store must not slow down each step. */
  async renew(): Promise<void> {
    const isFirst = this.#askAt === -Infinity;
    if (this.#client.runtime.clock.now() < this.#askAt) return;
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = undefined;
    });
    if (isFirst) await this.#asking;
  }

  /** Never rejects. */
  async #ask(): Promise<void> {
    const { sharedState, runtime: { clock } } = this.#client;
    if (!sharedState || !isLeasing(sharedState.store)) return;
    const { store } = sharedState;
    const holder = reporterOf(this.#client, sharedState);
    try {
      const asked = store.lease({ name: NAME, holder, ttlMs: TTL_MS });
      const answer = await withTimeout(asked, boundOf(this.#client, LIMIT_MS));
      this.holder = answer.held ? "mine" : "theirs";
      if (answer.held) this.token = answer.token;
      const againInMs = answer.held ? answer.forMs * RENEW_RATIO : LIMIT_MS;
      this.#askAt = clock.now() + Math.min(TTL_MS, Math.max(1, againInMs || LIMIT_MS));
    } catch {
      this.holder = "nobody";
      this.#askAt = clock.now() + LIMIT_MS;
    }
  }

  /** Gives the lease back, so that another process need not wait for its end. Never rejects. */
  async giveBack(): Promise<void> {
    const { sharedState } = this.#client;
    if (this.holder !== "mine" || !sharedState || !isLeasing(sharedState.store)) return;
    this.holder = "nobody";
    const { store, reporter: holder } = sharedState;
    // If this fails, the lease expires by itself.
    await succeeds(() => store.unlease({ name: NAME, holder }), boundOf(this.#client, LIMIT_MS));
  }
}
