/**
 * The Durable Object class that exposes a `Coordinator` over RPC. The coordinator stores the health state that a
 * Worker's isolates share, and runs the health checks.
 *
 * @module
 */

import type { Command, Report } from "../../../src/model/shared-state.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import type { ClaimRequest } from "../../../src/ports/store.ts";
import { type Reply, replyTo } from "../../stores/durable-object/mod.ts";
import { Coordinator } from "./coordinator.ts";

/** The part of `DurableObjectStorage` that the coordinator uses. The object must be SQLite-backed. */
export interface ObjectStorage {
  readonly sql: {
    exec(query: string, ...bindings: string[]): Iterable<Record<string, unknown>>;
  };
  setAlarm(at: number): Promise<void>;
}

/** The part of `DurableObjectState` that the coordinator uses. */
export interface ObjectState {
  readonly storage: ObjectStorage;
  waitUntil(work: Promise<unknown>): void;
}

/** The base class of Durable Objects: `DurableObject` of `cloudflare:workers`. */
export type ObjectBase<Instance extends object> = abstract new (ctx: never, env: never) => Instance;

/** The object's RPC methods. Call them through `durableObject(namespace)`, which decodes the replies. */
export interface CoordinatorObject {
  sync(report: unknown): Promise<Reply>;
  claim(request: unknown): Promise<Reply>;
  command(command: unknown): Promise<Reply>;
  snapshot(): Promise<Reply>;
  wake(): Promise<Reply>;
  alarm(info?: { readonly scheduledTime?: number }): Promise<void>;
}

/** The coordinator's Durable Object class, which the Worker extends and exports. */
export type CoordinatorClass<Env, Instance extends object> = new (
  ctx: ObjectState,
  env: Env,
) => Instance & CoordinatorObject;

/**
 * Creates the coordinator's class. The options are resolved at the first call, and again at the next call if that
 * failed. Invalid options therefore produce an error reply instead of crashing the object's constructor.
 */
export function coordinatorClass<Env, Instance extends object>(
  base: ObjectBase<Instance>,
  optionsFor: (env: Env) => HoldfastOptions,
): CoordinatorClass<Env, Instance> {
  // This class uses only the constructor of the base class.
  const Base = base as unknown as new (ctx: ObjectState, env: Env) => object;
  class HoldfastCoordinator extends Base implements CoordinatorObject {
    readonly #coordinator: () => Coordinator;

    constructor(ctx: ObjectState, env: Env) {
      super(ctx, env);
      let instance: Coordinator | undefined;
      this.#coordinator = () => {
        return instance ??= new Coordinator({
          storage: ctx.storage,
          options: optionsFor(env),
          waitUntil: (work) => ctx.waitUntil(work),
        });
      };
    }

    // The casts below are safe because the coordinator validates its arguments.

    sync(report: unknown): Promise<Reply> {
      return replyTo(() => this.#coordinator().sync(report as Report));
    }

    claim(request: unknown): Promise<Reply> {
      return replyTo(() => this.#coordinator().claim(request as ClaimRequest));
    }

    command(command: unknown): Promise<Reply> {
      return replyTo(() => this.#coordinator().command(command as Command));
    }

    snapshot(): Promise<Reply> {
      return replyTo(() => this.#coordinator().snapshot());
    }

    wake(): Promise<Reply> {
      return replyTo(() => this.#coordinator().wake());
    }

    async alarm(info?: { readonly scheduledTime?: number }): Promise<void> {
      await replyTo(() => this.#coordinator().onAlarm(info?.scheduledTime ?? 0));
    }
  }
  return HoldfastCoordinator as unknown as CoordinatorClass<Env, Instance>;
}
