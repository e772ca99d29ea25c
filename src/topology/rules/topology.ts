/**
 * The topology: which endpoint is the primary, which are its replicas. A pure reducer.
 *
 * The terms of this folder:
 *
 * - A *report* is a server's answer to a probe of its role. `Member.said` holds the last one.
 * - A *claim* is a server's report that it is a primary.
 * - A *generation* is a primary's timeline, and the *epoch* is that of the present primary.
 * - A *bar* is a decision that a server must not be the primary (`model/decision.ts`).
 * - To *follow* a primary means, for a replica, to stream from it, and for a client, to use it.
 *
 * Each source of a role has its own weight:
 *
 * - **An inspection** (`reported`) is the endpoint's full report, with its generation if the
 *   database has one (PostgreSQL: the timeline). Besides an operator, only this makes an endpoint
 *   the primary.
 * - **A handshake** (`applyHandshake`) has no generation. "Replica" is believed at once: that can only take
 *   writes away. "Primary" changes no role, because an old primary that came back reports it too:
 *   an inspection has to follow.
 * - **Other processes** (`hinted`) report a role that this process has not heard from the endpoint
 *   itself: it counts as a declared one. Their decisions (`recorded`) count as this process's own.
 * - **An operator** (`assigned`) makes a primary until the database contradicts: the endpoint
 *   reports that it is a replica, or another endpoint has a higher generation.
 *
 * A claim is first judged by its generation, as follows. If several primaries answer,
 * `choose-primary.ts` can then overrule the result.
 *
 * 1. Lower than the epoch: an old primary that came back. It is `outdated` and gets no calls, not
 *    even reads, until it follows the primary (`lineage.ts`) or has a higher generation.
 * 2. Higher than the epoch: `primary-claims.ts` decides, once the endpoints on which that depends have answered. The
 *    loser is `outdated`.
 * 3. Equal to the epoch, or no generation, and no other endpoint is believed to be the primary: it
 *    is the primary.
 * 4. Equal to the epoch, or no generation, but another endpoint is believed to be the primary: the
 *    other endpoint keeps the role and the newcomer is `outdated`, unless the other was only
 *    declared so far, or is being removed. If neither ever had a generation, nothing distinguishes
 *    the old primary from the new one; then the newcomer also wins if the other has been silent
 *    since the newcomer's last report. (That takes two claims: with one, a single lost probe would
 *    swap them; without the rule, a dead primary would block its successor for ever.)
 *
 * A replica that only has changes of an older timeline than the epoch is `outdated` as well. An
 * endpoint of another cluster (`system-identifier.ts`) or database (`other-database.ts`) is `foreign`.
 *
 * `writeOnly` and `readOnly` endpoints are further addresses, not rivals: rule 4 does not apply to
 * them. `further-address.ts` says which endpoints' claims are ignored. `sole-primary.ts` says when
 * an `outdated` or `foreign` endpoint becomes the primary because no other primary answers.
 *
 * @module
 */

import type { Role } from "../../model/endpoint.ts";
import {
  generationOf,
  type Member,
  type PrimaryClaim,
  type Topology,
} from "../../model/topology.ts";
import type { RoleReport } from "../../model/role-report.ts";
import { decideClaims, isCurrent, makePrimary, startEpoch } from "./primary-claims.ts";
import { decideRunning, withDecision } from "./decision.ts";
import { asReplica, newestOf } from "./lineage.ts";
import {
  isForeign,
  mayTakeWrites,
  withoutDatabase,
  withReplicasOnly,
  withSystem,
} from "./system-identifier.ts";
import {
  areRivals,
  asPlainReplica,
  findMember,
  isAlike,
  isSameServer,
  replaceMember,
  reportOf,
  updateMember,
  validBar,
  withMembers,
} from "./members.ts";
import { asFurtherAddress, isFurtherAddress } from "./further-address.ts";
import { isAbandoned, withLastPrimary } from "./history.ts";
import {
  compareDatabases,
  isBesideReference,
  isOfOtherDatabase,
  withDatabase,
  withStoredMark,
} from "./other-database.ts";
import { canBeChosen, withForeignBars } from "./passed-over.ts";
import type { PrimaryPolicy } from "./primary-contest.ts";
import { followSolePrimary } from "./sole-primary.ts";
import { nextTrend } from "./trend.ts";

const PLATFORM_DECIDES: PrimaryPolicy = { failover: "manual", onHistoryChange: "follow" };

