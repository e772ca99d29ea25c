/**
 * Endpoints that get no calls because of their role (an old primary, another database): whether they are about to follow
 * the primary, and one event for each change of that.
 *
 * @module
 */

import { nextRejoinStatus, REJOIN_EXPECTED_MS } from "../topology/rules/rejoin-status.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";
import { isBarred } from "../model/role-event.ts";
import type { RoleReport } from "../model/role-report.ts";

/**
 * Whether an outdated endpoint may follow the primary any moment: it was a replica until the
 * primary changed, or has just become one.
 */
export function isRejoining(
  { circuit, member, rejoinStatus, lastError }: HealthEndpoint,
  now: number,
): boolean {
  if (circuit.phase !== "closed" || member.role !== "outdated") return false;
  // It has just been seen following, and has to be seen so once more.
  if (now - (member.rightSince ?? -Infinity) < REJOIN_EXPECTED_MS) return true;
  // An endpoint that refuses logins reports nothing, and may do so for hours.
  if (!rejoinStatus || rejoinStatus.state === "takenBack") {
    return !lastError;
  }
  return rejoinStatus.state === "following" && now - rejoinStatus.since < REJOIN_EXPECTED_MS;
}

/** For how long an outdated endpoint is overdue to follow the primary; `Infinity`: it is not expected to. */
export function rejoinLateMs(endpoint: HealthEndpoint, now: number): number | undefined {
  const { member: { role, said: lastReport }, rejoinStatus } = endpoint;
  if (role !== "outdated") return undefined;
  if (isRejoining(endpoint, now)) return 0;
  const isLate = lastReport?.report.receivedPosition !== undefined &&
    rejoinStatus?.state === "following";
  return isLate ? now - rejoinStatus.since : Infinity;
}

/** Updates the status of the endpoints that another endpoint's report has shown to be of another database. */
export function reportOtherDatabases(client: HealthClient): void {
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
  client: HealthClient,
  endpoint: HealthEndpoint,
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
