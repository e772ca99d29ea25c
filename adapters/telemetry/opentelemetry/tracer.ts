/**
 * A tracer that records database calls as OpenTelemetry spans and in a duration histogram.
 *
 * @module
 */

import { type Attributes, context, SpanKind, trace as spans } from "@opentelemetry/api";
import type { TracedCall, Tracer } from "../../../mod.ts";
import { attributesOf, spanName } from "./attributes.ts";
import { meterOf, type OpenTelemetryOptions, SCOPE } from "./options.ts";
import { CallSpan, type SpanInit } from "./span.ts";

/** The histogram's bucket boundaries in seconds, as the semantic conventions recommend. */
const BUCKETS = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10];

/**
 * Creates a tracer for `HoldfastOptions.tracer` that records a span for each call. Failed attempts and retries are
 * child spans of their call, and statements are child spans of their transaction. The duration of each statement, batch
 * and commit is recorded in the histogram `db.client.operation.duration`.
 *
 * A statement's span is named after its `db.query.summary`. A batch's span is named `BATCH` and has the attribute
 * `db.operation.batch.size`. Both have the span kind `CLIENT`; `transaction` and `attempt` spans are `INTERNAL`.
 *
 * A call's span has the attributes `db.system.name`, `holdfast.endpoint` and `holdfast.attempts`. An attempt's span has
 * `holdfast.outcome`. A failure adds `holdfast.executed` and `error.type`, which is the database's error code (also in
 * `db.response.status_code`) or otherwise holdfast's error code.
 *
 * Spans contain no parameter, literal, database message or server address.
 */
export function toOpenTelemetry(options: OpenTelemetryOptions = {}): Tracer {
  const tracer = (options.tracerProvider ?? spans.getTracerProvider()).getTracer(SCOPE);
  const durations = meterOf(options)
    .createHistogram("db.client.operation.duration", {
      description: "Duration of database client operations.",
      unit: "s",
      advice: { explicitBucketBoundaries: BUCKETS },
    });
  return {
    begin(call, parent) {
      const parentSpan = parent instanceof CallSpan ? parent : undefined;
      // To avoid counting time twice, the histogram records a transaction's statements but not the transaction itself,
      // and omits statements that run internally as part of another call.
      const isMeasured = call.kind !== "transaction" && parentSpan?.isTransaction !== false;
      const attributes = attributesOf(call, options);
      const init: SpanInit = {
        name: spanName(call),
        kind: isMeasured ? SpanKind.CLIENT : SpanKind.INTERNAL,
        isTransaction: call.kind === "transaction",
        attributes: { ...attributes, ...spanOnlyAttributes(call, options) },
        onEnd: (elapsedMs, endAttributes) => {
          if (isMeasured) durations.record(elapsedMs / 1_000, { ...attributes, ...endAttributes });
        },
      };
      // Without an OpenTelemetry context manager no span is ever active, so the parent's context is passed explicitly.
      const needsExplicitParent = parentSpan !== undefined && spans.getActiveSpan() === undefined;
      return new CallSpan(
        tracer,
        init,
        needsExplicitParent ? parentSpan.context : context.active(),
      );
    },
  };
}

/** Attributes that only spans get, because their cardinality is too high for a metric. */
function spanOnlyAttributes(call: TracedCall, { queryText }: OpenTelemetryOptions): Attributes {
  return {
    ...(call.kind === "batch" ? { "db.operation.batch.size": call.statements } : {}),
    ...(queryText === true && call.kind !== "transaction" ? { "db.query.text": call.text() } : {}),
  };
}
