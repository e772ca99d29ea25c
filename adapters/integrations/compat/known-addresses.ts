/**
 * A new client fails at once at a server on loopback that is off, and at an unknown name. Programs call `postgres(url)` and
 * `neon(url)` in every request, so the process remembers where a server has answered, and later clients wait there.
 *
 * @module
 */

import { recentEntry } from "../../shared/query-builders/config-key.ts";

/** Our choice. */
const MAX_ADDRESSES = 1_000;

/** What the clients of one address know together. It is their connectors' `knownAddress`. */
export interface KnownAddress {
  hasAnswered: boolean;
}

const addresses = new Map<string, KnownAddress>();

export function knownAddress(address: string): KnownAddress {
  return recentEntry(addresses, address, () => ({ hasAnswered: false }), MAX_ADDRESSES);
}
