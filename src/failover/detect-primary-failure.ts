/**
 * Failure detection of the primary, and automatic failover: at the first sign of trouble the primary and its replicas are
 * queried. If they agree that the primary is dead, a replica is promoted.
 *
 * Connectors without `followAt` cannot take part: for those `automatic-promotion.ts` fails over, more slowly.
 *
 * An unclear result is a `failover` event, and the next check follows after 0.5 s, doubling to 8 s.
 *
 * @module
 */

import { CREDENTIALS_FAILED, messageOf } from "../model/failure.ts";
import { judgeNetwork } from "../outcomes/network.ts";
import {
  beginInvestigation,
  type Observations,
  type ReplicaStream,
  stepInvestigation,
} from "./rules/detect-primary-failure.ts";
import { nextFailoverStep } from "./rules/plan.ts";
import { newPrimaryIn } from "./rules/new-primary.ts";
import { computeQuorum, countVoters } from "./rules/quorum.ts";
import { FENCED } from "../model/server-view.ts";
import { wait } from "../async/wait.ts";
import { ServerSessions } from "./server-sessions.ts";
import { isSilence } from "./server-session.ts";
import { reconcile } from "./reconcile-cluster.ts";
import { wakeReplicas } from "./repoint-replicas.ts";
import { timelineOf } from "./primary-timeline.ts";
import { searchPrimary } from "./waiting/find-primary.ts";
import { mayInvestigate, whyNotReplaced } from "./failover-preconditions.ts";
import type { FailoverClient } from "./state.ts";
import type { HealthEndpoint, HealthHooks } from "../health/state.ts";
import { backoffMs } from "../time/backoff.ts";
import { clusterPlan } from "./cluster-plan.ts";
import { AUTOMATIC_TIMEOUT_MS, reportOnce, runFailover } from "./run-failover.ts";
import { isUnanswered } from "../health/rules/health-state.ts";
import { answeredCallAt } from "../topology/last-answer.ts";

/** Between two rounds of queries: short at first, as a dead server shows within milliseconds. */
const POLL_MS = 10;
const HURRY_MS = 300;
const SLOW_POLL_MS = 100;
/** Between two investigations that find no dead primary; doubles. */
const PAUSES = { firstMs: 500, maxMs: 8_000 };

/** Starts an investigation when a probe, a call or an idle connection fails at the primary. */
export function watchFailover(client: FailoverClient): HealthHooks {
  const heed = (id: string): void => {
    const endpoint = client.endpoints.get(id);
    if (endpoint) investigate(client, endpoint);
  };
  client.bus.on("probe", ({ endpoint, failed }) => {
    if (isUnanswered(failed)) heed(endpoint);
  });
  client.bus.on("health", ({ endpoint, to }) => {
    if (to !== "alive") heed(endpoint);
  });
  // A dying server breaks its idle connections too, so that no call has to fail first.
  client.bus.on("connection", ({ endpoint, because }) => {
    if (because === "lost while idle") heed(endpoint);
  });
  return { onSlowPrimary: (endpoint) => investigate(client, endpoint) };
}

/** Investigates the endpoint if it is the primary and no investigation is under way. Never rejects. */
function investigate(client: FailoverClient, endpoint: HealthEndpoint): void {
  const { failoverMemory } = client;
  if (failoverMemory.isInvestigating || !mayInvestigate(client, endpoint)) return;
  failoverMemory.isInvestigating = true;
  const sessions = new ServerSessions(client, endpoint);
  void failOver(sessions).then((because) => {
    sessions.close();
    failoverMemory.isInvestigating = false;
    if (because === undefined) {
      failoverMemory.postponed = 0;
      failoverMemory.lastReportedReason = undefined;
    }
    if (because !== undefined) failoverMemory.postponed++;
    const pauseMs = because === undefined
      ? PAUSES.firstMs
      : backoffMs(failoverMemory.postponed, client.runtime.random(), PAUSES);
    failoverMemory.nextInvestigationAt = client.runtime.clock.now() + pauseMs;
    reportOnce(client, endpoint.id, because);
  });
}

