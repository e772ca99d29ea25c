/**
 * Creates a Worker's client and its Durable Object classes from one options factory.
 *
 * @module
 */

import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import { workersRuntime } from "../../shared/runtimes/workers.ts";
import { type CoordinatorClass, coordinatorClass, type ObjectBase } from "./object-class.ts";
import { type PoolClass, poolClass } from "./pool-class.ts";
import { withObjectNames } from "./pool/object-names.ts";
import { wakeOrTick } from "./watchdog.ts";

/**
 * How many clients an isolate caches, one per `env`. Beyond this limit, the oldest client is dropped. An isolate
 * usually sees one `env`, and two during a deploy.
 */
const MAX_ENVS = 4;

/** A Worker's client, its Durable Object classes and its cron handler. */
export interface OnCloudflare<Env extends object> {
  /**
   * Returns the isolate's client, which the first call creates. All requests can share the client, and any ORM instance
   * that wraps it.
   *
   * @throws an `OptionError` that lists every wrong option
   */
  (env: Env): Holdfast;
  /**
   * Creates the class of the coordinator: the Durable Object that stores the isolates' shared state and runs the health
   * checks. Extend and export the class in the Worker, and list it under `new_sqlite_classes` in the Wrangler
   * configuration.
   *
   * @param base `DurableObject` of `cloudflare:workers`
   */
  coordinator<Instance extends object>(base: ObjectBase<Instance>): CoordinatorClass<Env, Instance>;
  /**
   * Creates the class of the Durable Objects that hold the connections of `pooled(…)` connectors. Extend and export the
   * class in the Worker.
   *
   * @param base `DurableObject` of `cloudflare:workers`
   */
  pool<Instance extends object>(base: ObjectBase<Instance>): PoolClass<Env, Instance>;
  /**
   * The Worker's `scheduled` handler, for a cron trigger. It sets the coordinator's alarm again if the alarm was lost.
   * Never rejects.
   */
  scheduled(controller: unknown, env: Env, ctx: unknown): Promise<void>;
}

/**
 * Creates a Worker's client from an options factory. No connection or timer is started before the first call.
 *
 * The usual way is `connect(env.DATABASE_URL)` at module scope, with the `env` of `cloudflare:workers`. Use
 * `onCloudflare` if the options must come from the `env` that a handler receives: there, `holdfast(env)` is the
 * client. `holdfast.coordinator(DurableObject)` and `holdfast.pool(DurableObject)` are the base classes of its
 * Durable Objects, and `holdfast.scheduled` is the handler for a cron trigger. The bundle always includes them.
 *
 * Annotate the result's type, as below. The `Env` that `wrangler types` generates refers to the coordinator's class,
 * which is derived from the result, so an inferred type would be circular.
 *
 * @example
 * ```ts
 * import { durableObject, type OnCloudflare, onCloudflare } from "holdfast/cloudflare";
 * import { postgres } from "holdfast/postgres";
 *
 * const holdfast: OnCloudflare<Env> = onCloudflare((env) => ({
 *   endpoints: [
 *     { id: "a", connector: postgres(env.DATABASE_URL) },
 *     { id: "b", connector: postgres(env.REPLICA_URL) },
 *   ],
 *   store: durableObject(env.HOLDFAST),
 * }));
 * ```
 */
export function onCloudflare<Env extends object>(
  given: (env: Env) => HoldfastOptions,
): OnCloudflare<Env> {
  const optionsFor = (env: Env): HoldfastOptions => withObjectNames(given(env));
  // An isolate may survive a deploy that changes only its bindings, so clients are cached by `env`. Shallow copies of
  // an `env` share a client: a client per copy would start without health state and count as an extra isolate.
  const clients: { readonly env: Env; readonly db: Holdfast }[] = [];
  const holdfast = (env: Env): Holdfast => {
    const cached = clients.find((one) => one.env === env || hasSameBindings(one.env, env));
    if (cached !== undefined) return cached.db;
    const db = createHoldfastOn(workersRuntime, optionsFor(env));
    clients.unshift({ env, db });
    clients.length = Math.min(clients.length, MAX_ENVS);
    return db;
  };
  return Object.assign(holdfast, {
    coordinator<Instance extends object>(
      base: ObjectBase<Instance>,
    ): CoordinatorClass<Env, Instance> {
      return coordinatorClass(base, optionsFor);
    },
    pool<Instance extends object>(base: ObjectBase<Instance>): PoolClass<Env, Instance> {
      return poolClass(base, optionsFor);
    },
    scheduled(_controller: unknown, env: Env): Promise<void> {
      return wakeOrTick(() => optionsFor(env), () => holdfast(env));
    },
  });
}

function hasSameBindings<Env extends object>(one: Env, other: Env): boolean {
  const [entries, values] = [Object.entries(one), new Map(Object.entries(other))];
  return entries.length === values.size &&
    entries.every(([name, value]) => values.get(name) === value);
}
