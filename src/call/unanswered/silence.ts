/**
 * Whether the endpoint of a read's attempt is silent. While the first connection is opened, each step of the connect is a
 * sign of life. After that a missing answer may be a slow statement or a full pool, so a health check has to go
 * unanswered as well.
 *
 * @module
 */

import { answeredAt } from "../../topology/split-brain.ts";
import { isAlive } from "../../health/probes/probe.ts";
import { isCold } from "../../pool/rules/permits.ts";
import { seemsLost } from "./lost-connection.ts";
import { askAfterMs, LOOK_MS, patienceMs } from "../rules/silence.ts";
import type { RunningAttempt } from "../running-attempt.ts";
import { hasOpenedSince } from "../../health/record-attempt.ts";
import { describeServer } from "../../health/server-description.ts";

/** Why a read leaves its endpoint. `reported`: by what others found, so this read has no evidence of its own. */
export type Silence = "observed" | "reported";

/** Made at the first look at an attempt, which most never reach. */
export class SilenceWatch {
  readonly #attempt: RunningAttempt;
  readonly #wasSuspect: boolean;
  /** As it was before: each read that is overtaken makes the endpoint look slower. */
  readonly #latencyMs: number;
  #check: "unasked" | "unanswered" | "answered" | "connectionLost" = "unasked";
  #askedAt = 0;
  /** The last finding, and the endpoint's last sign of life before it. */
  #found: Silence | undefined;
  #foundAfter = 0;

  constructor(attempt: RunningAttempt, wasSuspect: boolean) {
    this.#attempt = attempt;
    this.#wasSuspect = wasSuspect;
    this.#latencyMs = attempt.endpoint.member.load.latencyMs;
  }

  /** What the last look found, unless the endpoint has answered since. */
  get silence(): Silence | undefined {
    const isOver = this.#found === "observed" && this.#check !== "connectionLost" &&
      this.#heardAt() > this.#foundAfter;
    return isOver ? undefined : this.#found;
  }

  /** Updates `silence`, and returns the time until the next look. */
  look(now: number, hasPeer: boolean): number {
    const { endpoint, operation, lease } = this.#attempt;
    const isReported = hasOpenedSince(endpoint, operation) ||
      (!this.#wasSuspect && describeServer(operation.scope.client, endpoint, now).isSuspect);
    const leftMs = isReported && lease === undefined ? 0 : this.#leftMs(now, hasPeer, isReported);
    this.#found = leftMs >= 1 ? undefined : this.silence ?? (isReported ? "reported" : "observed");
    this.#foundAfter = this.#heardAt();
    // Thousands of calls may wait in a queue: the longer they do, the rarer they look.
    const pauseMs = Math.max(LOOK_MS, this.#attempt.timer.ranMs(now) / 4);
    return leftMs >= 1 ? Math.min(leftMs, pauseMs) : pauseMs;
  }

  #leftMs(now: number, hasPeer: boolean, isReported: boolean): number {
    const { endpoint, pool, operation: { scope, plan } } = this.#attempt;
    const { connector, pool: { counts: { connectMs } } } = endpoint;
    // No connect has begun, as in the pause at a full server.
    if (pool.size === 0) return Infinity;
    const heardAt = this.#heardAt();
    const quietMs = Math.min(this.#attempt.timer.ranMs(now), this.#awakeMs(heardAt, now));
    const isConnecting = this.#check === "unasked" && isCold(pool.permits);
    const limitMs = patienceMs({
      on: isConnecting ? "connect" : "check",
      hasPeer,
      isReported,
      // Over HTTP the connect is a part of the first request.
      isWholeConnect: isConnecting
        ? connectMs === undefined && pool.progressAt === -Infinity
        : connector.transport === "http" && endpoint.answered === 0,
      usualMs: (connectMs ?? 0) + (isConnecting || isReported ? 0 : this.#latencyMs),
      isAsleep: describeServer(scope.client, endpoint, now).sleep === "mayBeAsleep",
    });
    if (isConnecting) return limitMs - quietMs;
    if (this.#check === "connectionLost") return 0;
    // From here on the attempt's liveness checks are enough.
    if (this.#check === "answered" || limitMs === Infinity) return Infinity;
    // The first request to a service includes DNS and TLS. Half of the wait then passes before the check.
    const graceMs = connector.hasFixedRole === true && endpoint.answered === 0 && !hasPeer
      ? limitMs / 2
      : 0;
    if (this.#check === "unasked") {
      const untilAskMs = graceMs + askAfterMs(plan.pace.usual || (connectMs ?? 0) / 2) - quietMs;
      if (untilAskMs >= 1) return untilAskMs;
      scope.keep(this.#ask(now));
    }
    return limitMs - graceMs - this.#awakeMs(Math.max(heardAt, this.#askedAt), now);
  }

  async #ask(now: number): Promise<void> {
    const { endpoint, operation, lease } = this.#attempt;
    this.#check = "unanswered";
    this.#askedAt = now;
    if (!(await isAlive(operation.scope, endpoint))) return;
    this.#check = "answered";
    if (lease === undefined || this.#attempt.isSettled) return;
    if (await seemsLost(this.#attempt, lease, now)) this.#check = "connectionLost";
  }

  /** A pooler accepts logins without its server: they are no sign of life once a statement or a check was sent. */
  #heardAt(): number {
    const { endpoint, pool, lease } = this.#attempt;
    const countsLogins = lease === undefined && this.#check === "unasked";
    const progressAt = countsLogins ? pool.progressAt : -Infinity;
    return Math.max(answeredAt(endpoint), progressAt);
  }

  #awakeMs(since: number, now: number): number {
    return now - since - this.#attempt.operation.scope.client.deadlineTimers.blockedMs(since, now);
  }
}
