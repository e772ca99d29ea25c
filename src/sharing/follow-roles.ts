/**
 * Roles as other processes report them, applied here.
 *
 * They are hints. If one contradicts the endpoint's own report, the endpoint is probed again, so a process with a
 * wrong address cannot stop the writes of others.
 *
 * @module
 */

import { applyDecisions } from "./decisions.ts";
import { memberId } from "./host-entries.ts";
import type { CachedEndpoint, CachedSnapshot } from "./rules/merge.ts";
import { isBarred } from "../model/role-event.ts";
import type { Member } from "../model/topology.ts";
import { AT_ONCE_MS } from "./rules/state.ts";
import { requestOwnProbe, requestProbe } from "../health/probes/monitor.ts";
import type { SharedState, SharingClient, SharingEndpoint } from "./state.ts";
import { updateTopology } from "../topology/update-topology.ts";
import { isUnasked } from "../topology/first-round.ts";
import { doubtRole, endRoleDoubt, noteStoredRole } from "../topology/role-check.ts";

/**
 * A claim that was checked and refuted is not checked again for this time. Otherwise one process
 * that reports wrong roles would have all others probe for ever.
 */
const REFUTED_MS = 60_000;

/**
 * Applies the reported roles. Where this process has not asked an endpoint itself, the report is a
 * hint. Where it has, a different report is only a reason to probe: reports alone take no primary
 * away, whatever generation they claim. An operator's command is followed.
 */
export function applyRoles(
  client: SharingClient,
  sharedState: SharedState,
  cached: CachedSnapshot,
): void {
  const record = applyDecisions(client, sharedState, cached);
  const decidedAt = record.primary?.at ?? -Infinity;
  const commandedAt = applyRoleCommand(client, sharedState, cached, decidedAt);
  const reported = cached.endpoints.filter(({ id, role, outdated }) => {
    const member = client.endpoints.get(id)?.member;
    if (!role || role.at <= commandedAt) return false;
    // The record has settled what was reported before it, and every claim of a barred server.
    const bar = member?.bar ? record.bars.get(id) : undefined;
    if (bar && (role.at <= bar.at || (role.generation ?? 0) <= bar.generation)) return false;
    const isSettled = client.topology.decision !== undefined;
    if (role.role === "replica") return !(isSettled && outdated === true);
    if (isSettled && role.at < decidedAt && id !== record.primary?.id) return false;
    // Earlier versions report a reader that reaches the primary as a primary.
    return member?.endpoint.access !== "readOnly";
  });
  const primaries = latestPrimaries(reported);
  for (const { id, role, phase, openedAt, follows, database } of cached.endpoints) {
    const endpoint = client.endpoints.get(id);
    if (!endpoint) continue;
    const downAt = phase === "open" ? openedAt : -Infinity;
    const isLatestPrimary = primaries.includes(id);
    noteStoredRole(endpoint, { role, isLatestPrimary, downAt, follows, database });
  }
  // A promotion may not be recorded yet, and earlier releases record none.
  const { decision } = client.topology;
  const isUndecided = !decision ||
    reported.some(({ id, role }) =>
      primaries.includes(id) && (role?.generation ?? 0) > decision.generation
    );
  for (const { id, role } of reported) {
    const endpoint = client.endpoints.get(id);
    if (!endpoint || !role) continue;
    if (role.role === "primary" && !primaries.includes(id)) continue;
    // If others know of two primaries, the first call asks every endpoint: one of them may be a
    // restored backup.
    const isDisputed = role.role === "primary" && primaries.length > 1;
    if (role.role === "replica" || isUndecided) {
      updateTopology(client, { type: "hinted", id, role: isDisputed ? "unknown" : role.role });
    }
    checkClaim(client, endpoint, role);
  }
  for (const entry of cached.endpoints) noteOutdated(client, entry);
}

