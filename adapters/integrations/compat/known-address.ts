/**
 * A new client takes a refused connection for a wrong address, and fails at once. Programs call `postgres(url)` and
 * `neon(url)` in every request, so the process remembers where a server has answered, and later clients wait there.
 *
 * @module
 */

import type { HoldfastOptions } from "../../../mod.ts";
import { recentEntry } from "../../shared/query-builders/config-key.ts";

/** The default of `buffer.windowMs`. If the option is set, calls also wait for a server that their client has not reached. */
const WINDOW_MS = 29_000;
/** Our choice. */
const MAX_ADDRESSES = 1_000;

/** What the clients of one address know together. */
export interface KnownAddress {
  hasAnswered: boolean;
}

const addresses = new Map<string, KnownAddress>();

/** `address` has to include the login, or a wrong password would be waited for too. */
export function knownAddress(address: string): KnownAddress {
  return recentEntry(addresses, address, () => ({ hasAnswered: false }), MAX_ADDRESSES);
}

/** The options of a new client. */
export function waitOptions({ hasAnswered }: KnownAddress): Pick<HoldfastOptions, "buffer"> {
  return hasAnswered ? { buffer: { windowMs: WINDOW_MS } } : {};
}
