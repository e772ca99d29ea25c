/**
 * Reports connection pool statistics as OpenTelemetry metrics.
 *
 * @module
 */

import type { BatchObservableResult, Meter } from "@opentelemetry/api";
import type { Holdfast } from "../../../mod.ts";
import { meterOf, type PoolMeterOptions } from "./options.ts";
import { isClosed, type MeteredClient, type NamedPool, namePools } from "./pool-names.ts";

/** One call of `meterPools`. */
interface Registration {
  readonly db: MeteredClient;
}

/** A provider has one meter for a scope. Its clients report together, so that their pools' names can differ. */
const registered = new WeakMap<Meter, Set<Registration>>();

const NO_POOL = { idle: 0, inUse: 0, limit: 0, waiting: 0 };

/**
 * Reports `db.client.connection.count`, `.max` and `.pending_requests` for each endpoint's connection pool whenever
 * metrics are collected, until the client is closed.
 *
 * A pool's name is `host:port/database`, or the endpoint's id if the address is unknown. A second pool with the same
 * name gets `#2` after it. The attribute `holdfast.endpoint` has the id.
 *
 * @returns a function that stops the reporting
 */
export function meterPools(
  db: Pick<Holdfast, "stats">,
  options: PoolMeterOptions = {},
): () => void {
  const meter = meterOf(options);
  const registrations = registered.get(meter) ?? startReporting(meter);
  // Without a provider that collects, nothing else would release the closed clients.
  removeClosed(registrations);
  const registration = { db };
  registrations.add(registration);
  return () => void registrations.delete(registration);
}

function removeClosed(registrations: Set<Registration>): void {
  for (const one of registrations) if (isClosed(one.db)) registrations.delete(one);
}

function startReporting(meter: Meter): Set<Registration> {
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
  const registrations = new Set<Registration>();
  let pools: readonly NamedPool[] = [];
  meter.addBatchObservableCallback((result: BatchObservableResult) => {
    const observe = ({ name, endpoint }: NamedPool, pool: typeof NO_POOL): void => {
      const names = { "db.client.connection.pool.name": name, "holdfast.endpoint": endpoint.id };
      result.observe(count, pool.idle, { ...names, "db.client.connection.state": "idle" });
      result.observe(count, pool.inUse, { ...names, "db.client.connection.state": "used" });
      result.observe(max, pool.limit, names);
      result.observe(pending, pool.waiting, names);
    };
    removeClosed(registrations);
    const clients = [...new Set([...registrations].map(({ db }) => db))];
    // Nothing is known of a client that runs on after its reporting was stopped.
    const before = pools.filter(({ db }) => clients.includes(db) || isClosed(db));
    pools = namePools(clients, before);
    for (const one of pools) observe(one, one.endpoint.pool);
    // The SDK goes on exporting the last value of a series that is no longer observed (its `TemporalMetricProcessor`).
    const idByName = new Map(pools.map(({ name, endpoint }) => [name, endpoint.id]));
    for (const one of before) if (idByName.get(one.name) !== one.endpoint.id) observe(one, NO_POOL);
  }, [count, max, pending]);
  registered.set(meter, registrations);
  return registrations;
}
