/**
 * Replicas that are about to follow a new primary.
 *
 * @module
 */

import { REJOIN_EXPECTED_MS } from "../topology/rules/rejoin-status.ts";
import type { HealthEndpoint } from "./state.ts";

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
