/**
 * How a client takes over the store's record: the primary, its history and the barred servers. A new client is then a warm
 * one that has been idle, and `topology/` decides again only when a server contradicts it.
 *
 * @module
 */

import {
  type BarReason,
  continues,
  type Decision,
  isBar,
  isForPrimary,
  isSameHistory,
  type PrimaryDecision,
} from "../../model/decision.ts";
import type { Member, Topology } from "../../model/topology.ts";
import { isBehind, isInDoubt } from "../../topology/rules/lineage.ts";
import {
  areRivals,
  findMember,
  hasLost,
  isSameServer,
  validBar,
  withMembers,
} from "../../topology/rules/members.ts";
import type { PrimaryPolicy } from "../../topology/rules/primary-contest.ts";
import { isForeign } from "../../topology/rules/system-identifier.ts";
import type { CachedEndpoint } from "./merge.ts";

/** What the store has recorded about a client's endpoints. */
export interface DecisionRecord {
  /** Rises with each decision; 0: there is none. */
  readonly number: number;
  readonly primary: PrimaryDecision | undefined;
  readonly bars: ReadonlyMap<string, Decision<BarReason>>;
  readonly entries: readonly CachedEndpoint[];
}

/** Clients with other addresses of the same servers may each have recorded a primary: the latest counts. */
export function recordIn(topology: Topology, all: readonly CachedEndpoint[]): DecisionRecord {
  const entries = all.filter(({ id }) => findMember(topology, id) !== undefined);
  const bars = new Map<string, Decision<BarReason>>();
  let primary: PrimaryDecision | undefined;
  let number = 0;
  for (const { id, decision, baseline } of entries) {
    number = Math.max(number, decision?.number ?? 0);
    if (isBar(decision)) bars.set(id, decision);
    if (isForPrimary(decision) && decision.at > (primary?.at ?? -Infinity)) {
      primary = { ...decision, id, baseline };
    }
  }
  return { number, primary, bars, entries };
}

/** The topology after a record that is new to the client. */
export function takeOver(
  topology: Topology,
  record: DecisionRecord,
  policy: PrimaryPolicy,
): Topology {
  const { primary } = record;
  const target = primary && findMember(topology, primary.id);
  if (!primary || !target) return topology;
  if (target.draining || target.endpoint.access === "readOnly") return topology;
  const { decision: own, lastPrimary } = topology;
  if (own && isSamePrimary(topology, own, primary)) {
    const decision = own.id === primary.id ? { ...primary, at: Math.max(own.at, primary.at) } : own;
    return withBars({ ...topology, decision }, record);
  }
  if (meansOtherCluster(topology, record, primary)) return topology;
  if (!lastPrimary) {
    const barred = withBars(topology, record);
    return isWithoutSuccessor(record, primary) || contradicts(target, primary)
      ? barred
      : withPrimary(barred, primary);
  }
  if (!outranks(topology, record, primary, target)) return topology;
  const barred = withBars(topology, record);
  // Only the server's report shows whether it has all writes.
  return policy.onHistoryChange === "refuse" ? barred : withPrimary(barred, primary);
}

/** A replica that another client has found outdated gets no reads until it has shown that it follows the primary. */
export function withOutdated(topology: Topology, { entries }: DecisionRecord): Topology {
  const { decision } = topology;
  return withMembers(topology, (m) => {
    const { id } = m.endpoint;
    if (!decision || decision.id === id) return m;
    if (m.role !== "replica" && m.role !== "unknown") return m;
    const isMarked = entries.some((one) => one.id === id && one.outdated === true);
    return isMarked && (!m.said || isInDoubt(topology, m)) ? { ...m, role: "outdated" } : m;
  });
}

/** Whether the record names a primary that this client has barred. A store that has lost its data no longer knows that bar. */
export function overlooksBar(topology: Topology, { primary }: DecisionRecord): boolean {
  if (primary?.reason !== "found" && primary?.reason !== "promoted") return false;
  const target = findMember(topology, primary.id);
  return target !== undefined && hasLost(target) && isSameHistory(primary, target.bar);
}

/** Whether both decisions are for one server, perhaps at two addresses. */
export function isSamePrimary(
  topology: Topology,
  own: PrimaryDecision,
  recorded: PrimaryDecision,
): boolean {
  if (!isSameHistory(own, recorded)) return false;
  const [one, other] = [own, recorded].map(({ id }) => findMember(topology, id));
  return one === other || (!other?.absence && isSameServer(one?.said?.report, other?.said?.report));
}

