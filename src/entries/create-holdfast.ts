/**
 * `createHoldfast` of `holdfast`: a client with all capabilities.
 *
 * @module
 */

import { runtimeHere } from "../../adapters/shared/runtimes/here.ts";
import { ALL } from "./all-capabilities.ts";
import { createClientState } from "../client/endpoints.ts";
import { Holdfast } from "../holdfast.ts";
import { resolveOptions } from "../options/resolve.ts";
import type { HoldfastOptions } from "../options/types.ts";
import type { Runtime } from "../ports/runtime.ts";

/**
 * Creates a client for the given endpoints. It opens no connection and starts no timer before the first call,
 * so that it may be created at the top level of any module.
 *
 * @throws an {@link OptionError} that lists every invalid option
 *
 * @example
 * ```ts
 * import { createHoldfast } from "holdfast";
 * import { postgres } from "holdfast/postgres";
 *
 * const db = createHoldfast({
 *   endpoints: [
 *     { id: "a", role: "primary", connector: postgres("postgres://app@db-a/shop") },
 *     { id: "b", role: "replica", connector: postgres("postgres://app@db-b/shop") },
 *   ],
 *   readPreference: "secondaryPreferred",
 * });
 * const { rows } = await db.query("select * from users where active = ?", [true]);
 * ```
 */
export function createHoldfast(options: HoldfastOptions): Holdfast {
  return createHoldfastOn(runtimeHere(), options);
}

/** As {@link createHoldfast}, with a runtime of your own: another clock, another source of random numbers. */
export function createHoldfastOn(runtime: Runtime, options: HoldfastOptions): Holdfast {
  const { settings, endpoints } = resolveOptions(options, ALL);
  return new Holdfast(
    createClientState(runtime, settings, endpoints, Object.values(ALL)),
    ALL,
    options,
  );
}