/** Investigates, and fails over from a dead primary. Returns why there was no failover; `undefined`: done, or no need. */
async function failOver(sessions: ServerSessions): Promise<string | undefined> {
  const { client, from } = sessions;
  try {
    if (!(await isDead(sessions))) return undefined;
    const plan = clusterPlan(sessions, nextFailoverStep, {
      startedAt: client.runtime.clock.now(),
      timeoutMs: AUTOMATIC_TIMEOUT_MS,
      whyNotYet: () => whyNotReplaced(client, from),
    });
    await runFailover(client, plan);
    await wakeReplicas(sessions);
    // If all is in order, further queries would only delay the writes that have waited.
    if (nextFailoverStep(sessions.state(0)).do !== "done") void reconcile(client);
    return undefined;
  } catch (error) {
    // Probes have found a new primary meanwhile: that is no failure.
    if (from.member.role !== "primary") return undefined;
    return messageOf(error);
  }
}

/** Queries all servers until it is clear whether the primary is to be replaced. Rejects with what stands in the way. */
async function isDead(sessions: ServerSessions): Promise<boolean> {
  const { client, from } = sessions;
  const { clock } = client.runtime;
  const { failoverAfterMs } = client.settings.recovery;
  const beganAt = clock.now();
  const epoch = timelineOf(client, from);
  let investigation = beginInvestigation(beganAt);
  let deadSince: number | undefined;
  for (;;) {
    const askedAt = clock.now();
    await sessions.queryAll();
    const because = whyNotReplaced(client, from);
    if (because !== undefined || client.runningFailover) return false;
    const state = sessions.state(epoch);
    // Another process has failed over already: a search finds the new primary.
    if (newPrimaryIn(state)) {
      await searchPrimary(client.scope);
      return false;
    }
    investigation = stepInvestigation(investigation, observe(sessions, askedAt), clock.now());
    const { finding } = investigation;
    if (finding.is === "alive") return false;
    deadSince = finding.is === "dead" ? deadSince ?? clock.now() : undefined;
    if (finding.is === "doubtful" || clock.now() - (deadSince ?? Infinity) >= failoverAfterMs) {
      // If the plan refuses its first step, no failover begins, and no call waits for one.
      const first = nextFailoverStep(state);
      if (first.do === "refuse") throw new Error(first.because);
      if (finding.is === "doubtful") throw new Error(finding.because);
      return true;
    }
    const delayMs = clock.now() - beganAt < HURRY_MS ? POLL_MS : SLOW_POLL_MS;
    if ((await wait(client, undefined, delayMs)) === "closed") return false;
  }
}

function observe(sessions: ServerSessions, askedAt: number): Observations {
  const others = sessions.all.filter(({ endpoint }) => endpoint !== sessions.from);
  const replicas = others.flatMap(({ endpoint, view }): ReplicaStream[] => {
    if (!view || view.role === "primary") return [];
    // After an unfinished failover a replica may receive from that failover's candidate instead.
    const isAstray = others.some((one) => one.endpoint.connector.followAt === view.upstream);
    const receiving = view.receiving && view.upstream !== FENCED && !isAstray;
    return [{ id: endpoint.id, position: view.position, receiving }];
  });
  const quorum = computeQuorum(sessions.state(0));
  return {
    response: primaryResponse(sessions, askedAt),
    replicas,
    answering: countVoters(quorum, quorum.replicas),
    needed: quorum.needed,
    synchronous: quorum.state.synchronous > 0,
  };
}

/** How the primary met the last query. A busy server may take seconds for a new connection and still answer on open ones. */
function primaryResponse(sessions: ServerSessions, askedAt: number): Observations["response"] {
  const session = sessions.of(sessions.from.id);
  if (!session || session.view) return "lives";
  const { failure } = session;
  const answersOthers = answeredCallAt(sessions.from) > askedAt;
  const silent = answersOthers ? "lives" : "silent";
  if (!failure) return silent;
  if (failure.origin !== "network") return "lives";
  // A certificate that is not accepted, or a password that cannot be had.
  if (judgeNetwork(failure).kind === "misconfigured" || failure.code === CREDENTIALS_FAILED) {
    return "lives";
  }
  if (failure.code === "ECONNREFUSED") return "refused";
  return isSilence(failure) ? silent : "broken";
}
