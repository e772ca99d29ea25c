/**
 * The full plan of a failover: query all servers, take the next step, query again. `rules/plan.ts` and `rules/switchover.ts`
 * decide each step from the servers' answers alone, so that another process can continue after any step.
 *
 * @module
 */

import { FailoverError } from "../errors.ts";
import { Failure, messageOf } from "../model/failure.ts";
import { newPrimaryIn } from "./rules/new-primary.ts";
import type { FailoverState, FailoverStep } from "./rules/state.ts";
import { wait } from "../async/wait.ts";
import {
  adoptNewPrimary,
  type FailoverPlan,
  type FailoverTerms,
  type PlanResult,
  POLL_MS,
} from "./run-failover.ts";
import { FailoverLease } from "./failover-lease.ts";
import type { ServerSessions, ServerStep } from "./server-sessions.ts";
import { timelineOf } from "./primary-timeline.ts";
import { describeStep } from "./describe-step.ts";
import { WAKE_MS, wakeWaitingReplicas } from "./repoint-replicas.ts";

/** Between two rounds while another process carries the failover out. */
const YIELD_MS = 50;
/** How long a failover waits for replicas before it goes on without them. */
const PATIENCE_MS = 1_000;
/** How long the plan must refuse before a failover that has changed something fails: two query timeouts (our choice). */
const REFUSED_MS = 1_000;
/** After so many refusals by servers in a row the failover fails. */
const MAX_REFUSALS = 3;

