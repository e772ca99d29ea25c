/**
 * How the clients of a chaos run use holdfast: the one place that says so.
 */

import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import type { HoldfastOptions, Observer, QueryOptions, TransactionOptions } from "../../../mod.ts";

/** A server as a client is told it. */
export interface EndpointFacts {
  readonly id: string;
  readonly role: "primary" | "replica";
  readonly url: string;
  /** Where replicas reach it. */
  readonly followAt: string;
}

/** Who fails over: a holdfast of the clients, or the harness's operator. */
export type Promoter = "holdfast" | "operator";

const TIMEOUT_MS = 5_000;

/** For writes that must not be done twice. */
export const ONCE: QueryOptions = { timeoutMs: TIMEOUT_MS, exactlyOnce: true };
/** For transactions, the same. */
export const ONCE_TRANSACTION: TransactionOptions = {
  timeoutMs: TIMEOUT_MS,
  exactlyOnce: true,
  attempts: 10,
};
/** For writes that may be done twice. */
export const REPEATABLE: QueryOptions = { timeoutMs: TIMEOUT_MS, idempotent: true };

/** The options of every client. */
export function clientOptions(
  endpoints: readonly EndpointFacts[],
  promoter: Promoter,
  observer: Observer,
): HoldfastOptions {
  return {
    endpoints: endpoints.map(({ id, role, url, followAt }) => ({
      id,
      role,
      connector: postgres({ url, followAt }),
    })),
    recovery: { failover: promoter === "holdfast" ? "automatic" : "manual", synchronous: 1 },
    execution: { timeout: { queryMs: TIMEOUT_MS, transactionMs: TIMEOUT_MS } },
    pool: { pipelineWrites: true },
    probe: { intervalMs: 500 },
    observer,
  };
}
