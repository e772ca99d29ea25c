/**
 * Turns host and port lists into addresses, and recognises hosts that scale to zero.
 *
 * @module
 */

import type { Socket } from "node:net";
import type { ConnectorProblem } from "../../../../src/ports/connector.ts";
import type { TlsPlan } from "./tls.ts";

/** A server's address, with the socket options for it. */
export interface Address {
  /** A name, an IP, or a folder that begins with `/` and holds the server's Unix socket. */
  readonly host: string;
  readonly port: number;
  readonly tls: TlsPlan;
  /** The idle time before the first TCP keep-alive probe. 0 disables the probes. */
  readonly keepAliveMs: number;
  /** Returns a connecting socket of the application's own. */
  readonly dial?: () => Socket;
}

/**
 * The address of each host, in order. The syntax is libpq's: comma-separated hosts, one port for all or one per host,
 * and `hostaddr` for IP addresses that replace the DNS lookup.
 */
export function addressesOf(
  { host = "", hostaddr = "", port = "" }: { host?: string; hostaddr?: string; port?: string },
  keepAliveMs: number,
  tls: (host: string) => TlsPlan,
  problems: ConnectorProblem[],
): [Address, ...Address[]] {
  const ips = hostaddr === "" ? [] : hostaddr.split(",");
  const names = host.split(",");
  const ports = port.split(",");
  const count = Math.max(ips.length, names.length);
  if (ports.length !== 1 && ports.length !== count) {
    const allowed = `one port, or one for each host (${count})`;
    problems.push({ path: "port", value: `${ports.length} ports`, allowed });
  }
  const addressAt = (i: number): Address => {
    const name = names[i] || ips[i] || "localhost";
    const number = Number((ports.length === 1 ? port : ports[i]) || 5432);
    if (!Number.isInteger(number) || number < 1 || number > 65_535) {
      const allowed = "a whole number from 1 to 65535";
      problems.push({ path: "port", value: String(number), allowed });
    }
    return { host: ips[i] || name, port: number, keepAliveMs, tls: tls(name) };
  };
  return [addressAt(0), ...Array.from({ length: count - 1 }, (_, i) => addressAt(i + 1))];
}

/** Host names of services that suspend idle databases. */
const SCALE_TO_ZERO_HOSTS: readonly RegExp[] = [
  // Neon, direct and pooled. Vercel Postgres and Koyeb run on Neon.
  /\.neon\.(?:tech|build)$/,
  /\.postgres\.vercel-storage\.com$/,
  /\.pg\.koyeb\.app$/,
  // Databricks Lakebase with autoscaling. Its provisioned instances (`instance-…`) are never suspended.
  /^ep-.*\.(?:databricks\.com|azuredatabricks\.net)$/,
  /\.xata\.(?:tech|sh)$/,
  // Prisma Postgres is listed because it bills per statement, so health checks of an idle database would cost money.
  /(?:^|\.)db\.prisma\.io$/,
];

/** Whether any of the comma-separated hosts is known to scale to zero. */
export function isKnownToScaleToZero(hosts: string): boolean {
  return hosts.split(",").some((host) => {
    const name = host.trim().toLowerCase().replace(/\.$/, "");
    return SCALE_TO_ZERO_HOSTS.some((pattern) => pattern.test(name));
  });
}
