/**
 * How much an event matters.
 *
 * @module
 */

import type { HoldfastEvent } from "../../../mod.ts";

/**
 * The log levels.
 *
 * `error`: a failed call, an alert, panic, a failed failover, no primary found, writes that may be gone.
 *
 * `warn`: an endpoint is down, unhealthy, isolated or ejected; a failover began; calls wait for a primary; the store
 * is lost.
 *
 * `info`: retries, roles, recoveries, limits, and everything that is healthy again.
 *
 * `debug`: health checks, connections, hedged reads.
 */
export type LogLevel = "debug" | "info" | "warn" | "error";

const ORDER: readonly LogLevel[] = ["debug", "info", "warn", "error"];

/** Whether `level` is at least `least`. */
export function reaches(level: LogLevel, least: LogLevel): boolean {
  return ORDER.indexOf(level) >= ORDER.indexOf(least);
}

/** What goes wrong warns; what callers feel is an error; what comes by the hundred is for debugging. */
export function levelOf(event: HoldfastEvent): LogLevel {
  switch (event.type) {
    case "probe":
    case "connection":
    case "hedge":
      return "debug";
    case "role":
    case "ramp":
    case "recovery":
    case "endpoint":
    case "pool":
    case "retry":
      return "info";
    case "circuit":
      return event.to === "open" || event.to === "isolated" ? "warn" : "info";
    case "health":
      return event.to === "down" ? "warn" : "info";
    case "vitals":
      return event.signs.length > 0 ? "warn" : "info";
    case "returned":
      return event.state === "takenBack" || event.state === "following" ? "info" : "warn";
    case "ejection":
      return event.change === "ejected" ? "warn" : "info";
    case "store":
      return event.phase === "lost" ? "warn" : "info";
    case "panic":
      return event.active ? "error" : "info";
    case "failover":
      if (event.phase === "failed") return "error";
      return event.phase === "started" ? "warn" : "info";
    case "buffer":
      if (event.phase === "begun") return "warn";
      return event.found ? "info" : "error";
    case "alert":
      return event.phase === "firing" ? "error" : "info";
    case "history":
    case "failed":
      return "error";
    default:
      return event satisfies never;
  }
}
