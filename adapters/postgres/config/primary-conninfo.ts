/**
 * Whom a standby follows, as its `primary_conninfo` says it, and how to make it follow nobody or somebody else
 * without losing what it logs in with.
 *
 * @module
 */

import { FENCED } from "../../../src/model/server-view.ts";
import type { Conninfo } from "./conninfo.ts";

/** The keyword that the mark takes, and the mark itself; behind it what the keyword said before. */
const MARKED = "target_session_attrs";
const MARK = "holdfast-fenced";

/** What `host` and `port` are where neither is said (libpq: a Unix socket; nothing else is known here). */
const NO_HOST = "localhost";
const NO_PORT = "5432";

/** A place to follow. */
export interface Place {
  readonly host: string;
  readonly port: string;
}

/** Reads `host:port`; an IPv6 address stands in brackets. */
export function readPlace(text: string): Place | undefined {
  const [, address, host = address, port] =
    /^(?:\[([0-9a-fA-F:.%]+)\]|([^\s:,'"\\/@?[\]]+)):(\d{1,5})$/.exec(text) ?? [];
  if (host === undefined || port === undefined) return undefined;
  return Number(port) >= 1 && Number(port) <= 65_535
    ? { host, port: String(Number(port)) }
    : undefined;
}

export function writePlace({ host, port }: Place): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

/** `host:port` (several: with commas between), {@link FENCED}, or empty. Never anything else of it. */
export function upstreamOf(conninfo: Conninfo): string {
  if (conninfo.size === 0) return "";
  if (isFenced(conninfo)) return FENCED;
  const ports = (conninfo.get("port") ?? "").split(",");
  // libpq goes to the address where both are given; the name is then for the certificate's check only.
  const hosts = (conninfo.get("hostaddr") || conninfo.get("host") || NO_HOST).split(",");
  return hosts.map((host, i) => {
    const port = (ports.length === 1 ? ports[0] : ports[i]) || NO_PORT;
    return writePlace({ host: host || NO_HOST, port });
  }).join(",");
}

/**
 * One that cannot connect: libpq refuses a word it does not know before it looks for a server or a name, and the
 * standby's log says which word. All else stays, so that whoever goes on from here can make it follow somebody. The
 * mark stands first: the server cuts a conninfo after 1023 bytes (`MAXCONNINFO`).
 */
export function fenced(conninfo: Conninfo): Conninfo {
  if (isFenced(conninfo)) return conninfo;
  const before = conninfo.get(MARKED);
  const rest = [...conninfo].filter(([name]) => name !== MARKED);
  return new Map([[MARKED, before === undefined ? MARK : `${MARK}:${before}`], ...rest]);
}

/** The same one pointed at `place`, and no longer fenced. */
export function pointedAt(conninfo: Conninfo, { host, port }: Place): Conninfo {
  const rest = [...unfenced(conninfo)].filter(([name]) =>
    name !== "host" && name !== "hostaddr" && name !== "port"
  );
  return new Map([["host", host], ["port", port], ...rest]);
}

/** Whom it follows, or did before it was fenced. */
export function unfenced(conninfo: Conninfo): Conninfo {
  if (!isFenced(conninfo)) return conninfo;
  const before = (conninfo.get(MARKED) ?? "").slice(MARK.length + 1);
  const rest = [...conninfo].filter(([name]) => name !== MARKED);
  return new Map(before === "" ? rest : [...rest, [MARKED, before]]);
}

function isFenced(conninfo: Conninfo): boolean {
  const word = conninfo.get(MARKED) ?? "";
  return word === MARK || word.startsWith(`${MARK}:`);
}

/** The name that its primary knows a standby by (`libpqwalreceiver.c`: a fallback of libpq's). */
export function followerName(conninfo: Conninfo, clusterName: string): string {
  return conninfo.get("application_name") || clusterName || "walreceiver";
}
