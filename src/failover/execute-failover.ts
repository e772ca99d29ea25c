/**
 * Failover execution: query all servers, take the next step, query again. `rules/plan.ts` and `rules/switchover.ts`
 * decide each step from the servers' answers alone, so that another process can continue after any step.
 *
 * @module
 */

import { FailoverError } from "../errors.ts";
import { Failure } from "../model/failure.ts";
import { newPrimaryIn } from "./rules/new-primary.ts";
import type { FailoverState, FailoverStep } from "./rules/state.ts";
import { wait } from "../async/wait.ts";
import { adoptNewPrimary } from "./adopt-new-primary.ts";
import { FailoverLease } from "./failover-lease.ts";
import type { ServerSessions } from "./server-sessions.ts";
import { promote } from "./promote.ts";
import { timelineOf } from "./primary-timeline.ts";
import { describeStep } from "./describe-step.ts";
import { WAKE_MS, wakeWaitingReplicas } from "./repoint-replicas.ts";
import type { FailoverClient } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";

/** A promotion takes some 30 ms, and pg_promote(true) would poll every 100 ms. */
const POLL_MS = 5;
/** Between two rounds while another process carries the failover out. */
const YIELD_MS = 50;
/** How long a failover waits for replicas before it goes on without them. */
const PATIENCE_MS = 1_000;
/** How long the plan must refuse before a failover that has changed something fails: two query timeouts (our choice). */
const REFUSED_MS = 1_000;
/** After so many refusals by servers in a row the failover fails. */
const MAX_REFUSALS = 3;

/** A change of primary to carry out. */
export interface PrimaryChange {
  readonly from: HealthEndpoint;
  /** The new primary that a person chose; `undefined`: the replica with the most changes. */
  readonly to: HealthEndpoint | undefined;
  readonly deadlineAt: number;
  /** The next step: of a failover, or of a switchover. */
  readonly decide: (state: FailoverState) => FailoverStep;
  /**
   * For a switchover: how long a step may wait before all steps are undone. After that the switchover stays given up, or
   * it would begin anew at once. Absent for a failover, which leaves late replicas behind.
   */
  readonly patienceMs?: number | undefined;
  /** Why the failover must stop, asked only while no server was changed; `undefined`: it may go on. */
  readonly whyNotYet?: (() => string | undefined) | undefined;
  /** Called when there is a primary again. */
  readonly onPrimary: () => void;
}

/** The result of a change of primary. */
export interface FailoverResult {
  readonly to: HealthEndpoint;
  readonly generation: number | undefined;
  /** Whether this process promoted the new primary. */
  readonly isPromotedHere: boolean;
  readonly steps: readonly string[];
  readonly token: number | undefined;
  /** When there was a primary again. */
  readonly availableAt: number;
  /** Whether all replicas follow the new primary; if not, `reconcile-cluster.ts` does the rest. */
  readonly isInOrder: boolean;
}

/** One change of primary under way. */
interface FailoverRun extends PrimaryChange {
  readonly sessions: ServerSessions;
  readonly lease: FailoverLease;
  readonly epoch: number;
  readonly steps: string[];
  promoted: boolean;
  changed: boolean;
  /** Since when the steps only wait. */
  waitsSince: number | undefined;
  /** When a replica was last pointed at a primary. */
  toldAt: number;
  gaveUp: boolean;
  /** Since when the plan has refused to go on, without a break. */
  refusedSince: number | undefined;
  refusals: number;
  newPrimary?: {
    readonly to: HealthEndpoint;
    readonly generation: number | undefined;
    readonly at: number;
  };
}

/** Carries the change out, beginning with the answers that `sessions` already hold. Rejects with a `FailoverError`. */
export async function executeFailover(
  client: FailoverClient,
  sessions: ServerSessions,
  change: PrimaryChange,
): Promise<FailoverResult> {
  const lease = new FailoverLease(client);
  const run: FailoverRun = {
    ...change,
    sessions,
    lease,
    epoch: timelineOf(client, change.from),
    steps: [],
    promoted: false,
    changed: false,
    waitsSince: undefined,
    toldAt: -Infinity,
    gaveUp: false,
    refusedSince: undefined,
    refusals: 0,
  };
  try {
    const carried = await runSteps(client, run);
    handOverConnection(client, run, carried.to);
    return carried;
  } finally {
    await lease.giveBack();
  }
}

async function runSteps(client: FailoverClient, run: FailoverRun): Promise<FailoverResult> {
  const { clock } = client.runtime;
  let last = "it has not begun";
  for (let rounds = 0;; rounds++) {
    if (client.over || client.closed) throw failed(run, "The holdfast is being closed");
    if (clock.now() >= run.deadlineAt) throw failed(run, `The failover timed out: ${last}`);
    // The caller has queried all servers for the first round. That round can only take locks, and then all are queried again.
    await Promise.all([rounds > 0 && run.sessions.queryAll(), run.lease.renew()]);
    const state = stateOf(client, run);
    recordNewPrimary(client, run, state);
    const { newPrimary } = run;
    // Another process promoted the new primary: it does the rest, or `reconcile-cluster.ts` does.
    if (newPrimary !== undefined && !run.promoted) return ended(run, newPrimary, false);
    const step = run.decide(state);
    if (step.do === "done") {
      if (newPrimary === undefined) throw failed(run, `"${step.primary}" is not seen as primary`);
      return ended(run, newPrimary, true);
    }
    if (step.do === "refuse") {
      if (newPrimary !== undefined) return ended(run, newPrimary, false);
      if (!mayQueryAgain(client, run)) throw failed(run, step.because);
      last = step.because;
      await pause(client, POLL_MS);
      continue;
    }
    run.refusedSince = undefined;
    last = describeStep(step);
    await runStep(client, run, step, last);
  }
}

