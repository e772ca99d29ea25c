/**
 * Sync with the store: one request sends the report of this process, and its answer is the shared
 * state. It runs beside the calls: it may be late, fail or hang, and no call waits for it, except
 * for the very first ones (`cold-start.ts`).
 *
 * After three failures in a row the process does not sync for a second or two, later for up to 30 s; if the store is
 * overloaded, for 5 to 15 s. What an operator isolated stays isolated meanwhile.
 *
 * @module
 */

import { inBackground } from "../async/background.ts";
import { admits, type CircuitEvent, stepCircuit } from "../health/rules/circuit-breaker.ts";
import { isLeftToOthers, nextSyncAt, urgentSyncAt } from "./rules/reporting.ts";
import { readSnapshot } from "./rules/codec.ts";
import { merge } from "./rules/merge.ts";
import { isHoldfastError, StoreError } from "../errors.ts";
import type { Snapshot } from "../model/shared-state.ts";
import type { StoreTerms } from "../ports/store.ts";
import { buildReport, failuresToReport } from "./build-report.ts";
import { applySnapshot } from "./apply-shared-state.ts";
import { forgetOldLag } from "./shared-lag.ts";
import { moveCircuit } from "../health/circuit-breaker.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { answeredAt } from "../topology/last-answer.ts";
import { hasRecordedAnswer, isFresh, noteInterval, STORE_CIRCUIT } from "./shared-state.ts";
import type { SharedState, SharingClient } from "./state.ts";
import { boundOf, withTimeout } from "../async/wait.ts";
import { warn } from "../observability/warnings.ts";
import { renews } from "../model/failure-run.ts";
import { isInLongOutage } from "../health/long-outage.ts";

/** How long a process does not sync after the store has answered that it is overloaded. */
const OVERLOADED_MS = 10_000;

/** Syncs once if the circuit breaker of the store allows it. Never rejects. */
export function sync(
  client: SharingClient,
  sharedState: SharedState,
  limitMs?: number,
): Promise<void> {
  return inBackground(client.runtime, () => exchangeState(client, sharedState, limitMs));
}

async function exchangeState(
  client: SharingClient,
  sharedState: SharedState,
  limitMs: number | undefined,
): Promise<void> {
  const { clock, random } = client.runtime;
  const startedAt = clock.now();
  if (client.over || !admits(sharedState.circuit, startedAt, STORE_CIRCUIT)) return;
  stepStoreCircuit(sharedState, { type: "trial" }, startedAt);
  sharedState.syncingSince = startedAt;
  sharedState.hasNews = false;
  sharedState.syncedAt = startedAt;
  sharedState.startedAt = Math.min(sharedState.startedAt, startedAt);
  sharedState.counts.syncs++;
  noteInterval(sharedState, startedAt);
  const report = buildReport(client, sharedState, startedAt);
  let read: Snapshot | undefined;
  const onRead = isFresh(sharedState, startedAt) ? undefined : (snapshot: Snapshot): void => {
    read = snapshot;
  };
  try {
    const isFirst = !sharedState.cached;
    const snapshot = await ask(
      client,
      (terms) => sharedState.store.sync(report, { ...terms, onRead }),
      limitMs,
    );
    succeed(client, sharedState, startedAt);
    // The store has received the results of these trials.
    for (const { id, trial } of report.endpoints) {
      const endpoint = client.endpoints.get(id);
      if (endpoint && endpoint.shared.trial === trial) {
        endpoint.shared.trial = undefined;
      }
    }
    sharedState.isCounted ||= snapshot.unrecorded !== true;
    noteRefusal(client, sharedState, snapshot);
    receiveSnapshot(client, sharedState, snapshot);
    const { nextSyncMs } = sharedState.cached ?? snapshot;
    sharedState.dueAt = Math.min(
      // Processes that were deployed together would otherwise sync at the same moment ever after.
      isFirst
        ? clock.now() + nextSyncMs * (0.1 + 0.9 * random())
        : nextSyncAt(clock.now(), nextSyncMs, random()),
      trialsDueAt(sharedState, clock.now(), random()),
    );
    // With a distant store, the first call has ended by now.
    sharedState.hasNews ||= [...client.endpoints.values()].some((one) =>
      isFirstAnswer(sharedState, one) || hasNewsOfFailures(client, one, startedAt)
    );
    if (sharedState.hasNews) sharedState.dueAt = newsDueAt(client, sharedState);
    if (snapshot.repeatInMs !== undefined) {
      sharedState.hasNews = true;
      sharedState.dueAt = clock.now() + snapshot.repeatInMs * (1 + random());
    }
  } catch (error) {
    fail(client, sharedState, error);
    // A distant store may have time for a read, but not for the write after it.
    if (read && !sharedState.isStoreLost) receiveSnapshot(client, sharedState, read);
  } finally {
    if (sharedState.syncingSince === startedAt) sharedState.syncingSince = undefined;
    client.hooks.checkFaults?.();
  }
}

