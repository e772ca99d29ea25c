/**
 * The class of pool objects: Durable Objects that hold an endpoint's connections, which Workers use over RPC.
 *
 * @module
 */

import type { PoolProxy, PoolStats } from "../../../src/entries/create-pool-proxy.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import type { ObjectBase } from "./object-class.ts";
import { createEndpointPool, runHealthCheck } from "./pool/endpoint-pool.ts";
import { createCheckout, type LivenessStub, outcomeOf } from "./pool/checkout.ts";
import type { PoolCheckout, RpcOutcome } from "./pool/rpc-messages.ts";

/** The object's RPC methods. Call them through `pooled(connector, { by: namespace })`, which decodes the replies. */
export interface PoolObject {
  open(endpoint: string, lifeline: unknown): object;
  look(endpoint: string, what: string, isFull?: boolean): Promise<unknown>;
  stats(endpoint: string): Promise<unknown>;
}

/** The pool's Durable Object class, which the Worker extends and exports. */
export type PoolClass<Env, Instance extends object> = new (
  ctx: object,
  env: Env,
) => Instance & PoolObject;

/** Creates the pool's class, whose objects use no storage. With invalid options, calls return a validation error. */
export function poolClass<Env, Instance extends object>(
  base: ObjectBase<Instance>,
  optionsFor: (env: Env) => HoldfastOptions,
): PoolClass<Env, Instance> {
  // This class uses only the constructor of the base class.
  const Base = base as unknown as new (ctx: object, env: Env) => object;
  class HoldfastPool extends Base implements PoolObject {
    readonly #poolFor: (endpoint: string) => PoolProxy;

    constructor(ctx: object, env: Env) {
      super(ctx, env);
      const pools = new Map<string, PoolProxy>();
      this.#poolFor = (endpoint) => {
        const pool = pools.get(endpoint) ?? createEndpointPool(endpoint, () => optionsFor(env));
        pools.set(endpoint, pool);
        return pool;
      };
    }

    open(endpoint: string, lifeline: unknown): PoolCheckout & Disposable {
      return createCheckout(() => this.#poolFor(endpoint).createClient(), lifeline as LivenessStub);
    }

    look(endpoint: string, what: string, isFull?: boolean): Promise<RpcOutcome<unknown>> {
      return outcomeOf(() => runHealthCheck(this.#poolFor(endpoint), what, isFull === true));
    }

    stats(endpoint: string): Promise<RpcOutcome<PoolStats>> {
      return outcomeOf(() => this.#poolFor(endpoint).stats());
    }
  }
  return HoldfastPool as unknown as PoolClass<Env, Instance>;
}
