/**
 * Expresses each store call as an event for the shared state machine, plus a function that builds the response.
 *
 * @module
 */

import { readCommand, readReport } from "../../../src/sharing/rules/codec.ts";
import { withServers } from "../../../src/sharing/rules/identity/server-codec.ts";
import { keyFor, stateFor } from "../../../src/sharing/rules/identity/translate-event.ts";
import { isId, isReporter } from "../../../src/sharing/rules/read-json.ts";
import { trialOf } from "../../../src/sharing/rules/shared-circuit.ts";
import { snapshotOf } from "../../../src/sharing/rules/snapshot.ts";
import type { Cluster } from "../../../src/sharing/rules/state.ts";
import type { ClusterEvent } from "../../../src/sharing/rules/step.ts";
import { StoreError } from "../../../src/errors.ts";
import type { Command, Report, Snapshot } from "../../../src/model/shared-state.ts";
import type { ClusterRules } from "../../../src/model/cluster-rules.ts";
import type { ClaimAnswer, ClaimRequest } from "../../../src/ports/store.ts";

/** The inputs for building a response: the current time, and the rules that set the delay until the next sync. */
export interface OperationContext {
  readonly now: number;
  readonly rules: ClusterRules;
  /** The new state was not stored. */
  readonly isUnrecorded?: boolean;
}

/** An event to apply to the shared state, and the function that builds the response. */
export interface StoreOperation<T> {
  readonly event: ClusterEvent;
  /** Builds the response. `after` and `before` are the same object if the event changed nothing. */
  readonly answer: (after: Cluster, before: Cluster, context: OperationContext) => T;
}

/** The operation that merges a process's report. Throws a `StoreError` if the report is invalid. */
export function syncOperation(input: Report): StoreOperation<Snapshot> {
  const report = readReport(input);
  if (report === undefined) throw invalidInputError("report");
  return snapshotOperation({ type: "report", report });
}

/** The operation that records an operator command. Throws a `StoreError` if the command is invalid. */
export function commandOperation(input: Command): StoreOperation<Snapshot> {
  const command = readCommand(input);
  if (command === undefined) {
    throw new StoreError(
      "There is no such command. There are { type, endpoint } with the type isolate, release, remove or add; " +
        '{ type: "failover", from, to } with two endpoints; and { type: "failback" }',
    );
  }
  return snapshotOperation({ type: "command", command });
}

function snapshotOperation(event: ClusterEvent): StoreOperation<Snapshot> {
  return {
    event,
    answer: (after, _before, { now, rules, isUnrecorded }) => ({
      ...snapshotOf(stateFor(after, event), now, rules),
      ...(isUnrecorded && { unrecorded: true }),
    }),
  };
}

/**
 * The operation that claims a half-open trial: the right of one process to test an endpoint whose circuit is open.
 * Throws a `StoreError` if the request is invalid.
 */
export function claimOperation(input: ClaimRequest): StoreOperation<ClaimAnswer> {
  const { endpoint, reporter } = input;
  if (!isId(endpoint) || !isReporter(reporter)) throw invalidInputError("claim");
  const event = { type: "claim", request: withServers({ endpoint, reporter }, input) } as const;
  return {
    event,
    answer: (after, before, { now, rules }) => {
      const key = keyFor(after, event, endpoint);
      const circuit = after.endpoints.find((one) => one.id === key)?.circuit;
      // Only an open circuit has a trial. This circuit is closed or isolated, or the endpoint is unknown.
      if (circuit?.phase !== "open") return { granted: false, retryAfterMs: rules.busySyncMs };
      const trial = trialOf(circuit, now);
      // Each grant increments `tokens`. `after !== before` would not prove a grant: clock correction changes the state too.
      if (after.tokens !== before.tokens && trial !== undefined) {
        return { granted: true, token: trial.token, forMs: trial.until - now };
      }
      return { granted: false, retryAfterMs: Math.max(1, (trial?.until ?? circuit.until) - now) };
    },
  };
}

function invalidInputError(kind: string): StoreError {
  return new StoreError(
    `A store was given a ${kind} that is invalid, and ignored it: names are up to 128 ` +
      "characters, and newer formats are not supported.",
  );
}
