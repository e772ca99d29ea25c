/**
 * The description of a server (MongoDB: ServerDescription): all that speaks against sending it a call. Selection, waiting and
 * the statistics read this, and not the states from which it is derived; `oxlint.config.ts` enforces that.
 *
 * @module
 */

import { admits, cooldownMs } from "./rules/circuit-breaker.ts";
import type { ObservedRole } from "../model/role-event.ts";
import type { CircuitPhase } from "../model/event.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";
import { checksSuspects, isMonitored } from "./probes/is-monitored.ts";
import { isStillStopped } from "./rules/replication-lag.ts";
import { AWAKE_MS } from "./checks-after-calls.ts";
import { answeredAt } from "../topology/last-answer.ts";

/** A call takes a server of the lowest rank (`routing/ranking.ts`). Only a call can rank a server as `tried`. */
export const RANK = {
  usable: 0,
  ejected: 1,
  suspect: 2,
  tried: 3,
  down: 4,
  unavailable: 5,
} as const;

/** Why calls avoid a server, in the words of errors and events. */
export type Reason = keyof typeof RANK_OF;

const RANK_OF = {
  "draining": "unavailable",
  "outdated": "unavailable",
  "foreign": "unavailable",
  /** The old primary during a failover: what it commits now would be lost. */
  "fenced": "unavailable",
  "isolated": "unavailable",
  /** Also a half-open circuit whose trials are all taken. */
  "circuit open": "unavailable",
  /** A call that went there to see whether it is back would wait a second or two for a frozen server. */
  "down": "down",
  /** By the shared state its rows may be old. It has to tell its role before it serves a read. */
  "unverified": "suspect",
  /** As in SWIM (Das, Gupta and Motivala, 2002): one failure, here or in another process, until the next answer. */
  "suspect": "suspect",
  "ejected": "ejected",
  /**
   * Its rows grow older without a bound, but it answers: it comes before a server that may not. If it stopped while the
   * primary answered, most reads do not consider it at all (`routing/stopped-replicas.ts`).
   */
  "not replicating": "ejected",
  /** It has not answered often enough since a failure, and comes last in its tier. */
  "recovering": "usable",
  "slow start": "usable",
} as const;

/** What a client knows of one server at one instant. */
export interface ServerDescription {
  readonly role: ObservedRole;
  readonly rank: number;
  /** The gravest first: that one gives the rank. */
  readonly reasons: readonly Reason[];
  /** The age of all this: when the server last answered a call or a health check. */
  readonly answeredAt: number;
  /** Whether it is `suspect` or `unverified`, whatever else it is. */
  readonly isSuspect: boolean;
  /** The phase of its circuit breaker, and the time until that admits a trial. */
  readonly phase: CircuitPhase;
  readonly cooldownMs: number;
  /** For how long it has been a primary that refuses writes. */
  readonly refusesWritesMs: number | undefined;
  /** Only of a database that scales to zero. */
  readonly sleep: "awake" | "mayBeAsleep" | undefined;
}

/** Pure. Every call runs this, so for a server that is well it calls no other function. */
export function describeServer(
  client: HealthClient,
  endpoint: HealthEndpoint,
  now: number,
): ServerDescription {
  const { circuit, health, refusesWritesSince, member, shared } = endpoint;
  const { role, load } = member;
  const { phase } = circuit;
  // As `answeredAt`. `freshLoad` sets the optional field.
  const lastAnswerAt = Math.max(load.busyUntil as number, endpoint.probes.answeredAt);
  const isUnverified = endpoint.mayBeOutdated && !member.said;
  const isInDoubt = isUnverified || health.state !== "alive" || shared.suspicion !== undefined;

  const reasons: Reason[] = [];
  if (member.draining) reasons.push("draining");
  if (role === "outdated" || role === "foreign") reasons.push(role);
  if (client.runningFailover?.from === endpoint) reasons.push("fenced");
  if (phase !== "closed") reasons.push(...circuitReasons(client, endpoint, now));
  if (isInDoubt) reasons.push(...doubtsAbout(client, endpoint, isUnverified, now));
  if (endpoint.ejectedUntil > 0 && !client.panic) reasons.push("ejected");
  if (load.lagMs && isStillStopped(load, now)) reasons.push("not replicating");
  if (health.state === "suspect" && isMonitored(client, endpoint, now)) reasons.push("recovering");
  if (endpoint.ramp) reasons.push("slow start");

  const idleMs = now - Math.max(lastAnswerAt, shared.calledAt);
  const sleep = idleMs > AWAKE_MS ? "mayBeAsleep" : "awake";
  return {
    role,
    rank: reasons[0] === undefined ? RANK.usable : RANK[RANK_OF[reasons[0]]],
    reasons,
    answeredAt: lastAnswerAt,
    isSuspect: isUnverified || reasons.includes("suspect"),
    phase,
    cooldownMs: phase === "closed" ? 0 : cooldownMs(circuit, now),
    refusesWritesMs: refusesWritesSince === undefined ? undefined : now - refusesWritesSince,
    sleep: endpoint.connector.scalesToZero === true ? sleep : undefined,
  };
}

function circuitReasons(
  { settings }: HealthClient,
  { circuit }: HealthEndpoint,
  now: number,
): Reason[] {
  if (admits(circuit, now, settings.circuit)) return [];
  return [circuit.phase === "isolated" ? "isolated" : "circuit open"];
}

/** What health checks and other processes have found against a server, the gravest first. */
function doubtsAbout(
  client: HealthClient,
  endpoint: HealthEndpoint,
  isUnverified: boolean,
  now: number,
): Reason[] {
  const { health, shared: { suspicion } } = endpoint;
  const hasFailed = health.state === "suspect" && health.successes === 0 && checksSuspects(client);
  const isSuspected = suspicion !== undefined && now < suspicion.until &&
    answeredAt(endpoint) <= suspicion.since;
  const doubts: Reason[] = [];
  // Without health checks, only calls can show that a server is back.
  if (health.state === "down" && isMonitored(client, endpoint, now)) doubts.push("down");
  if (isUnverified) doubts.push("unverified");
  if (hasFailed || isSuspected) doubts.push("suspect");
  return doubts;
}

/** For a caller that has not read the clock. */
export function describeNow(client: HealthClient, endpoint: HealthEndpoint): ServerDescription {
  return describeServer(client, endpoint, client.runtime.clock.now());
}
