/**
 * Splits a multi-host URL into one target per host, and detects Hyperdrive hosts.
 *
 * @module
 */

import type { ServerAddress } from "../../../src/ports/server-address.ts";
import { addressOfBinding, isHyperdriveHost } from "../../shared/postgres/config/hyperdrive.ts";
import type { SessionType } from "../../shared/postgres/config/url.ts";
import { newInstance, type PostgresJsTarget } from "./instance.ts";
import { isLoopback } from "../../shared/postgres/config/tls.ts";

/** One target per host, and the `target_session_attrs` value that was removed from the targets. */
export interface Hosts {
  readonly targets: readonly (readonly [name: string, target: PostgresJsTarget])[];
  readonly type: SessionType | undefined;
}

/** Whether the target is a Hyperdrive binding or has a Hyperdrive host name. */
export function isBehindHyperdrive(target: PostgresJsTarget): boolean {
  return target.binding !== undefined || newInstance(target).options.host.some(isHyperdriveHost);
}

/** Whether the target names another machine. */
export function isRemote(target: PostgresJsTarget): boolean {
  if (target.binding !== undefined) return true;
  const { host, path } = newInstance(target).options;
  return !path && !host.every(isLoopback);
}

/** Splits a target by host. Returns `undefined` if there is only one host, or if postgres.js has to choose the host. */
export function hostsOf(target: PostgresJsTarget): Hosts | undefined {
  if (target.binding !== undefined) return undefined;
  const { host: names, port: ports, path, target_session_attrs: type } =
    newInstance(target).options;
  if (names.length < 2 || path || "socket" in target.options) return undefined;
  // Remove `target_session_attrs` from the single-host targets: postgres.js 3 reconnects in a tight loop if its only
  // host does not match. holdfast checks the attribute instead.
  const url = target.url?.replace(/(?<=[?&])target_session_attrs=[^&#]*&?/g, "");
  const { hostname: _name, target_session_attrs: _type, ...options } = target.options;
  const plain = { ...target, url, options };
  // A remaining value comes from the environment variable PGTARGETSESSIONATTRS, which no option can unset. The choice
  // of host is then left to postgres.js.
  if (newInstance(plain).options.target_session_attrs) return undefined;
  const targets = names.map((host, i) => {
    const port = ports[i] ?? ports[0];
    // postgres.js keeps an IPv6 address intact only if `host` is an array. Its types omit that form, hence the cast.
    const address = { host: [host], port: [port] } as object;
    return [`${host}:${port}`, { ...plain, options: { ...options, ...address } }] as const;
  });
  return { targets, type: type || undefined };
}

/** Where the target leads; `undefined`: that cannot be told, as with the user's own socket. */
export function serverAddressOf(target: PostgresJsTarget): ServerAddress | undefined {
  if (isBehindHyperdrive(target)) return addressOfBinding(target.binding);
  if ("socket" in target.options) return undefined;
  const { host, port, path, database, user, connection, target_session_attrs: type } =
    newInstance(target).options;
  return {
    hosts: path ? [path] : host.map((name, i) => `${name}:${port[i] ?? port[0]}`),
    // postgres.js may take a part of an unescaped password for the host, which no error may name then.
    ...(/^[^/]*\/\/[^/?#@]*[/?#@].*@/s.test(target.url ?? "") && { urls: [] }),
    database,
    user,
    options: String(connection["options"] ?? ""),
    startup: () => connection,
    target: host.length > 1 ? type : undefined,
  };
}
