/**
 * Shared suspicion. One failure makes an endpoint suspect, and any later answer refutes that. Until
 * then the store asks other processes to check it: the first at once, the next ones ever more rarely.
 * If a check fails after every process has had time to report an answer, the suspicion is confirmed.
 *
 * @module
 */

import type { ClusterRules } from "../../model/cluster-rules.ts";
import type { EndpointReport } from "../../model/shared-state.ts";
import { agedPauseMs } from "./shared-circuit.ts";
import type { SharedEndpoint, Suspicion } from "./state.ts";

/** Until it reaches the longest pause of a circuit, the pause between two checks is this share of the suspicion's age (our choice). */
const YOUNG_SHARE = 0.25;

/** The endpoint after a reporter's failure, or its check. `roundMs`: the time in which all processes report. */
export function withSuspicion(
  endpoint: SharedEndpoint,
  { silent, silentForMs = 0, trial, failure }: EndpointReport,
  by: string,
  { now, roundMs }: { readonly now: number; readonly roundMs: number },
): SharedEndpoint {
  const current = withoutRefuted(endpoint);
  const { suspicion } = current;
  if (!suspicion) {
    // Dated by its first failure, a process that alone cannot reach the endpoint is refuted for good.
    return silent
      ? withoutRefuted({
        ...current,
        suspicion: { since: now - silentForMs, by, ...(failure && { failure }) },
      })
      : current;
  }
  const hasFailed = trial?.passed === false && trial.token === suspicion.trial?.token &&
    by === suspicion.trial.by;
  if (!hasFailed || suspicion.isConfirmed || now - suspicion.since < roundMs) {
    return current;
  }
  return { ...current, suspicion: { ...suspicion, isConfirmed: true } };
}

/** Drops a suspicion that an answer has refuted, or that the circuit or an operator has settled. */
export function withoutRefuted(endpoint: SharedEndpoint): SharedEndpoint {
  if (!endpoint.suspicion) return endpoint;
  const { suspicion: { since }, ...rest } = endpoint;
  const { circuit, removed, answeredAt = -Infinity } = endpoint;
  const holds = circuit.phase === "closed" && !removed &&
    since >= Math.max(answeredAt, circuit.since ?? -Infinity);
  return holds ? endpoint : rest;
}

/** When the next check of a suspect endpoint may be granted. */
export function checkDueAt({ since, checkedAt }: Suspicion, rules: ClusterRules): number {
  if (checkedAt === undefined) return since;
  const ageMs = checkedAt - since;
  const youngMs = Math.min(YOUNG_SHARE * ageMs, rules.maxCooldownMs);
  return checkedAt + Math.max(rules.cooldownMs, youngMs, agedPauseMs(ageMs, rules));
}
