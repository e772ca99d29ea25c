/**
 * Records the result of an attempt: in the endpoint's circuit breaker, health state, counters and
 * score.
 *
 * @module
 */

import { CONFIRMED_MS } from "../topology/rules/primary-contest.ts";
import { at } from "./rules/circuit-breaker.ts";
import { type HoldfastError, isHoldfastError } from "../errors.ts";
import type { HealthSource } from "./rules/health-state.ts";
import type { Outcome, OutcomeKind } from "../model/outcome.ts";
import { note } from "../observability/rules/latency.ts";
import { record } from "../time/window.ts";
import { countAgainstCircuit, moveCircuit, rescore } from "./circuit-breaker.ts";
import { lowerLimit, recordServiceTime, recordTimeout } from "./adaptive-concurrency.ts";
import { sweepIfDue } from "./outlier-detection.ts";
import { countRead } from "../topology/replication-positions.ts";
import { updateHealth } from "./health-state.ts";
import { tellAttempt } from "../observability/trace.ts";
import { isMonitored, isRemoved } from "./probes/is-monitored.ts";
import { isBackAtOnce, isBriefStall } from "./stall.ts";
import type { HealthClient, HealthEndpoint, HealthOperation } from "./state.ts";
import { answeredCallAt } from "../topology/last-answer.ts";

/** Records an answer. In the usual case this writes a few numbers and allocates nothing. */
export function reportSuccess(
  client: HealthClient,
  endpoint: HealthEndpoint,
  operation: HealthOperation,
): void {
  // A connection was only opened, and no statement sent: that proves nothing.
  if (operation.pinnedConnection?.isOpening) {
    return reportOvertaken(client, endpoint, operation.circuitRound);
  }
  tellAttempt(operation, endpoint, undefined);
  const { now, circuitRound: round } = operation;
  const { slowCallMs, slowCallRatio } = client.settings.circuit;
  const slow = slowCallRatio !== undefined && operation.serviceMs >= slowCallMs;
  endpoint.answered++;
  const { load } = endpoint.member;
  const { busySince = Infinity, busyUntil = -Infinity } = load;
  if (busySince === Infinity || now - busyUntil > CONFIRMED_MS) load.busySince = now;
  load.busyUntil = now;
  endpoint.lastError = undefined;
  note(endpoint.latencySketch, operation.serviceMs, now);
  record(endpoint.window, now, slow ? "slow" : "success");
  recordServiceTime(client, endpoint, operation);
  sweepIfDue(client, now);
  if (endpoint.health.state !== "alive") reportAlive(client, endpoint, round);
  countRead(client, endpoint, operation);
  if (slow) countAgainstCircuit(client, endpoint, { type: "slow", round }, "too many slow calls");
  else recordAnswer(client, endpoint, round);
}

/** Records the answer to a further statement of an attempt. The attempt is one sample of the endpoint's latency. */
export function reportFurtherAnswer(endpoint: HealthEndpoint, operation: HealthOperation): void {
  endpoint.answered++;
  tellAttempt(operation, endpoint, undefined);
}

/** Counts a failed attempt, whoever is to blame. `reportFailure` says what follows for the circuit. */
export function countFailure(
  endpoint: HealthEndpoint,
  operation: HealthOperation,
  outcome: Outcome,
): void {
  // A refused statement is an answer: it shows that the endpoint works.
  if (outcome.scope === "statement") endpoint.lastError = undefined;
  // A new client has no other sign that this endpoint was the primary, and is worth waiting for.
  if (outcome.kind === "readOnly" && outcome.isThere && answeredCallAt(endpoint) === -Infinity) {
    endpoint.member.load.busyUntil = operation.now;
  }
  tellAttempt(operation, endpoint, outcome);
  endpoint.failed++;
  endpoint.lastFailure = outcome.kind;
}