/** What can be learned about the endpoints, or done to them. */
export type TopologyEvent =
  /** An endpoint was inspected. */
  | { readonly type: "reported"; readonly id: string; readonly report: RoleReport }
  /**
   * The endpoint did not answer an inspection. Its last answer came at `answeredAt`, and `position`
   * is a WAL position that it had reached a second before that.
   */
  | {
    readonly type: "missed";
    readonly id: string;
    readonly position?: number | undefined;
    readonly answeredAt?: number;
  }
  /** A handshake or a status message reported a role. */
  | { readonly type: "announced"; readonly id: string; readonly role: Role }
  /**
   * Other processes report the endpoint's role, which counts like a declared role. `unknown`: they
   * contradict each other.
   */
  | { readonly type: "hinted"; readonly id: string; readonly role: Role | "unknown" }
  /** The store's record was taken over (`sharing/rules/take-over.ts`). */
  | { readonly type: "recorded"; readonly topology: Topology }
  /** Another process has found that the endpoint leads to another database of the cluster. */
  | { readonly type: "otherDatabase"; readonly id: string }
  /** An operator switched the roles. */
  | { readonly type: "assigned"; readonly from: string; readonly to: string }
  | { readonly type: "added"; readonly member: Member }
  | { readonly type: "draining"; readonly id: string }
  /** The endpoint is not removed after all. */
  | { readonly type: "kept"; readonly id: string }
  | { readonly type: "removed"; readonly id: string };

/**
 * Applies one event to the topology. The same reference means that nothing changed. Members that
 * did not change keep their reference, and so does every `load`. An unknown id changes nothing.
 */
export function stepTopology(
  topology: Topology,
  event: TopologyEvent,
  now: number,
  policy: PrimaryPolicy = PLATFORM_DECIDES,
): Topology {
  const lone = event.type === "reported" ? withLonePrimary(topology, event, now) : undefined;
  if (lone) return withDecision(withLastPrimary(lone, now), now);
  const applied = applyEvent(topology, event, now);
  if (applied === topology) return topology;
  const settle = (next: Topology): Topology => {
    const decided = decideRunning(decideDatabases(next, now), policy, now);
    return withForeignBars(withDecision(withLastPrimary(decided, now), now), now);
  };
  const noted = settle(applied);
  if (event.type !== "reported" && event.type !== "missed") return noted;
  const followed = followSolePrimary(noted, policy, now);
  if (followed !== noted) return settle(decideClaims(followed, now));
  return policy.onHistoryChange === "follow" ? withReplicasOnly(noted) : noted;
}

/** Bars the endpoints of another database. One that is no longer barred gets the role of its last report. */
function decideDatabases(topology: Topology, now: number): Topology {
  let next = compareDatabases(topology);
  if (next === topology) return topology;
  for (const { endpoint: { id }, isOtherDatabase, said: last } of topology.members) {
    const member = findMember(next, id);
    if (isOtherDatabase && last && member?.role === "foreign" && !member.isOtherDatabase) {
      // With a new primary, its replicas are no longer barred either.
      next = decideDatabases(decideClaims(applyReport(next, id, last.report, last.at), now), now);
    }
  }
  return next;
}

/**
 * A shortcut for the first report of a client's only endpoint, if that is a primary. Without a
 * rival or an earlier report the full rules give the same result, but the client's first call would
 * wait while the JavaScript engine compiles them.
 */
function withLonePrimary(
  topology: Topology,
  { id, report }: Extract<TopologyEvent, { type: "reported" }>,
  now: number,
): Topology | undefined {
  const { members, members: [only], lastPrimary, generations } = topology;
  const { role, generation, system, database } = report;
  if (members.length > 1 || only?.endpoint.id !== id) return undefined;
  const hasPast = (only.said ?? lastPrimary ?? generations ?? topology.system) !== undefined;
  if (hasPast || only.draining || only.endpoint.access !== "readWrite") return undefined;
  if (role !== "primary" || generation === undefined || system === undefined) return undefined;
  const primary: Member = { ...withReport(only, report, now), role, system, appointed: undefined };
  const next = { ...topology, system, generations: true, epoch: generation, members: [primary] };
  return database ? { ...next, databaseReference: id, members: [{ ...primary, database }] } : next;
}

