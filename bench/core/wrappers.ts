/**
 * The contestants of the `core` benchmark: holdfast and two resilience libraries, each around a no-op connection.
 *
 * @module
 */

import {
  circuitBreaker,
  ConsecutiveBreaker,
  ExponentialBackoff,
  handleAll,
  retry,
  timeout,
  TimeoutStrategy,
  wrap,
} from "cockatiel";
import CircuitBreaker from "opossum";
import { type Connection, createHoldfast } from "../../mod.ts";
import { TEXT } from "../accounts.ts";
import { noOpConnection, noOpConnector } from "./no-op.ts";

/** holdfast's defaults (`OPTION_TABLE`), applied to the other libraries to make them comparable. */
const TIMEOUT_MS = 30_000;
const RETRIES = 2;
const CONSECUTIVE_FAILURES = 5;

/** A library that wraps the no-op query. */
export interface Wrapper {
  readonly name: string;
  /** A description of the configuration, for the report. */
  readonly consistsOf: string;
  call(): Promise<unknown>;
  close(): Promise<void>;
}

function run(connection: Connection): Promise<unknown> {
  return connection.run(TEXT, [1], { prepare: true });
}

/** The baseline: the no-op query without a wrapper. */
export function bare(): Wrapper {
  const connection = noOpConnection();
  return {
    name: "bare",
    consistsOf: "the no-op connection alone",
    call: () => run(connection),
    close: async () => {},
  };
}

/** holdfast over one endpoint, with nothing configured. */
export function holdfast(): Wrapper {
  const db = createHoldfast({
    endpoints: [{ id: "only", role: "primary", connector: noOpConnector() }],
  });
  return {
    name: "holdfast",
    consistsOf: "createHoldfast over one endpoint, default options",
    call: () => db.query(TEXT, [1]),
    close: () => db.close(),
  };
}

/** cockatiel 4 with its retry, circuit breaker and timeout policies. */
export function cockatiel(): Wrapper {
  const connection = noOpConnection();
  const policy = wrap(
    retry(handleAll, { maxAttempts: RETRIES, backoff: new ExponentialBackoff() }),
    circuitBreaker(handleAll, {
      halfOpenAfter: 1_000,
      breaker: new ConsecutiveBreaker(CONSECUTIVE_FAILURES),
    }),
    timeout(TIMEOUT_MS, TimeoutStrategy.Cooperative),
  );
  return {
    name: "cockatiel",
    consistsOf: `wrap(retry(${RETRIES}), circuitBreaker(consecutive ${CONSECUTIVE_FAILURES}), ` +
      `timeout(${TIMEOUT_MS} ms, cooperative))`,
    call: () => policy.execute(() => run(connection)),
    close: async () => {},
  };
}

/** opossum: a breaker with its timeout; it does not retry. */
export function opossum(): Wrapper {
  const connection = noOpConnection();
  const breaker = new CircuitBreaker(() => run(connection), {
    timeout: TIMEOUT_MS,
    errorThresholdPercentage: 50,
    volumeThreshold: 10,
  });
  return {
    name: "opossum",
    consistsOf: `CircuitBreaker(50 % of at least 10 in 10 s, timeout ${TIMEOUT_MS} ms); no retry`,
    call: () => breaker.fire(),
    close: async () => breaker.shutdown(),
  };
}
