/**
 * The `buffer` option: checked, and completed with defaults.
 *
 * @module
 */

import type { BufferingLimits } from "../failover/rules/buffering.ts";
import { BUFFER_ROWS } from "./buffer-rows.ts";
import type { Inspector } from "./inspector.ts";
import type { BufferSettings, FailoverSettings } from "../failover/state.ts";

/**
 * The limits of the wait queue, in which calls wait during a restart or a failover (Vitess: request buffering). They do
 * so without this option. With it they also wait for an address that has never answered.
 */
export interface BufferOptions {
  /** How long a call waits for an endpoint, a second less than its default timeout; 0: not at all. @default {29_000} */
  readonly windowMs?: number;
  /** Most calls that wait for an endpoint. @default {1_000_000} */
  readonly maxWrites?: number;
  /** Most bytes of the waiting calls' texts and parameters, approximately: 256 MiB. @default {268_435_456} */
  readonly maxBytes?: number;
  /** After two windows without a primary, no call waits for this long (Vitess). @default {60_000} */
  readonly minBetweenMs?: number;
  /** Calls sent at once when there is a primary (Vitess); after that two for each one answered. @default {1} */
  readonly drain?: number;
}

const KEYS = ["windowMs", "maxWrites", "maxBytes", "minBetweenMs", "drain"];

type Limits = BufferingLimits & Readonly<Record<"maxWrites" | "maxBytes", number>>;

/** Reads the `buffer` option, and what other options say about waiting. */
export function readBuffer(
  inspector: Inspector,
  given: unknown,
  { circuit, execution, recovery }: Pick<FailoverSettings, "circuit" | "execution" | "recovery">,
): BufferSettings {
  const { maxWrites, ...limits } = inspector.group("buffer", given, KEYS) as unknown as Limits;
  // Both have one default. If both were changed, no call is refused that one of them admits.
  const changed = [maxWrites, circuit.maxWaiting].filter((max) =>
    max > 0 && max !== BUFFER_ROWS["buffer.maxWrites"].default
  );
  return {
    ...limits,
    maxWrites: changed.length > 0 ? Math.max(...changed) : maxWrites,
    expectsFailover: given !== undefined || recovery.failover === "automatic",
    waitsForRecovery: limits.windowMs > 0 && circuit.maxWaiting > 0 &&
      execution.retry.maxAttempts > 1,
  };
}
