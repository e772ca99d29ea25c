/**
 * The IP addresses of a host's name: a name with several is a load balancer too.
 *
 * @module
 */

import { lookup } from "node:dns/promises";
import { within } from "./questions.ts";

/** Empty: a Unix socket, or no answer. Never rejects. */
export async function addressesOf(host: string): Promise<readonly string[]> {
  if (host.startsWith("/")) return [];
  const found = await within(lookup(host, { all: true }), () => {}).catch(() => []);
  return found.map(({ address }) => address);
}

/** Those worth trying one by one. A name with both families has each server twice, and IPv6 often has no route. */
export function ofOneFamily(addresses: readonly string[]): readonly string[] {
  const v4 = addresses.filter((address) => !address.includes(":"));
  return v4.length > 0 ? v4 : addresses;
}
