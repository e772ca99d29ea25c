/**
 * Passes the results of probes to the topology, with the WAL positions that decide a split brain,
 * in which several endpoints report that they are the primary.
 *
 * @module
 */

import { UNDERWAY_MS } from "./rules/primary-contest.ts";
import { isBarred } from "../model/role-event.ts";
import type { RoleReport } from "../model/role-report.ts";
import { positionAt, withPosition } from "../time/position-history.ts";
import { mustWithhold, withheldIn } from "./same-server.ts";
import { updateTopology } from "./update-topology.ts";
import type { TopologyClient, TopologyEndpoint } from "./state.ts";
import { answeredAt } from "./last-answer.ts";

/**
 * An endpoint without an answer for this many probe intervals is silent (our choice): intervals
 * vary, and one probe may be late.
 */
const SILENT_AFTER = 2;

/**
 * Whether an outdated endpoint repeats its claim while the primary answers, in a database without
 * generations. Probe intervals vary, so two claims may fall between two answers of the primary.
 * That does not make the primary silent: to follow such claims would send writes to both in turn.
 */
export function isRepeatedPrimaryClaim(
  { endpoints, runtime, settings }: TopologyClient,
  { member }: TopologyEndpoint,
  report: RoleReport,
): boolean {
  if (report.role !== "primary" || member.role !== "outdated") return false;
  if (report.generation !== undefined || member.generation !== undefined) return false;
  const heardSince = runtime.clock.now() - SILENT_AFTER * settings.probe.intervalMs;
  return [...endpoints.values()].some((one) =>
    one.member.role === "primary" && one.member.endpoint.access === "readWrite" &&
    !one.member.draining && one.health.state === "alive" && answeredAt(one) > heardSince
  );
}

/** Applies an endpoint's role report, and those of others that had to wait for it. */
export function applyRoleReport(
  client: TopologyClient,
  endpoint: TopologyEndpoint,
  report: RoleReport,
): void {
  const isAlone = client.endpoints.size === 1 && !endpoint.withheldClaim;
  if (isAlone) return applyNow(client, endpoint, report);
  if (!mustWithhold(client, endpoint, report)) applyNow(client, endpoint, report);
  applyWithheldReports(client);
}

/**
 * Applies the reports that were withheld until the primary answered or was removed: their endpoints
 * may be other servers, or the next primary.
 */
export function applyWithheldReports(client: TopologyClient): void {
  for (const [endpoint, report] of withheldIn(client)) {
    if (!mustWithhold(client, endpoint, report)) applyNow(client, endpoint, report);
  }
}

function applyNow(client: TopologyClient, endpoint: TopologyEndpoint, report: RoleReport): void {
  const { role, generation, position, system } = report;
  const { member } = endpoint;
  // Positions from another role, timeline or cluster may be higher than all that follow.
  if (role === "replica" || generation !== member.generation || system !== member.system) {
    endpoint.positionHistory = [];
  }
  if (role === "primary" && position !== undefined) {
    endpoint.positionHistory = withPosition(
      endpoint.positionHistory,
      position,
      client.runtime.clock.now(),
    );
  }
  updateTopology(client, { type: "reported", id: endpoint.id, report });
  // The primary's address now leads to a barred server. It may move again, and only a new
  // connection would show that.
  if (isBarred(endpoint.member.role) && client.topology.lastPrimary?.id === endpoint.id) {
    endpoint.pool.clear("role changed");
  }
}

/** Records that the endpoint did not answer. */
export function applySilence(client: TopologyClient, endpoint: TopologyEndpoint): void {
  const at = answeredAt(endpoint);
  const position = positionAt(endpoint.positionHistory, at - UNDERWAY_MS);
  updateTopology(client, { type: "missed", id: endpoint.id, position, answeredAt: at });
  applyWithheldReports(client);
}
