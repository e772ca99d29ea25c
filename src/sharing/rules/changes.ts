/**
 * The store's record of the last changes of state. It compares each endpoint with its last recorded change, and not with
 * the state before the event, so it also notices what a process of an earlier release has changed.
 *
 * @module
 */

import type { ClusterRules } from "../../model/cluster-rules.ts";
import { type BarReason, isBar, isForPrimary } from "../../model/decision.ts";
import { type EndpointReport, MAX_CHANGES } from "../../model/shared-state.ts";
import type { ClusterEvent } from "./event.ts";
import { findDown } from "./evidence.ts";
import { digest } from "../../model/digest.ts";
import { AT_ONCE_MS, type Cluster, type SharedEndpoint, type StoredChange } from "./state.ts";

/**
 * Two failures this far apart, without an answer to any process in between, are an outage. By default every process
 * reports within this time. Workers KV has no other evidence from clients that make one call.
 */
const OUTAGE_MS = 15_000;

const BY_OPERATOR = "by an operator";

const BY_BAR: Readonly<Record<BarReason, string>> = {
  replaced: "another server became the primary",
  abandoned: "another server became the primary",
  copy: "it was promoted beside the primary",
  foreign: "it is of another cluster or database",
};

/**
 * A time without calls is stored in the words of an outage or an isolation, under a key of its own. Every reader of the
 * format keeps such a record, and none takes it for an outage.
 */
const ROLE_CHANGES: Partial<Record<StoredChange["change"], StoredChange["change"]>> = {
  down: "outdated",
  isolated: "foreign",
};

interface Step {
  readonly before: Cluster;
  readonly event: ClusterEvent;
  readonly now: number;
  readonly rules: ClusterRules;
}

type NewChange = readonly [change: StoredChange["change"], because: string, at?: number];

/** The changes of one endpoint, the latest first. */
export function changesOf({ changes = [] }: Cluster, id: string): readonly StoredChange[] {
  if (changes.length === 0) return [];
  const key = digest(id);
  return changes.filter((one) => one.key === key);
}

/** When the endpoint became outdated or foreign, and rejoined; the latest first. */
export function roleChangesOf(cluster: Cluster, id: string): readonly StoredChange[] {
  return changesOf(cluster, roleId(id))
    .map((one) => ({ ...one, change: ROLE_CHANGES[one.change] ?? "rejoined" }));
}

function roleId(id: string): string {
  return `role of ${id}`;
}

/** Among the changes of one endpoint, the outage or isolation that has not ended. */
export function openChange<T extends Pick<StoredChange, "change">>(
  changes: readonly T[],
): T | undefined {
  const last = changes.find(({ change }) => change !== "primary");
  return last?.change === "down" || last?.change === "isolated" ? last : undefined;
}

/** Records what has changed. The same reference: nothing has. */
export function recordChanges(after: Cluster, step: Step): Cluster {
  let cluster = after;
  for (const endpoint of after.endpoints) {
    const was = step.before.endpoints.find(({ id }) => id === endpoint.id) ?? endpoint;
    const found = [
      [endpoint.id, changeOf(endpoint, was, after, step)],
      [endpoint.id, promotionOf(endpoint, was, after, step)],
      [roleId(endpoint.id), roleChangeOf(endpoint, after, step)],
    ] as const;
    for (const [id, one] of found) {
      if (!one) continue;
      const [change, because, at = step.now] = one;
      cluster = withChange(cluster, { key: digest(id), change, at: Math.floor(at), because });
    }
  }
  return cluster;
}

function changeOf(
  endpoint: SharedEndpoint,
  was: SharedEndpoint,
  cluster: Cluster,
  step: Step,
): NewChange | undefined {
  const { now } = step;
  const { id, circuit, removed, suspicion, answeredAt = -Infinity } = endpoint;
  const changes = changesOf(cluster, id);
  const open = openChange(changes);
  const isIsolated = removed === true || circuit.phase === "isolated";
  if (isIsolated !== (open?.change === "isolated")) {
    return [isIsolated ? "isolated" : "released", BY_OPERATOR];
  }
  if (isIsolated) return undefined;
  const isDown = isInOutage(endpoint, cluster, step);
  if (open) {
    const isBack = !isDown && !suspicion &&
      answeredAt > Math.min(open.at + 1, now - 1);
    return isBack ? ["back", "it answers again"] : undefined;
  }
  return isDown ? startOfOutage(endpoint, was, changes[0], step) : undefined;
}

function isInOutage(endpoint: SharedEndpoint, { fleet }: Cluster, step: Step): boolean {
  const { now, rules } = step;
  const { accusers, answeredAt = -Infinity } = endpoint;
  return outSince(endpoint) !== undefined || failsAgain(endpoint, reportOn(endpoint, step), now) ||
    (accusers.every(({ lastAt }) => lastAt >= answeredAt) &&
      findDown(endpoint, fleet, now, rules) !== undefined);
}

