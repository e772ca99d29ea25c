/**
 * Deduplicates log events, so that a burst of retries does not flood the log. Within a time window, only the first
 * occurrence of an event is logged, and its repeats are counted.
 *
 * The counts are logged with the first event after the window. No timer is used, because Cloudflare Workers do not run
 * timers outside a request.
 *
 * @module
 */

import type { HoldfastEvent, Observer } from "../../../mod.ts";

/**
 * The maximum number of distinct events logged per window. Further distinct events are dropped without being counted.
 */
const MAX_DISTINCT_EVENTS = 200;

/**
 * Creates an observer that calls `log` with the first occurrence of an event in a window, and after the window with its
 * last occurrence and the number of suppressed repeats.
 */
export function withoutRepeats(
  windowMs: number,
  log: (event: HoldfastEvent, times: number) => void,
): Observer {
  const counters = new Map<string, { readonly event: HoldfastEvent; readonly times: number }>();
  let endsAt = -Infinity;
  return (event) => {
    const ended = event.at >= endsAt ? [...counters.values()] : undefined;
    if (ended !== undefined) {
      counters.clear();
      endsAt = event.at + windowMs;
    }
    const key = keyOf(event);
    const times = (counters.get(key)?.times ?? -1) + 1;
    if (times === 0 && counters.size >= MAX_DISTINCT_EVENTS) return;
    counters.set(key, { event, times });
    for (const last of ended ?? []) if (last.times > 0) log(last.event, last.times);
    if (times === 0) log(event, 0);
  };
}

/** Returns the deduplication key. It ignores numeric fields, such as the attempt number, a delay or the time. */
function keyOf(event: HoldfastEvent): string {
  let key = "";
  for (const value of Object.values(event)) {
    if (typeof value !== "number") key += `${String(value)}\n`;
  }
  return key;
}
