/**
 * The options of the OpenTelemetry adapter.
 *
 * @module
 */

import * as api from "@opentelemetry/api";
import type { Meter, MeterProvider, TracerProvider } from "@opentelemetry/api";
import { UsageError } from "../../../mod.ts";

/** The options of `toOpenTelemetry()`. */
export interface OpenTelemetryOptions {
  /**
   * The provider that records spans.
   * @default the global tracer provider, even if it is registered later
   */
  readonly tracerProvider?: TracerProvider;
  /**
   * The provider that records metrics.
   * @default the global meter provider, which must already be registered
   */
  readonly meterProvider?: MeterProvider;
  /**
   * The database name, reported as the attribute `db.namespace`.
   * @default {undefined}: left out
   */
  readonly namespace?: string;
  /**
   * Whether spans include the SQL text as `db.query.text`, with each literal replaced by `?`.
   * @default {false}
   */
  readonly queryText?: boolean;
}

/** The options of `meterPools()`. */
export type PoolMeterOptions = Pick<OpenTelemetryOptions, "meterProvider">;

/** The name of the OpenTelemetry instrumentation scope. */
export const SCOPE = "holdfast";

/** The meter of the given provider, or of the global one. */
export function meterOf({ meterProvider }: PoolMeterOptions): Meter {
  // An import by name would fail when the module loads, without naming a version.
  if (api.metrics === undefined) {
    throw new UsageError(
      "holdfast/opentelemetry needs @opentelemetry/api 1.3 or later: npm install @opentelemetry/api@1",
    );
  }
  return (meterProvider ?? api.metrics.getMeterProvider()).getMeter(SCOPE);
}
