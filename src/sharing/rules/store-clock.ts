/**
 * Clock correction: the store's clock may go back, because another machine took the state over, or
 * because its time was set. Instants that are then in the future would keep an endpoint out for as
 * long as the clock went back.
 *
 * @module
 */

import type { ClusterRules } from "../../model/cluster-rules.ts";
import type { Cluster, SharedEndpoint } from "./state.ts";
import type { Fields } from "./read-json.ts";
import { agedPauseMs } from "./shared-circuit.ts";

/** The latest instant for a number, the limits of an object's fields or a list's items, or a function that corrects. */
type Limit<T> = T extends number ? number
  : T extends readonly (infer Item)[] ? Limit<Item> | ((item: Item) => Item)
  : { readonly [K in keyof T]?: Limit<NonNullable<T[K]>> };

/**
 * The state without any instant later than `now` allows. Returns the same reference if nothing
 * changes.
 */
export function onClock(cluster: Cluster, now: number, rules: ClusterRules): Cluster {
  return clamp(cluster, {
    fleet: { reporters: { at: now }, isolates: { at: now, from: now } },
    assignment: { at: now },
    changes: { at: Math.floor(now) },
    alerts: { at: Math.floor(now) },
    endpoints: (one) => endpointOnClock(one, now, rules),
  });
}

function endpointOnClock(before: SharedEndpoint, now: number, rules: ClusterRules): SharedEndpoint {
  const ageMs = before.circuit.phase === "open" ? now - before.circuit.since : 0;
  const after = clamp(before, {
    circuit: {
      since: now,
      pausedAt: now,
      until: now + Math.max(rules.cooldownMs, rules.maxCooldownMs, agedPauseMs(ageMs, rules)),
      trial: { until: now + rules.trialTimeoutMs },
    },
    accusers: { firstAt: now, lastAt: now },
    suspicion: { since: now, checkedAt: now },
    failures: { since: now, lastAt: now },
    users: { at: now, from: now },
    heardAt: now,
    heldSince: now,
    decision: { at: Math.floor(now) },
    aloneSince: now,
    answeredAt: now,
    calledAt: now,
    ramp: { startedAt: now },
    role: { at: now },
    lag: { at: now },
  });
  const { suspicion } = after;
  // After a correction, a suspicion has to be checked again.
  return after === before || !suspicion
    ? after
    : { ...after, suspicion: { by: suspicion.by, since: suspicion.since } };
}

/** Copies only the parts that exceed their limit. */
function clamp<T>(value: T, limit: NoInfer<Limit<T>>): T;
function clamp(value: unknown, limit: unknown): unknown {
  if (value === undefined) return value;
  if (typeof limit === "number") return Math.min(value as number, limit);
  if (Array.isArray(value)) {
    const items = value.map((one: object) => clamp(one, limit as object));
    return items.every((one, i) => one === value[i]) ? value as unknown : items;
  }
  if (typeof limit === "function") return (limit as (item: unknown) => unknown)(value);
  let fields = value as Fields;
  for (const name in limit as Fields) {
    const clamped = clamp(fields[name], (limit as Fields)[name] as object);
    if (clamped !== fields[name]) fields = { ...fields, [name]: clamped };
  }
  return fields;
}
