/**
 * libpq's multi-host connection strings. The holdfast client checks and routes to each host separately
 * (`src/client/split-hosts.ts`). Code that calls the connector's `connect` directly gets a connection to the first host
 * that matches `target_session_attrs`.
 *
 * @module
 */

import type {
  Connection,
  ConnectOptions,
  Connector,
  SeveralHosts,
} from "../../../../src/ports/connector.ts";
import { firstRow } from "../admin/internal-query.ts";
import type { SessionType } from "../config/url.ts";
import { withinDeadline } from "./connect-deadline.ts";
import { alreadyEndedFailure, connectFailure, socketFailure } from "../protocol/failure.ts";

/** How long a failed host is tried last, so that it does not delay every new connection. */
const AVOIDED_MS = 10_000;

type Connect = Connector["connect"];

/** A `target_session_attrs` value, or `not read-only`, which accepts a standby or a writable primary. */
type HostRequirement = SessionType | "not read-only" | undefined;

/** Maps each `target_session_attrs` to a pair: the role that gets the queries, and what a host must be to connect. */
const KINDS = {
  primary: ["primary", undefined],
  // "not read-only" accepts a standby too, so that health checks can connect to it and notice its promotion.
  "read-write": ["primary", "not read-only"],
  standby: ["standby", "standby"],
  "read-only": ["standby", "read-only"],
  "prefer-standby": ["preferStandby", undefined],
} as const;

/**
 * Creates the `connect` for a host list. Its `hosts` property lets the client connect to each host separately, and is
 * omitted for a single host and for `target_session_attrs=any`, where roles do not matter.
 */
export function toHosts(
  hosts: readonly (readonly [name: string, connect: Connect])[],
  type: SessionType | undefined,
): Connect {
  const connect = toFirstOf(hosts.map(([, one]) => one), type);
  const [wanted, kind] = type === undefined || type === "any" ? [] : KINDS[type];
  const each = new Map(hosts.map(([name, one]) => [name, kind ? toFirstOf([one], kind) : one]));
  if (each.size === 1 || type === "any") return connect;
  const needsWrites = type === "read-write";
  return Object.assign(connect, { hosts: { wanted, each, needsWrites } } satisfies SeveralHosts);
}

/**
 * Connects to the first suitable host. Without `wanted` a primary is preferred, because the first host may be a standby
 * after a failover.
 */
export function toFirstOf(hosts: readonly Connect[], wanted: HostRequirement): Connect {
  const failures = new Map<Connect, { readonly at: number; readonly isSilent: boolean }>();
  return async (given) => {
    // Send no statement with the login, because the host may turn out to be unsuitable.
    const options = given.sendEarly ? { ...given, sendEarly: () => false } : given;
    const begun = performance.now();
    const isAvoided = (host: Connect): boolean =>
      begun - (failures.get(host)?.at ?? -Infinity) < AVOIDED_MS;
    const order = [...hosts.filter((host) => !isAvoided(host)), ...hosts.filter(isAvoided)];
    let fallback: Connection | undefined;
    const required = wanted === "not read-only" ? "read-write" : wanted;
    const unfit =
      `No host is ${required}, as target_session_attrs requires: add such a host, or omit it`;
    let failure = connectFailure("NO_SUCH_HOST", unfit);
    for (const [i, host] of order.entries()) {
      // With a fallback at hand, skip a host that timed out. A host that refused the connection is cheap to retry.
      const isSilent = isAvoided(host) && failures.get(host)?.isSilent === true;
      if (fallback && isSilent) continue;
      const startedAt = performance.now();
      // Divide the remaining time, so that an unresponsive host cannot use all of it.
      const leftMs = (options.timeoutMs - (performance.now() - begun)) / (order.length - i);
      try {
        const connection = await host({ ...options, timeoutMs: Math.max(1, leftMs) });
        const timeoutMs = Math.max(1, startedAt + leftMs - performance.now());
        const fit = await fitOf(connection, wanted, { ...options, timeoutMs });
        failures.delete(host);
        if (fit === "good") {
          void fallback?.close();
          return connection;
        }
        if (fit === "fair" && !fallback) fallback = connection;
        else void connection.close();
      } catch (error) {
        failure = socketFailure(error);
        // An authentication failure ends the search, as in libpq, and so does the caller's abort.
        if (options.signal?.aborted === true || failure.code?.startsWith("28") === true) break;
        const at = performance.now();
        failures.set(host, { at, isSilent: at - startedAt >= leftMs });
      }
    }
    if (!fallback) throw failure;
    return fallback;
  };
}

/** Rates a host. `fair`: usable if no host is better. A host whose role is unknown counts as good. */
async function fitOf(
  connection: Connection,
  wanted: HostRequirement,
  limits: ConnectOptions,
): Promise<"good" | "fair" | "no"> {
  if (wanted === "any") return "good";
  const { toldRole, onlyReads } = connection;
  const [isStandby, isReadOnly] = toldRole === undefined
    ? await queryState(connection, limits)
    : [toldRole === "replica", onlyReads];
  if (isStandby === undefined) return "good";
  if (wanted === undefined) return isStandby ? "fair" : "good";
  if (wanted === "prefer-standby") return isStandby ? "good" : "fair";
  const writes = !isStandby && !isReadOnly;
  const fits = {
    primary: !isStandby,
    standby: isStandby,
    "read-write": writes,
    "read-only": !writes,
    "not read-only": isStandby || writes,
  };
  return fits[wanted] ? "good" : "no";
}

const STATE = "select pg_is_in_recovery(), current_setting('transaction_read_only') = 'on'";

/**
 * Returns `[isStandby, isReadOnly]`, which poolers and PostgreSQL before 14 do not reliably report at login. Returns
 * `[]` if the server rejects the query.
 */
async function queryState(
  connection: Connection,
  limits: ConnectOptions,
): Promise<readonly unknown[]> {
  try {
    const answer = connection.run(STATE, [], { prepare: false, raw: true });
    return firstRow(await withinDeadline(limits, answer));
  } catch (error) {
    const failure = socketFailure(error);
    if (failure.connection === "usable") return [];
    connection.destroy();
    throw alreadyEndedFailure(failure);
  }
}
