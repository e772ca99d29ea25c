/**
 * Creates the Durable Object classes and the cron handler for a client at module scope. They are separate functions, so
 * that a Worker bundles only the ones that it calls.
 *
 * @module
 */

import { UsageError } from "../../../src/errors.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import { type CoordinatorClass, coordinatorClass, type ObjectBase } from "./object-class.ts";
import { type PoolClass, poolClass } from "./pool-class.ts";
import { withObjectNames } from "./pool/object-names.ts";
import { wakeOrTick } from "./watchdog.ts";

/**
 * Creates the class of the coordinator: the Durable Object behind `store: durableObject(…)`, which stores the isolates'
 * shared state and runs the health checks with the options of `db`. Extend and export the class in the Worker, and list
 * it under `new_sqlite_classes` in the Wrangler configuration.
 *
 * @param base `DurableObject` of `cloudflare:workers`
 * @throws a `UsageError` if `db` is not a holdfast client
 *
 * @example
 * ```ts
 * import { DurableObject, env } from "cloudflare:workers";
 * import { coordinator, durableObject, watchdog } from "holdfast/cloudflare";
 * import { connect } from "holdfast/postgres";
 *
 * const db = connect([env.DATABASE_URL, env.REPLICA_URL], { store: durableObject(env.HOLDFAST) });
 *
 * export class HoldfastCoordinator extends coordinator(db, DurableObject) {}
 * export default { scheduled: watchdog(db) };
 * ```
 */
export function coordinator<Instance extends object>(
  db: Holdfast,
  base: ObjectBase<Instance>,
): CoordinatorClass<object, Instance> {
  const options = optionsOf(db, "coordinator(db, DurableObject)");
  return coordinatorClass(base, () => options);
}

/**
 * Creates the class of the Durable Objects that hold the connections of `pooled(…)`. Extend and export the class in the
 * Worker. The objects connect only to the endpoints of `db`, so each client needs its own class and binding.
 *
 * @param base `DurableObject` of `cloudflare:workers`
 * @throws a `UsageError` if `db` is not a holdfast client
 */
export function poolObject<Instance extends object>(
  db: Holdfast,
  base: ObjectBase<Instance>,
): PoolClass<object, Instance> {
  const options = withObjectNames(optionsOf(db, "poolObject(db, DurableObject)"));
  return poolClass(base, () => options);
}

/**
 * Creates the Worker's `scheduled` handler, for a cron trigger. The handler restores the coordinator's alarm if the
 * alarm was lost. Without a coordinator, it runs the due background tasks with `db.tick()`. It never rejects.
 *
 * @throws a `UsageError` if `db` is not a holdfast client
 */
export function watchdog(db: Holdfast): () => Promise<void> {
  const options = optionsOf(db, "watchdog(db)");
  return () => wakeOrTick(() => options, () => db);
}

function optionsOf(db: Holdfast, call: string): HoldfastOptions {
  const options = (db as Partial<Holdfast> | undefined)?.["~options"];
  if (options !== undefined) return options;
  throw new UsageError(
    `${call} needs the client that connect() or createHoldfast() returned, not a session or an ORM`,
  );
}
