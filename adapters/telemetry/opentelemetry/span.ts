/**
 * Records a database call as a span, with child spans for its failed, retried and hedged attempts.
 *
 * @module
 */

import {
  type Attributes,
  type Context,
  context,
  type Span,
  SpanKind,
  SpanStatusCode,
  trace as spans,
  type Tracer as OtelTracer,
} from "@opentelemetry/api";
import { isHoldfastError, type Trace, type TracedAttempt } from "../../../mod.ts";
import { errorAttributes } from "./attributes.ts";
import { epochMs } from "../../shared/runtimes/prerender.ts";

/** The data needed to start a call's span. */
export interface SpanInit {
  readonly name: string;
  readonly kind: SpanKind;
  readonly isTransaction: boolean;
  readonly attributes: Attributes;
  /** Called when the call ends, with its duration and its endpoint and error attributes. */
  readonly onEnd: (elapsedMs: number, attributes: Attributes) => void;
}

/** The span of a call in progress. */
export class CallSpan implements Trace {
  readonly #tracer: OtelTracer;
  readonly #span: Span;
  readonly #onEnd: SpanInit["onEnd"];
  /** The start time comes from the wall clock. Durations come from the monotonic clock, which cannot jump. */
  readonly #startedAt = epochMs();
  readonly #monotonicStart = performance.now();
  readonly context: Context;
  readonly isTransaction: boolean;
  #attempts = 0;
  #endpoint: string | undefined = undefined;

  constructor(tracer: OtelTracer, init: SpanInit, parent: Context) {
    const { name, kind, attributes } = init;
    this.#tracer = tracer;
    this.#onEnd = init.onEnd;
    this.isTransaction = init.isTransaction;
    this.#span = tracer.startSpan(name, { kind, attributes, startTime: this.#startedAt }, parent);
    this.context = spans.setSpan(parent, this.#span);
  }

  within<T>(work: () => T): T {
    return context.with(this.context, work);
  }

  attempted(attempt: TracedAttempt): void {
    this.#attempts++;
    if (!attempt.overtaken) this.#endpoint = attempt.endpoint;
    // A successful first attempt gets no child span, which would only duplicate the call's span.
    const isFirstTrySuccess = attempt.outcome === undefined && !attempt.overtaken &&
      this.#attempts === 1;
    if (!isFirstTrySuccess && this.#span.isRecording()) this.#recordAttempt(attempt);
  }

  end(failure?: { readonly error: unknown }): void {
    const elapsedMs = performance.now() - this.#monotonicStart;
    const endpoint = this.#endpoint === undefined ? {} : { "holdfast.endpoint": this.#endpoint };
    const failed = failure === undefined ? {} : errorAttributes(failure.error);
    this.#span.setAttributes({ ...endpoint, ...failed });
    if (this.#attempts > 0) this.#span.setAttribute("holdfast.attempts", this.#attempts);
    if (failure !== undefined) {
      this.#span.setStatus({ code: SpanStatusCode.ERROR });
      if (isHoldfastError(failure.error)) {
        this.#span.setAttribute("holdfast.executed", failure.error.executed);
      }
    }
    this.#span.end(this.#startedAt + elapsedMs);
    this.#onEnd(elapsedMs, { ...endpoint, ...failed });
  }

  #recordAttempt({ endpoint, elapsedMs, outcome, overtaken }: TracedAttempt): void {
    const endTime = this.#startedAt + performance.now() - this.#monotonicStart;
    const span = this.#tracer.startSpan("attempt", {
      kind: SpanKind.INTERNAL,
      startTime: Math.max(this.#startedAt, endTime - elapsedMs),
      attributes: {
        "holdfast.endpoint": endpoint,
        "holdfast.attempt": this.#attempts,
        "holdfast.outcome": overtaken ? "overtaken" : outcome?.kind ?? "answered",
        ...(outcome === undefined
          ? {}
          : { "holdfast.executed": outcome.executed, "error.type": outcome.kind }),
      },
    }, this.context);
    if (outcome !== undefined) span.setStatus({ code: SpanStatusCode.ERROR });
    span.end(endTime);
  }
}
