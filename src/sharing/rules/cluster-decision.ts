/**
 * Decides from the evidence which endpoints are taken out of use in every process, and which have
 * to stay because nothing could replace them.
 *
 * An endpoint is `held` in use if it is the last of its role, or if `outlier.maxEjectedRatio` or `outlier.panicRatio`
 * is reached. Processes without an answer from it test it in turn, about 20 times a second in all.
 *
 * @module
 */

import { ejectionsAllowed, isPanic } from "../../health/rules/panic-threshold.ts";
import type { ClusterRules } from "../../model/cluster-rules.ts";
import { evidenceValidMs, findDown, recentAccusers } from "./evidence.ts";
import { COVER_MS } from "./fleet.ts";
import { hold, open, type StepContext } from "./shared-circuit.ts";
import { AT_ONCE_MS, type Cluster, type SharedEndpoint } from "./state.ts";
import { withoutRefuted } from "./suspicion.ts";

/**
 * An endpoint that answered within this time can replace another one: a minute, as long as its
 * users are counted.
 */
const USEFUL_MS = COVER_MS;
/** An endpoint that no process reports for this time is forgotten (our choice: an hour). */
const FORGET_MS = 3_600_000;

/**
 * Decides on every endpoint, and drops what has expired. Returns the same reference if nothing
 * changes.
 */
export function decideAll(cluster: Cluster, now: number, context: StepContext): Cluster {
  const forMs = evidenceValidMs(cluster.fleet, now, context.rules);
  // One after the other: an endpoint that was just taken out counts as out for the next decision.
  let judged = withoutForgotten(cluster, now);
  for (const { id } of judged.endpoints) {
    const before = judged.endpoints.find((one) => one.id === id);
    if (before === undefined) continue;
    const after = withoutRefuted(decide(withoutExpired(before, now, forMs), judged, now, context));
    if (after === before) continue;
    judged = { ...judged, endpoints: judged.endpoints.map((one) => one === before ? after : one) };
  }
  return judged;
}

function decide(
  endpoint: SharedEndpoint,
  cluster: Cluster,
  now: number,
  context: StepContext,
): SharedEndpoint {
  if (endpoint.removed === true || endpoint.circuit.phase === "isolated") return endpoint;
  if (endpoint.circuit.phase === "open") {
    return mayStayOut(endpoint, cluster, context.rules) ? endpoint : hold(endpoint, now);
  }
  const because = findDown(endpoint, cluster.fleet, now, context.rules);
  if (because !== undefined) {
    return mayTakeOut(endpoint, cluster, now, context.rules)
      ? open(endpoint, because, now, context)
      : isMetByCalls(endpoint)
      ? hold(endpoint, now)
      : endpoint;
  }
  // The endpoint stays held while the evidence lasts, not only while it grows.
  if (endpoint.heldSince === undefined || isStillAccused(endpoint)) return endpoint;
  const { heldSince: _, ...rest } = endpoint;
  return rest;
}

/**
 * Whether the failures were met by calls. If only a monitor cannot reach the last endpoint of its
 * kind, calls go on as usual.
 */
function isMetByCalls({ accusers }: SharedEndpoint): boolean {
  return accusers.some((one) => !one.prober && one.looks !== true);
}

/** Whether a reporter still finds the endpoint down, and none has had an answer since. */
function isStillAccused(
  { accusers, answeredAt = -Infinity, heldSince = 0 }: SharedEndpoint,
): boolean {
  return accusers.length > 0 && answeredAt < heldSince;
}

/** Drops evidence that is too old, and a slow start that is over. */
function withoutExpired(endpoint: SharedEndpoint, now: number, forMs: number): SharedEndpoint {
  const accusers = recentAccusers(endpoint.accusers, now, forMs);
  const current = accusers === endpoint.accusers ? endpoint : { ...endpoint, accusers };
  const { ramp, ...rest } = current;
  return ramp !== undefined && now - ramp.startedAt >= ramp.overMs ? rest : current;
}

/**
 * Drops endpoints that no process has reported for too long: they were renamed, or are not used any
 * more.
 */
export function withoutForgotten(cluster: Cluster, now: number): Cluster {
  const endpoints = cluster.endpoints.filter(({ heardAt, removed, circuit }) => {
    return now - heardAt <= FORGET_MS || removed === true || circuit.phase === "isolated";
  });
  return endpoints.length === cluster.endpoints.length ? cluster : { ...cluster, endpoints };
}

/**
 * Whether the endpoint counts as one of the group. One that is in use but has not answered lately
 * could not replace another.
 */
function isUseful(
  { circuit, answeredAt = -Infinity, heldSince }: SharedEndpoint,
  now: number,
): boolean {
  return circuit.phase !== "closed" || heldSince !== undefined || now - answeredAt <= USEFUL_MS;
}

/**
 * Whether the endpoint may be taken out: it is not the last of its kind, and the most that may be
 * out is not reached.
 */
function mayTakeOut(
  endpoint: SharedEndpoint,
  cluster: Cluster,
  now: number,
  rules: ClusterRules,
): boolean {
  const others = othersThan(endpoint, cluster).filter((one) => isUseful(one, now));
  return isBelowCeiling(others, rules) &&
    others.some((one) => one.heldSince === undefined && couldReplace(one, endpoint));
}

/**
 * Whether the endpoint may stay out: meanwhile an operator may have removed those that replaced it.
 */
function mayStayOut(endpoint: SharedEndpoint, cluster: Cluster, rules: ClusterRules): boolean {
  const others = othersThan(endpoint, cluster);
  return isBelowCeiling(others, rules) && others.some((one) => couldReplace(one, endpoint));
}

function othersThan({ id }: SharedEndpoint, { endpoints }: Cluster): readonly SharedEndpoint[] {
  return endpoints.filter((one) => one.id !== id && one.removed !== true);
}

function isBelowCeiling(
  others: readonly SharedEndpoint[],
  { maxEjectedRatio, panicRatio }: ClusterRules,
): boolean {
  const out = others.filter((one) => one.circuit.phase !== "closed").length;
  const total = others.length + 1;
  return out < ejectionsAllowed(total, maxEjectedRatio) &&
    !isPanic(total - out - 1, total, panicRatio);
}

/**
 * Whether one endpoint can replace the other. Only a primary can take a primary's writes; any
 * endpoint can take reads. An endpoint of unknown role may be the primary.
 */
function couldReplace(one: SharedEndpoint, endpoint: SharedEndpoint): boolean {
  if (one.circuit.phase !== "closed") return false;
  if (endpoint.role === undefined) return one.role?.role !== "replica";
  if (endpoint.role.role === "replica") return true;
  // A former primary of an older generation claimed the role too, and has not been heard from
  // since.
  return one.role?.role === "primary" &&
    ((one.role.generation ?? 0) >= (endpoint.role.generation ?? 0) ||
      one.role.at - endpoint.role.at >= AT_ONCE_MS);
}
