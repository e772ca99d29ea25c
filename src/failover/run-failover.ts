/**
 * Runs a change of primary by one of two plans: `cluster-plan.ts` where replicas can be repointed, and otherwise
 * `promotion-plan.ts`. A client runs one at a time, as two could make two primaries.
 *
 * @module
 */

import { FailoverError } from "../errors.ts";
import { reportRecovered } from "../health/record-attempt.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { FailoverEventRecord } from "../model/event.ts";
import type { Failure } from "../model/failure.ts";
import type { RoleReport } from "../model/role-report.ts";
import { updateTopology } from "../topology/update-topology.ts";
import type { FailoverReport } from "./failover-report.ts";
import type { FailoverClient } from "./state.ts";

/** The default timeout of a failover that a person starts. */
export const FAILOVER_TIMEOUT_MS = 30_000;
/** That of an automatic one, which usually takes a tenth of a second. Until then a primary that came back gets no calls. */
export const AUTOMATIC_TIMEOUT_MS = 10_000;
/** Between two queries of a server: a promotion takes some 30 ms, and pg_promote(true) would poll every 100 ms. */
export const POLL_MS = 5;

/** The limits of a change of primary. */
export interface FailoverTerms {
  readonly startedAt: number;
  readonly timeoutMs: number;
  /** A switchover: the old primary is alive, and transactions that are open there may go on to their end. */
  readonly isPlanned?: boolean;
  /**
   * Why the failover must stop, asked only while no server was changed; `undefined`: it may go on. Only an automatic
   * failover has this check: a person may promote a replica while the primary is alive.
   */
  readonly whyNotYet?: () => string | undefined;
}

/** How a plan ended. `because`: why commits still wait. */
export type PlanResult =
  & Omit<FailoverReport, "from" | "elapsedMs">
  & { readonly because?: string | undefined };

/** The steps that lead to a new primary. */
export interface FailoverPlan {
  readonly from: HealthEndpoint;
  /** `undefined`: the plan chooses the replica with the most changes. */
  readonly to: HealthEndpoint | undefined;
  readonly terms: FailoverTerms;
  /** Whether it means to promote the database itself. */
  readonly promotes: boolean;
  /** Takes the steps. It calls `admitCalls` if there is a primary before the last one. */
  run(admitCalls: () => void): Promise<PlanResult>;
}

/**
 * Runs the plan, and sends no call to the old primary meanwhile: commits that it still acknowledged would be lost. Calls
 * that need a primary wait. Rejects with a `FailoverError`.
 */
export async function runFailover(
  client: FailoverClient,
  plan: FailoverPlan,
): Promise<FailoverReport> {
  const { from, terms: { startedAt, timeoutMs, isPlanned = false } } = plan;
  const { clock } = client.runtime;
  if (client.runningFailover) {
    throw new FailoverError(
      "Another failover is under way: wait for its end, then check stats().primary",
      { endpoint: from.id },
    );
  }
  let resolve = (): void => {};
  const over = new Promise<void>((done) => resolve = done);
  const handover = { from, over, isPlanned };
  client.runningFailover = handover;
  // Another request may end an abandoned failover, but must not resolve this request's promise.
  const onAbandoned = (): void => {
    if (client.runningFailover === handover) client.runningFailover = undefined;
  };
  const admitCalls = (): void => {
    onAbandoned();
    resolve();
  };
  const entry = { until: clock.now() + timeoutMs, onAbandoned };
  client.requestWatchdog?.add(entry, clock.now());
  try {
    emitFailover(client, from.id, plan.to?.id, { phase: "started", promoted: plan.promotes });
    const { to, promoted, generation, because, ...details } = await plan.run(admitCalls);
    emitFailover(client, from.id, to, { phase: "done", promoted, ...(because && { because }) });
    const elapsedMs = clock.now() - startedAt;
    return { from: from.id, to, promoted, generation, elapsedMs, ...details };
  } finally {
    client.requestWatchdog?.remove(entry);
    admitCalls();
  }
}

/** Makes `to` the primary for all calls from now on. Without its report only the roles are switched. */
export function adoptNewPrimary(
  client: FailoverClient,
  from: HealthEndpoint,
  to: HealthEndpoint,
  report: RoleReport | undefined,
): void {
  const old = client.endpoints.get(from.id);
  if (old) old.askedToPromote = [];
  updateTopology(client, { type: "assigned", from: from.id, to: to.id });
  if (!report) return;
  updateTopology(client, { type: "reported", id: to.id, report });
  reportRecovered(client, to);
}

/** Why a server that the network does not reach is not promoted, and what to do. */
export function unreachable(id: string, { message }: Failure): string {
  return `Endpoint "${id}" does not answer (${message}): start it, or choose another replica`;
}

export function emitFailover(
  { bus }: FailoverClient,
  from: string,
  to: string | undefined,
  event: Omit<FailoverEventRecord, "type" | "from" | "to">,
): void {
  bus.emit({ type: "failover", from, ...(to === undefined ? {} : { to }), ...event });
}

/** Reports why there is no failover, or could be none, unless that was the last reason reported. */
export function reportOnce(client: FailoverClient, from: string, because?: string): void {
  const { failoverMemory } = client;
  if (client.closed || !because || failoverMemory.lastReportedReason === because) return;
  failoverMemory.lastReportedReason = because;
  emitFailed(client, from, undefined, because);
}

export function emitFailed(
  client: FailoverClient,
  from: string,
  to: string | undefined,
  because: string,
): void {
  emitFailover(client, from, to, { phase: "failed", promoted: false, because });
}
