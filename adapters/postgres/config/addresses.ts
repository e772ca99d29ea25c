/**
 * The addresses that hosts and ports come to, and what a host's name tells.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../src/ports.ts";
import type { TlsPlan } from "./tls.ts";

/** Where to. */
export interface Address {
  /** A name, an IP, or a folder that begins with `/` and holds the server's Unix socket. */
  readonly host: string;
  readonly port: number;
  readonly tls: TlsPlan;
  /** Idle time before the first TCP keep-alive probe; 0: none. */
  readonly keepAliveMs: number;
}

/**
 * The address of each host, in their order. They are written as libpq does: several with commas between, one port for all
 * or one for each, and in `hostaddr` where to go in place of looking a host up.
 */
export function addressesOf(
  { host = "", hostaddr = "", port = "" }: { host?: string; hostaddr?: string; port?: string },
  keepAliveMs: number,
  tls: (host: string) => TlsPlan,
  problems: ConnectorProblem[],
): [Address, ...Address[]] {
  const places = hostaddr === "" ? [] : hostaddr.split(",");
  const names = host.split(",");
  const ports = port.split(",");
  const count = Math.max(places.length, names.length);
  if (ports.length !== 1 && ports.length !== count) {
    const allowed = `one for all, or one for each host (${count})`;
    problems.push({ path: "port", value: `${ports.length} ports`, allowed });
  }
  const addressAt = (i: number): Address => {
    const name = names[i] || places[i] || "localhost";
    const number = Number((ports.length === 1 ? port : ports[i]) || 5432);
    if (!Number.isInteger(number) || number < 1 || number > 65_535) {
      const allowed = "a whole number from 1 to 65535";
      problems.push({ path: "port", value: String(number), allowed });
    }
    return { host: places[i] || name, port: number, keepAliveMs, tls: tls(name) };
  };
  return [addressAt(0), ...Array.from({ length: count - 1 }, (_, i) => addressAt(i + 1))];
}

/** Services whose databases are suspended while nobody asks them anything. */
const SLEEPING: readonly RegExp[] = [
  // Neon, directly and pooled; Vercel Postgres and Koyeb's databases are Neon's under other names.
  /\.neon\.(?:tech|build)$/,
  /\.postgres\.vercel-storage\.com$/,
  /\.pg\.koyeb\.app$/,
  // Databricks Lakebase with autoscaling; its provisioned instances (`instance-…`) stay awake.
  /^ep-.*\.(?:databricks\.com|azuredatabricks\.net)$/,
  /\.xata\.(?:tech|sh)$/,
  // Prisma Postgres is paid for by the statement: each health check would be one.
  /(?:^|\.)db\.prisma\.io$/,
];

/** Whether one of the hosts, written with commas between, is known to scale to zero. */
export function isKnownToSleep(hosts: string): boolean {
  return hosts.split(",").some((host) => {
    const name = host.trim().toLowerCase().replace(/\.$/, "");
    return SLEEPING.some((pattern) => pattern.test(name));
  });
}
