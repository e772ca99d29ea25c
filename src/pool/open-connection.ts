/**
 * Opens one connection, and makes sure that the connector settles in time and fails with a
 * `Failure`.
 *
 * @module
 */

import type { ConnectSlots } from "../ports/connect-slots.ts";
import type {
  Connection,
  ConnectOptions,
  Connector,
  ImmediateConnect,
} from "../ports/connector.ts";
import type { PoolCounts } from "./pool-counts.ts";
import { recordFailedConnect } from "./reached.ts";
import { type Bound, withTimeout } from "../async/wait.ts";
import { asFailure, noFirstConnection } from "./pool-failure.ts";

/** A connect may take this many times as long as the last one (our choice). */
const SLOWER = 3;
/** A connector has to settle within its timeout; after this much more time it is cancelled. */
export const CONNECT_GRACE_MS = 500;

/** The limit of a connect, and where to record what its failure shows of the endpoint. */
export interface ConnectBound extends Bound {
  readonly counts?: PoolCounts;
  readonly asksRole?: boolean | "full" | undefined;
  readonly takesRecentReport?: boolean;
  readonly isForCall?: boolean;
  readonly slots?: ConnectSlots | undefined;
  readonly onProgress?: () => void;
}

/** The limit of a probe's connect. Until one has succeeded, no time below `mostMs` is known to be too long. */
export function connectLimitMs(
  { connectMs = Infinity }: PoolCounts,
  leastMs: number,
  mostMs: number,
): number {
  return Math.max(leastMs, Math.min(SLOWER * connectMs, mostMs));
}

/** Rejects with a `Failure` in phase `connecting`, whatever the connector does. */
export async function openConnection(
  connector: Connector,
  { counts, asksRole, takesRecentReport, isForCall, onProgress, slots, ...bound }: ConnectBound,
  waitUntil?: (work: Promise<unknown>) => void,
  sendEarly?: ConnectOptions["sendEarly"],
): Promise<Connection> {
  const timeoutMs = bound.limitMs;
  const given = waitUntil === undefined ? { timeoutMs } : { timeoutMs, waitUntil };
  const options = slots ? { ...given, slots } : given;
  // Over HTTP each call connects.
  if ((connector.connect as ImmediateConnect).isImmediate) {
    return await connector.connect(options);
  }
  const controller = new AbortController();
  try {
    const connecting = connector.connect({
      ...options,
      signal: controller.signal,
      ...(sendEarly && { sendEarly }),
      ...(asksRole && { asksRole }),
      ...(takesRecentReport && { takesRecentReport }),
      ...(isForCall && { isForCall }),
      ...(onProgress && { onProgress }),
    });
    connecting.catch((thrown) => {
      if (counts) recordFailedConnect(counts, connector, thrown);
    });
    return await withTimeout(
      connecting,
      // The wait for a slot has a timeout of its own.
      { ...bound, limitMs: (slots ? 2 : 1) * timeoutMs + CONNECT_GRACE_MS },
      () => {
        controller.abort();
        return noFirstConnection(timeoutMs);
      },
      (late) => late.destroy(),
    );
  } catch (thrown) {
    throw asFailure(thrown, "connecting");
  }
}
