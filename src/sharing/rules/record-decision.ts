/**
 * How the store records who the primary is, and which servers are barred. A client proposes what it has decided, and names
 * the record that it went by. So the first proposal holds, and an older decision never replaces a newer one, as with
 * MongoDB's `maxElectionId`.
 *
 * @module
 */

import {
  continues,
  type Decision,
  formerHistory,
  isBar,
  isForPrimary,
  isSameHistory,
} from "../../model/decision.ts";
import type { EndpointReport, Report } from "../../model/shared-state.ts";
import { RECENT_MS } from "../../topology/rules/primary-contest.ts";
import { withInstant } from "./merge.ts";
import type { Cluster, SharedEndpoint } from "./state.ts";

/** What is known of a report besides its text. */
interface Terms {
  readonly now: number;
  /** The time in which all processes report. */
  readonly roundMs: number;
}

/** One of the reporter's endpoints. */
interface Subject {
  readonly stored: SharedEndpoint;
  readonly told: EndpointReport;
  readonly proposed: Decision | undefined;
}

/** The state with the report's decisions, if they count. The report's evidence is already in it. */
export function recordDecisions(cluster: Cluster, report: Report, terms: Terms): Cluster {
  const subjects = report.endpoints.flatMap((told): Subject | [] => {
    const stored = cluster.endpoints.find(({ id }) => id === told.id);
    const proposed = told.decision && withInstant(told.decision, terms.now);
    return stored ? { stored, told, proposed } : [];
  });
  const accepted = acceptedDecisions(cluster, report, subjects, terms);
  const endpoints = cluster.endpoints.map((one) => {
    const subject = subjects.find(({ stored }) => stored === one);
    if (!subject) return one;
    const { decision: recorded, aloneSince: _, baseline, lacksWrites, ...rest } = one;
    const decision = accepted ? accepted.get(one.id) : recorded;
    const aloneSince = accepted ? undefined : aloneSinceOf(subject, subjects, terms.now);
    const isLacking = decision?.reason === "copy" && (lacksWrites ?? subject.told.lacksWrites);
    return {
      ...rest,
      ...(isLacking && { lacksWrites: true }),
      ...(baseline && decision?.reason === "alone" && { baseline }),
      ...(decision && !hasRejoined(one, decision) && { decision }),
      ...(aloneSince !== undefined && { aloneSince }),
    };
  });
  return { ...cluster, endpoints };
}

/** Whether a barred server has been found to be a replica since. Earlier releases report that too. */
export function hasRejoined(
  { role }: Pick<SharedEndpoint, "role"> | { readonly role: undefined },
  decision: Decision,
): boolean {
  return isBar(decision) && role?.role === "replica" && role.at > decision.at + 1;
}

/** The new record, by endpoint; `undefined`: the present one stays. */
function acceptedDecisions(
  cluster: Cluster,
  { proposal, reporter }: Report,
  subjects: readonly Subject[],
  terms: Terms,
): ReadonlyMap<string, SharedEndpoint["decision"]> | undefined {
  const primary = subjects.find(({ proposed }) => isForPrimary(proposed));
  const next = primary?.proposed;
  if (!proposal || !primary || !next) return undefined;
  if (subjects.some(({ stored }) => (stored.decision?.number ?? 0) > proposal.after)) {
    return undefined;
  }
  const { assignment } = cluster;
  const isAssigned = subjects.some(({ stored }) => stored.id === assignment?.to);
  if (isAssigned && assignment?.number !== proposal.assignment) return undefined;

  const last = subjects.map(({ stored }) => stored.decision).find(isForPrimary);
  const unheard = subjects.filter((one) => {
    const { decision, role } = one.stored;
    const wasPrimary = last === undefined ? role !== undefined : decision === last;
    return one !== primary && wasPrimary && role?.role !== "replica" && !answers(one.told);
  });
  const isAgreed = unheard.every((one) =>
    isDownForAll(cluster, one, { reporter, decidedAt: next.at }, terms)
  );
  if (!isAgreed && next.reason !== "commanded") return undefined;

  const decisionFor = (one: Subject): Decision | undefined => {
    const { decision } = one.stored;
    if (one !== primary) {
      if (unheard.includes(one)) return one.proposed ?? barOfFormer(one.stored, next);
      const isOwnCluster = decision?.reason === "foreign" && decision.system === next.system;
      return one.proposed ?? (isBar(decision) && !isOwnCluster ? decision : undefined);
    }
    const isKept = decision === last && isSameHistory(next, last) && next.reason !== "commanded";
    return isKept ? last : { ...next, former: formerHistory(last, next) ?? next.former };
  };
  // As a time, the number keeps its order when a store loses its data and clients propose their decisions again.
  const madeAt = Math.max(...subjects.map(({ proposed }) => proposed?.at ?? 0));
  const number = Math.max(proposal.after + 1, Math.floor(madeAt));
  return new Map(subjects.map((one) => {
    const decision = decisionFor(one);
    return [one.stored.id, decision && { ...decision, at: Math.floor(decision.at), number }];
  }));
}

function answers({ saw, silent }: EndpointReport): boolean {
  return saw === "up" && silent !== true;
}

/** Whether more than the reporter's own failures show that the former primary is gone. */
function isDownForAll(
  { fleet }: Cluster,
  { stored, told }: Subject,
  { reporter, decidedAt }: { readonly reporter: string; readonly decidedAt: number },
  { now, roundMs }: Terms,
): boolean {
  const { circuit, heldSince, suspicion, answeredAt = -Infinity } = stored;
  if (circuit.phase !== "closed" || heldSince !== undefined) return true;
  if (!suspicion) return now - Math.max(decidedAt, answeredAt) >= roundMs;
  if (told.silent === true && suspicion.by !== reporter) return true;
  // Whoever still reaches it refutes the suspicion with its next report.
  return fleet.reporters.every(({ at }) => at >= suspicion.since || now - at >= roundMs);
}

/** A client that makes one call may end before its own check of the former primary has failed. */
function barOfFormer({ decision, role }: SharedEndpoint, next: Decision): Decision | undefined {
  const { system, generation } = decision ?? { ...next, ...role };
  const former = { system, generation, at: next.at };
  if (system !== next.system) return { ...former, reason: "foreign" };
  // It may be another address of the same server.
  if (generation === next.generation) return undefined;
  const isReplaced = next.reason === "commanded" ||
    (next.reason !== "alone" && continues(next, former));
  return { ...former, reason: isReplaced ? "replaced" : "abandoned" };
}

/** Since when clients wait to follow this server. It ends when the server fails, or a primary answers. */
function aloneSinceOf(
  { stored, told }: Subject,
  subjects: readonly Subject[],
  now: number,
): number | undefined {
  const since = stored.aloneSince ?? now - (told.aloneForMs ?? NaN);
  if (Number.isNaN(since) || stored.suspicion) return undefined;
  const isLed = subjects.some(({ stored: { id, role, decision, answeredAt = -Infinity } }) =>
    role?.role === "primary" &&
    (role.at >= since ||
      (id !== stored.id && isForPrimary(decision) && answeredAt > since + RECENT_MS))
  );
  return isLed ? undefined : since;
}
