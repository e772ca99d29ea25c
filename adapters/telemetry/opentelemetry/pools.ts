/**
 * Reports connection pool statistics as OpenTelemetry metrics.
 *
 * @module
 */

import type { BatchObservableResult, Observable } from "@opentelemetry/api";
import type { Holdfast } from "../../../mod.ts";
import { meterOf, type PoolMeterOptions } from "./options.ts";

/**
 * Reports `db.client.connection.count`, `.max` and `.pending_requests` for each endpoint's connection pool whenever
 * metrics are collected. The pool name attribute is the endpoint's id.
 *
 * @returns a function that stops the reporting
 */
export function meterPools(
  db: Pick<Holdfast, "stats">,
  options: PoolMeterOptions = {},
): () => void {
  const meter = meterOf(options);
  const count = meter.createObservableUpDownCounter("db.client.connection.count", {
    description: "The number of connections that are currently in the state of the attribute.",
    unit: "{connection}",
  });
  const max = meter.createObservableUpDownCounter("db.client.connection.max", {
    description: "The maximum number of open connections allowed.",
    unit: "{connection}",
  });
  const pending = meter.createObservableUpDownCounter("db.client.connection.pending_requests", {
    description: "The number of pending requests for an open connection.",
    unit: "{request}",
  });
  const observe = (result: BatchObservableResult): void => {
    for (const { id, pool } of db.stats().endpoints) {
      const name = { "db.client.connection.pool.name": id };
      result.observe(count, pool.idle, { ...name, "db.client.connection.state": "idle" });
      result.observe(count, pool.inUse, { ...name, "db.client.connection.state": "used" });
      result.observe(max, pool.limit, name);
      result.observe(pending, pool.waiting, name);
    }
  };
  const instruments: Observable[] = [count, max, pending];
  meter.addBatchObservableCallback(observe, instruments);
  return () => meter.removeBatchObservableCallback(observe, instruments);
}