/**
 * Whether the store has yet to learn that the endpoint answers, so that new clients wait for it in an outage. Only a new
 * client makes a sync for that, and only one: it may end before its regular report.
 */
export function isFirstAnswer(sharedState: SharedState, endpoint: HealthEndpoint): boolean {
  const { counts, cached } = sharedState;
  return counts.syncs === 1 && cached !== undefined && answeredAt(endpoint) > -Infinity &&
    !hasRecordedAnswer(sharedState, endpoint.id);
}

/** Whether an answer after `reportedAt` ends the store's run of failures, or a failure after it has to renew that record. */
export function hasNewsOfFailures(
  client: SharingClient,
  endpoint: HealthEndpoint,
  reportedAt: number,
): boolean {
  const recorded = endpoint.shared.failures;
  if (!recorded) return false;
  const own = failuresToReport(client, endpoint);
  // A call that waits is there for the regular reports.
  if (own) {
    return own.lastAt > reportedAt && renews(own, recorded) && isInLongOutage(client, endpoint);
  }
  return answeredAt(endpoint) > Math.max(reportedAt, recorded.lastAt);
}

/**
 * When news is reported. A large fleet takes turns, except for what no other process will repeat: the result of a
 * trial, and the findings of a client so new that it may not live until its turn.
 */
export function newsDueAt(
  client: SharingClient,
  { dueAt, cached, syncedAt, counts }: SharedState,
): number {
  const now = client.runtime.clock.now();
  const isOnlyWitness = [...client.endpoints.values()].some(({ shared, health }) =>
    shared.trial !== undefined ||
    (counts.syncs <= 1 && (health.state === "alive") === (shared.suspicion !== undefined))
  );
  return isOnlyWitness ? now : urgentSyncAt(dueAt, cached, { now, lastAt: syncedAt });
}

/** A refused write counts as a failure, though the state that was read stays in use. */
function noteRefusal(
  client: SharingClient,
  sharedState: SharedState,
  { refusal, isContended }: Snapshot,
): void {
  if (refusal === undefined) return;
  sharedState.counts.failures++;
  if (refusal !== sharedState.refusal) {
    emitStore(client, sharedState, "lost", refusal);
    if (isContended !== true) warn(client, refusal);
  }
  sharedState.refusal = refusal;
}

/** When the next trial may be claimed. */
function trialsDueAt({ cached }: SharedState, now: number, random: number): number {
  if (!cached) return Infinity;
  const { endpoints, spreadMs, probes } = cached;
  const pauses = endpoints.filter((one) => {
    return one.phase === "open" && one.until > now && (!probes || isLeftToOthers(one));
  });
  return Math.min(...pauses.map(({ until }) => until)) + random * spreadMs;
}

/**
 * One request to the store, within the timeout. Rejects with the store's own error, or with a
 * `StoreError`.
 */