async function runStep(
  client: FailoverClient,
  run: FailoverRun,
  step: Exclude<FailoverStep, { readonly do: "done" | "refuse" }>,
  says: string,
): Promise<void> {
  const { clock } = client.runtime;
  const isWait = step.do === "await" || step.do === "follow";
  run.waitsSince = isWait ? run.waitsSince ?? clock.now() : undefined;
  if (step.do === "follow") run.toldAt = clock.now();
  if (step.do === "await") return await waitForServers(client, run);
  if (step.do === "yield" || run.lease.held === "theirs") {
    run.sessions.release();
    return await pause(client, YIELD_MS * (1 + client.runtime.random()));
  }
  const because = run.changed ? undefined : run.whyNotYet?.();
  if (because !== undefined) throw failed(run, because);
  tellStep(client, run, step, says);
  try {
    if (step.do === "lock") await run.sessions.lock(step.ids);
    else await changeServer(client, run, step);
    run.refusals = 0;
  } catch (thrown) {
    await countRefusal(client, run, thrown);
  }
}

async function waitForServers(client: FailoverClient, run: FailoverRun): Promise<void> {
  const now = client.runtime.clock.now();
  if (run.changed && now - run.toldAt >= WAKE_MS) {
    run.toldAt = now;
    await wakeWaitingReplicas(run.sessions, run.from);
  }
  await pause(client, POLL_MS);
}

/**
 * Whether to query again although the plan refuses. After the first change one unanswered query must not leave the
 * cluster half changed, and a replica that was asked to promote becomes the primary a moment later.
 */
function mayQueryAgain(client: FailoverClient, run: FailoverRun): boolean {
  const now = client.runtime.clock.now();
  run.refusedSince ??= now;
  return run.promoted || (run.changed && now - run.refusedSince < REFUSED_MS);
}

/**
 * Counts refusals, and fails the run after too many. A broken connection is no refusal: the next round shows which
 * servers are left. An error that is no `Failure` comes from the promote hook.
 */
async function countRefusal(
  client: FailoverClient,
  run: FailoverRun,
  thrown: unknown,
): Promise<void> {
  const isRefusal = !(thrown instanceof Failure) || thrown.connection === "usable";
  if (isRefusal && ++run.refusals >= MAX_REFUSALS) {
    throw failed(run, thrown instanceof Error ? thrown.message : String(thrown));
  }
  await pause(client, POLL_MS);
}

async function changeServer(
  client: FailoverClient,
  run: FailoverRun,
  step: Exclude<FailoverStep, { readonly do: "done" | "refuse" | "lock" }>,
): Promise<void> {
  run.changed = true;
  if (step.do !== "promote") return await run.sessions.act(step);
  run.promoted = true;
  const { sessions, from, epoch, deadlineAt } = run;
  await promote(client, sessions, { to: step.id, from: from.id, epoch, deadlineAt });
}

/** Takes the new primary into the topology as soon as it reports itself one. */
function recordNewPrimary(
  client: FailoverClient,
  run: FailoverRun,
  state: FailoverState,
): void {
  if (run.newPrimary !== undefined) return;
  const newPrimary = newPrimaryIn(state);
  const to = newPrimary && client.endpoints.get(newPrimary.id);
  if (newPrimary === undefined || to === undefined) return;
  adoptNewPrimary(client, run.from, to, newPrimary.view);
  run.newPrimary = { to, generation: newPrimary.view.timeline, at: client.runtime.clock.now() };
  // Before waiting calls are admitted: the first of them can use this connection instead of opening one.
  if (run.decide(state).do === "done") handOverConnection(client, run, to);
  run.onPrimary();
}

/** Hands the failover's connection to the new primary over to the calls that wait. */
function handOverConnection(
  client: FailoverClient,
  { sessions }: FailoverRun,
  to: HealthEndpoint,
): void {
  client.scope.keep(sessions.of(to.id)?.handOver() ?? Promise.resolve());
}

function stateOf(client: FailoverClient, run: FailoverRun): FailoverState {
  const { sessions, from, to, epoch, waitsSince, patienceMs } = run;
  const isLate = waitsSince !== undefined &&
    client.runtime.clock.now() - waitsSince >= (patienceMs ?? PATIENCE_MS);
  run.gaveUp ||= isLate && patienceMs !== undefined;
  return sessions.state({ from: from.id, to: to?.id }, isLate || run.gaveUp, epoch);
}

function tellStep(
  client: FailoverClient,
  { from, to, steps }: FailoverRun,
  step: FailoverStep,
  says: string,
): void {
  if (steps.at(-1) === says) return;
  steps.push(says);
  const target = step.do === "promote" ? step.id : to?.id;
  client.bus.emit({
    type: "failover",
    from: from.id,
    ...(target === undefined ? {} : { to: target }),
    phase: "step",
    step: says,
    promoted: false,
  });
}

function ended(
  run: FailoverRun,
  newPrimary: NonNullable<FailoverRun["newPrimary"]>,
  isInOrder: boolean,
): FailoverResult {
  const { promoted: isPromotedHere, steps, lease: { token } } = run;
  const { to, generation, at: availableAt } = newPrimary;
  return { to, generation, isPromotedHere, steps, token, availableAt, isInOrder };
}

function failed({ from, to, promoted }: FailoverRun, because: string): FailoverError {
  const stands = promoted
    ? "A replica was asked to become the primary: holdfast follows as soon as it does"
    : "Roles are unchanged";
  return new FailoverError(`${because}. ${stands}`, { endpoint: to?.id ?? from.id });
}

async function pause(client: FailoverClient, delayMs: number): Promise<void> {
  await wait(client, undefined, delayMs);
}
