/**
 * A registry of the holdfast clients in this process, which detects that a newer client has replaced an older client,
 * as after a hot reload. The registry is stored under a global symbol, so all copies of this module share it.
 *
 * @module
 */

import type { Instances } from "../../../src/ports/instances.ts";

/** The start times of clients, newest last. Clients that have the same key count as replacements of each other. */
type StartTimes = Map<string, { readonly at: number }[]>;

const NAME = Symbol.for("holdfast.instances.1");

function startTimes(): StartTimes {
  const shared = globalThis as { [NAME]?: StartTimes };
  return shared[NAME] ??= new Map();
}

let unreachable: FinalizationRegistry<() => void> | undefined;

/** The client registry of the current process. */
export const processInstances: Instances = {
  enter: (key, now) => {
    const all = startTimes();
    const own = { at: now };
    const same = all.get(key) ?? [];
    same.push(own);
    all.set(key, same);
    return {
      newerSince: () => {
        const newest = same.at(-1);
        return newest === own ? undefined : newest?.at;
      },
      leave: () => {
        const index = same.indexOf(own);
        if (index >= 0) same.splice(index, 1);
        if (same.length === 0 && all.get(key) === same) all.delete(key);
      },
    };
  },
  whenUnreachable: (held, then) => {
    if (typeof FinalizationRegistry !== "function") return;
    unreachable ??= new FinalizationRegistry((call) => call());
    unreachable.register(held, then);
  },
};