function applyEvent(topology: Topology, event: TopologyEvent, now: number): Topology {
  switch (event.type) {
    case "reported": {
      const { id, report } = event;
      return decideClaims(
        applyReport(withIdentity(topology, id, report, now), id, report, now),
        now,
      );
    }
    case "missed":
      return decideClaims(
        updateMember(topology, event.id, (m) => markAbsent(m, event, now)),
        now,
      );
    case "announced":
      return updateMember(topology, event.id, (m) => applyHandshake(topology, m, event.role, now));
    case "hinted":
      return applyHint(topology, event.id, event.role);
    case "recorded":
      return choosesOtherDatabase(topology, event.topology) ? topology : event.topology;
    case "otherDatabase":
      return withStoredMark(topology, event.id);
    case "assigned":
      return applyAssignment(topology, event.from, event.to, now);
    case "added":
      return add(topology, event.member);
    case "draining":
    case "kept":
      return updateMember(
        topology,
        event.id,
        (m) => ({ ...m, draining: event.type === "draining" }),
      );
    case "removed":
      return remove(topology, event.id);
  }
}

/** Records the cluster and the database of a report. */
function withIdentity(topology: Topology, id: string, report: RoleReport, now: number): Topology {
  const noted = withSystem(topology, id, report);
  const member = report.database ? findMember(noted, id) : undefined;
  return member ? withDatabase(noted, withReport(member, report, now)) : noted;
}

/** Whether the store's primary is one for an application that uses another database. */
function choosesOtherDatabase(before: Topology, { decision }: Topology): boolean {
  if (!decision || decision.id === before.decision?.id) return false;
  const chosen = findMember(before, decision.id);
  return chosen !== undefined && isOfOtherDatabase({ ...before, decision }, chosen);
}

function applyReport(topology: Topology, id: string, report: RoleReport, now: number): Topology {
  const before = findMember(topology, id);
  if (!before) return topology;
  const reported = withReport(before, report, now);
  const member: Member = { ...before, trend: reported.trend, bar: reported.bar };
  if (member.isOtherDatabase || isForeign(topology, member)) {
    return replaceMember(topology, { ...reported, appointed: undefined });
  }
  if (report.role === "replica") {
    return replaceMember(topology, applyReplicaReport(topology, member, report, now));
  }
  const updated: Member = member.role === "foreign" ? { ...reported, role: "unknown" } : reported;
  if (isFurtherAddress(topology, member, report)) {
    return replaceMember(topology, asFurtherAddress(topology, updated, report));
  }
  // The claim waits until the other endpoints have reported the cluster's system identifier.
  if (!mayTakeWrites(topology, updated)) {
    return replaceMember(topology, { ...updated, role: "replica" });
  }
  return applyClaim(topology, member, { ...updated, appointed: undefined });
}

/** The member with what it has reported, before its role is decided. */
function withReport(member: Member, report: RoleReport, now: number): Member {
  return {
    ...member,
    trend: nextTrend(member, report, now),
    generation: report.generation ?? member.generation,
    timeline: newestOf(member, report),
    rightSince: undefined,
    confirmedAt: now,
    said: { report, at: now },
    claim: report.role === "primary" ? claimOf(member, report, now) : undefined,
    bar: validBar(member.bar, report),
    absence: undefined,
  };
}

function applyReplicaReport(
  topology: Topology,
  member: Member,
  report: RoleReport,
  now: number,
): Member {
  // Behind a load balancer, the primary that answered earlier was another server. So this replica
  // is not treated as a former primary.
  const isOtherServer = member.trend?.isBalanced === true && member.generation !== undefined;
  const updated = asReplica(topology, isOtherServer ? asPlainReplica(member) : member, report, now);
  return isAbandoned(topology, report) ? { ...updated, role: "outdated" } : updated;
}

/** Applies an endpoint's claim to be the primary; `updated` is `member` with the report in it. */
function applyClaim(topology: Topology, member: Member, updated: Member): Topology {
  const report = updated.said?.report;
  const generation = report?.generation;
  const accepted: Member = { ...updated, role: "primary" };
  const outdated: Member = { ...updated, role: "outdated" };
  const rival = topology.members.find((m) => m.role === "primary" && areRivals(m, member));
  // A new claim of the current generation is not accepted just because that generation's primary
  // has gone. `decideClaims` judges it like any other claim.
  const repeatsClaim = member.role !== "outdated" && member.claim?.generation === generation;
  if (
    generation === undefined ||
    (isCurrent(topology, generation) && (repeatsClaim || rival))
  ) {
    const isBarred = rival !== undefined && keepsPrimary(rival, member, generation) &&
      !isSameServer(reportOf(rival), report);
    if (isBarred) return replaceMember(topology, outdated);
    return makePrimary(topology, accepted, (m) => areRivals(m, member));
  }
  if (generation < generationOf(topology)) return replaceMember(topology, outdated);
  // The present primary was promoted again, or an operator had appointed it.
  const isKnown = member.role === "primary" &&
    (member.appointed === true || isCurrent(topology, member.generation));
  return isKnown ? startEpoch(topology, accepted) : replaceMember(topology, updated);
}

