/**
 * The numeric options of calls: timeouts, circuit breaker, retries, hedged reads, sessions, read preference.
 *
 * @module
 */

import { MAX_MS, type OptionRow } from "./row.ts";

/** The paths of the numeric options of calls. */
export type CallOptionPath =
  | "execution.timeout.connectionMs"
  | "execution.timeout.queryMs"
  | "execution.timeout.transactionMs"
  | "execution.timeout.bulkMs"
  | "circuit.consecutiveFailures"
  | "circuit.failureRatio"
  | "circuit.minimumCalls"
  | "circuit.windowMs"
  | "circuit.slowCallMs"
  | "circuit.slowCallRatio"
  | "circuit.cooldownMs"
  | "circuit.maxCooldownMs"
  | "circuit.halfOpenTrials"
  | "circuit.successesToClose"
  | "circuit.trialTimeoutMs"
  | "circuit.maxWaiting"
  | "retryBudget.ratio"
  | "retryBudget.minRetriesPerSecond"
  | "hedge.afterMs"
  | "hedge.minMs"
  | "session.pinAfterWriteMs"
  | "session.catchUpMs"
  | "closeTimeoutMs"
  | "endpoint.weight"
  | "endpoint.maxConnections"
  | "readPreference.latencyWindowMs"
  | "readPreference.maxLagMs";

/** Sources: MongoDB's specifications, Envoy, Finagle, opossum, resilience4j. */
export const CALL_ROWS: Readonly<Record<CallOptionPath, OptionRow>> = {
  "execution.timeout.connectionMs": {
    default: 5_000,
    unit: "ms",
    range: [1, MAX_MS],
    says: "how long one connect may take, with name lookup, TLS and login",
  },
  "execution.timeout.queryMs": {
    default: 30_000,
    unit: "ms",
    range: [1, MAX_MS],
    says: "how long a query may take, with all its attempts and waits",
  },
  "execution.timeout.transactionMs": {
    default: 60_000,
    unit: "ms",
    range: [1, MAX_MS],
    says: "how long a transaction may take, from the call to the answer of its commit",
  },
  "execution.timeout.bulkMs": {
    default: 300_000,
    unit: "ms",
    range: [1, MAX_MS],
    says: "how long a call with `bulk: true` may take",
  },
  "circuit.consecutiveFailures": {
    default: 5,
    unit: "count",
    range: [1, 1_000_000],
    says: "failures in a row that open an endpoint's circuit (Envoy, Finagle)",
  },
  "circuit.failureRatio": {
    default: 0.5,
    unit: "ratio",
    range: [0.01, 1],
    says: "share of failed calls in the window that opens the circuit (opossum)",
  },
  "circuit.minimumCalls": {
    default: 10,
    unit: "count",
    range: [1, 1_000_000],
    says:
      "calls in the window before a ratio counts; low, because a single isolate makes few calls",
  },
  "circuit.windowMs": {
    default: 10_000,
    unit: "ms",
    range: [100, 3_600_000],
    says: "length of the window in which the ratios are measured (opossum)",
  },
  "circuit.slowCallMs": {
    default: 1_000,
    unit: "ms",
    range: [1, MAX_MS],
    says: "a call that takes longer is slow, if `slowCallRatio` is given",
  },
  "circuit.slowCallRatio": {
    default: undefined,
    unit: "ratio",
    range: [0.01, 1],
    says: "share of slow calls that opens the circuit (resilience4j); off unless given",
  },
  "circuit.cooldownMs": {
    default: 1_000,
    unit: "ms",
    range: [1, 3_600_000],
    says:
      "how long the circuit stays open the first time; doubles with each reopening, with jitter",
  },
  "circuit.maxCooldownMs": {
    default: 30_000,
    unit: "ms",
    range: [1, 3_600_000],
    says: "the longest time that the circuit stays open before a trial",
  },
  "circuit.halfOpenTrials": {
    default: 1,
    unit: "count",
    range: [1, 1_000],
    says: "most trial calls at once while the circuit is half-open",
  },
  "circuit.successesToClose": {
    default: 2,
    unit: "count",
    range: [1, 1_000],
    says: "successful trials in a row that close the circuit (HAProxy rise 2)",
  },
  "circuit.trialTimeoutMs": {
    default: 30_000,
    unit: "ms",
    range: [1, MAX_MS],
    says: "a trial without a result counts as lost after this time",
  },
  "circuit.maxWaiting": {
    default: 1_000_000,
    unit: "count",
    range: [0, 1_000_000],
    says: "as `buffer.maxWrites`; 0, a quick refusal, if other numbers of `circuit` are changed",
  },
  "retryBudget.ratio": {
    default: 0.2,
    unit: "ratio",
    range: [0, 1],
    says: "retries allowed per call, measured over ten seconds (Finagle)",
  },
  "retryBudget.minRetriesPerSecond": {
    default: 10,
    unit: "count",
    range: [0, 100_000],
    says: "retries that are always allowed, however few calls there are (Finagle)",
  },
  "hedge.afterMs": {
    default: undefined,
    unit: "ms",
    range: [1, MAX_MS],
    says:
      "a read without an answer for this long is sent to a second endpoint too; off unless given",
  },
  "hedge.minMs": {
    default: 5,
    unit: "ms",
    range: [1, MAX_MS],
    says:
      'with `after: "p95"`: the shortest time before a second attempt, however fast the endpoint is (Finagle: 1 ms)',
  },
  "session.pinAfterWriteMs": {
    default: 2_000,
    unit: "ms",
    range: [0, MAX_MS],
    says:
      "how long a session reads from the primary after its own write, if the database reports no positions; 0: not at all",
  },
  "session.catchUpMs": {
    default: 5,
    unit: "ms",
    range: [0, 60_000],
    says:
      "how long a read waits for a replica to reach the session's bookmark before it goes to the primary",
  },
  closeTimeoutMs: {
    default: 5_000,
    unit: "ms",
    range: [0, MAX_MS],
    says: "how long close() waits for running work before it cancels it",
  },
  "endpoint.weight": {
    default: 1,
    unit: "count",
    range: [0, 1_000_000],
    says: "an endpoint's share of the load; 0: standby only",
  },
  "endpoint.maxConnections": {
    default: undefined,
    unit: "count",
    range: [1, 10_000],
    says: "most connections to this endpoint; `pool.max` unless given",
  },
  "readPreference.latencyWindowMs": {
    default: 15,
    unit: "ms",
    range: [0, 60_000],
    says:
      "`nearest`: endpoints up to this much slower than the fastest one count as near (MongoDB)",
  },
  "readPreference.maxLagMs": {
    default: undefined,
    unit: "ms",
    range: [1, MAX_MS],
    says: "a replica with a larger measured lag serves no read; any lag is accepted unless given",
  },
};