/** The declared primary says which cluster is meant, unless clients with the same list have left that one. */
function meansOtherCluster(
  { members }: Topology,
  { bars, entries }: DecisionRecord,
  primary: PrimaryDecision,
): boolean {
  const id = members.find(({ endpoint }) => endpoint.role === "primary")?.endpoint.id;
  if (id === undefined || id === primary.id) return false;
  const bar = bars.get(id);
  if (bar) return bar.isListedAsReplica === true;
  // Nothing is known of an address that has just been added.
  const { role, outdated, suspectSince, phase = "closed" } = entries.find((one) => one.id === id) ??
    {};
  return (role ?? outdated ?? suspectSince) === undefined && phase === "closed";
}

/** Whether the primary has become a replica, and nothing else is recorded. The clients may list no primary any more. */
function isWithoutSuccessor({ bars, entries }: DecisionRecord, primary: PrimaryDecision): boolean {
  const role = entries.find(({ id }) => id === primary.id)?.role;
  return bars.size === 0 && role?.role === "replica" && role.at > primary.at;
}

function contradicts({ said: lastReport }: Member, primary: PrimaryDecision): boolean {
  if (!lastReport || lastReport.at <= primary.at) return false;
  return lastReport.report.generation !== primary.generation ||
    isForeign(primary, lastReport.report);
}

/** Whether the record holds against the client's own primary. One that was made without knowing that server does not. */
function outranks(
  topology: Topology,
  { bars }: DecisionRecord,
  primary: PrimaryDecision,
  target: Member,
): boolean {
  const { decision: own } = topology;
  if (!own) return false;
  const isLater = primary.at > own.at;
  // Open connections may still lead to the server that had the address before.
  if (own.id === primary.id) return isLater;
  if (contradicts(target, primary) || (own.reason === "commanded" && !isLater)) return false;
  const present = findMember(topology, own.id);
  const bar = bars.get(own.id);
  if (present && barOf(present, bar)) {
    // This client may have left the recorded primary for what has happened to it since.
    const hasLeft = !isLater && (own.reason === "alone" || own.reason === "cutover");
    return !hasLeft || topology.seenByOthers?.primaryUntil !== undefined;
  }
  if (!isLater || (hasLost(target) && isSameHistory(primary, target.bar))) return false;
  const isGone = present?.role !== "primary" || present.absence !== undefined;
  return isGone || (continues(primary, own) && !isSameHistory(primary, own));
}

/** The recorded bar, unless the server has reported something else since. */
function barOf({ said: lastReport }: Member, bar: Member["bar"]): Member["bar"] {
  return !bar || !lastReport || lastReport.at <= bar.at ? bar : validBar(bar, lastReport.report);
}

function withBars(topology: Topology, { bars, primary }: DecisionRecord): Topology {
  return withMembers(topology, (m) => {
    if (m.endpoint.id === primary?.id) return m.bar ? { ...m, bar: undefined } : m;
    const bar = barOf(m, bars.get(m.endpoint.id));
    if (!bar) return m;
    // The primary keeps its role until another server has it.
    if (m.role === "primary" || !topology.decision) return { ...m, bar };
    return asBarred(m, bar, topology.decision);
  });
}

function asBarred(member: Member, bar: Decision<BarReason>, primary: PrimaryDecision): Member {
  const role = isForeign(primary, bar) ? "foreign" : "outdated";
  return { ...member, bar, role, system: bar.system ?? member.system };
}

/** What a server reported before the decision must not undo it. */
const NO_REPORT = { said: undefined, claim: undefined } as const;

function withPrimary(topology: Topology, primary: PrimaryDecision): Topology {
  const { id, system = topology.system, generation, at } = primary;
  const target = findMember(topology, id) as Member;
  const members = topology.members.map((before): Member => {
    if (before !== target) return asOtherThanPrimary(before, target, primary);
    const isReported = before.claim?.generation === generation && before.system === system;
    const absence = (before.absence?.at ?? at) > at ? before.absence : undefined;
    return {
      ...before,
      ...(!isReported && NO_REPORT),
      role: "primary",
      system,
      generation,
      timeline: generation,
      absence,
    };
  });
  return {
    ...topology,
    ...(system !== undefined && { system }),
    generations: true,
    epoch: generation,
    assignment: undefined,
    decision: primary,
    members,
  };
}

/** What becomes of another member when `target` is recorded as the primary. */
function asOtherThanPrimary(before: Member, target: Member, primary: PrimaryDecision): Member {
  const { generation, at } = primary;
  const isStale = (before.said?.at ?? Infinity) <= at;
  const member = isStale && before.claim && !before.absence ? { ...before, ...NO_REPORT } : before;
  if (member.bar) return asBarred(member, member.bar, primary);
  if (isForeign(primary, member)) return { ...member, role: "foreign" };
  if (member.role === "primary" && areRivals(member, target)) {
    return { ...member, role: member.confirmedAt === undefined ? "unknown" : "outdated" };
  }
  const isOnOtherTimeline = isBehind(member, generation) || (member.timeline ?? 0) > generation;
  return member.role === "replica" && isOnOtherTimeline ? { ...member, role: "outdated" } : member;
}
