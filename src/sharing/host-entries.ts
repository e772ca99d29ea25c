/**
 * The shared state of an endpoint with several hosts. Findings are about each host. An operator's command names the endpoint,
 * and holds for all its hosts.
 *
 * @module
 */

import { hostInUse, hostsOf } from "../health/hosts.ts";
import type { CachedEndpoint } from "./rules/merge.ts";
import type { SharingClient } from "./state.ts";

/** Of a host that no process has reported yet. */
const NO_FINDINGS = {
  phase: "closed",
  held: false,
  accused: false,
  ramp: undefined,
  lag: undefined,
} as const;

/** The cached entries, with the isolation or removal of an endpoint in that of each of its hosts. */
export function withHosts(
  client: SharingClient,
  cached: readonly CachedEndpoint[],
): readonly CachedEndpoint[] {
  const byId = new Map(cached.map((entry) => [entry.id, entry]));
  for (const { id, member: { endpoint: { host } } } of client.endpoints.values()) {
    const whole = host && byId.get(host.of.id);
    if (!whole) continue;
    const own = byId.get(id) ?? { ...whole, ...NO_FINDINGS, id };
    const phase = whole.phase === "isolated" ? whole.phase : own.phase;
    byId.set(id, { ...own, phase, removed: whole.removed });
  }
  return [...byId.values()];
}

/** The id of the member that a command means. */
export function memberId(client: SharingClient, id: string): string {
  return hostInUse(hostsOf(client, id))?.id ?? id;
}