function claimOf(
  { claim, said: before, trend }: Member,
  { generation, transactions, replicatedAt, forkedAt }: RoleReport,
  now: number,
): PrimaryClaim | undefined {
  if (generation === undefined || claim?.generation === generation) return claim;
  const last = before?.report;
  const wasReplica = last?.role === "replica";
  const hadMore = wasReplica && ((last.replicatedAt ?? 0) > (replicatedAt ?? Infinity) ||
    (trend?.replicated ?? 0) > (transactions ?? Infinity));
  const replicaAt = wasReplica ? before?.at : undefined;
  return {
    generation,
    since: now,
    wasReplica,
    replicaAt,
    transactions,
    replicatedAt,
    forkedAt,
    hadMore,
  };
}

/** Whether the present primary stays although `newcomer` claims the epoch's generation, or none. */
function keepsPrimary(rival: Member, newcomer: Member, generation: number | undefined): boolean {
  if (rival.draining || rival.confirmedAt === undefined) return false;
  if (generation !== undefined || rival.generation !== undefined) return true;
  return newcomer.confirmedAt === undefined || newcomer.confirmedAt <= rival.confirmedAt;
}

function applyAssignment(topology: Topology, from: string, to: string, now: number): Topology {
  const target = findMember(topology, to);
  if (!target || target.draining || target.endpoint.access === "readOnly") {
    return topology;
  }
  const assignment = { from, to, at: now };
  const assigned = isAlike(topology.assignment, assignment)
    ? topology
    : { ...topology, assignment };
  // Another cluster gets the role with its next report (`sole-primary.ts`).
  if (target.role === "foreign" && !isBesideReference(topology, target)) {
    return !target.said || canBeChosen(target) ? assigned : topology;
  }
  const known = target.role === "primary" && target.confirmedAt !== undefined;
  const primary: Member = known
    ? target
    : { ...target, role: "primary", confirmedAt: now, appointed: true };
  return makePrimary(assigned, primary, (m) => m.endpoint.id === from || areRivals(m, target));
}

/**
 * Applies a role that other processes report. It never replaces the endpoint's own report, and sets
 * no generation: a wrong one would make the true primary an outdated one, on all processes and for
 * good. The endpoint's first report corrects it.
 */
function applyHint(topology: Topology, id: string, role: Role | "unknown"): Topology {
  const member = findMember(topology, id);
  if (!member || member.confirmedAt !== undefined || member.isOtherDatabase) return topology;
  if (role !== "primary") return replaceMember(topology, { ...member, role });
  const rivals = topology.members.filter((m) => m.role === "primary" && areRivals(m, member));
  if (rivals.some((rival) => rival.confirmedAt !== undefined)) return topology;
  return withMembers(topology, (m) => {
    if (m === member) return m.role === role ? m : { ...m, role };
    return rivals.includes(m) ? { ...m, role: "unknown" } : m;
  });
}

function applyHandshake(
  { generations }: Topology,
  member: Member,
  role: Role,
  now: number,
): Member {
  if (member.role === "foreign") return member;
  // A handshake reports no timeline, and the endpoint may be on one that was abandoned.
  if (member.role === "outdated" && generations) return member;
  // A handshake has no generation, so it can only confirm the present primary.
  if (role === "primary" && member.role !== "primary") return member;
  if (role === member.role && member.confirmedAt !== undefined) return member;
  return { ...member, role, confirmedAt: now };
}

function markAbsent(
  member: Member,
  { position, answeredAt = -Infinity }: Extract<TopologyEvent, { type: "missed" }>,
  now: number,
): Member {
  const { absence } = member;
  // If the endpoint has answered a call since the last failed probe, its absence starts anew.
  const since = !absence || answeredAt > absence.at ? now : absence.since;
  return { ...member, absence: { since, at: now, position } };
}

function add(topology: Topology, member: Member): Topology {
  if (findMember(topology, member.endpoint.id)) return topology;
  const taken = member.role === "primary" &&
    topology.members.some((m) => m.role === "primary" && areRivals(m, member));
  const added: Member = taken ? { ...member, role: "unknown" } : member;
  return { ...topology, members: [...topology.members, added] };
}

function remove(topology: Topology, id: string): Topology {
  if (!findMember(topology, id)) return topology;
  const members = topology.members.filter((m) => m.endpoint.id !== id);
  return withoutDatabase({ ...topology, members });
}
