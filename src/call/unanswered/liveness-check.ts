/**
 * The liveness checks of one attempt without an answer: does its endpoint answer, and is its connection still there?
 * Silence alone ends no statement: it may be a stall of the server, or a slow login of the health check.
 *
 * @module
 */

import { isAlive, probe } from "../../health/probes/probe.ts";
import { reportProbeSuccess } from "../../health/record-attempt.ts";
import { pauseByAge } from "../../health/rules/probe-schedule.ts";
import { isBriefStall } from "../../health/stall.ts";
import { inDoubtFrom } from "../../pool/rules/replacement.ts";
import { elsewhere } from "../../routing/select-endpoint.ts";
import { answeredAt } from "../../topology/split-brain.ts";
import type { HealthEndpoint } from "../../health/state.ts";
import type { Lease } from "../../pool/lease.ts";
import { endpointSilent } from "../attempt-failures.ts";
import { findLost, MAX_CHECK_PAUSE_MS, sharedCheckMs } from "./lost-connection.ts";
import { REPLACEMENT_CHECK_MS } from "../replaced-primary.ts";
import type { CallClient, Operation } from "../state.ts";
import type { RunningAttempt } from "../running-attempt.ts";
import { ENOUGH } from "../../time/pace.ts";
import { describeServer } from "../../health/server-description.ts";

/** A statement is checked when it takes this many times as long as its text usually does … */
const FACTOR = 20;
/** … but not before this: pauses of a garbage collector or a checkpoint take as long. */
const LEAST_MS = 100;

/**
 * The time until the first check of this statement. With one fixed delay, a frozen server would hold up every reader for
 * that long; a text that always took a millisecond is checked after 100.
 */
export function livenessCheckDelayMs(client: CallClient, { plan: { pace } }: Operation): number {
  const { doubtAfterMs: most } = client.settings.probe;
  if (pace.samples < ENOUGH) return most;
  // A whole number: V8 allocates memory for each other one that is stored in an object.
  return Math.min(most, Math.max(LEAST_MS, Math.ceil(FACTOR * pace.usual)));
}

/** Made at an attempt's first check, which most never reach. */
export class LivenessCheck {
  readonly #attempt: RunningAttempt;
  /** It doubles while the endpoint is alive: a long statement causes few checks. */
  #pauseMs: number;
  #isCheckingConnection = false;
  /** What the connection had received at its first check. */
  #received: number | undefined;
  #checkAt = 0;
  /** The server that the endpoint led to before the first check. */
  readonly #server: string | undefined;
  /** When a probe first and last went unanswered. */
  #silentSince: number | undefined;
  #silentAt = -Infinity;
  /** Since when the endpoint answers again. */
  #backAt = Infinity;

  constructor(attempt: RunningAttempt) {
    const { endpoint, operation } = attempt;
    this.#attempt = attempt;
    this.#server = endpoint.member.said?.report.server;
    this.#pauseMs = livenessCheckDelayMs(operation.scope.client, operation);
  }

