/**
 * Decides between running primaries, and keeps the result: which server is the primary, and which
 * servers are barred from that role. A pure part of `topology.ts`.
 *
 * @module
 */

import {
  type BarReason,
  continues,
  formerHistory,
  type History,
  isSameHistory,
  type PrimaryReason,
} from "../../model/decision.ts";
import { generationOf, type Member, type Topology } from "../../model/topology.ts";
import { choosePrimary } from "./choose-primary.ts";
import { adoptHistory } from "./history.ts";
import {
  findMember,
  hasLost,
  isInReadOnlyMode,
  reportOf,
  runningPrimaries,
  transactionsOf,
  withMembers,
} from "./members.ts";
import { startEpoch, undecidedBy } from "./primary-claims.ts";
import { CONFIRMED_MS, contestOf, type PrimaryPolicy } from "./primary-contest.ts";

/**
 * Makes the server that wins against every other one the primary. If no server does, the roles do
 * not change, and the topology is marked as `disputed`.
 */
export function decideRunning(topology: Topology, policy: PrimaryPolicy, now: number): Topology {
  const all = runningPrimaries(topology);
  if (all.length < 2) return topology.disputed ? { ...topology, disputed: undefined } : topology;
  if (all.some(({ endpoint }) => undecidedBy(topology, endpoint.id).length > 0)) return topology;
  const sorted = all.toSorted((one, other) => (one.generation ?? 0) - (other.generation ?? 0));
  const pairs = sorted.flatMap((newer, i) =>
    sorted.slice(0, i).map((older) => ({ ...contestOf(topology, newer, older), older, policy }))
  );
  const winner = all.find((m) =>
    pairs.every((pair) => (pair.older !== m && pair.newer !== m) || choosePrimary(pair) === m)
  );
  // The role does not move to a rival on the strength of an old report. The next write probes that
  // rival again.
  const isDecided = winner?.role === "primary" || now - (winner?.said?.at ?? NaN) <= CONFIRMED_MS;
  if (!winner || !isDecided) return { ...topology, disputed: all.map((m) => m.endpoint.id) };
  const { generation = 0 } = winner;
  const decided = withMembers({ ...topology, disputed: undefined }, (m) => {
    if (m === winner || !all.includes(m) || m.bar?.reason === "replaced") return m;
    const isCopy = (m.generation ?? 0) > generation && topology.assignment?.from !== m.endpoint.id;
    return isCopy && hasLost(m) ? m : barred(m, isCopy ? "copy" : "replaced", now);
  });
  if (winner.role === "primary" && generation === topology.epoch) return decided;
  if (generation < topology.epoch) return adoptHistory(decided, winner);
  return startEpoch(decided, { ...winner, role: "primary" });
}

/**
 * Records a new primary once it has reported that role, and bars the former primary if that server
 * does not answer.
 */
export function withDecision(topology: Topology, now: number): Topology {
  const { decision: last, lastPrimary: { id = "", report } = {} } = topology;
  const primary = findMember(topology, id);
  if (primary?.role !== "primary" || reportOf(primary).role !== "primary") return topology;
  const { system, generation = 0 } = report ?? {};
  if (generation !== generationOf(topology) || (generation === 0 && !system)) return topology;
  const next = { id, system, generation };
  const reason = reasonFor(topology, primary, next);
  if (next.id === last?.id && isSameHistory(next, last) && reason !== "commanded") return topology;
  const mayBeUndone = reason === "alone" || reason === "cutover";
  const baseline = mayBeUndone ? { transactions: transactionsOf(primary) } : undefined;
  const decision = { ...next, reason, at: now, former: formerHistory(last, next), baseline };
  return withMembers({ ...topology, decision }, (m) => {
    if (m === primary) return m.bar ? { ...m, bar: undefined } : m;
    if (m.endpoint.id !== last?.id || m.role !== "outdated" || !m.absence) return m;
    return barred(m, reason === "alone" ? "abandoned" : "replaced", now);
  });
}

function reasonFor(topology: Topology, primary: Member, next: History): PrimaryReason {
  const { decision: last, assignment } = topology;
  const isAssigned = assignment?.to === primary.endpoint.id;
  if (isAssigned && assignment.at > (last?.at ?? -Infinity)) return "commanded";
  const former = findMember(topology, last?.id ?? "");
  if (!last || !former) return "found";
  if (former !== primary && !former.absence && isInReadOnlyMode(reportOf(former))) {
    return "cutover";
  }
  if (!hasLost(primary) && !isSameHistory(next, last) && continues(next, last)) return "promoted";
  return former.absence ? "alone" : "found";
}

function barred(member: Member, reason: BarReason, at: number): Member {
  const { system, generation = 0, claim } = member;
  return { ...member, bar: { reason, system, generation, at, forkedAt: claim?.forkedAt } };
}
