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
import { changeEndpoint } from "./change-endpoint.ts";
import { evidenceValidMs, findDown } from "./evidence.ts";
import { COVER_MS } from "./fleet.ts";
import { hold, open, type StepContext } from "./shared-circuit.ts";
import { AT_ONCE_MS, type Cluster, type SharedEndpoint } from "./state.ts";
import { withoutRefuted } from "./suspicion.ts";

/** An endpoint that no process reports for this time is forgotten (our choice: an hour). */
const FORGET_MS = 3_600_000;

/**
 * Decides on every endpoint, and drops what has expired. Returns the same reference if nothing
 * changes.
 */
export function decideAll(cluster: Cluster, now: number, context: StepContext): Cluster {
  const forMs = evidenceValidMs(cluster.fleet, now, context.rules);
  // One after the other: an endpoint that was just taken out counts as out for the next decision.
  const endpoints = cluster.endpoints.filter((one) => !isForgotten(one, now));
  return endpoints.reduce(
    (state, { id }) =>
      changeEndpoint(
        state,
        id,
        now,
        (one) => withoutRefuted(decide(withoutExpired(one, now, forMs), state, now, context)),
      ),
    endpoints.length === cluster.endpoints.length ? cluster : { ...cluster, endpoints },
  );
}

function decide(
  endpoint: SharedEndpoint,
  cluster: Cluster,
  now: number,
  context: StepContext,
): SharedEndpoint {
  const { circuit, removed, accusers, answeredAt = -Infinity } = endpoint;
  if (removed || circuit.phase === "isolated") return endpoint;
  if (circuit.phase === "open") {
    // Meanwhile an operator may have removed those that replaced it.
    return replacements(endpoint, cluster.endpoints, context.rules).length > 0
      ? endpoint
      : hold(endpoint, now);
  }
  const because = findDown(endpoint, cluster.fleet, now, context.rules);
  if (because === undefined) {
    // The endpoint stays held while the evidence lasts, not only while it grows.
    const { heldSince, ...rest } = endpoint;
    return heldSince === undefined || (accusers.length > 0 && answeredAt < heldSince)
      ? endpoint
      : rest;
  }
  // An endpoint that is in use does not count unless it has answered as lately as its users are counted.
  const group = cluster.endpoints.filter((one) =>
    one.circuit.phase !== "closed" || one.heldSince !== undefined ||
    now - (one.answeredAt ?? -Infinity) <= COVER_MS
  );
  if (replacements(endpoint, group, context.rules).some((one) => one.heldSince === undefined)) {
    return open(endpoint, because, now, context);
  }
  // If only a monitor cannot reach the last endpoint of its kind, calls go on as usual.
  return accusers.some((one) => !one.prober && !one.looks) ? hold(endpoint, now) : endpoint;
}

/** Drops evidence that is too old, and a slow start that is over. */
function withoutExpired(endpoint: SharedEndpoint, now: number, forMs: number): SharedEndpoint {
  const accusers = endpoint.accusers.filter((one) => now - one.lastAt <= forMs);
  const current = accusers.length === endpoint.accusers.length
    ? endpoint
    : { ...endpoint, accusers };
  const { ramp, ...rest } = current;
  return ramp && now - ramp.startedAt >= ramp.overMs ? rest : current;
}

/** Whether no process has reported the endpoint for too long: it was renamed, or is not used any more. */
export function isForgotten({ heardAt, removed, circuit }: SharedEndpoint, now: number): boolean {
  return now - heardAt > FORGET_MS && !removed && circuit.phase !== "isolated";
}

/** Those of the group that could take the endpoint's calls; none if too many would be out without it. */
function replacements(
  endpoint: SharedEndpoint,
  group: readonly SharedEndpoint[],
  rules: ClusterRules,
): readonly SharedEndpoint[] {
  const others = group.filter((one) => one.id !== endpoint.id && !one.removed);
  const inUse = others.filter((one) => one.circuit.phase === "closed");
  const total = others.length + 1;
  const mayBeOut = others.length - inUse.length < ejectionsAllowed(total, rules.maxEjectedRatio) &&
    !isPanic(inUse.length, total, rules.panicRatio);
  return mayBeOut ? inUse.filter((one) => couldReplace(one, endpoint)) : [];
}

/**
 * Whether one endpoint can replace the other. Only a primary can take a primary's writes; any
 * endpoint can take reads. An endpoint of unknown role may be the primary.
 */
function couldReplace({ role: own }: SharedEndpoint, { role: needed }: SharedEndpoint): boolean {
  if (!needed) return own?.role !== "replica";
  if (needed.role === "replica") return true;
  // A former primary of an older generation claimed the role too, and has not been heard from
  // since.
  return own?.role === "primary" &&
    ((own.generation ?? 0) >= (needed.generation ?? 0) || own.at - needed.at >= AT_ONCE_MS);
}
