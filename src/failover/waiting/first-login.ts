/**
 * Whether a login that is no call waits for its server, by the rules of a call. `connect()` of `holdfast/pg` makes one. The
 * circuit breaker does not count its failures.
 *
 * @module
 */

import type { HealthEndpoint } from "../../health/state.ts";
import { codeOf, recordError } from "../../health/unavailable-reason.ts";
import type { Failure } from "../../model/failure.ts";
import { warn } from "../../observability/warnings.ts";
import { classifyFailure } from "../../outcomes/classify-failure.ts";
import { detailsOfFailure } from "../../outcomes/error-details.ts";
import { redact } from "../../outcomes/redact.ts";
import { recordFailedConnect } from "../../pool/reached.ts";
import { isSyncDue } from "../../sharing/shared-state.ts";
import type { FailoverClient } from "../state.ts";
import { CHECK_ADDRESS, isUnheardOf, mayWaitAfterFailure } from "./reached.ts";

/** `failures`: how the login has failed at each endpoint, none of which has refused it. */
export async function mayRepeatLogin(
  client: FailoverClient,
  failures: ReadonlyMap<HealthEndpoint, Failure>,
): Promise<boolean> {
  const { sharedState, runtime: { clock } } = client;
  const endpoints = [...failures.keys()];
  const isFirst = endpoints.every(({ lastError }) => lastError === undefined);
  for (const [endpoint, failure] of failures) {
    const { kind } = classifyFailure(failure, endpoint.connector.dialect);
    const error = { kind, message: redact(failure), fields: detailsOfFailure(failure) };
    recordFailedConnect(endpoint.pool.counts, endpoint.connector, failure);
    recordError(endpoint, error, clock.now());
  }
  if (sharedState && isSyncDue(client, sharedState, clock.now())) {
    await sharedState.sync(client, sharedState);
  }
  const awaited = endpoints.filter((one) =>
    client.waitQueue.limits.expectsFailover || mayWaitAfterFailure(client, one)
  );
  for (const endpoint of isFirst ? awaited : []) {
    const advice = isUnheardOf(client, endpoint) ? `. ${CHECK_ADDRESS}` : "";
    const code = codeOf(endpoint.lastError);
    warn(
      client,
      `logins at endpoint "${endpoint.id}" fail (${code}), so its clients wait${advice}`,
    );
  }
  return awaited.length > 0;
}