/** An endpoint that was outdated, or is no longer named as the primary, may have old rows until a check says otherwise. */
function noteOutdated(
  client: SharingClient,
  { id, role, outdated, phase, suspectSince }: CachedEndpoint,
): void {
  const endpoint = client.endpoints.get(id);
  if (!endpoint || !isUnasked(endpoint)) return;
  const { decision } = client.topology;
  if (endpoint.member.role === "outdated" && !decision) return;
  const { member } = endpoint;
  const isDoubted = outdated === true || isFormerPrimary(member, role) || isBarred(member.role);
  if (!isDoubted) return endRoleDoubt(endpoint);
  const isNews = doubtRole(endpoint);
  // An endpoint that does not answer is left to the store's trials.
  if (isNews && phase === "closed" && suspectSince === undefined) {
    probeWithPrimary(client, endpoint);
  }
}

/** Whether the store, or else the configuration, names a member as the primary that has another role here. */
function isFormerPrimary({ role, endpoint }: Member, stored: CachedEndpoint["role"]): boolean {
  return (stored?.role ?? endpoint.role) === "primary" && role !== "primary" &&
    endpoint.access !== "readOnly" && (stored !== undefined || !endpoint.host);
}

/** Probes the endpoint, and a primary that has not been probed: their timelines have to be compared. */
function probeWithPrimary(client: SharingClient, endpoint: SharingEndpoint): void {
  for (const one of client.endpoints.values()) {
    if (one === endpoint || (one.member.role === "primary" && isUnasked(one))) {
      requestProbe(client, one);
    }
  }
}

/**
 * Returns when roles were last commanded. What endpoints had reported before that time does not
 * undo the command.
 */
function applyRoleCommand(
  client: SharingClient,
  sharedState: SharedState,
  { origin, assignment }: CachedSnapshot,
  decidedAt: number,
): number {
  if (!assignment) return -Infinity;
  const { from, to, number, at } = assignment;
  const { lastRoleCommand } = sharedState;
  if (lastRoleCommand?.origin === origin && lastRoleCommand.number >= number) return at;
  sharedState.lastRoleCommand = { origin, number };
  // The store records a decision only from a client that knows the command.
  if (decidedAt > at && client.topology.decision) return at;
  updateTopology(client, { type: "assigned", from, to: memberId(client, to) }, at);
  for (const { member, shared } of client.endpoints.values()) {
    if (member.confirmedAt === at) shared.roleAt = at;
  }
  return at;
}

/**
 * Of several endpoints that claim to be the primary: the one of the highest generation, then the
 * one with the latest report. Another claim of about the same time is no former primary: there are
 * two. A much older one does not count: after a restore or an upgrade the generation is lower.
 */
function latestPrimaries(reported: readonly CachedEndpoint[]): readonly string[] {
  const claims = reported.flatMap(({ id, role }) =>
    role?.role === "primary" ? [{ id, ...role }] : []
  );
  const newestAt = Math.max(...claims.map(({ at }) => at));
  const [latest, ...others] = claims.filter(({ at }) => at > newestAt - AT_ONCE_MS).toSorted((
    one,
    other,
  ) => (other.generation ?? 0) - (one.generation ?? 0) || other.at - one.at);
  if (!latest) return [];
  const rivals = others.filter(({ generation }) =>
    generation !== undefined && latest.generation !== undefined
  );
  return [latest, ...rivals].map(({ id }) => id);
}

/** If a newer claim contradicts the endpoint, has it probed, by the background monitor or beside the next call. */
function checkClaim(
  client: SharingClient,
  endpoint: SharingEndpoint,
  { role, generation, at }: NonNullable<CachedEndpoint["role"]>,
): void {
  const { member } = endpoint;
  if (member.confirmedAt === undefined || at <= member.confirmedAt) return;
  if (role === member.role && (generation === undefined || generation === member.generation)) {
    return;
  }
  const now = client.runtime.clock.now();
  const claim = `${role} ${generation}`;
  const { rejectedClaim } = endpoint.shared;
  if (rejectedClaim?.claim === claim && now - rejectedClaim.at < REFUTED_MS) return;
  endpoint.shared.rejectedClaim = { claim, at: now };
  requestOwnProbe(client, endpoint);
}
