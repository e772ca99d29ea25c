/**
 * `holdfast/core`: a client with the capabilities that it is given, for a Worker that should load little. A bundler leaves
 * out the others.
 *
 * Without any it runs single statements, as `holdfast` does: connection pools, health checks, circuit breakers, safe
 * retries, load balancing, read preferences, sessions for the requests of a Worker, and calls that wait while the primary is
 * away.
 *
 * @example
 * ```ts
 * import { createHoldfast, transactions } from "holdfast/core";
 * import { scripted } from "holdfast/scripted";
 *
 * const db = createHoldfast({
 *   endpoints: [{ id: "a", role: "primary", connector: scripted() }],
 * }, { transactions });
 * await db.transaction((tx) => tx.query("select 1 as one"));
 * ```
 *
 * @module
 */

import { runtimeHere } from "../../adapters/shared/runtimes/here.ts";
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

/** The capabilities that a client may have. */
export interface ChosenCapabilities {
  readonly transactions?: CapabilityOf<"transactions">;
  readonly streaming?: CapabilityOf<"streaming">;
  readonly readYourWrites?: CapabilityOf<"readYourWrites">;
  readonly sessionSettings?: CapabilityOf<"sessionSettings">;
  readonly exactlyOnce?: CapabilityOf<"exactlyOnce">;
  readonly hedgedReads?: CapabilityOf<"hedgedReads">;
  readonly alerts?: CapabilityOf<"alerts">;
  readonly failover?: CapabilityOf<"failover">;
  readonly sharing?: CapabilityOf<"sharing">;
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
 * Creates a client with the given capabilities. What needs another one throws a `UsageError`, and an option that does is
 * refused.
 *
 * @throws an `OptionError` that lists every invalid option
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
  const client = createClientState(runtimeHere(), settings, endpoints, Object.values(has));
  return new Holdfast(client, has, options);
}
