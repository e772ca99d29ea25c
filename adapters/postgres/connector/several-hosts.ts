/**
 * Several hosts for one endpoint, as libpq's connection strings have them: whoever comes first and is of the kind that
 * is asked for. Several endpoints are the better way: each has its own health, role and load.
 *
 * @module
 */

import type { Connection, ConnectOptions } from "../../../src/ports.ts";
import { lineFailure, socketFailure } from "../protocol/failure.ts";

/** libpq's `target_session_attrs`. */
export type SessionType =
  | "any"
  | "read-write"
  | "read-only"
  | "primary"
  | "standby"
  | "prefer-standby";

/** Every kind, for messages. */
export const SESSION_TYPES: readonly SessionType[] = [
  "any",
  "read-write",
  "read-only",
  "primary",
  "standby",
  "prefer-standby",
];

export function isSessionType(word: string): word is SessionType {
  return SESSION_TYPES.some((type) => type === word);
}

type Connect = (options: ConnectOptions) => Promise<Connection>;

/** How long a host that did not answer comes last: else each connect would wait for it anew. */
const AVOIDED_MS = 10_000;

/**
 * Connects to the first of `hosts` that will do. Unless told of which kind it is to be, rather to a primary than to a
 * standby: after a failover the first host may be one.
 */
export function toFirstOf(hosts: readonly Connect[], wanted: SessionType | undefined): Connect {
  const failures = new Map<Connect, { readonly at: number; readonly isSilent: boolean }>();
  return async (options) => {
    const begun = performance.now();
    const isAvoided = (host: Connect): boolean =>
      begun - (failures.get(host)?.at ?? -Infinity) < AVOIDED_MS;
    const order = [...hosts.filter((host) => !isAvoided(host)), ...hosts.filter(isAvoided)];
    let fallback: Connection | undefined;
    let failure = lineFailure("NO_SUCH_HOST", "connecting", `No host is ${wanted}`);
    for (const [i, host] of order.entries()) {
      // A host that refuses may be back and costs nothing; a silent one would delay each connect.
      const isSilent = isAvoided(host) && failures.get(host)?.isSilent === true;
      if (fallback !== undefined && isSilent) continue;
      const startedAt = performance.now();
      // One that swallows everything leaves the others their share of the time.
      const leftMs = (options.timeoutMs - (performance.now() - begun)) / (order.length - i);
      try {
        const connection = await host({ ...options, timeoutMs: Math.max(1, leftMs) });
        failures.delete(host);
        const fit = fitOf(connection, wanted);
        if (fit === "good") {
          void fallback?.close();
          return connection;
        }
        if (fit === "fair" && fallback === undefined) fallback = connection;
        else void connection.close();
      } catch (error) {
        failure = socketFailure(error, "connecting");
        // As libpq: whoever refuses the login is taken for all of them, and so is who gave up waiting.
        if (options.signal?.aborted === true || failure.code?.startsWith("28") === true) break;
        const at = performance.now();
        failures.set(host, { at, isSilent: at - startedAt >= leftMs });
      }
    }
    if (fallback === undefined) throw failure;
    return fallback;
  };
}

/** `fair`: if nobody is better. Who does not tell its role (PostgreSQL before 14) is taken as it comes. */
function fitOf(
  { toldRole: role, onlyReads }: Connection,
  wanted: SessionType | undefined,
): "good" | "fair" | "no" {
  const isStandby = role === "replica";
  switch (wanted) {
    case undefined:
      return isStandby ? "fair" : "good";
    case "any":
      return "good";
    case "primary":
      return isStandby ? "no" : "good";
    case "read-write":
      return isStandby || onlyReads === true ? "no" : "good";
    case "standby":
      return role === "primary" ? "no" : "good";
    case "read-only":
      return role === "primary" && onlyReads !== true ? "no" : "good";
    case "prefer-standby":
      return role === "primary" ? "fair" : "good";
    default:
      return wanted satisfies never;
  }
}
