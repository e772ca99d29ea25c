/**
 * Retry strategies as an option: how many attempts, and the delays between them. `retry-delay.ts` computes the delays,
 * `execution.ts` adds the timeouts.
 *
 * @module
 */

/** Jitter randomises delays, so that callers that failed together do not retry together. */
export type Jitter =
  /** No jitter: every caller waits for the same time. */
  | "none"
  /** Uniform from 0 to the computed delay (AWS architecture blog, "full jitter"). */
  | "full"
  /** Uniform from the initial delay to three times the previous delay (AWS, "decorrelated jitter"). */
  | "decorrelated";

/**
 * A list of the delays before each retry, in milliseconds, whose last entry repeats. Or a function that returns the
 * delay for the number of the failed attempt (from 1).
 */
export type CustomDelays = readonly number[] | ((failedAttempt: number) => number);

/** How often a failed call is retried, and after which delays. */
export type RetryStrategy =
  | {
    readonly type: "fixed";
    /** The delay before each retry. */
    readonly intervalMs: number;
    /** The maximum number of attempts, including the first; 1: no retry. */
    readonly maxAttempts: number;
  }
  | {
    readonly type: "linear";
    /** The delay before the first retry. */
    readonly initialDelayMs: number;
    /** The time added to the delay for each further retry. */
    readonly incrementMs: number;
    /** The longest delay. @default {30_000} */
    readonly maxDelayMs?: number;
    /** The maximum number of attempts, including the first; 1: no retry. */
    readonly maxAttempts: number;
  }
  | {
    readonly type: "exponential";
    /** The delay before the first retry. */
    readonly initialDelayMs: number;
    /** The longest delay. */
    readonly maxDelayMs: number;
    /** The factor by which the delay grows with each retry. @default {2} */
    readonly multiplier?: number;
    /** How the delays are randomised. @default {"full"} */
    readonly jitter?: Jitter;
    /** The maximum number of attempts, including the first; 1: no retry. */
    readonly maxAttempts: number;
  }
  | {
    readonly type: "custom";
    /** The delays before the retries. */
    readonly delaysMs: CustomDelays;
    /** The maximum number of attempts, including the first; 1: no retry. */
    readonly maxAttempts: number;
  };

/** The options of {@link RetryStrategy.fixed}. */
export interface FixedOptions {
  /** The delay before each retry. @default {1_000} */
  readonly intervalMs?: number;
  /** The maximum number of attempts, including the first. @default {3} */
  readonly maxAttempts?: number;
}

/** The options of {@link RetryStrategy.linear}. */
export interface LinearOptions {
  /** The delay before the first retry. @default {500} */
  readonly initialDelayMs?: number;
  /** The time added to the delay for each further retry. @default {500} */
  readonly incrementMs?: number;
  /** The longest delay. @default {30_000} */
  readonly maxDelayMs?: number;
  /** The maximum number of attempts, including the first. @default {3} */
  readonly maxAttempts?: number;
}

// The defaults follow MongoDB's client backpressure specification, except `maxDelayMs`: MongoDB's 10 s are too long
// for a short invocation. Full jitter caused the least server load in AWS's comparison. Cloudflare D1 makes three
// attempts too.
/** The options of {@link RetryStrategy.exponential}. */
export interface ExponentialOptions {
  /** The delay before the first retry, before jitter is applied. @default {100} */
  readonly initialDelayMs?: number;
  /** The longest delay. @default {1_000} */
  readonly maxDelayMs?: number;
  /** The factor by which the delay grows with each retry. @default {2} */
  readonly multiplier?: number;
  /** How the delays are randomised. @default {"full"} */
  readonly jitter?: Jitter;
  /** The maximum number of attempts, including the first. @default {3} */
  readonly maxAttempts?: number;
}

/** The functions of `RetryStrategy`, whose results are values for `execution.retry`. */
export interface RetryPresets {
  /** Waits for the same time before each retry. */
  readonly fixed: (options?: FixedOptions) => RetryStrategy;
  /** Lengthens the delay by the same amount for each retry. */
  readonly linear: (options?: LinearOptions) => RetryStrategy;
  /** Multiplies the delay for each retry, and applies jitter. */
  readonly exponential: (options?: ExponentialOptions) => RetryStrategy;
  /** Uses your own delays. `maxAttempts` defaults to the list's length plus 1, or to 3 for a function. */
  readonly custom: (delaysMs: CustomDelays, maxAttempts?: number) => RetryStrategy;
  /** Allows a single attempt. */
  readonly none: () => RetryStrategy;
}

/** Makes retry strategies. */
export const RetryStrategy: RetryPresets = {
  /** The same pause every time. */
  fixed(options: FixedOptions = {}): RetryStrategy {
    return {
      type: "fixed",
      intervalMs: options.intervalMs ?? 1_000,
      maxAttempts: options.maxAttempts ?? 3,
    };
  },

  /** A pause that grows by the same amount each time. */
  linear(options: LinearOptions = {}): RetryStrategy {
    return {
      type: "linear",
      initialDelayMs: options.initialDelayMs ?? 500,
      incrementMs: options.incrementMs ?? 500,
      maxDelayMs: options.maxDelayMs ?? 30_000,
      maxAttempts: options.maxAttempts ?? 3,
    };
  },

  /** A pause that grows by a factor each time, spread by a jitter. */
  exponential(options: ExponentialOptions = {}): RetryStrategy {
    return {
      type: "exponential",
      initialDelayMs: options.initialDelayMs ?? DEFAULT_RETRY.initialDelayMs,
      maxDelayMs: options.maxDelayMs ?? DEFAULT_RETRY.maxDelayMs,
      multiplier: options.multiplier ?? DEFAULT_RETRY.multiplier,
      jitter: options.jitter ?? DEFAULT_RETRY.jitter,
      maxAttempts: options.maxAttempts ?? DEFAULT_RETRY.maxAttempts,
    };
  },

  /**
   * Pauses of one's own.
   *
   * @param maxAttempts the first attempt counts. @default {one more than the list is long; 3 for a function}
   */
  custom(delaysMs: CustomDelays, maxAttempts?: number): RetryStrategy {
    const counted = typeof delaysMs === "function" ? 3 : delaysMs.length + 1;
    return { type: "custom", delaysMs, maxAttempts: maxAttempts ?? counted };
  },

  /** One attempt and no more. */
  none(): RetryStrategy {
    return { type: "fixed", intervalMs: 0, maxAttempts: 1 };
  },
};

/** The strategy of a client that names none. It does not need the presets in its bundle. */
export const DEFAULT_RETRY = {
  type: "exponential",
  initialDelayMs: 100,
  maxDelayMs: 1_000,
  multiplier: 2,
  jitter: "full",
  maxAttempts: 3,
} as const;
