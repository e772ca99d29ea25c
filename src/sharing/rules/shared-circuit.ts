/**
 * The shared circuit breaker: it opens for every process by a quorum, and closes by a half-open
 * trial that one process claimed.
 *
 * @module
 */

import { pauseMs } from "../../health/rules/open-pause.ts";
import type { ClusterRules } from "../../model/cluster-rules.ts";
import type { SharedCircuit, SharedEndpoint, Trial } from "./state.ts";
import { pauseByAge } from "../../health/rules/probe-schedule.ts";

/** Within this many syncs every other process has had its turn. */
const OTHERS_FIRST = 2;
/**
 * An endpoint that goes down again within this time has the same fault still (our choice: six times
 * the slow start).
 */
const RELAPSE_MS = 60_000;

/** The longest pause in a long outage, in multiples of `maxCooldownMs`: ten minutes by default, or 144 writes a day. */
const LONG_OUTAGE_FACTOR = 20;

/** The pause between trials in an outage that has outlasted the circuit's own pauses; 0: it has not. */
export function agedPauseMs(ageMs: number, { maxCooldownMs }: ClusterRules): number {
  const agedMs = pauseByAge(ageMs, 0, LONG_OUTAGE_FACTOR * maxCooldownMs);
  return agedMs > maxCooldownMs ? agedMs : 0;
}

/** The trial under way; one that took too long counts as lost. */
export function trialOf(circuit: SharedCircuit, now: number): Trial | undefined {
  return circuit.phase === "open" && circuit.trial && now < circuit.trial.until
    ? circuit.trial
    : undefined;
}

/** The endpoint gets no calls any more, so its evidence and its slow start end. */
export function takeOut(
  endpoint: SharedEndpoint,
  circuit: SharedCircuit,
): SharedEndpoint {
  const { heldSince: _, ramp: __, ...rest } = endpoint;
  return { ...rest, circuit, accusers: [] };
}

/**
 * Takes the endpoint out of use in every process. After a relapse the openings are counted on: in a network partition a
 * monitor may pass every trial of an endpoint that no other process reaches, which would come back every few seconds.
 */
export function open(
  endpoint: SharedEndpoint,
  because: string,
  now: number,
  { random, rules }: StepContext,
): SharedEndpoint {
  const { circuit } = endpoint;
  const isRelapse = circuit.phase === "closed" && now - (circuit.since ?? -Infinity) < RELAPSE_MS;
  const openings = isRelapse ? (circuit.openings ?? 0) + 1 : 1;
  return takeOut(endpoint, {
    phase: "open",
    round: circuit.round + 1,
    since: now,
    pausedAt: now,
    until: now + pauseMs(openings, random, rules),
    openings,
    because,
  });
}

/**
 * Whether a process has to let others claim the trial first, because its own trial failed last, or
 * was lost. Otherwise one process that cannot reach the endpoint, never finishes or reports wrong
 * results could keep the endpoint out for ever, if it is always the first to claim.
 */
export function letsOthersGoFirst(
  { circuit }: SharedEndpoint,
  by: string,
  now: number,
  { busySyncMs }: ClusterRules,
): boolean {
  if (circuit.phase !== "open") return false;
  // A trial that is still stored when another one is claimed was lost.
  const last = circuit.trial ?? { by: circuit.failedBy, until: circuit.until };
  return last.by === by && now < last.until + OTHERS_FIRST * busySyncMs;
}

/** Grants the trial if it is due and no process has it. */
export function grant(
  endpoint: SharedEndpoint,
  trial: Trial,
  now: number,
  rules: ClusterRules,
): SharedEndpoint {
  const { circuit } = endpoint;
  if (circuit.phase !== "open" || now < circuit.until || trialOf(circuit, now)) {
    return endpoint;
  }
  // In a long outage the grant begins the next pause, so that a failed trial needs no report.
  const agedMs = agedPauseMs(now - circuit.since, rules);
  const until = agedMs > 0 ? now + agedMs : circuit.until;
  return { ...endpoint, circuit: { ...circuit, until, trial } };
}

/**
 * Applies the result of a trial. A result that does not belong to the trial under way, or comes
 * from another process, is ignored.
 */
export function settle(
  endpoint: SharedEndpoint,
  { token, passed, by }: Omit<Trial, "until"> & { readonly passed: boolean },
  now: number,
  { random, rules }: StepContext,
): SharedEndpoint {
  const { circuit } = endpoint;
  const under = trialOf(circuit, now);
  if (circuit.phase !== "open" || under?.token !== token || under.by !== by) return endpoint;
  if (passed) return close({ ...endpoint, answeredAt: now }, now, rules);
  const { trial: _, ...rest } = circuit;
  const openings = circuit.openings + 1;
  const until = Math.max(circuit.until, now + pauseMs(openings, random, rules));
  return { ...endpoint, circuit: { ...rest, openings, pausedAt: now, until, failedBy: by } };
}

/**
 * The endpoint is down by all evidence, but stays in use: it is the last of its kind, or too many
 * are out already.
 */
export function hold(endpoint: SharedEndpoint, now: number): SharedEndpoint {
  const { circuit } = endpoint;
  if (circuit.phase !== "open") {
    return endpoint.heldSince === undefined ? { ...endpoint, heldSince: now } : endpoint;
  }
  return {
    ...endpoint,
    circuit: { phase: "closed", round: circuit.round },
    users: { ...endpoint.users, at: now },
    heldSince: circuit.since,
  };
}

/** An endpoint that was held in use although it was down answers again. */
export function recover(endpoint: SharedEndpoint, now: number): SharedEndpoint {
  const { heldSince: _, ...rest } = endpoint;
  const { circuit } = endpoint;
  return {
    ...rest,
    circuit: {
      phase: "closed",
      round: circuit.round,
      since: now,
      ...(circuit.phase === "open" && { openings: circuit.openings }),
    },
    accusers: [],
  };
}

/** Takes the endpoint back into use: the slow start of all processes begins now. */
export function close(
  endpoint: SharedEndpoint,
  now: number,
  { rampMs }: ClusterRules,
): SharedEndpoint {
  const { ramp: _, ...rest } = recover(endpoint, now);
  return {
    ...rest,
    users: { ...rest.users, at: now },
    ...(rampMs > 0 && { ramp: { startedAt: now, overMs: rampMs } }),
  };
}

export interface StepContext {
  /** A uniform draw from [0, 1). */
  readonly random: number;
  readonly rules: ClusterRules;
}
