/**
 * The 95th percentile of an endpoint's latency, after which a hedged read sends its second attempt; and what it counts for
 * an endpoint that the second attempt was faster.
 *
 * @module
 */

import { noted, quantiles } from "../../observability/rules/latency.ts";
import {
  countOvertaken,
  hasOpenedSince,
  reportOvertaken,
  reportProbeSuccess,
} from "../../health/record-attempt.ts";
import { hedgeDelayMs } from "../rules/hedge.ts";
import type { CallClient, Operation } from "../state.ts";
import type { HealthEndpoint } from "../../health/state.ts";
import { reportAfterProbe } from "../attribute-failure.ts";
import { describeNow } from "../../health/server-description.ts";

/** With fewer answers, the slowest one is not even a 90th percentile. */
const MIN_ANSWERS = 10;

const P95 = [0.95];

/** The 95th percentile of the endpoint's answer times; 0: unknown. */
function p95Ms({ latencySketch }: HealthEndpoint, now: number): number {
  const sketches = [latencySketch];
  return noted(sketches, now) < MIN_ANSWERS ? 0 : quantiles(sketches, P95, now)[0] ?? 0;
}

/** When the second attempt is due. None for what turned out to be a write since the call began. */
export function hedgeDelayFor(
  endpoint: HealthEndpoint,
  { hedge, safety, now }: Operation,
): number | undefined {
  if (!hedge || safety !== "read") return undefined;
  return hedgeDelayMs(hedge, "after" in hedge ? p95Ms(endpoint, now) : 0);
}

/**
 * The first attempt, on `endpoint`, was cancelled because the second one was faster. The time it had run is recorded as a
 * latency, and for adaptive concurrency: without it all slow answers would be missing, the 95th percentile would sink
 * without end, and the endpoint would look as fast as usual.
 *
 * An endpoint whose reads are all cancelled never stays without an answer for long enough to get a liveness check. So it
 * is probed the second time in a row. If the read was a half-open trial, it is probed at once, and the probe decides:
 * the trial itself would never come to a result.
 */
export function reportOvertakenFirst(
  client: CallClient,
  endpoint: HealthEndpoint,
  operation: Operation,
): void {
  const { circuitRound } = operation;
  const isSilent = countOvertaken(client, endpoint, operation);
  if (describeNow(client, endpoint).phase !== "closed" && !hasOpenedSince(endpoint, operation)) {
    const context = { round: circuitRound, by: "probe" } as const;
    return reportAfterProbe(operation.scope, endpoint, context, reportProbeSuccess);
  }
  reportOvertaken(client, endpoint, circuitRound);
  if (isSilent) reportAfterProbe(operation.scope, endpoint);
}