/** Records a failure. Only a failure of the endpoint itself counts for its circuit. */
export function reportFailure(
  client: HealthClient,
  endpoint: HealthEndpoint,
  operation: HealthOperation,
  outcome: Outcome,
): void {
  const { circuitRound: round } = operation;
  switch (outcome.scope) {
    case "endpoint":
      if (outcome.kind === "overloaded") lowerLimit(client, endpoint);
      // A full server still serves callers that have a connection: an open circuit would stop those
      // too. A used-up quota is refused at once, and an open circuit would outlast an upgrade.
      if (outcome.kind !== "unavailable" && outcome.isThere === true) {
        return reportOvertaken(client, endpoint, round);
      }
      return reportEndpointFailure(client, endpoint, outcome.kind, {
        round,
        by: countsAsProbe(client, endpoint, round) ? "probe" : "query",
      });
    case "statement":
      // A database that refuses a statement has answered: for its circuit that is a success.
      return recordAnswer(client, endpoint, round);
    case "client":
      // A caller's short deadline is no failure of the endpoint: the circuit only moves if the
      // endpoint does not answer a probe either (`reportAfterProbe`). The time the statement has taken
      // counts all the same.
      if (outcome.kind === "timeout") {
        recordTimeout(client, endpoint, operation);
        sweepIfDue(client, operation.now);
      }
      return reportOvertaken(client, endpoint, round);
  }
}

/** Whether a call counts as a probe: where no monitor runs, a half-open circuit's trial is one. */
function countsAsProbe(client: HealthClient, endpoint: HealthEndpoint, round: number): boolean {
  const { phase, round: present } = endpoint.circuit;
  return phase === "halfOpen" && present === round && !isMonitored(client, endpoint);
}

function reportAlive(client: HealthClient, endpoint: HealthEndpoint, round: number): void {
  if (isBackAtOnce(client, endpoint)) return reportRecovered(client, endpoint, ANSWERS);
  // An attempt of the present round began after the circuit opened, and counts like a probe. An
  // earlier one says nothing about the time since.
  const by = round === endpoint.circuit.round ? "probe" : "query";
  updateHealth(client, endpoint, { type: "answered", by });
}

function recordAnswer(client: HealthClient, endpoint: HealthEndpoint, round: number): void {
  const { circuit } = endpoint;
  if (circuit.phase === "closed" && circuit.failures === 0) return;
  moveCircuit(client, endpoint, { type: "success", round }, "trials succeeded");
}

/** Which kind of attempt an endpoint failed, and in which round of its circuit. */
export interface FailureContext {
  readonly round: number;
  readonly by: HealthSource;
}

/** Records a failure of the endpoint itself, in a query or in a probe. */
export function reportEndpointFailure(
  client: HealthClient,
  endpoint: HealthEndpoint,
  kind: OutcomeKind,
  { round, by }: FailureContext,
): void {
  if (isRemoved(client, endpoint)) return;
  const now = client.runtime.clock.now();
  if (endpoint.health.state === "suspect" && isBriefStall(client, endpoint, now)) return;
  record(endpoint.window, now, "failure");
  endpoint.sweep.calls++;
  endpoint.sweep.failures++;
  sweepIfDue(client, now);
  updateHealth(client, endpoint, { type: "failed", by });
  countAgainstCircuit(client, endpoint, { type: "failure", round }, kind);
  rescore(endpoint, now);
}

/**
 * Records a connection that broke although its endpoint answers: the session, or the network path,
 * was cut.
 */
export function reportBrokenConnection(
  client: HealthClient,
  endpoint: HealthEndpoint,
  round: number,
): void {
  const now = client.runtime.clock.now();
  record(endpoint.window, now, "failure");
  countAgainstCircuit(client, endpoint, { type: "broken", round }, "lines break");
  rescore(endpoint, now);
}

/** Records that an endpoint with an open circuit answered a probe. */
export function reportAnswered(client: HealthClient, endpoint: HealthEndpoint): void {
  const isWanted = client.running > 0 || endpoint.wantedAt > endpoint.probes.endedAt;
  if (isWanted && isBackAtOnce(client, endpoint)) {
    reportRecovered(client, endpoint, ANSWERS);
  } else moveCircuit(client, endpoint, { type: "answered" }, ANSWERS);
}

