/**
 * Watches one attempt without an answer: has its server checked, then asks the server about the connection. What follows from
 * a finding is decided in `rules/silence.ts`.
 *
 * A copy costs little, so `assess` finds a read overdue while its health check is still under way. To give a statement up
 * needs more, so `check` waits for the result: the silence may be a stall of the server, or a slow login of the check.
 *
 * @module
 */

import { answeredAt, answeredCallAt } from "../../topology/last-answer.ts";
import {
  askAfterMs,
  decideSilence,
  type Finding,
  livenessDelayMs,
  longestSilenceMs,
  patienceMs,
  type Unanswered,
  type Wait,
} from "../rules/silence.ts";
import { balance } from "../rules/retry-budget.ts";
import { countedAttempts } from "../operation.ts";
import type { RunningAttempt } from "../running-attempt.ts";
import { describeNow, describeServer } from "../../health/server-description.ts";
import { hasOpenedSince, reportProbeSuccess } from "../../health/record-attempt.ts";
import { SILENCE_POLL_MS } from "../../topology/rules/silence-limits.ts";
import { primaryReplaced, REPLACEMENT_CHECK_MS } from "../replaced-primary.ts";
import { isCold } from "../../pool/rules/permits.ts";
import {
  connectionDropped,
  findLost,
  MAX_CHECK_PAUSE_MS,
  seemsLost,
  sharedCheckMs,
} from "./lost-connection.ts";
import { inDoubtFrom } from "../../pool/rules/replacement.ts";
import { isAlive, requestSuccessor } from "../../health/probes/requests.ts";
import { pauseByAge } from "../../health/rules/probe-schedule.ts";
import type { Lease } from "../../pool/lease.ts";
import { endpointSilent, noLongerServes } from "../attempt-failures.ts";
import { isSent, mayProveUnsent } from "../deferred-login.ts";
import { isBriefStall } from "../../health/stall.ts";
import { elsewhere } from "../../routing/select-endpoint.ts";

/** Made when an attempt is first late, which most never are. */
export class SilenceWatcher {
  readonly #attempt: RunningAttempt;
  readonly #wasSuspect: boolean;
  /** As it was before: each read that is overtaken makes the endpoint look slower. */
  readonly #latencyMs: number;
  /** The health check of `assess`. */
  #question: "unasked" | "unanswered" | "answered" | "connectionLost" = "unasked";
  #askedAt = 0;
  /** Whether the read gets a copy on another endpoint, while this one's database may be waking up. */
  #awaitsWake: boolean | undefined;
  /** What the last assessment found, and the endpoint's last sign of life before it. */
  #found: Finding = "slow";
  #foundAfter = 0;
  /** The pause between two liveness checks. It doubles, so a long statement causes few. 0: there was none yet. */
  #pauseMs = 0;
  #checkAt = 0;
  #isCheckingConnection = false;
  /** What the connection had received at its first check, and the server that the endpoint led to. */
  #received: number | undefined;
  #server: string | undefined;
  /** When a health check first and last failed, and since when the endpoint answers again. */
  #silence: { readonly since: number; readonly at: number; backAt?: number } | undefined;

  constructor(attempt: RunningAttempt, wasSuspect: boolean) {
    this.#attempt = attempt;
    this.#wasSuspect = wasSuspect;
    this.#latencyMs = attempt.endpoint.member.load.latencyMs;
  }

  /** What the last assessment found, unless the endpoint has answered since. */
  get finding(): Finding {
    const isOver = this.#found === "overdue" && this.#question !== "connectionLost" &&
      this.#heardAt() > this.#foundAfter;
    return isOver ? "slow" : this.#found;
  }

