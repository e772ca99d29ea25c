/**
 * The parts of Cloudflare's types that the pool uses. The types from `wrangler types` are assignable to them.
 *
 * @module
 */

import type { PoolStats } from "../../../../src/entries/create-pool-proxy.ts";
import type { ObjectOptions } from "../../../stores/durable-object/mod.ts";
import type {
  HealthCheckReplies,
  LivenessCallback,
  PoolCheckout,
  RpcOutcome,
} from "./rpc-messages.ts";

/** The part of `DurableObjectNamespace` that `pooled()` uses. */
export interface PoolNamespace {
  getByName(name: string, options?: ObjectOptions): object;
}

/**
 * The RPC stub of a checkout: a Worker's use of the pool for one statement or transaction. With promise pipelining, the
 * stub's methods can be called before the response to `open()` has arrived.
 */
export interface CheckoutStub extends PoolCheckout, Disposable {}

/** The RPC stub of a Durable Object that holds a connection pool. */
export interface PoolStub {
  open(endpoint: string, liveness: LivenessCallback): CheckoutStub;
  look<Check extends keyof HealthCheckReplies>(
    endpoint: string,
    check: Check,
    isFull?: boolean,
  ): Promise<RpcOutcome<HealthCheckReplies[Check]>>;
  stats(endpoint: string): Promise<RpcOutcome<PoolStats>>;
}
