/**
 * `holdfast/cloudflare`: a Worker whose isolates share their health state, in a Durable Object or in Workers KV.
 *
 * ```ts
 * import { DurableObject, env } from "cloudflare:workers";
 * import { coordinator, durableObject, watchdog } from "holdfast/cloudflare";
 * import { connect } from "holdfast/postgres";
 *
 * const db = connect([env.DATABASE_URL, env.REPLICA_URL], {
 *   readPreference: "secondaryPreferred",
 *   store: durableObject(env.HOLDFAST),
 * });
 *
 * export class HoldfastCoordinator extends coordinator(db, DurableObject) {}
 *
 * export default {
 *   async fetch(): Promise<Response> {
 *     const { rows } = await db.query("select * from users where active = ?", [true]);
 *     return Response.json(rows);
 *   },
 *   scheduled: watchdog(db),
 * };
 * ```
 *
 * {@link onCloudflare} creates the client, the classes and the handler from a function of `env` instead.
 *
 * @module
 */

export { coordinator, poolObject, watchdog } from "./for-client.ts";
export { type OnCloudflare, onCloudflare } from "./on-cloudflare.ts";
export type {
  CoordinatorClass,
  CoordinatorObject,
  ObjectBase,
  ObjectState,
  ObjectStorage,
} from "./object-class.ts";
export { durableObjectRuntime } from "../../shared/runtimes/workers.ts";
export type { PoolClass, PoolObject } from "./pool-class.ts";
export type { PoolNamespace } from "./pool/namespace.ts";
export { pooled, type PooledConnector } from "./pool/pooled.ts";
export type { PooledOptions } from "./pool/options.ts";
export {
  type CoordinatorNamespace,
  durableObject,
  type DurableObjectOptions,
  type DurableObjectStore,
  type LocationHint,
  type ObjectOptions,
  type Reply,
  type SnapshotCopy,
} from "../../stores/durable-object/mod.ts";
export {
  type KvNamespace,
  workersKv,
  type WorkersKvOptions,
  type WorkersKvStore,
} from "../../stores/workers-kv/mod.ts";
