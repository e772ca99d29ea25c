/**
 * Splits endpoints into tiers: by tag sets, by latency window, and those of weight 0 last.
 *
 * @module
 */

import type { Tags } from "../../model/endpoint.ts";
import type { Member } from "../../model/topology.ts";

/**
 * One tier for each tag set, with the members that match it and no earlier set. Members that match no set are left out.
 * An empty list gives one tier of all members. (MongoDB: the first set that matches wins.)
 */
export function byTags(
  members: readonly Member[],
  sets: readonly Tags[],
): readonly (readonly Member[])[] {
  if (sets.length === 0) return [members];
  const tiers: (readonly Member[])[] = [];
  let rest = members;
  for (const tags of sets) {
    tiers.push(rest.filter((m) => hasTags(m, tags)));
    rest = rest.filter((m) => !hasTags(m, tags));
  }
  return tiers;
}

/**
 * The latency window (MongoDB server selection): the first tier holds the members that are at most `windowMs` slower than
 * the fastest. The same rule splits the rest into further tiers, in case no member of the first may get the call. A member
 * without a measured latency counts as fast: otherwise it would never get a call that measures it.
 */
export function byLatency(
  members: readonly Member[],
  windowMs: number,
): readonly (readonly Member[])[] {
  const tiers: (readonly Member[])[] = [];
  let rest = members;
  while (rest.length > 0) {
    const fastestMs = rest.reduce((ms, m) => Math.min(ms, latencyOf(m) ?? Infinity), Infinity);
    const limit = fastestMs + Math.max(0, windowMs);
    tiers.push(rest.filter((m) => (latencyOf(m) ?? 0) <= limit));
    rest = rest.filter((m) => (latencyOf(m) ?? 0) > limit);
  }
  return tiers;
}

/** Moves members of weight 0 out of their tiers into tiers of their own, behind all others. */
export function standbysLast(
  tiers: readonly (readonly Member[])[],
): readonly (readonly Member[])[] {
  if (!tiers.some((tier) => tier.some(isStandby))) return tiers;
  return movedLast(tiers, isStandby);
}

/** Splits each tier, and puts the parts that are `last` behind all others. Leaves no tier empty. */
function movedLast(
  tiers: readonly (readonly Member[])[],
  last: (member: Member) => boolean,
): readonly (readonly Member[])[] {
  return [
    ...tiers.map((tier) => tier.filter((m) => !last(m))),
    ...tiers.map((tier) => tier.filter(last)),
  ].filter((tier) => tier.length > 0);
}

function isStandby(member: Member): boolean {
  return member.endpoint.weight === 0;
}

/** Whether the member has every tag of the set. */
export function hasTags(member: Member, tags: Tags): boolean {
  for (const key in tags) if (member.endpoint.tags[key] !== tags[key]) return false;
  return true;
}

/** By its calls, or before the first one by a health check. */
function latencyOf({ load }: Member): number | undefined {
  return load.latencyMs || load.roundTripMs;
}
