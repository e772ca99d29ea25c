/**
 * The addresses that hosts and ports come to.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../src/ports.ts";
import type { Address } from "../connection/socket.ts";
import type { TlsPlan } from "./tls.ts";

/** Hosts as libpq writes them: several with commas between, one port for all or one for each. */
export interface Hosts {
  readonly host: string;
  readonly port: string;
  /** Where to go in place of looking a host up. */
  readonly address: string | undefined;
}

/** How to go to each. */
export interface Terms {
  readonly keepAliveMs: number;
  readonly tls: (host: string) => TlsPlan;
}

/** The address of each, in their order. */
export function addressesOf(
  { host, port, address = "" }: Hosts,
  { keepAliveMs, tls }: Terms,
  problems: ConnectorProblem[],
): [Address, ...Address[]] {
  const places = address === "" ? [] : address.split(",");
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
