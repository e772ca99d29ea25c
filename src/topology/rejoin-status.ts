/**
 * Reports what becomes of endpoints that get no calls because of their role (an old primary,
 * another database): once for each change.
 *
 * @module
 */

import { isBarred } from "../model/role-event.ts";
import type { RoleReport } from "../model/role-report.ts";
import { nextRejoinStatus } from "./rules/rejoin-status.ts";
import type { TopologyClient, TopologyEndpoint } from "./state.ts";

/** Updates the status of the endpoints that another endpoint's report has shown to be of another database. */
export function reportOtherDatabases(client: TopologyClient): void {
  for (const endpoint of client.endpoints.values()) {
    const { isOtherDatabase, said: last, absence } = endpoint.member;
    if (isOtherDatabase && last && !absence) updateRejoinStatus(client, endpoint, last.report);
  }
}

/**
 * Updates the status after a role report was applied. The error of a call that finds no endpoint
 * gives the same reason.
 */
export function updateRejoinStatus(
  client: TopologyClient,
  endpoint: TopologyEndpoint,
  report: RoleReport,
): void {
  const { topology } = client;
  const { member, rejoinStatus: before } = endpoint;
  const now = client.runtime.clock.now();
  const status = nextRejoinStatus(before, { topology, member, report }, now);
  if (!status) return;
  if (isBarred(member.role)) {
    endpoint.lastError = { kind: "misconfigured", message: status.because };
  }
  if (status === before) return;
  endpoint.rejoinStatus = status;
  const { state, because } = status;
  client.bus.emit({ type: "returned", endpoint: endpoint.id, state, because });
}
