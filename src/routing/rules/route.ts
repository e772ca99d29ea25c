/**
 * Read preference (MongoDB): which endpoints may serve a statement, best first.
 *
 * The result is a list of tiers, because circuit breakers are not considered here: `select-endpoint.ts` takes the first
 * tier with an endpoint that may get the call. MongoDB's server selection gives the same over the servers that are up.
 *
 * Pure. The result only depends on the members and the need, except for `nearest`, which uses measured latencies, and
 * `maxLagMs`, which uses measured lags. Otherwise it may be cached as long as the members are the same array.
 *
 * @module
 */

import { amongHosts } from "./hosts.ts";
import type { ReadPreference } from "../../model/read-preference.ts";
import type { Member } from "../../model/topology.ts";
import { byLatency, byTags, standbysLast } from "./tiers.ts";

/** Endpoints that serve a statement equally well. Never empty. */
export type Tier = readonly Member[];

/** What a statement needs of an endpoint. */
export interface Need {
  /** Everything that is not certainly a read is a write. */
  readonly work: "read" | "write";
  /** Where reads may run; it does not apply to writes. */
  readonly preference: ReadPreference;
}

/**
 * The tiers for a need, best first; empty if no member may serve it.
 *
 * Nothing goes to a draining, an `outdated` or a `foreign` member, no write to a `readOnly` and no read to a
 * `writeOnly` one. A member of weight 0 comes after all others that the preference allows.
 *
 * A member of `unknown` role is the last choice:
 * - It serves reads that a replica may serve, after the replicas.
 * - It gets writes only if it is the only member. Among several, the one that accepts the write might be an old primary
 *   that came back: there the call first searches for the primary.
 * - It never serves reads with the preference `primary`: a replica would not refuse them, but answer with old rows.
 */
export function route(members: readonly Member[], need: Need): readonly Tier[] {
  const tiers = need.work === "write"
    ? writeTiers(members)
    : amongHosts(readTiers(members, need.preference), members);
  return standbysLast(tiers.filter((tier) => tier.length > 0));
}

/** The tiers of a read before anything is measured: a member of any lag and latency, or of unknown role, may turn out to suit. */
export function possibleTiers(
  members: readonly Member[],
  preference: ReadPreference,
): readonly Tier[] {
  return route(members.map((m) => m.role === "unknown" ? { ...m, role: "replica" } : m), {
    work: "read",
    preference: { ...preference, maxLagMs: undefined, latencyWindowMs: Infinity },
  });
}

function writeTiers(members: readonly Member[]): readonly Tier[] {
  const primaries = members.filter((m) => m.role === "primary" && mayWrite(m));
  if (primaries.length > 0) return [primaries];
  return members.length === 1 ? [members.filter((m) => m.role === "unknown" && mayWrite(m))] : [];
}

function readTiers(members: readonly Member[], preference: ReadPreference): readonly Tier[] {
  const { mode, maxLagMs } = preference;
  const tiers = tiersOfMode(members, preference);
  // A replica of unknown lag may be hours behind: with `maxLagMs` it comes after all others.
  return maxLagMs === undefined || mode === "primary" ? tiers : [
    ...tiers,
    ...byTags(
      readers(members, "replica").filter((m) => m.load.lagMs === undefined),
      preference.tags,
    ),
  ];
}

/** Tags do not apply to the primary in the modes that name it (MongoDB server selection). */
function tiersOfMode(members: readonly Member[], preference: ReadPreference): readonly Tier[] {
  const { mode, tags, latencyWindowMs } = preference;
  if (mode === "primary") return [readers(members, "primary")];
  const isNearest = mode === "nearest";
  const known = byTags(
    members.filter((m) =>
      (m.role === "replica" || (isNearest && m.role === "primary")) && mayRead(m) &&
      isFresh(m, preference)
    ),
    tags,
  );
  const tiers = [
    ...(isNearest ? known.flatMap((tier) => byLatency(tier, latencyWindowMs)) : known),
    ...byTags(readers(members, "unknown"), tags),
  ];
  if (mode === "primaryPreferred") tiers.unshift(readers(members, "primary"));
  if (mode === "secondaryPreferred") tiers.push(readers(members, "primary"));
  return tiers;
}

/** Whether its last measured lag is within `maxLagMs`. */
export function isFresh({ role, load }: Member, { maxLagMs }: ReadPreference): boolean {
  if (maxLagMs === undefined || role === "primary") return true;
  return load.lagMs !== undefined && load.lagMs <= maxLagMs;
}

function mayRead(member: Member): boolean {
  return !member.draining && member.endpoint.access !== "writeOnly";
}

export function mayWrite(member: Member): boolean {
  return !member.draining && member.endpoint.access !== "readOnly";
}

function readers(members: readonly Member[], role: Member["role"]): readonly Member[] {
  return members.filter((m) => m.role === role && mayRead(m));
}
