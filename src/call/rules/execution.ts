/**
 * Execution strategy: retries and timeouts as one option, with the presets of the availability guide.
 *
 * @module
 */

import { RetryStrategy } from "./retry-strategy.ts";
import { TIMEOUT_NUMBERS } from "../../model/generated/defaults.ts";

/** The timeouts, in milliseconds. Presets: `TimeoutStrategy.default()`, `.fast()` and `.robust()`. */
export interface TimeoutStrategy {
  /**
   * How long one connect may take, with name lookup, TLS and login.
   * @default {5_000}
   * @range {1 to 2_147_483_647} ms
   */
  readonly connectionMs: number;
  /**
   * How long a query may take, with all its attempts and waits. It is the default of a call's `timeoutMs`.
   * @default {30_000}
   * @range {1 to 2_147_483_647} ms
   */
  readonly queryMs: number;
  /**
   * How long a transaction may take, from the call to the end of its commit.
   * @default {60_000}
   * @range {1 to 2_147_483_647} ms
   */
  readonly transactionMs: number;
  /**
   * How long a call with `bulk: true` may take.
   * @default {300_000}
   * @range {1 to 2_147_483_647} ms
   */
  readonly bulkMs: number;
}

/** A retry strategy with timeouts. */
export interface ExecutionStrategy {
  /** How often a failed call is retried, and after which delays. */
  readonly retry: RetryStrategy;
  /** The timeouts of connects, queries and transactions. */
  readonly timeout: TimeoutStrategy;
}

/** The functions of `TimeoutStrategy`, whose results are values for `execution.timeout`. */
export interface TimeoutPresets {
  /** The default timeouts. */
  readonly default: () => TimeoutStrategy;
  /** For interactive requests: connect 1 s, query 5 s, transaction 10 s, bulk 30 s. */
  readonly fast: () => TimeoutStrategy;
  /** For background work: every timeout is twice the default. */
  readonly robust: () => TimeoutStrategy;
}

/** The functions of `ExecutionStrategy`, whose results are values for `execution`. */
export interface ExecutionPresets {
  /** 3 attempts with delays of up to 1 s, and the default timeouts. */
  readonly default: () => ExecutionStrategy;
  /** 2 attempts with a short delay, and the fast timeouts. */
  readonly fast: () => ExecutionStrategy;
  /** 5 attempts with delays of up to 30 s, and the robust timeouts. */
  readonly robust: () => ExecutionStrategy;
}

/** The presets of {@link TimeoutStrategy}. */
export const TimeoutStrategy: TimeoutPresets = {
  /**
   * Connect 5 s (PgDog, and what pooled drivers settle on), query 30 s (the guide's
   * `timeout_seconds`), transaction twice and bulk ten times that.
   */
  default(): TimeoutStrategy {
    return { ...TIMEOUT_NUMBERS };
  },

  /**
   * For interactive requests: connect 1 s (ProxySQL's connect timeout for a monitor, and our probe's), everything else
   * a sixth of the default or less, so that the error still fits into one HTTP request.
   */
  fast(): TimeoutStrategy {
    return { connectionMs: 1_000, queryMs: 5_000, transactionMs: 10_000, bulkMs: 30_000 };
  },

  robust(): TimeoutStrategy {
    return { connectionMs: 10_000, queryMs: 60_000, transactionMs: 120_000, bulkMs: 600_000 };
  },
};

/** The presets of {@link ExecutionStrategy}. */
export const ExecutionStrategy: ExecutionPresets = {
  /** 3 attempts, 100 ms · 2ⁿ under full jitter with a cap of 1 s; the default timeouts. */
  default(): ExecutionStrategy {
    return { retry: RetryStrategy.exponential(), timeout: TimeoutStrategy.default() };
  },

  fast(): ExecutionStrategy {
    return {
      retry: RetryStrategy.exponential({ initialDelayMs: 50, maxDelayMs: 200, maxAttempts: 2 }),
      timeout: TimeoutStrategy.fast(),
    };
  },

  /** 5 attempts, 100 ms · 2ⁿ up to 30 s: the availability guide's high-availability example. */
  robust(): ExecutionStrategy {
    return {
      retry: RetryStrategy.exponential({ maxDelayMs: 30_000, maxAttempts: 5 }),
      timeout: TimeoutStrategy.robust(),
    };
  },
};