  /** Begins what is due, and returns the time until the next call. */
  run(now: number): number {
    if (this.#silentSince !== undefined) this.#followSilence(now, this.#silentSince);
    if (now + 1 > this.#checkAt && !this.#attempt.isSettled) this.#check(now);
    const leftMs = this.#checkAt - now;
    // Thousands of calls may wait in the queue of an endpoint that answers.
    const isQueued = this.#attempt.lease === undefined && this.#silentSince === undefined;
    return isQueued ? leftMs : Math.min(leftMs, REPLACEMENT_CHECK_MS);
  }

  /** An endpoint that answered other calls just now is alive: then only this connection can be lost. */
  #check(now: number): void {
    const { endpoint, operation, operation: { scope }, lease } = this.#attempt;
    const probeAgeMs = now - endpoint.shared.probedAt;
    // Without this, every slow statement of a busy server would cause probes.
    const isBusy = now - endpoint.answeredAt < livenessCheckDelayMs(scope.client, operation) ||
      probeAgeMs < sharedCheckMs(endpoint, operation, now);
    const isProbed = probeAgeMs < scope.client.settings.probe.doubtAfterMs;
    if (lease !== undefined || !(isBusy || isProbed)) {
      const asked = isBusy ? Promise.resolve(true) : isAlive(scope, endpoint);
      scope.keep(asked.then((alive) => alive ? this.#checkConnection() : this.#onSilence()));
    }
    const maxMs = lease?.connection.backend === undefined ? Infinity : MAX_CHECK_PAUSE_MS;
    this.#pauseMs = Math.min(2 * this.#pauseMs, Math.max(maxMs, this.#pauseMs));
    this.#checkAt = now + this.#pauseMs;
  }

  #onSilence(): void {
    const now = this.#silentAt = this.#attempt.operation.scope.runtime.clock.now();
    this.#silentSince ??= now;
    this.#backAt = Infinity;
    if (!this.#attempt.isSettled) this.#followSilence(now, this.#silentSince);
  }

  #followSilence(now: number, since: number): void {
    const { endpoint, operation, lease } = this.#attempt;
    const { scope, scope: { client } } = operation;
    const { timeoutMs } = client.settings.probe;
    if (answeredAt(endpoint) > this.#silentAt) {
      if (this.#backAt === Infinity) this.#backAt = this.#checkAt = now;
      // A statement that is sent later has nothing to do with this silence.
      if (lease === undefined || lease.idleSince > this.#silentAt) this.#silentSince = undefined;
      else if (now - this.#backAt >= timeoutMs && this.#isLeftBehind(lease)) this.#leave();
      return;
    }
    const leaves = lease === undefined
      ? !isBriefStall(client, endpoint, now)
      : this.#isReplaced(lease) || canGoOnElsewhere(endpoint, operation, now);
    if (leaves && this.#leave()) return;
    // No other call and no timer may be there to find the endpoint's return, or its successor.
    const pauseMs = pauseByAge(now - since, REPLACEMENT_CHECK_MS, timeoutMs);
    for (const one of client.endpoints.values()) {
      const matters = one === endpoint || endpoint.member.role !== "replica" ||
        one.health.state !== "alive";
      if (matters && now - one.roleCheck.checkedAt >= pauseMs) scope.keep(probe(scope, one));
    }
  }

  #isReplaced({ connection, boundAt }: Lease): boolean {
    const { replacement } = this.#attempt.endpoint;
    return replacement !== undefined &&
      inDoubtFrom(replacement, connection.backend?.server, boundAt) < Infinity;
  }

  /** The endpoint answers again, and the statement does not. */
  #isLeftBehind(lease: Lease): boolean {
    const operation = this.#attempt.operation;
    const { client } = operation.scope;
    const { backend } = lease.connection;
    const { role, said } = this.#attempt.endpoint.member;
    const [own, present] = [backend?.server ?? this.#server, said?.report.server];
    const isNamed = own !== undefined && present !== undefined;
    if (this.#isReplaced(lease)) return true;
    // Its address leads to another server now, as after a failover that keeps the timeline.
    if (isNamed && own !== present) return role === "primary" || mayStartAgain(operation);
    // Where the server cannot be asked about the connection, a new one is the better chance.
    const isOverdue = livenessCheckDelayMs(client, operation) < client.settings.probe.doubtAfterMs;
    return backend === undefined && (!isNamed || isOverdue) && mayStartAgain(operation);
  }

  #leave(): boolean {
    const isSent = this.#attempt.lease !== undefined;
    const failure = endpointSilent(this.#attempt.operation, isSent);
    if (failure !== undefined) this.#attempt.giveUp(failure);
    return failure !== undefined;
  }

  async #checkConnection(): Promise<void> {
    const attempt = this.#attempt;
    const { lease } = attempt;
    if (lease === undefined || attempt.isSettled || this.#isCheckingConnection) return;
    const { endpoint, operation: { scope: { client }, circuitRound } } = attempt;
    // The probe serves as the trial, or one long statement would keep all other calls from a server that is back.
    if (
      endpoint.circuit.phase === "halfOpen" && client.settings.circuit.slowCallRatio === undefined
    ) {
      reportProbeSuccess(client, endpoint, circuitRound);
    }
    const received = lease.connection.backend?.received;
    // A result that has begun to arrive would take as long on another connection.
    if (received !== (this.#received ??= received)) return;
    this.#isCheckingConnection = true;
    const failure = await findLost(attempt, lease);
    this.#isCheckingConnection = false;
    if (failure === undefined || attempt.lease !== lease) return;
    if (isHarmlessToGiveUp(attempt.operation, lease)) attempt.failed(lease, failure);
  }
}

/** Not a write or an open transaction, nor a retry: the network may only be slow. */
function isHarmlessToGiveUp(operation: Operation, { connection }: Lease): boolean {
  const { safety, hasIdempotencyKey, lostAttempts } = operation;
  return (safety !== "write" || hasIdempotencyKey) && connection.inTransaction !== true &&
    lostAttempts === 0 && mayStartAgain(operation);
}

/** Whether the call would start again after the loss of its connection, without an error for its caller. */
function mayStartAgain({ pinnedConnection: pinned, scope }: Operation): boolean {
  return pinned?.lease === undefined
    ? scope.client.settings.execution.retry.maxAttempts > 1
    : pinned.mayStartAgain?.() === true;
}

/** Whether it would, on an endpoint that is not in doubt itself. */
function canGoOnElsewhere(endpoint: HealthEndpoint, operation: Operation, now: number): boolean {
  const { scope: { client }, pinnedConnection: pinned } = operation;
  const tried = [...client.endpoints.values()]
    .filter((one) => one === endpoint || describeServer(client, one, now).isSuspect).map(({ id }) =>
      id
    );
  return mayStartAgain(operation) &&
    elsewhere(client, { ...(pinned?.routedAs ?? operation), now, tried });
}