/** Counts a call or a transaction that failed for good, and emits the event. */
export function reportGivenUp(client: HealthClient, error: unknown, attempts?: number): void {
  if (!isHoldfastError(error)) return;
  client.failedCalls++;
  emitFailed(client, error, attempts ?? error.attempts);
}

export function emitFailed({ bus }: HealthClient, error: HoldfastError, attempts: number): void {
  const { code, endpoint } = error;
  bus.emit({ type: "failed", code, ...(endpoint !== undefined && { endpoint }), attempts });
}

/**
 * Records that a half-open circuit's trial, a probe, was answered; `round`: for a trial of that
 * round.
 */
export function reportProbeSuccess(
  client: HealthClient,
  endpoint: HealthEndpoint,
  round?: number,
): void {
  moveCircuit(client, endpoint, { type: "success", round }, "a probe was answered");
}

/**
 * Records an attempt that speaks neither for nor against the endpoint, such as one that was
 * cancelled for a faster one.
 */
export function reportOvertaken(
  client: HealthClient,
  endpoint: HealthEndpoint,
  round: number,
): void {
  moveCircuit(client, endpoint, { type: "neutral", round }, "");
}

/**
 * Records that a hedged read has overtaken the attempt, which would have taken at least its time so far. Returns whether
 * the endpoint has answered nothing since that last happened.
 */
export function countOvertaken(
  client: HealthClient,
  endpoint: HealthEndpoint,
  operation: HealthOperation,
): boolean {
  if (operation.serviceMs > 0) {
    note(endpoint.latencySketch, operation.serviceMs, operation.now);
    recordServiceTime(client, endpoint, operation);
  }
  const isSilent = endpoint.answeredWhenOvertaken === endpoint.answered;
  endpoint.answeredWhenOvertaken = endpoint.answered;
  return isSilent;
}

/** Records that an endpoint was promoted, or that its stall is over: its calls must not queue for half-open trials. */
export function reportRecovered(
  client: HealthClient,
  endpoint: HealthEndpoint,
  because = "it became the primary",
): void {
  updateHealth(client, endpoint, { type: "recovered" });
  moveCircuit(client, endpoint, { type: "recovered" }, because);
}

/** Takes one of a half-open circuit's trials. */
export function takeTrial(client: HealthClient, endpoint: HealthEndpoint): void {
  moveCircuit(client, endpoint, { type: "trial" }, "its pause is over");
}

/** Isolates an endpoint by an operator's command, or releases it. */
export function isolate(
  client: HealthClient,
  endpoint: HealthEndpoint,
  hold: "isolate" | "release",
): void {
  endpoint.isIsolatedHere = hold === "isolate";
  moveCircuit(client, endpoint, { type: hold }, "by hand");
  rescore(endpoint, client.runtime.clock.now());
}

const ANSWERS = "it answers again";

/** Takes a half-open circuit's trial, and notes the round that the attempt belongs to. */
export function noteChosen(
  client: HealthClient,
  endpoint: HealthEndpoint,
  operation: HealthOperation,
): void {
  endpoint.wantedAt = operation.now;
  const { circuit } = endpoint;
  if (circuit.phase !== "closed" && at(circuit, operation.now).phase === "halfOpen") {
    takeTrial(client, endpoint);
  }
  operation.circuitRound = endpoint.circuit.round;
}

/** A call needs the endpoint or its health check, without going there. A check may now wake it, as a call would. */
export function noteWanted(endpoint: HealthEndpoint, now: number): void {
  endpoint.wantedAt = now;
}

/** Whether the endpoint's circuit was opened, or isolated, after the present attempt began. */
export function hasOpenedSince({ circuit }: HealthEndpoint, operation: HealthOperation): boolean {
  return circuit.phase !== "closed" && circuit.round !== operation.circuitRound;
}
