/**
 * Resolves a host name. A name with several IP addresses acts as a load balancer (round-robin DNS).
 *
 * @module
 */

import { lookup } from "node:dns/promises";
import { withTimeout } from "../../../../../src/async/wait.ts";
import { queryBound } from "./queries.ts";

/** The host's IP addresses; empty for a Unix socket, or if the lookup fails or times out. Never rejects. */
export async function addressesOf(host: string): Promise<readonly string[]> {
  if (host.startsWith("/")) return [];
  const found = await withTimeout(lookup(host, { all: true }), queryBound()).catch(() => []);
  return found.map(({ address }) => address);
}

/**
 * Keeps only the IPv4 addresses if there are any: a dual-stack name lists each server twice, and IPv6 often has no
 * route.
 */
export function ofOneFamily(addresses: readonly string[]): readonly string[] {
  const v4 = addresses.filter((address) => !address.includes(":"));
  return v4.length > 0 ? v4 : addresses;
}
