/**
 * Connection validation: a connection that was idle for long is checked before a caller gets it.
 *
 * @module
 */

import type { Connection } from "../ports/connector.ts";
import type { Clock } from "../ports/runtime.ts";
import { type Bound, cancelAll, type CancelSet, withTimeout } from "../async/wait.ts";
import { noResponse } from "./pool-failure.ts";
import { mayValidate, type Permits } from "./rules/permits.ts";
import type { Lease } from "./lease.ts";
import type { PoolLimits } from "./pool-limits.ts";

/** The pool whose connections are validated. */
export interface ValidationHost {
  readonly permits: Permits;
  readonly clock: Clock;
  /**
   * Receives a connection that answered, for the next caller. It counts as neither in use nor idle.
   */
  makeAvailable(lease: Lease, now: number): void;
  /**
   * Receives one that did not answer. Those that have been idle for at least as long are not
   * trusted either.
   */
  failedValidation(lease: Lease, idleSince: number): void;
}

/** Validates connections, and counts them as `checking`. */
export class Validation {
  readonly #limits: PoolLimits;
  readonly #host: ValidationHost;
  readonly #cancels: CancelSet = new Set();

  constructor(limits: PoolLimits, host: ValidationHost) {
    this.#limits = limits;
    this.#host = host;
  }

  /** Whether the connection has to be validated. */
  isDue({ idleSince, heardAt }: Lease, now: number): boolean {
    const { validateAfterIdleMs } = this.#limits;
    return validateAfterIdleMs > 0 && now - Math.max(idleSince, heardAt) >= validateAfterIdleMs;
  }

  /** Whether a new connection has to be validated: its last answer may have waited in a frozen process. */
  mayBeStale(askedAt: number, now: number): boolean {
    const { mayFreeze, validateAfterIdleMs } = this.#limits;
    return mayFreeze === true && validateAfterIdleMs > 0 && now - askedAt >= validateAfterIdleMs;
  }

  /**
   * Whether to take the newest idle connection for a caller that waits: not if it has to be
   * validated, and enough others are being validated.
   */
  isWorthTaking(newest: Lease | undefined, now: number): boolean {
    return newest !== undefined && (!this.isDue(newest, now) || mayValidate(this.#host.permits));
  }

  /** Validates a connection that is in use. */
  async begin(lease: Lease): Promise<void> {
    const { permits, clock } = this.#host;
    const { validateTimeoutMs: limitMs, validateAfterIdleMs } = this.#limits;
    lease.state = "checking";
    permits.inUse--;
    permits.checking++;
    const lives = await answers(lease.connection, { clock, limitMs, cancels: this.#cancels });
    permits.checking--;
    const now = clock.now();
    if (lives) this.#host.makeAvailable(lease, now);
    else this.#host.failedValidation(lease, now - validateAfterIdleMs);
  }

  /** Cancels the validations under way. */
  stop(): void {
    cancelAll(this.#cancels);
  }
}

/** Asks for the server's role, which no cache answers. Never rejects. */
async function answers(connection: Connection, bound: Bound): Promise<boolean> {
  try {
    await withTimeout(
      connection.inspect(),
      bound,
      () => noResponse("The connection did not answer"),
    );
    return true;
  } catch {
    return false;
  }
}