/** An outage dates from the first suspicion, but not from before the last answer or the last change. */
function startOfOutage(
  endpoint: SharedEndpoint,
  { suspicion }: SharedEndpoint,
  lastChange: StoredChange | undefined,
  step: Step,
): NewChange {
  const since = Math.min(suspicion?.since ?? step.now, outSince(endpoint) ?? step.now);
  const at = Math.max(since, endpoint.answeredAt ?? since, lastChange?.at ?? since);
  const failure = reportOn(endpoint, step)?.failure ?? suspicion?.failure;
  return ["down", failure ?? "it does not answer", at];
}

/** Since when the endpoint's circuit is open, or the endpoint is held in use although it is down. */
function outSince({ circuit, heldSince }: SharedEndpoint): number | undefined {
  return circuit.phase === "open" ? circuit.since : heldSince;
}

/** What the step's event reports about the endpoint. */
function reportOn({ id }: SharedEndpoint, { event }: Step): EndpointReport | undefined {
  return event.type === "report" ? event.report.endpoints.find((one) => one.id === id) : undefined;
}

function failsAgain(
  { suspicion }: SharedEndpoint,
  told: EndpointReport | undefined,
  now: number,
): boolean {
  return now - (told?.silentForMs ?? Infinity) - (suspicion?.since ?? now) >= OUTAGE_MS;
}

/** The beginning or the end of a time in which the server gets no calls because of its role. */
function roleChangeOf(
  endpoint: SharedEndpoint,
  cluster: Cluster,
  step: Step,
): NewChange | undefined {
  const { id, decision, outdatedAt, role } = endpoint;
  const changes = changesOf(cluster, roleId(id));
  const [primary] = cluster.endpoints.flatMap((one) => one.decision ?? []).filter((one) =>
    !isBar(one)
  )
    .toSorted((one, other) => other.number - one.number);
  if (openChange(changes)) {
    const because = whyRejoined(endpoint, primary?.generation, step);
    return because === undefined ? undefined : ["back", because];
  }
  const endedAt = changes[0]?.at ?? -Infinity;
  // A bar outlasts the return of its server as a replica.
  if (
    isBar(decision) &&
    decision.at > Math.max(endedAt, role?.role === "replica" ? role.at : -Infinity)
  ) {
    return [
      decision.reason === "foreign" ? "isolated" : "down",
      BY_BAR[decision.reason],
      decision.at,
    ];
  }
  if (outdatedAt === undefined || outdatedAt <= endedAt || isForPrimary(decision)) return undefined;
  // For a moment after a failover, processes that have not heard of it still report the replica as well.
  const isSinceFailover = primary && primary.reason !== "found" && role &&
    primary.at > Math.max(endedAt, role.at - AT_ONCE_MS);
  return ["down", "not following the primary", isSinceFailover ? primary.at : outdatedAt];
}

/** Only a process that knows the present primary can tell that a replica follows it. */
function whyRejoined(
  endpoint: SharedEndpoint,
  generation: number | undefined,
  step: Step,
): string | undefined {
  if (isForPrimary(endpoint.decision)) return "it was chosen as the primary";
  const reported = reportOn(endpoint, step)?.role?.role;
  if (!reported || endpoint.outdatedAt !== undefined || step.event.type !== "report") {
    return undefined;
  }
  if (generation === undefined) return "its role is right again";
  const knowsPrimary = step.event.report.endpoints.some(({ role }) =>
    role?.role === "primary" && role.generation === generation
  );
  return reported === "replica" && knowsPrimary ? "it follows the primary" : undefined;
}

/** The first primary that the store hears of is no change. */
function promotionOf(
  { id, role, decision }: SharedEndpoint,
  was: SharedEndpoint,
  cluster: Cluster,
  { before }: Step,
): NewChange | undefined {
  const { assignment, changes = [], endpoints } = cluster;
  const isAssigned = assignment?.to === id && assignment.number !== before.assignment?.number;
  const isPromoted = role?.role === "primary" && was.role?.role !== "primary" &&
    before.endpoints.some((one) => one === was ? one.role : one.role?.role === "primary");
  // A barred server has kept its stored role.
  const isReinstated = isBar(was.decision) && isForPrimary(decision);
  if (!isAssigned && !isPromoted && !isReinstated) return undefined;
  // A failover is commanded, and then reported.
  const last = changes.find(({ change, key }) =>
    change === "primary" && endpoints.some((one) => digest(one.id) === key)
  );
  if (last?.key === digest(id)) return undefined;
  if (isAssigned || (isReinstated && decision.reason === "commanded")) {
    return ["primary", "by a failover"];
  }
  return ["primary", isPromoted ? "it was promoted" : whyReinstated(decision)];
}

function whyReinstated(decision: SharedEndpoint["decision"]): string {
  return decision?.reason === "alone" ? "no other primary answered" : "it took the role back";
}

/** A full record drops its oldest change that has ended. One that has not would only be recorded again. */
function withChange(cluster: Cluster, change: StoredChange): Cluster {
  const all = [change, ...cluster.changes ?? []];
  if (all.length <= MAX_CHANGES) return { ...cluster, changes: all };
  const open = cluster.endpoints.flatMap(({ id }) => [id, roleId(id)])
    .map((id) => openChange(changesOf({ ...cluster, changes: all }, id)));
  const dropped = all.findLast((one) => !open.includes(one));
  if (!dropped) return cluster;
  return { ...cluster, changes: all.filter((one) => one !== dropped) };
}
