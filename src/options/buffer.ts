/**
 * The `buffer` option: checked, and completed with defaults.
 *
 * @module
 */

import type { BufferingLimits } from "../failover/rules/buffering.ts";
import type { BufferSettings, FailoverSettings } from "../failover/state.ts";
import type { Inspector } from "../ports/inspector.ts";
import { RULES } from "./generated/rules.ts";

// Vitess calls this request buffering.
/**
 * The limits of the wait queue, in which calls wait during a restart or a failover. Calls wait by default. If you
 * set `buffer`, even to `{}`, a new client also waits for a server on loopback and for a host name that does not resolve yet,
 * as a sidecar or a container needs, and it waits in a long outage too.
 */
export interface BufferOptions {
  // Vitess' 10 s are too short for Patroni and RDS. The default is a second less than a call's timeout, so that a
  // process that relays the call learns that nothing ran.
  /**
   * How long a call waits for an endpoint; 0: not at all.
   * @default {29_000}
   * @range {0 to 2_147_483_647} ms
   */
  readonly windowMs?: number;
  /**
   * Most calls that wait for an endpoint.
   * @default {1_000_000}
   * @range {1 to 1_000_000} count
   */
  readonly maxWrites?: number;
  /**
   * Most bytes of the waiting calls' texts and parameters, approximately: 256 MiB.
   * @default {268_435_456}
   * @range {1 to 1_099_511_627_776} count
   */
  readonly maxBytes?: number;
  // As in Vitess.
  /**
   * After twice `windowMs` without a primary, waiting is turned off for at least this long.
   * @default {60_000}
   * @range {0 to 2_147_483_647} ms
   */
  readonly minBetweenMs?: number;
  // As in Vitess.
  /**
   * Waiting calls sent at once to a new primary; each response or slow call releases two more.
   * @default {1}
   * @range {1 to 10_000} count
   */
  readonly drain?: number;
}

type Limits = BufferingLimits & Readonly<Record<"maxWrites" | "maxBytes", number>>;

/** Reads the `buffer` option, and what other options say about waiting. */
export function readBuffer(
  inspector: Inspector,
  given: unknown,
  { circuit, execution, recovery }: Pick<FailoverSettings, "circuit" | "execution" | "recovery">,
): BufferSettings {
  const { maxWrites, ...limits } = inspector.group<Limits>("buffer", given, RULES.buffer);
  // Both have one default. If both were changed, no call is refused that one of them admits.
  const changed = [maxWrites, circuit.maxWaiting].filter((max) =>
    max > 0 && max !== RULES.buffer["maxWrites"]?.default
  );
  return {
    ...limits,
    maxWrites: changed.length > 0 ? Math.max(...changed) : maxWrites,
    expectsFailover: given !== undefined || recovery.failover === "automatic",
    waitsForRecovery: limits.windowMs > 0 && circuit.maxWaiting > 0 &&
      execution.retry.maxAttempts > 1,
  };
}
