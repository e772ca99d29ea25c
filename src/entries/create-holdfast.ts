/**
 * `createHoldfast` of `holdfast`: a client with all capabilities.
 *
 * @module
 */

import { refuseOldBun, runtimeHere } from "../../adapters/shared/runtimes/here.ts";
import { refuseOptions } from "../ports/inspector.ts";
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
 * The usual way is `connect(url)` or `connect([primary, replica])`. Use `createHoldfast` to give an endpoint options
 * of its own, such as an id, a role, a weight or tags (docs/reference/options.md#endpoint), or to load no driver but your
 * connector's.
 *
 * @throws an {@link OptionError} that lists every invalid option
 *
 * @example
 * ```ts
 * import { createHoldfast } from "holdfast";
 * import { postgres } from "holdfast/postgres";
 *
 * const tags = { use: "reports" };
 * const db = createHoldfast({
 *   endpoints: [
 *     { id: "a", role: "primary", connector: postgres("postgres://app:secret@db-a/shop") },
 *     { id: "b", role: "replica", connector: postgres("postgres://app:secret@db-b/shop") },
 *     { id: "c", role: "replica", connector: postgres("postgres://app:secret@db-c/shop"), tags },
 *   ],
 * });
 * const result = await db.query("select count(*) from users", [], {
 *   readPreference: { mode: "secondary", tags },
 * });
 * console.log(result.servedBy); // → c
 * ```
 */
export function createHoldfast(options: HoldfastOptions): Holdfast {
  refuseOptions(arguments[1], "one object: createHoldfast({ endpoints, …options })");
  return createHoldfastOn(runtimeHere(), options);
}

/**
 * Creates a client as {@link createHoldfast} does, on a runtime that you supply.
 *
 * The usual way is `connect(url)`, which detects the runtime. Use `createHoldfastOn` to replace the clock or the
 * source of random numbers, as in a simulation.
 *
 * @example
 * ```ts
 * import { type Clock, createHoldfastOn } from "holdfast";
 * import { scripted } from "holdfast/scripted";
 *
 * const after: Clock["after"] = (delayMs, wake) => {
 *   const timer = setTimeout(wake, Math.ceil(delayMs));
 *   return { cancel: () => clearTimeout(timer) };
 * };
 * const clock = { now: () => performance.now(), after, background: after };
 * const runtime = { clock, random: () => 0.5, persistentIO: true, background: false };
 *
 * const db = createHoldfastOn(runtime, { endpoints: [{ id: "a", connector: scripted() }] });
 * console.log((await db.query("select 1")).servedBy); // → a
 * ```
 */
export function createHoldfastOn(runtime: Runtime, options: HoldfastOptions): Holdfast {
  refuseOldBun();
  const { settings, endpoints } = resolveOptions(options, ALL);
  return new Holdfast(
    createClientState(runtime, settings, endpoints, Object.values(ALL)),
    ALL,
    options,
  );
}