export async function ask(
  client: SharingClient,
  call: (terms: StoreTerms) => Promise<Snapshot>,
  limitMs: number = client.settings.sharing.timeoutMs,
): Promise<Snapshot> {
  const { random } = client.runtime;
  const { timeoutMs, rules } = client.settings.sharing;
  const setting = limitMs === timeoutMs ? " (sharing.timeoutMs)" : "";
  const aborter = new AbortController();
  const late = (): StoreError => {
    aborter.abort();
    return new StoreError(`The store did not answer within ${limitMs} ms${setting}`);
  };
  const bound = boundOf(client, limitMs);
  const answer = await withTimeout(
    call({ rules, random: random(), signal: aborter.signal }),
    bound,
    late,
  );
  const snapshot = readSnapshot(answer);
  if (!snapshot) throw new StoreError("The store's answer is not a snapshot");
  return snapshot;
}

/** Takes in a snapshot from a sync or a command. */
export function receiveSnapshot(
  client: SharingClient,
  sharedState: SharedState,
  snapshot: Snapshot,
): void {
  if (client.over) return;
  const before = sharedState.cached;
  sharedState.cached = merge(before, snapshot, client.runtime.clock.now());
  if (sharedState.cached !== before) applySnapshot(client, sharedState, sharedState.cached);
  else forgetOldLag(client, sharedState);
  client.hooks.afterSnapshot?.();
}

function succeed(client: SharingClient, sharedState: SharedState, startedAt: number): void {
  sharedState.answeredAt = startedAt;
  stepStoreCircuit(sharedState, { type: "success" }, client.runtime.clock.now());
  if (sharedState.hasWarned) warn(client, `the ${sharedState.store.name} store is back`);
  sharedState.hasWarned = false;
  if (!sharedState.isStoreLost) return;
  sharedState.isStoreLost = false;
  emitStore(client, sharedState, "found", "it answers again");
}

function fail(client: SharingClient, sharedState: SharedState, error: unknown): void {
  const { clock, random } = client.runtime;
  const now = clock.now();
  sharedState.counts.failures++;
  forgetOldLag(client, sharedState);
  const overloaded = error instanceof StoreError && error.overloaded;
  const totals = { calls: 0, failures: 0, slow: 0 };
  stepStoreCircuit(sharedState, { type: "failure", totals, random: random() }, now);
  if (overloaded) {
    const until = now + OVERLOADED_MS * (0.5 + random());
    stepStoreCircuit(sharedState, { type: "openedElsewhere", until }, now);
  }
  const { circuit } = sharedState;
  // Processes that lost the store together do not come back to it together.
  const spreadMs = (sharedState.cached?.spreadMs ?? 0) * random();
  const pauseUntil = circuit.phase === "open" ? circuit.until : now + 1_000 * (0.5 + random() / 2);
  sharedState.dueAt = pauseUntil + spreadMs;
  // The text of an error from elsewhere may contain a secret, such as an address with a password.
  const because = isHoldfastError(error) ? error.message : "its client failed";
  // A client that makes one call ends before the circuit opens.
  if (!sharedState.hasWarned && (circuit.phase === "open" || !sharedState.cached)) {
    sharedState.hasWarned = true;
    warn(client, `the ${sharedState.store.name} store fails, so no state is shared: ${because}`);
  }
  if (sharedState.isStoreLost || circuit.phase !== "open") return;
  sharedState.isStoreLost = true;
  dropReportedStates(client);
  emitStore(client, sharedState, "lost", because);
}

/**
 * Ends what only others had reported: each process now tries the endpoints by its own circuit
 * breakers, one call at a time.
 */
function dropReportedStates(client: SharingClient): void {
  for (const endpoint of client.endpoints.values()) {
    endpoint.shared.downSince = undefined;
    endpoint.shared.failures = undefined;
    endpoint.shared.changes = [];
    const { adopted } = endpoint.shared;
    if (!adopted || adopted.kind === "isolated") continue;
    endpoint.shared.adopted = undefined;
    moveCircuit(client, endpoint, { type: "alive" }, "the shared state is no longer available");
  }
}

function stepStoreCircuit(sharedState: SharedState, event: CircuitEvent, now: number): void {
  sharedState.circuit = stepCircuit(sharedState.circuit, event, now, STORE_CIRCUIT);
}

function emitStore(
  { bus }: SharingClient,
  { store }: SharedState,
  phase: "lost" | "found",
  because: string,
): void {
  bus.emit({ type: "store", store: store.name, phase, because });
}
