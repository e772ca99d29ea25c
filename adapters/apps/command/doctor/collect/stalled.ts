/**
 * Finds replicas that are connected but do not receive the primary's WAL. Such a replica has replayed all the WAL it
 * received and reports no lag, so only a comparison with the primary's WAL position reveals the stall.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import { lacksOnlyCutRecord } from "../../../../../src/model/cut-record.ts";
import { MAX_LAG_MS } from "../checks/replicas.ts";
import { type InspectedServer, type Inspection, serversIn } from "../facts.ts";

/**
 * Sets `missingBytes` on stalled replicas. Under load a healthy replica is always slightly behind, so a replica that is
 * behind gets time to catch up and is inspected again. A replica that only waits for the rest of a WAL record gets a lag
 * of 0.
 *
 * @param inspectAgain inspects the address with the given index
 */
export async function withStalled(
  inspections: readonly Inspection[],
  inspectAgain: (index: number) => Promise<Inspection | undefined>,
): Promise<readonly Inspection[]> {
  const primaries = inspections.flatMap(serversIn).filter(({ role }) => role.role === "primary");
  const [primary] = primaries;
  if (primary === undefined || primaries.some(({ role }) => role.server !== primary.role.server)) {
    return inspections;
  }
  const compared = inspections.map((inspection) => withoutCutRecord(inspection, primary));
  return await Promise.all(compared.map(async (inspection, index) => {
    if (
      !("servers" in inspection) ||
      inspection.servers.every((server) => missingWalBytes(server, primary) <= 0)
    ) {
      return inspection;
    }
    await sleep(MAX_LAG_MS);
    const again = await inspectAgain(index);
    const marked = (server: InspectedServer): InspectedServer => {
      const later = again &&
        serversIn(again).find(({ role }) => role.server === server.role.server);
      const missingBytes = later === undefined ? 0 : missingWalBytes(later, primary);
      if (missingBytes <= 0) return server;
      const { lagMs: _, ...vitals } = server.vitals;
      return { ...server, vitals, missingBytes };
    };
    const [first, ...others] = inspection.servers;
    return { ...inspection, servers: [marked(first), ...others.map(marked)] as const };
  }));
}

function withoutCutRecord(inspection: Inspection, primary: InspectedServer): Inspection {
  if (!("servers" in inspection)) return inspection;
  const corrected = (server: InspectedServer): InspectedServer =>
    lacksOnlyCutRecord(server.role, primary.role)
      ? { ...server, vitals: { ...server.vitals, lagMs: 0 } }
      : server;
  const [first, ...others] = inspection.servers;
  return { ...inspection, servers: [corrected(first), ...others.map(corrected)] };
}

/**
 * How many bytes of WAL the replica is behind the primary. Returns 0 if another finding explains the gap, or if the
 * positions are not comparable: in another cluster, or at a cloud provider that may not use WAL streaming.
 */
function missingWalBytes(
  { role, vitals, settings, isPaused }: InspectedServer,
  primary: InspectedServer,
): number {
  const seemsHealthy = role.receiving === true && !isPaused && (vitals.lagMs ?? 0) < MAX_LAG_MS;
  const isComparable = role.system === primary.role.system && settings.platform?.kind !== "hosted";
  const written = primary.role.position;
  if (!seemsHealthy || !isComparable || written === undefined) return 0;
  return written - Number(vitals.position ?? written);
}
