/**
 * Tracing: reports each call and its attempts to the tracer, if there is one.
 *
 * @module
 */

import { declaredId } from "../model/endpoint.ts";
import type { Outcome } from "../model/outcome.ts";
import type { Trace, TracedCall } from "../ports/trace.ts";
import { summarize, withoutLiterals } from "../statement/summary.ts";
import { planFor } from "../statement/statement-cache.ts";
import type {
  ObservabilityClient,
  ObservabilityEndpoint,
  ObservabilityOperation,
  TracedSource,
} from "./state.ts";
import { quietly } from "../model/quietly.ts";

interface Described {
  readonly call: TracedCall;
  readonly sources: readonly TracedSource[];
}

/**
 * Runs a call within a trace of its own. `work` passes the trace to the statements and attempts of
 * the call.
 */
export function traced<T>(
  client: ObservabilityClient,
  tell: () => Described,
  work: (trace: Trace | undefined) => Promise<T>,
): Promise<T> {
  if (client.settings.tracer === undefined) return work(undefined);
  return runTraced(beginTrace(client, tell, undefined), work);
}

/** Begins a trace that its caller ends with `endTrace`. */
export function beginTrace(
  { settings: { tracer }, runtime }: ObservabilityClient,
  tell: () => Described,
  parent: Trace | undefined,
): Trace | undefined {
  if (!tracer) return undefined;
  return quietly(() => {
    const { call, sources } = tell();
    return tracer(call, parent, sources, runtime);
  });
}

/** Ends a trace, whatever the tracer does. */
export function endTrace(trace: Trace, failure?: { readonly error: unknown }): void {
  quietly(() => failure ? trace.end(failure) : trace.end());
}

async function runTraced<T>(
  trace: Trace | undefined,
  work: (trace: Trace | undefined) => Promise<T>,
): Promise<T> {
  if (!trace) return await work(undefined);
  try {
    const value = await inTrace(trace, () => work(trace));
    endTrace(trace);
    return value;
  } catch (error) {
    endTrace(trace, { error });
    throw error;
  }
}

/** The tracer's description of one statement. */
export function statementOf(
  { plans, dialect }: ObservabilityClient,
  source: TracedSource,
): Described {
  const { text } = source;
  const plan = planFor(plans, text, dialect);
  plan.summary ??= summarize(text, dialect);
  const call: TracedCall = {
    kind: "statement",
    dialect,
    summary: plan.summary,
    statements: plan.classification.statements,
    text: () => withoutLiterals(text, dialect),
  };
  return { call, sources: [source] };
}

/**
 * The tracer's description of a batch or a transaction. What the function of a transaction will do
 * is not known beforehand. A batch of one statement is described as that statement: in
 * OpenTelemetry's conventions a batch has two or more.
 */
export function togetherOf(
  client: ObservabilityClient,
  kind: "batch" | "transaction",
  sources: readonly TracedSource[] = [],
): Described {
  const { dialect } = client;
  const [first, ...others] = sources;
  if (first && others.length === 0) return statementOf(client, first);
  const call: TracedCall = {
    kind,
    dialect,
    summary: "",
    statements: sources.length,
    text: () => sources.map(({ text }) => withoutLiterals(text, dialect)).join("; "),
  };
  return { call, sources };
}

/**
 * Runs `work` within the trace, exactly once, whatever the tracer does. After a wait for a
 * connection this has to be done again, because the code goes on in the context of the call that
 * released the connection.
 */
export function inTrace<T>(trace: Trace, work: () => Promise<T>): Promise<T> {
  let begun: Promise<T> | undefined;
  quietly(() => {
    void trace.within(() => begun ??= work());
  });
  return begun ?? work();
}

/** Reports the end of an attempt. */
export function tellAttempt(
  operation: ObservabilityOperation,
  endpoint: ObservabilityEndpoint,
  outcome: Outcome | undefined,
  overtaken = false,
): void {
  const { trace } = operation;
  if (!trace) return;
  const elapsedMs = Math.max(0, operation.now - operation.attemptBeganAt);
  quietly(() =>
    trace.attempted({ endpoint: declaredId(endpoint.id), elapsedMs, outcome, overtaken })
  );
}
