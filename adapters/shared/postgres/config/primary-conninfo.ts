/**
 * Reads and rewrites a standby's `primary_conninfo`, to fence the standby (stop it from connecting to its upstream) or
 * to change its upstream. The credentials are kept in both cases.
 *
 * @module
 */

import { FENCED } from "../../../../src/model/server-view.ts";
import type { Conninfo } from "./conninfo.ts";

/** The keyword that fencing makes invalid. Its value becomes the marker `MARK`, followed by any previous value. */
const MARKED = "target_session_attrs";
const MARK = "holdfast-fenced";

/** The defaults for `host` and `port`. `localhost` stands for libpq's default, a Unix socket. */
const DEFAULT_HOST = "localhost";
const DEFAULT_PORT = "5432";

/** The address of a server. */
export interface HostPort {
  readonly host: string;
  readonly port: string;
}

/** Parses `host:port` or `[ipv6]:port`. */
export function parseHostPort(text: string): HostPort | undefined {
  const [, address, host = address, port] =
    /^(?:\[([0-9a-fA-F:.%]+)\]|([^\s:,'"\\/@?[\]]+)):(\d{1,5})$/.exec(text) ?? [];
  if (host === undefined || port === undefined) return undefined;
  return Number(port) >= 1 && Number(port) <= 65_535
    ? { host, port: String(Number(port)) }
    : undefined;
}

export function formatHostPort({ host, port }: HostPort): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

/**
 * The upstream as comma-separated `host:port`, without credentials. Returns {@link FENCED} for a fenced standby, and
 * the empty string for an empty conninfo.
 */
export function upstreamOf(conninfo: Conninfo): string {
  if (conninfo.size === 0) return "";
  if (isFenced(conninfo)) return FENCED;
  const ports = (conninfo.get("port") ?? "").split(",");
  // libpq connects to `hostaddr` if both are given, and uses `host` only to verify the certificate.
  const hosts = (conninfo.get("hostaddr") || conninfo.get("host") || DEFAULT_HOST).split(",");
  return hosts.map((host, i) => {
    const port = (ports.length === 1 ? ports[0] : ports[i]) || DEFAULT_PORT;
    return formatHostPort({ host: host || DEFAULT_HOST, port });
  }).join(",");
}

/**
 * Returns a conninfo that cannot connect: libpq rejects the invalid marker before any network access, and the standby
 * logs the marker. All other keywords are kept, so that any process can unfence the standby. The marker comes first,
 * because the server truncates a conninfo at 1023 bytes (`MAXCONNINFO`).
 */
export function fenced(conninfo: Conninfo): Conninfo {
  if (isFenced(conninfo)) return conninfo;
  const before = conninfo.get(MARKED);
  const rest = [...conninfo].filter(([name]) => name !== MARKED);
  return new Map([[MARKED, before === undefined ? MARK : `${MARK}:${before}`], ...rest]);
}

/** The conninfo with a new host and port, and without the fencing marker. */
export function pointedAt(conninfo: Conninfo, { host, port }: HostPort): Conninfo {
  const rest = [...unfenced(conninfo)].filter(([name]) =>
    name !== "host" && name !== "hostaddr" && name !== "port"
  );
  return new Map([["host", host], ["port", port], ...rest]);
}

/** The conninfo as it was before fencing. */
export function unfenced(conninfo: Conninfo): Conninfo {
  if (!isFenced(conninfo)) return conninfo;
  const before = (conninfo.get(MARKED) ?? "").slice(MARK.length + 1);
  const rest = [...conninfo].filter(([name]) => name !== MARKED);
  return new Map(before === "" ? rest : [...rest, [MARKED, before]]);
}

function isFenced(conninfo: Conninfo): boolean {
  const value = conninfo.get(MARKED) ?? "";
  return value === MARK || value.startsWith(`${MARK}:`);
}

/** The standby's name on its primary, with the server's own fallbacks (`libpqwalreceiver.c`). */
export function followerName(conninfo: Conninfo, clusterName: string): string {
  return conninfo.get("application_name") || clusterName || "walreceiver";
}
