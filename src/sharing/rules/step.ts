/**
 * The state machine of the shared state: a pure reducer, the same in a Durable Object, in a process
 * that writes to Redis or Deno KV, in memory and in the simulator.
 *
 * @module
 */

import { claimAlert } from "./alert-claim.ts";
import { recordChanges } from "./changes.ts";
import { type Report, SHARED_STATE_FORMAT } from "../../model/shared-state.ts";
import type { ClaimRequest } from "../../ports/store.ts";
import { changeEndpoint } from "./change-endpoint.ts";
import { applyCommand } from "./command.ts";
import { decideAll } from "./cluster-decision.ts";
import { onClock } from "./store-clock.ts";
import { evidenceValidMs, roundMs } from "./evidence.ts";
import { coveredMs, isKnownReport, noReporters, othersPresent, recordReporter } from "./fleet.ts";
import type { ClusterEvent } from "./event.ts";
import { stepByServer } from "./identity/translate-event.ts";
import { ingestReport } from "./ingest-report.ts";
import { isLagNews } from "./lag-record.ts";
import { isReporter } from "./read-json.ts";
import { recordDecisions } from "./record-decision.ts";
import { grant, letsOthersGoFirst, type StepContext } from "./shared-circuit.ts";
import type { Cluster, SharedEndpoint } from "./state.ts";
import { checkDueAt } from "./suspicion.ts";
import { recordFailures } from "./failure-record.ts";

export type { ClusterEvent };

/**
 * The state of an empty store. `origin`: a random name. A store that lost its data gets a new one.
 */
export function emptyCluster(origin: string): Cluster {
  return {
    v: SHARED_STATE_FORMAT,
    origin,
    version: 0,
    tokens: 0,
    fleet: { reporters: [], isolates: noReporters },
    endpoints: [],
  };
}

/**
 * The state after one event. The same reference means that nothing changed. A higher `version`
 * means that the state has to be stored before any process receives it.
 */
export function stepSharedState(
  before: Cluster,
  event: ClusterEvent,
  now: number,
  context: StepContext,
): Cluster {
  if (event.type === "report" && event.report.alert) {
    return claimAlert(before, event.report.alert, event.report.reporter, now);
  }
  return stepByServer(
    onClock(before, now, context.rules),
    event,
    now,
    (part, translated) => {
      const after = stepDatabase(part, translated, now, context);
      if (after === part && event.type !== "tick") return part;
      const step = { before: part, event: translated, now, rules: context.rules };
      return withVersion(part, recordChanges(after, step));
    },
  );
}

function stepDatabase(
  cluster: Cluster,
  event: ClusterEvent,
  now: number,
  context: StepContext,
): Cluster {
  switch (event.type) {
    case "report":
      return report(cluster, event.report, now, context);
    case "claim":
      return claim(cluster, event.request, now, context);
    case "command":
      // An operator may remove the endpoint that was to replace another one.
      return decideAll(applyCommand(cluster, event.command, now, context), now, context);
    case "tick":
      return decideAll(cluster, now, context);
  }
}

function report(cluster: Cluster, received: Report, now: number, context: StepContext): Cluster {
  const { fleet } = cluster;
  if (!isReporter(received.reporter) || isKnownReport(fleet, received)) return cluster;
  const terms = {
    now,
    context,
    coveredMs: coveredMs(fleet, received, now, context.rules),
    evidenceMs: evidenceValidMs(fleet, now, context.rules),
    roundMs: roundMs(fleet, now, context.rules),
  };
  const withReporter: Cluster = {
    ...cluster,
    fleet: recordReporter(fleet, received, now, context.rules),
  };
  const heard = decideAll(ingestReport(withReporter, received, terms), now, context);
  let after = recordFailures(recordDecisions(heard, received, terms), received, now);
  for (const { id, checks } of received.endpoints) {
    if (checks !== true) continue;
    const request = { endpoint: id, reporter: received.reporter };
    after = claim(after, request, now, context);
    // A coordinator checks suspects unasked, and may be the one that cannot reach them.
    if (received.prober !== true) after = grantCheck(after, request, now, context);
  }
  return after;
}

/** Grants the check of a suspect endpoint, if one is due. */
function grantCheck(
  cluster: Cluster,
  { endpoint: id, reporter: by }: ClaimRequest,
  now: number,
  { rules }: StepContext,
): Cluster {
  const before = cluster.endpoints.find((one) => one.id === id)?.suspicion;
  if (!before || before.by === by || now < checkDueAt(before, rules)) return cluster;
  const token = cluster.tokens + 1;
  const suspicion = { ...before, checkedAt: now, trial: { token, by } };
  return changeEndpoint({ ...cluster, tokens: token }, id, now, (one) => ({ ...one, suspicion }));
}

function claim(
  cluster: Cluster,
  { endpoint: id, reporter: by }: ClaimRequest,
  now: number,
  { rules }: StepContext,
): Cluster {
  if (!isReporter(by)) return cluster;
  const asked = cluster.endpoints.find((one) => one.id === id);
  const hasOthers = othersPresent(cluster.fleet, [{ reporter: by }], now, rules) > 0;
  if (!asked || hasOthers && letsOthersGoFirst(asked, by, now, rules)) return cluster;
  const trial = { token: cluster.tokens + 1, by, until: now + rules.trialTimeoutMs };
  const after = changeEndpoint(cluster, id, now, (one) => grant(one, trial, now, rules));
  return after === cluster
    ? cluster
    : { ...after, tokens: trial.token, version: cluster.version + 1 };
}

/**
 * Raises the version if other processes have to learn of the change. They do not need the evidence,
 * or who reported.
 */
function withVersion(before: Cluster, after: Cluster): Cluster {
  if (after.version !== before.version) return after;
  return isNews(before, after) ? { ...after, version: before.version + 1 } : after;
}

/** A call to a database that scales to zero is worth one write in this time: the default of `probe.intervalMs`. */
const CALL_PERIOD_MS = 10_000;

function callPeriodOf({ calledAt = -Infinity }: SharedEndpoint): number {
  return Math.floor(calledAt / CALL_PERIOD_MS);
}

function isNews(before: Cluster, after: Cluster): boolean {
  if (before.assignment !== after.assignment || before.changes !== after.changes) return true;
  if (before.endpoints.length !== after.endpoints.length) return true;
  return after.endpoints.some((one, i) => {
    const was = before.endpoints[i];
    return !was || isLagNews(was.lag, one.lag) || callPeriodOf(was) !== callPeriodOf(one) ||
      (["id", "circuit", "removed", "heldSince", "ramp", "suspicion", "failures"] as const).some((
        name,
      ) => one[name] !== was[name]) ||
      one.follows?.timeline !== was.follows?.timeline || one.database !== was.database ||
      one.decision !== was.decision || one.aloneSince !== was.aloneSince ||
      (["outdatedAt", "answeredAt", "lacksWrites"] as const).some((name) =>
        (one[name] === undefined) !== (was[name] === undefined)
      ) ||
      one.role?.role !== was.role?.role || one.role?.generation !== was.role?.generation;
  });
}
