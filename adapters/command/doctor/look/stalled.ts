/**
 * Finds replicas that are connected and still do not get what the primary wrote. Such a replica has replayed all that
 * it has, and reports no lag: only the primary's position shows it.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import { LATE_MS } from "../checks/replicas.ts";
import { type Seen, type Server, serversIn } from "../facts.ts";

/**
 * Under load a healthy replica is behind at any instant, so whoever is behind gets time to catch up.
 *
 * @param lookAgain at the address with that index
 */
export async function withStalled(
  seen: readonly Seen[],
  lookAgain: (index: number) => Promise<Seen | undefined>,
): Promise<readonly Seen[]> {
  const primaries = seen.flatMap(serversIn).filter(({ role }) => role.role === "primary");
  const [primary] = primaries;
  if (primary === undefined || primaries.some(({ role }) => role.server !== primary.role.server)) {
    return seen;
  }
  return await Promise.all(seen.map(async (one, index) => {
    if (!("servers" in one) || one.servers.every((server) => missingAt(server, primary) <= 0)) {
      return one;
    }
    await sleep(LATE_MS);
    const again = await lookAgain(index);
    const marked = (server: Server): Server => {
      const later = again &&
        serversIn(again).find(({ role }) => role.server === server.role.server);
      const missingBytes = later === undefined ? 0 : missingAt(later, primary);
      if (missingBytes <= 0) return server;
      const { lagMs: _, ...vitals } = server.vitals;
      return { ...server, vitals, missingBytes };
    };
    const [first, ...others] = one.servers;
    return { ...one, servers: [marked(first), ...others.map(marked)] as const };
  }));
}

/** 0 also where another finding explains it, and where a provider may replicate in a way of its own. */
function missingAt({ role, vitals, settings, isPaused }: Server, primary: Server): number {
  const seemsWell = role.receiving === true && !isPaused && (vitals.lagMs ?? 0) < LATE_MS;
  const isComparable = role.system === primary.role.system && settings.platform?.kind !== "hosted";
  const written = primary.role.position;
  if (!seemsWell || !isComparable || written === undefined) return 0;
  return written - Number(vitals.position ?? written);
}
