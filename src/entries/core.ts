/**
 * `holdfast/core`: a client with the capabilities that it is given, for a Worker that should load little. A bundler leaves
 * out the others. The usual way to a client is `connect(url)`, which has them all.
 *
 * @module
 */

import { refuseOldBun, runtimeHere } from "../../adapters/shared/runtimes/here.ts";
import * as values from "./all-capabilities.ts";
import { createClientState } from "../client/endpoints.ts";
import { UsageError } from "../errors.ts";
import { Holdfast } from "../holdfast.ts";
import { resolveOptions } from "../options/resolve.ts";
import type { HoldfastOptions } from "../options/types.ts";

/** A capability, to be given to `createHoldfast` under its name. */
export interface CapabilityOf<Name extends string> {
  readonly name: Name;
}

/** The capabilities that a client may have. `holdfast/core` exports each under the name of its field. */
export interface ChosenCapabilities {
  /** `db.transaction()`, `db.batch()` and `db.reserve()`. */
  readonly transactions?: CapabilityOf<"transactions">;
  /** `db.stream()`. */
  readonly streaming?: CapabilityOf<"streaming">;
  /** Bookmarks, and sessions that see their own writes on replicas. Without it, a read on a replica may miss them. */
  readonly readYourWrites?: CapabilityOf<"readYourWrites">;
  /** The options `role` and `settings` of a session, and `requireTenant`. */
  readonly sessionSettings?: CapabilityOf<"sessionSettings">;
  /** The options `idempotencyKey`, `exactlyOnce` and `tokens`, and `db.tokens`. */
  readonly exactlyOnce?: CapabilityOf<"exactlyOnce">;
  /** The option `hedge`. */
  readonly hedgedReads?: CapabilityOf<"hedgedReads">;
  /** The option `alerts`, with its default rules. */
  readonly alerts?: CapabilityOf<"alerts">;
  /** `db.failover()`, `db.failback()`, and the option `recovery.failover`. */
  readonly failover?: CapabilityOf<"failover">;
  /** The options `store` and `sharing`, and `db.command()`. */
  readonly sharing?: CapabilityOf<"sharing">;
  /** `db.listen()`. */
  readonly listening?: CapabilityOf<"listening">;
}

/** `db.transaction()`, `db.batch()` and `db.reserve()`. */
export const transactions: CapabilityOf<"transactions"> = values.transactions;
/** `db.stream()`. */
export const streaming: CapabilityOf<"streaming"> = values.streaming;
/**
 * Sessions read their own writes from replicas too, and give bookmarks. Without it a session's read that may go to a replica
 * may miss what the session has just written.
 */
export const readYourWrites: CapabilityOf<"readYourWrites"> = values.readYourWrites;
/** The options `role` and `settings` of a session, and `requireTenant`. */
export const sessionSettings: CapabilityOf<"sessionSettings"> = values.sessionSettings;
/** The options `idempotencyKey`, `exactlyOnce` and `tokens`, and `db.tokens`. */
export const exactlyOnce: CapabilityOf<"exactlyOnce"> = values.exactlyOnce;
/** The option `hedge`. */
export const hedgedReads: CapabilityOf<"hedgedReads"> = values.hedgedReads;
/** The option `alerts`, with its default rules. */
export const alerts: CapabilityOf<"alerts"> = values.alerts;
/** `db.failover()`, `db.failback()`, and the option `recovery.failover`. */
export const failover: CapabilityOf<"failover"> = values.failover;
/** The options `store` and `sharing`, and `db.command()`. */
export const sharing: CapabilityOf<"sharing"> = values.sharing;
/** `db.listen()`. */
export const listening: CapabilityOf<"listening"> = values.listening;

/**
 * Creates a client with only the given capabilities, so that a bundler can leave out the others.
 *
 * The usual way is `connect(url)`, which has all capabilities. Use `holdfast/core` when your bundle must be smaller.
 *
 * Every client runs single statements, with connection pools, health checks, circuit breakers, safe retries, load
 * balancing, read preferences and sessions. Its calls wait while there is no primary. A call that needs a missing
 * capability fails with a `UsageError` that names it, and an option that needs one is refused.
 *
 * @throws an `OptionError` that lists every invalid option
 *
 * @example
 * ```ts
 * import { createHoldfast, transactions } from "holdfast/core";
 * import { postgres } from "holdfast/postgres";
 *
 * const endpoints = [{ id: "a", connector: postgres("postgres://app:secret@db-a/shop") }];
 * const db = createHoldfast({ endpoints }, { transactions });
 * console.log((await db.transaction((tx) => tx.query("select 1 as one"))).rows); // → [ { one: 1 } ]
 * ```
 */
export function createHoldfast(
  options: HoldfastOptions,
  capabilities: ChosenCapabilities = {},
): Holdfast {
  const all = Object.entries<CapabilityOf<string> | undefined>({ ...capabilities });
  const given = all.filter(([, capability]) => capability !== undefined);
  for (const [name, capability] of given) {
    if (capability?.name === name) continue;
    throw new UsageError(`createHoldfast(options, { ${name} }) needs what "holdfast/core" exports`);
  }
  const has = Object.fromEntries(given) as Partial<typeof values.ALL>; // the values of this module
  const { settings, endpoints } = resolveOptions(options, has);
  refuseOldBun();
  const client = createClientState(runtimeHere(), settings, endpoints, Object.values(has));
  return new Holdfast(client, has, options);
}
