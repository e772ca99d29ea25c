/**
 * The deep health check: the third and fourth check of a full probe. Can the endpoint run
 * transactions, and what are its connections, lag and position? The PostgreSQL connectors answer
 * both from the result of the role query, without another statement.
 *
 * A failure does not mean that the endpoint is down: it lowers its score, and alerts see it.
 *
 * @module
 */

import { settleLag } from "../replication-lag.ts";
import type { Check } from "../../model/event.ts";
import type { Connection, Inspection } from "../../ports/connector.ts";
import { rescore } from "../circuit-breaker.ts";
import { emitWarnings } from "../health-state.ts";
import { checksFollowCalls } from "../checks-after-calls.ts";
import { isMonitored } from "./is-monitored.ts";
import type { Bound } from "../../async/wait.ts";
import { withCheckTimeout } from "./check-timeout.ts";
import type { HealthEndpoint, HealthScope } from "../state.ts";

/**
 * Runs the checks that the connector offers, each within its time limit, and records the results.
 * Resolves to the check that failed. A connection that did not answer in time is cut. Rejects if a
 * question got no slot, which says nothing about the endpoint.
 */
export async function runDeepHealthCheck(
  { scope: { client }, endpoint }: {
    readonly scope: HealthScope;
    readonly endpoint: HealthEndpoint;
  },
  connection: Connection,
  bound: Bound,
  known: Inspection,
): Promise<Check | undefined> {
  const failedTransaction = await checkTransaction(endpoint, connection, bound, known);
  const failedMeasurement = await readVitals(endpoint, connection, bound, known);
  const { lagMs, position, applyDelayMs } = endpoint.vitals;
  const { load } = endpoint.member;
  const at = client.runtime.clock.now();
  const isKept = isMonitored(client, endpoint) || endpoint.measurementAskedAt !== undefined;
  const keepsLag = isKept || checksFollowCalls(client, endpoint);
  endpoint.lagReading = undefined;
  // With a store the figure may be another process's, and expires by its age. A replica whose measurement has failed
  // keeps its last known lag, which is the better guess.
  if (known.role !== "replica" || !(keepsLag || client.hooks.sharedMonitoring)) {
    load.lagMs = undefined;
  } else if ((keepsLag || endpoint.isLagWanted) && failedMeasurement === undefined) {
    endpoint.applyDelayMs = applyDelayMs;
    endpoint.lagReading = { report: known, lagMs, at };
  }
  if (!endpoint.lagReading) endpoint.measuredAt = at;
  else settleLag(client, endpoint);
  if (!isKept) {
    // The endpoint will not be measured again: the present values would count against it for ever.
    endpoint.vitals = position === undefined ? {} : { position };
    endpoint.canTransact = undefined;
  }
  rescore(endpoint, client.runtime.clock.now());
  emitWarnings(client, endpoint);
  return failedTransaction ?? failedMeasurement;
}

async function checkTransaction(
  endpoint: HealthEndpoint,
  connection: Connection,
  bound: Bound,
  known: Inspection,
): Promise<Check | undefined> {
  if (connection.rehearse === undefined) return undefined;
  try {
    const { writable } = await withCheckTimeout(connection, connection.rehearse(known), bound);
    endpoint.canTransact = writable || known.role !== "primary";
  } catch (thrown) {
    if (connection.requests?.slotAt === Infinity) throw thrown;
    endpoint.canTransact = false;
    // The connection may still be busy with the check that ran out of time.
    connection.destroy();
  }
  return endpoint.canTransact ? undefined : "transaction";
}

async function readVitals(
  endpoint: HealthEndpoint,
  connection: Connection,
  bound: Bound,
  known: Inspection,
): Promise<Check | undefined> {
  if (connection.measure === undefined) return undefined;
  try {
    endpoint.vitals = await withCheckTimeout(connection, connection.measure(known), bound);
    return undefined;
  } catch (thrown) {
    if (connection.requests?.slotAt === Infinity) throw thrown;
    endpoint.vitals = {};
    connection.destroy();
    return "performance";
  }
}