/** The plan begins with the answers that `sessions` already hold. `decide`: the rules of a failover, or of a switchover. */
export function clusterPlan(
  sessions: ServerSessions,
  decide: (state: FailoverState) => FailoverStep,
  terms: FailoverTerms,
): FailoverPlan {
  const { client, from, to } = sessions;
  const { failoverMemory, runtime: { clock, random } } = client;
  const deadlineAt = terms.startedAt + terms.timeoutMs;
  const epoch = timelineOf(client, from);
  const lease = new FailoverLease(client);
  let hasChanged = false;
  let hasPromoted = false;
  let isWaitOver = false;
  let refusals = 0;
  /** Since when the steps only wait. */
  let waitsSince: number | undefined;
  /** When a replica was last pointed at a primary. */
  let toldAt = -Infinity;
  return { from, to, terms, promotes: true, run };

  async function run(admitCalls: () => void): Promise<PlanResult> {
    const pausedAt = clock.now();
    let primary: NewPrimary;
    try {
      primary = await runSteps(admitCalls);
    } finally {
      await lease.giveBack();
    }
    const { id, generation, at } = primary;
    if (to && id !== to.id) {
      throw new FailoverError(`Endpoint "${id}" became the primary meanwhile`, { endpoint: to.id });
    }
    return {
      to: id,
      promoted: true,
      generation,
      pauseMs: at - pausedAt,
      synchronous: sessions.state(epoch).synchronous,
      steps: sessions.steps,
      ...(lease.token === undefined ? {} : { token: lease.token }),
      because: whyCommitsWait(sessions, id),
    };
  }

  async function runSteps(admitCalls: () => void): Promise<NewPrimary> {
    let last = "it has not begun";
    let primary: NewPrimary | undefined;
    let refusedSince: number | undefined;
    for (let rounds = 0;; rounds++) {
      if (client.over || client.closed) throw failed("The client is closed");
      if (clock.now() >= deadlineAt) throw failed(`The failover timed out: ${last}`);
      // The caller has queried all servers for the first round. That round can only take locks, and then all are queried again.
      await Promise.all([rounds > 0 ? sessions.queryAll() : undefined, lease.renew()]);
      const state = presentState();
      const step = decide(state);
      primary ??= adopt(state, step, admitCalls);
      // If another process promoted the new primary, it does the rest, or `reconcile-cluster.ts` does.
      if (primary && (!hasPromoted || step.do === "done" || step.do === "refuse")) {
        sessions.of(primary.id)?.handOver();
        return primary;
      }
      if (step.do === "done") throw failed(`"${step.primary}" is not seen as primary`);
      last = describeStep(step);
      if (step.do !== "refuse") {
        refusedSince = undefined;
        await runStep(step);
        continue;
      }
      // After the first change one unanswered query must not leave the cluster half changed, and a replica that was
      // asked to promote becomes the primary a moment later.
      refusedSince ??= clock.now();
      const mayQueryAgain = hasPromoted || (hasChanged && clock.now() - refusedSince < REFUSED_MS);
      if (!mayQueryAgain) throw failed(last);
      await wait(client, undefined, POLL_MS);
    }
  }

  /** A failover leaves late replicas behind. A switchover undoes all steps, and stays given up, or it would begin anew at once. */
  function presentState(): FailoverState {
    const waitedMs = clock.now() - (waitsSince ?? Infinity);
    if (terms.isPlanned) isWaitOver ||= waitedMs >= terms.timeoutMs / 2;
    else isWaitOver = waitedMs >= PATIENCE_MS;
    return sessions.state(epoch, isWaitOver);
  }

  async function runStep(step: Exclude<FailoverStep, { do: "done" | "refuse" }>): Promise<void> {
    const now = clock.now();
    waitsSince = step.do === "await" || step.do === "follow" ? waitsSince ?? now : undefined;
    if (step.do === "follow") toldAt = now;
    if (step.do === "await") {
      if (hasChanged && now - toldAt >= WAKE_MS) {
        toldAt = now;
        await wakeWaitingReplicas(sessions);
      }
      await wait(client, undefined, POLL_MS);
    } else if (step.do === "yield" || lease.holder === "theirs") {
      sessions.release();
      await wait(client, undefined, YIELD_MS * (1 + random()));
    } else await act(step);
  }

  async function act(step: ServerStep): Promise<void> {
    const because = hasChanged ? undefined : terms.whyNotYet?.();
    if (because !== undefined) throw failed(because);
    sessions.report(step, step.do === "promote" ? step.id : to?.id);
    hasChanged ||= step.do !== "lock";
    hasPromoted ||= step.do === "promote";
    try {
      await sessions.act(step, epoch, deadlineAt);
      refusals = 0;
    } catch (thrown) {
      // A broken connection is no refusal: the next round shows which servers are left. An error that is no `Failure`
      // comes from the promote hook.
      const isRefusal = !(thrown instanceof Failure) || thrown.connection === "usable";
      if (isRefusal) refusals++;
      if (isRefusal && refusals >= MAX_REFUSALS) throw failed(messageOf(thrown));
      await wait(client, undefined, POLL_MS);
    }
  }

  /** Takes the new primary into the topology as soon as it reports itself one, before all replicas follow it. */
  function adopt(
    state: FailoverState,
    next: FailoverStep,
    admitCalls: () => void,
  ): NewPrimary | undefined {
    const server = newPrimaryIn(state);
    const endpoint = server ? client.endpoints.get(server.id) : undefined;
    if (!server || !endpoint) return undefined;
    const { id, view: { system, timeline: generation } } = server;
    if (failoverMemory.confirmedPrimary !== id) failoverMemory.confirmedPrimary = undefined;
    sessions.remember(id);
    adoptNewPrimary(client, from, endpoint, {
      role: "primary",
      ...(generation === undefined ? {} : { generation }),
      ...(system === undefined ? {} : { system }),
    });
    // Before waiting calls are admitted: the first of them can use this connection instead of opening one.
    if (next.do === "done") sessions.of(id)?.handOver();
    admitCalls();
    return { id, generation, at: clock.now() };
  }

  function failed(because: string): FailoverError {
    const stands = hasPromoted
      ? "A replica was asked to become the primary: holdfast follows as soon as it does"
      : "Roles are unchanged";
    return new FailoverError(`${because}. ${stands}`, { endpoint: (to ?? from).id });
  }
}

interface NewPrimary {
  readonly id: string;
  readonly generation: number | undefined;
  /** When it reported itself the primary. */
  readonly at: number;
}

/** Why commits on the new primary wait: callers would only see timeouts. */
function whyCommitsWait(sessions: ServerSessions, id: string): string | undefined {
  const count = sessions.of(id)?.view?.synchronous ?? 0;
  // All replicas count, as they may still be connecting to the new primary.
  const replicas = sessions.all.filter(({ view }) => view?.role === "replica").length;
  return replicas >= count
    ? undefined
    : `commits on "${id}" wait until another server follows it: ${count} must have each, and ${replicas} can be reached`;
}
