/**
 * Several hosts for one endpoint, as libpq's connection strings have them. A client uses each host by itself
 * (`src/client/split-hosts.ts`). A caller of `connect` alone gets the first that is of the kind that is asked for.
 *
 * @module
 */

import type { Connection, ConnectOptions, Connector, SeveralHosts } from "../../../src/ports.ts";
import { firstRow } from "../admin/ask.ts";
import type { SessionType } from "../config/url.ts";
import { ConnectDeadline } from "./connect-deadline.ts";
import { afterwards, lineFailure, socketFailure } from "../protocol/failure.ts";

type Connect = Connector["connect"];

/** `not read-only`: a standby, or a primary that takes writes. */
type Kind = SessionType | "not read-only" | undefined;

/** What each `target_session_attrs` asks of a client, and what the host's own `connect` has to check. */
const KINDS = {
  primary: ["primary", undefined],
  // A standby is watched, because it may be promoted.
  "read-write": ["primary", "not read-only"],
  standby: ["standby", "standby"],
  "read-only": ["standby", "read-only"],
  "prefer-standby": ["preferStandby", undefined],
} as const;

/** The `connect` to hosts with these names. With `any` they are not offered one by one: no role decides among them. */
export function toHosts(
  hosts: readonly (readonly [name: string, connect: Connect])[],
  type: SessionType | undefined,
): Connect {
  const connect = toFirstOf(hosts.map(([, one]) => one), type);
  const [wanted, kind] = type === undefined || type === "any" ? [] : KINDS[type];
  const each = new Map(hosts.map(([name, one]) => [name, kind ? toFirstOf([one], kind) : one]));
  if (each.size === 1 || type === "any") return connect;
  return Object.assign(connect, { hosts: { wanted, each } } satisfies SeveralHosts);
}

/** How long a host that did not answer comes last: else each connect would wait for it anew. */
const AVOIDED_MS = 10_000;

/**
 * Connects to the first of `hosts` that will do. Unless told of which kind it is to be, rather to a primary than to a
 * standby: after a failover the first host may be one.
 */
export function toFirstOf(hosts: readonly Connect[], wanted: Kind): Connect {
  const failures = new Map<Connect, { readonly at: number; readonly isSilent: boolean }>();
  return async (given) => {
    // No read is sent to a host that may turn out not to be the one that is wanted.
    const options = given.sendEarly ? { ...given, sendEarly: () => false } : given;
    const begun = performance.now();
    const isAvoided = (host: Connect): boolean =>
      begun - (failures.get(host)?.at ?? -Infinity) < AVOIDED_MS;
    const order = [...hosts.filter((host) => !isAvoided(host)), ...hosts.filter(isAvoided)];
    let fallback: Connection | undefined;
    const asked = wanted === "not read-only" ? "read-write" : wanted;
    const unfit =
      `No host is ${asked}, as target_session_attrs asks: name one that is, or leave that out`;
    let failure = lineFailure("NO_SUCH_HOST", "connecting", unfit);
    for (const [i, host] of order.entries()) {
      // A host that refuses may be back and costs nothing; a silent one would delay each connect.
      const isSilent = isAvoided(host) && failures.get(host)?.isSilent === true;
      if (fallback !== undefined && isSilent) continue;
      const startedAt = performance.now();
      // One that swallows everything leaves the others their share of the time.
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

/** `fair`: if nobody is better. Who does not tell its role is taken as it comes. */
async function fitOf(
  connection: Connection,
  wanted: Kind,
  limits: ConnectOptions,
): Promise<"good" | "fair" | "no"> {
  if (wanted === "any") return "good";
  const { toldRole, onlyReads } = connection;
  const [isStandby, isReadOnly] = toldRole === undefined
    ? await askState(connection, limits)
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

/** A pooler does not report its server's state at login, nor does PostgreSQL before 14. Empty: the question is refused. */
async function askState(
  connection: Connection,
  limits: ConnectOptions,
): Promise<readonly unknown[]> {
  const deadline = new ConnectDeadline(limits);
  try {
    return firstRow(await deadline.race(connection.run(STATE, [], { prepare: false, raw: true })));
  } catch (error) {
    const failure = socketFailure(error, "connecting");
    if (failure.connection === "usable") return [];
    connection.destroy();
    throw afterwards(failure);
  } finally {
    deadline.stop();
  }
}
