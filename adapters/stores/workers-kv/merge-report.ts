/**
 * Merges an isolate's report of endpoint health into the shared state in Workers KV. With other stores, one isolate
 * claims the half-open trial of an open circuit. A claim needs compare-and-set, which KV lacks, so the result of a
 * trial is inferred from ordinary reports instead.
 *
 * @module
 */

import { stepByServer } from "../../../src/sharing/rules/identity/translate-event.ts";
import { agedPauseMs, type StepContext } from "../../../src/sharing/rules/shared-circuit.ts";
import type { Cluster } from "../../../src/sharing/rules/state.ts";
import { stepSharedState } from "../../../src/sharing/rules/step.ts";
import type { EndpointReport, Report, Snapshot } from "../../../src/model/shared-state.ts";
import { isRecent } from "../../../src/model/failure-run.ts";

/** The current time, and the rules and random number for the state update. */
export interface MergeContext {
  readonly now: number;
  readonly step: StepContext;
}

/**
 * Returns the state after a report. A reported success on an endpoint whose circuit is open counts as a passed
 * half-open trial, once a trial is due.
 */
export function mergeReport(before: Cluster, report: Report, context: MergeContext): Cluster {
  const { now } = context;
  const after = stepByServer(
    before,
    { type: "report", report },
    now,
    (part, event) => withPassedTrials(part, event.report, context),
  );
  // Use the time as the new version. A counter incremented from a stale read could be lower than a version that other
  // isolates have already seen, and they would then ignore this change.
  return after.version === before.version
    ? after
    : { ...after, version: Math.max(after.version, Math.floor(now)) };
}

function withPassedTrials(before: Cluster, report: Report, { now, step }: MergeContext): Cluster {
  let cluster = before;
  const endpoints = report.endpoints.map(
    (given): EndpointReport => {
      const { checks: _checks, trial: _trial, ...endpointReport } = withoutKnownFinding(
        cluster,
        given,
        now,
      );
      if (!isPassedTrial(cluster, endpointReport, now)) return endpointReport;
      const request = { endpoint: endpointReport.id, reporter: report.reporter };
      const claimed = stepSharedState(cluster, { type: "claim", request }, now, step);
      if (claimed.tokens === cluster.tokens) return endpointReport;
      cluster = claimed;
      return { ...endpointReport, trial: { token: claimed.tokens, passed: true } };
    },
  );
  return stepSharedState(
    cluster,
    { type: "report", report: { ...report, endpoints } },
    now,
    step,
  );
}

/** The age of a run of failures from which accusations are left out: a quorum has long been counted by then (our choice). */
const KNOWN_AFTER_MS = 60_000;

/**
 * Each new isolate would write its accusation. That uses up the day's quota, and the one write a second that the first
 * answer after the outage needs.
 */
function withoutKnownFinding(
  { endpoints }: Cluster,
  report: EndpointReport,
  now: number,
): EndpointReport {
  const { saw, agoMs: _agoMs, ...rest } = report;
  const run = endpoints.find(({ id }) => id === report.id)?.failures;
  const isKnown = run !== undefined && isRecent(run, now) && now - run.since >= KNOWN_AFTER_MS;
  return saw === "down" && isKnown ? rest : report;
}

function isPassedTrial(
  { endpoints }: Cluster,
  { id, saw, agoMs = 0 }: EndpointReport,
  now: number,
): boolean {
  const circuit = endpoints.find((one) => one.id === id)?.circuit;
  return saw === "up" && circuit?.phase === "open" && now - agoMs > circuit.pausedAt;
}

/** The share of new isolates that check: fewer than would have sent their call there (our choice). */
const NEW_ISOLATES_RATIO = 1 / 3;

/**
 * Asks the reporter to check the endpoints that are suspect or out. A stored grant would cost a write, and other
 * isolates would see it a minute late. So chance decides, and chooses ever more rarely as the outage lasts.
 */
export function withTrials(snapshot: Snapshot, report: Report, { step }: MergeContext): Snapshot {
  const { random, rules } = step;
  if (report.seq <= 1 && random >= NEW_ISOLATES_RATIO) return snapshot;
  const endpoints = snapshot.endpoints.map((one) => {
    const ageMs = one.phase === "open" && one.remainingMs === 0 ? one.openForMs : one.suspectForMs;
    const isChosen = ageMs !== undefined &&
      random * agedPauseMs(ageMs, rules) < rules.quietSyncMs &&
      report.endpoints.some(({ id, checks, trial }) =>
        id === one.id && checks === true && trial === undefined
      );
    return isChosen ? { ...one, trial: { token: report.seq, by: report.reporter } } : one;
  });
  return { ...snapshot, endpoints };
}
