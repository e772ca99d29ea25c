/**
 * `holdfast/opentelemetry`: spans and metrics that follow OpenTelemetry's semantic conventions for database clients.
 *
 * ```ts
 * import { meterPools, toOpenTelemetry } from "holdfast/opentelemetry";
 * import { connect } from "holdfast/postgres";
 *
 * const db = connect("postgres://app:secret@db-a/shop", {
 *   tracer: toOpenTelemetry({ namespace: "shop" }),
 * });
 * meterPools(db);
 * ```
 *
 * Needs `@opentelemetry/api`.
 *
 * @module
 */

export type { Holdfast, Tracer } from "../../../mod.ts";
export type { OpenTelemetryOptions, PoolMeterOptions } from "./options.ts";
export { meterPools } from "./pools.ts";
export { toOpenTelemetry } from "./tracer.ts";
