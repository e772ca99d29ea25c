/**
 * Counts the calls and transactions that are running, so that `close()` can wait for them (graceful shutdown).
 *
 * @module
 */

import type { WatchedWork } from "../async/request-watchdog.ts";
import type { CallClient, CallScope } from "./state.ts";
import { pollWhile } from "../async/wait.ts";
import { POLL_MS } from "../time/poll-pause.ts";

/** One of them, in Workers: its request may be cut off, and then it must not be counted any more. */
export interface RunningCall extends WatchedWork {
  counts: boolean;
}

/** A call begins. The statements of a transaction are not counted: the transaction itself is. */
export function beginCall(scope: CallScope, until: number): RunningCall | undefined {
  const { client } = scope;
  client.running++;
  if (!client.requestWatchdog) return undefined;
  const presence: RunningCall = {
    until,
    counts: true,
    onAbandoned: () => {
      presence.counts = false;
      client.running--;
    },
  };
  client.requestWatchdog.add(presence, client.runtime.clock.now(), scope);
  return presence;
}

/** The call ended. */
export function endCall(client: CallClient, presence: RunningCall | undefined): void {
  if (presence?.counts === false) return;
  if (presence) client.requestWatchdog?.remove(presence);
  client.running--;
  if (client.running === 0) client.onIdle?.();
}

/** Waits until no call is under way. It polls where requests cannot share a promise. */
export async function whenIdle(client: CallClient): Promise<void> {
  if (!client.requestWatchdog) {
    return new Promise((resolve) => client.onIdle = resolve);
  }
  await pollWhile(client, POLL_MS, () => client.running > 0);
}
