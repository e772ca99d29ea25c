/**
 * Whether a client's reads may miss a write. Only then does a request need a cookie, and a streamed body its session.
 *
 * @module
 */

import type { ClientState } from "../client/client-state.ts";
import { parsePreference, type SessionDefaults } from "../options/call.ts";

/**
 * With several servers the default read preference decides nothing: any call may have its own, also in another process,
 * and the request that writes cannot know of that.
 */
export function mayReadStale(
  { endpoints, settings }: ClientState,
  { readPreference }: Pick<SessionDefaults, "readPreference">,
): boolean {
  if (settings.session.pinAfterWriteMs === 0) return false;
  if (endpoints.size > 1) return true;
  const [only] = endpoints.values();
  const source = only?.connector.staleReads;
  if (source === "replicas") return true;
  if (source === undefined && only?.member.trend?.isBalanced !== true) return false;
  const usual = readPreference ? parsePreference(readPreference) : settings.readPreference;
  return usual.mode !== "primary";
}
