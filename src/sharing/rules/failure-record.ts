/**
 * The store's record of an endpoint's present run of failures, by which new clients know a long outage. Any answer ends it,
 * also while the circuit is still open.
 *
 * @module
 */

import { afterAnswer, type FailureRun, joinRuns, renews } from "../../model/failure-run.ts";
import type { Report, SentFailures } from "../../model/shared-state.ts";
import { changesOf, openChange } from "./changes.ts";
import type { Cluster, SharedEndpoint } from "./state.ts";

export function sentFailures({ since, lastAt }: FailureRun, now: number): SentFailures {
  return { lastedMs: lastAt - since, agoMs: Math.max(0, now - lastAt) };
}

export function receivedFailures({ lastedMs, agoMs }: SentFailures, now: number): FailureRun {
  return { since: now - agoMs - lastedMs, lastAt: now - agoMs };
}

/** The state after a report. The same reference: no record has to change. */
export function recordFailures(cluster: Cluster, report: Report, now: number): Cluster {
  const endpoints = cluster.endpoints.map((endpoint) => {
    const sent = report.endpoints.find(({ id }) => id === endpoint.id)?.failures;
    const failures = nextRecord(cluster, endpoint, sent && receivedFailures(sent, now));
    const { failures: before, ...rest } = endpoint;
    return failures === before ? endpoint : { ...rest, ...(failures && { failures }) };
  });
  return endpoints.every((one, i) => one === cluster.endpoints[i])
    ? cluster
    : { ...cluster, endpoints };
}

function nextRecord(
  cluster: Cluster,
  { id, failures, answeredAt = -Infinity }: SharedEndpoint,
  reported: FailureRun | undefined,
): FailureRun | undefined {
  const recorded = afterAnswer(failures, answeredAt);
  const run = afterAnswer(reported, answeredAt);
  if (!run || !renews(run, recorded)) return recorded;
  // A process that alone cannot reach the endpoint would begin a run after each answer to another one.
  const isContradicted = run !== reported && !openChange(changesOf(cluster, id));
  return isContradicted ? recorded : joinRuns(recorded, run);
}