  /** For a read that another endpoint could serve: updates `finding`, and returns the time until the next assessment. */
  assess(now: number, hasPeer: boolean): number {
    const { endpoint, operation, lease, timer } = this.#attempt;
    const { isSuspect, sleep } = describeServer(operation.scope.client, endpoint, now);
    const isReported = hasOpenedSince(endpoint, operation) || (isSuspect && !this.#wasSuspect);
    const known = { hasPeer, isReported, isAsleep: sleep === "mayBeAsleep" };
    this.#awaitsWake ??= known.isAsleep;
    const leftMs = isReported && !lease ? 0 : this.#patienceLeftMs(now, known);
    if (leftMs >= 1) this.#found = "slow";
    else if (this.finding === "slow") this.#found = isReported ? "reported" : "overdue";
    this.#foundAfter = this.#heardAt();
    // Thousands of calls may wait in a queue: the longer they do, the rarer they are assessed.
    const pauseMs = Math.max(SILENCE_POLL_MS, timer.elapsedMs(now) / 4);
    return leftMs >= 1 ? Math.min(leftMs, pauseMs) : pauseMs;
  }

  /**
   * For a read that cannot be copied: gives it up if the result of the liveness check would come too late for another
   * attempt. Returns the time until the next call.
   */
  limitSilence(now: number): number {
    this.#awaitsWake = false;
    if (this.#question === "unasked") {
      const untilAskMs = this.#longestSilenceMs() / 2 - this.#quietMs(now);
      if (untilAskMs >= 1) return untilAskMs;
      this.#attempt.operation.scope.keep(this.#ask(now));
    }
    if (this.#question !== "unanswered") return Infinity;
    const leftMs = this.#silenceLeftMs(now);
    if (leftMs >= 1) return leftMs;
    actOn("silent", this.#attempt);
    return Infinity;
  }

  /** For any statement: begins the liveness check if one is due, and returns the time until the next call. */
  check(now: number): number {
    this.#followSilence(now);
    if (now + 1 > this.#checkAt && !this.#attempt.isSettled) this.#checkServer(now);
    const leftMs = this.#checkAt - now;
    // Thousands of calls may wait in the queue of an endpoint that answers.
    const isQueued = !this.#attempt.lease && !this.#silence;
    return isQueued ? leftMs : Math.min(leftMs, REPLACEMENT_CHECK_MS);
  }

  /**
   * While the first connection is opened, each step of the connect is a sign of life. After that a missing answer may be a
   * slow statement or a full pool, so a health check has to go unanswered as well.
   */
  #patienceLeftMs(now: number, known: Pick<Wait, "hasPeer" | "isReported" | "isAsleep">): number {
    const { endpoint, pool, operation: { scope, plan } } = this.#attempt;
    const { connector, answered, pool: { counts: { connectMs } } } = endpoint;
    // No connect has begun, as in the pause at a full server.
    if (pool.size === 0) return Infinity;
    const quietMs = this.#quietMs(now);
    const longestMs = this.#longestSilenceMs();
    const isConnecting = this.#question === "unasked" && isCold(pool.permits);
    const limitMs = patienceMs({
      ...known,
      on: isConnecting ? "connecting" : "asking",
      // Over HTTP the connect is a part of the first request.
      isWholeConnect: isConnecting
        ? connectMs === undefined && pool.progressAt === -Infinity
        : connector.transport === "http" && answered === 0,
      usualMs: (connectMs ?? 0) + (isConnecting || known.isReported ? 0 : this.#latencyMs),
    });
    if (isConnecting) return Math.min(limitMs, longestMs) - quietMs;
    if (this.#question === "connectionLost") return 0;
    // From here on the liveness checks are enough.
    if (this.#question === "answered") return Infinity;
    // The first request to a service includes DNS and TLS. Half of the wait then passes before the check.
    const graceMs = connector.hasFixedRole && answered === 0 && !known.hasPeer ? limitMs / 2 : 0;
    if (this.#question === "unasked") {
      const usualMs = plan.pace.usual || (connectMs ?? 0) / 2;
      // With a short timeout the check gets half of the wait.
      const untilAskMs = Math.min(graceMs + askAfterMs(usualMs), longestMs / 2) - quietMs;
      if (untilAskMs >= 1) return untilAskMs;
      scope.keep(this.#ask(now));
    }
    return Math.min(limitMs - graceMs - this.#unansweredMs(now), this.#silenceLeftMs(now));
  }

  /** What is left of the longest silence. A check that began late, as after a pause of this process, needs its time too. */
  #silenceLeftMs(now: number): number {
    const longestMs = this.#longestSilenceMs();
    return Math.max(longestMs - this.#quietMs(now), longestMs / 4 - this.#unansweredMs(now));
  }

  /** For how long the health check has had no answer, and nothing else has come from the endpoint. */
  #unansweredMs(now: number): number {
    return this.#awakeMs(Math.max(this.#heardAt(), this.#askedAt), now);
  }

  #longestSilenceMs(): number {
    const { operation: { deadlineAt, timeoutMs }, waitsSince } = this.#attempt;
    return longestSilenceMs(Math.min(timeoutMs, deadlineAt - waitsSince));
  }

  /** For how long the attempt has had no sign of life from its endpoint. */
  #quietMs(now: number): number {
    return Math.min(this.#attempt.timer.elapsedMs(now), this.#awakeMs(this.#heardAt(), now));
  }

  /** The time since then in which this process was not blocked. */
  #awakeMs(since: number, now: number): number {
    return now - since - this.#attempt.operation.scope.client.deadlineTimers.blockedMs(since, now);
  }

  async #ask(now: number): Promise<void> {
    const { endpoint, operation, lease } = this.#attempt;
    this.#question = "unanswered";
    this.#askedAt = now;
    if (!(await isAlive(operation.scope, endpoint))) return;
    this.#question = "answered";
    if (!lease || this.#attempt.isSettled) return;
    if (await seemsLost(this.#attempt, lease, now)) this.#question = "connectionLost";
  }

  /** A pooler accepts logins without its server: they are no sign of life once a statement or a check was sent. */
  #heardAt(): number {
    const { endpoint, pool, lease } = this.#attempt;
    const countsLogins = !lease && this.#question === "unasked";
    return Math.max(answeredAt(endpoint), countsLogins ? pool.progressAt : -Infinity);
  }

  /** An endpoint that answered other calls just now is alive: then only this connection can be lost. */
  #checkServer(now: number): void {
    const { endpoint, operation, operation: { scope, plan }, lease } = this.#attempt;
    const { doubtAfterMs } = scope.client.settings.probe;
    const delayMs = livenessDelayMs(plan.pace, doubtAfterMs);
    if (this.#pauseMs === 0) this.#server = endpoint.member.said?.report.server;
    const probeAgeMs = now - endpoint.probes.answeredAt;
    // Without this, every slow statement of a busy server would cause probes.
    const isBusy = now - answeredCallAt(endpoint) < delayMs ||
      probeAgeMs < sharedCheckMs(endpoint, operation, now);
    if (lease || !(isBusy || probeAgeMs < doubtAfterMs)) {
      const asked = isBusy ? Promise.resolve(true) : isAlive(scope, endpoint);
      scope.keep(asked.then((alive) => alive ? this.#checkConnection() : this.#onSilence()));
    }
    const maxMs = lease?.connection.backend ? MAX_CHECK_PAUSE_MS : Infinity;
    const lastMs = this.#pauseMs || delayMs;
    this.#pauseMs = Math.min(2 * lastMs, Math.max(maxMs, lastMs));
    this.#checkAt = now + this.#pauseMs;
  }

  async #checkConnection(): Promise<void> {
    const attempt = this.#attempt;
    const { endpoint, lease, operation: { scope: { client }, circuitRound } } = attempt;
    const { settings } = client;
    if (!lease || attempt.isSettled || this.#isCheckingConnection) return;
    // The probe serves as the trial, or one long statement would keep all other calls from a server that is back.
    const isOnTrial = describeNow(client, endpoint).phase === "halfOpen";
    if (isOnTrial && settings.circuit.slowCallRatio === undefined) {
      reportProbeSuccess(client, endpoint, circuitRound);
    }
    const received = lease.connection.backend?.received;
    this.#received ??= received;
    // A result that has begun to arrive would take as long on another connection.
    if (received !== this.#received) return;
    this.#isCheckingConnection = true;
    const isLost = await findLost(attempt, lease);
    this.#isCheckingConnection = false;
    if (isLost && attempt.lease === lease) actOn("connectionLost", attempt);
  }

  #onSilence(): void {
    const now = this.#attempt.pool.clock.now();
    this.#silence = { since: this.#silence?.since ?? now, at: now };
    if (!this.#attempt.isSettled) this.#followSilence(now);
  }

  #followSilence(now: number): void {
    const silence = this.#silence;
    if (!silence) return;
    const { endpoint, operation: { scope, scope: { client } }, lease } = this.#attempt;
    const { timeoutMs } = client.settings.probe;
    const isSuperseded = lease !== undefined && endpoint.replacement !== undefined &&
      inDoubtFrom(endpoint.replacement, lease.connection.backend?.server, lease.boundAt) < Infinity;
    if (answeredAt(endpoint) > silence.at) {
      if (silence.backAt === undefined) {
        silence.backAt = now;
        this.#checkAt = now;
      }
      // A statement that is sent later has nothing to do with this silence.
      if (!lease || lease.idleSince > silence.at) this.#silence = undefined;
      else if (now - silence.backAt >= timeoutMs) {
        actOn(isSuperseded ? "superseded" : this.#findAfterReturn(lease), this.#attempt);
      }
    } else {
      const finding = isSuperseded ? "superseded" : "silent";
      if (actOn(finding, this.#attempt, { awaitsWake: this.#awaitsWake === true }) !== "wait") {
        return;
      }
      requestSuccessor(
        scope,
        endpoint,
        pauseByAge(now - silence.since, REPLACEMENT_CHECK_MS, timeoutMs),
      );
    }
  }

  /** The endpoint answers again, and the statement does not. */
  #findAfterReturn({ connection: { backend } }: Lease): Finding {
    const { endpoint: { member: { role, said: lastReport } }, operation: { scope, plan } } =
      this.#attempt;
    const [own, present] = [backend?.server ?? this.#server, lastReport?.report.server];
    const isNamed = own !== undefined && present !== undefined;
    // Its address leads to another server now, as after a failover that keeps the timeline.
    if (isNamed && own !== present) return role === "primary" ? "superseded" : "leftBehind";
    // Where the server cannot be asked about the connection, a new one is the better chance.
    const { doubtAfterMs } = scope.client.settings.probe;
    const isUsuallyFast = livenessDelayMs(plan.pace, doubtAfterMs) < doubtAfterMs;
    return !backend && (!isNamed || isUsuallyFast) ? "leftBehind" : "slow";
  }
}

/** Decides about a finding, and gives the attempt up if that is the answer. A copy is for the caller to send. */
export function actOn(
  finding: Finding,
  attempt: RunningAttempt,
  { mayCopy = false, awaitsWake = false }: Partial<Pick<Unanswered, "mayCopy" | "awaitsWake">> = {},
): ReturnType<typeof decideSilence> {
  const { operation, lease } = attempt;
  const { pinnedConnection: pinned } = operation;
  const decision = decideSilence(finding, {
    isSent: isSent(attempt),
    mayProveUnsent: mayProveUnsent(attempt),
    isRepeatable: operation.safety !== "write" || operation.hasIdempotencyKey,
    mayCopy,
    awaitsWake,
    mayStartAgain: pinned?.lease ? pinned.mayStartAgain?.() === true : hasAttemptLeft(attempt),
    isFirstTry: operation.lostAttempts === 0 && lease?.connection.inTransaction !== true,
    hasAlternative: finding === "silent" && hasAlternative(attempt),
  });
  if (decision === "giveUp") giveUp(finding, attempt);
  return decision;
}

/** Whether a retry or a wait can follow. The attempt after a wait counts neither for `maxAttempts` nor for the budget. */
function hasAttemptLeft({ endpoint, operation, pool }: RunningAttempt): boolean {
  const { client } = operation.scope;
  const hasRetry = countedAttempts(operation) < client.settings.execution.retry.maxAttempts &&
    balance(client.budget, pool.clock.now()) >= 1;
  return hasRetry || client.hooks.mayWaitAfterFailure(client, endpoint);
}

function giveUp(finding: Finding, attempt: RunningAttempt): void {
  const { endpoint, pool, lease } = attempt;
  const executed = isSent(attempt) ? "unknown" : "no";
  if (finding === "connectionLost" && lease) attempt.failed(lease, connectionDropped(endpoint));
  else if (finding === "replaced") attempt.giveUp(primaryReplaced(executed));
  else if (finding === "reported") attempt.giveUp(noLongerServes(attempt, "unavailable"));
  else attempt.giveUp(endpointSilent(attempt));
  if (finding === "reported" || finding === "overdue") pool.cancelUnwantedConnects();
}

/** A call that was not sent can also wait for an endpoint. One that was needs another that is not in doubt itself. */
function hasAlternative({ endpoint, operation, pool, lease }: RunningAttempt): boolean {
  const { scope: { client }, pinnedConnection } = operation;
  const now = pool.clock.now();
  if (!lease) return !isBriefStall(client, endpoint, now);
  const tried = [...client.endpoints.values()]
    .filter((one) => one === endpoint || describeServer(client, one, now).isSuspect).map(({ id }) =>
      id
    );
  return elsewhere(client, { ...(pinnedConnection?.routedAs ?? operation), now, tried });
}
