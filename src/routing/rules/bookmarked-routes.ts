/**
 * Causal consistency: the tiers for a read with a bookmark. First come replicas that are known to have replayed it, then
 * those that may have, then the primary.
 *
 * @module
 */

import type { Member } from "../../model/topology.ts";
import type { Tier } from "./route.ts";

/** What is known of a replica: it `has` the bookmark, `may` have it, was too `late` a moment ago, or `lacks` it for this call. */
export type Standing = "has" | "may" | "late" | "lacks";

/**
 * Splits the tiers of a read preference by what is known of each replica. In each tier, replicas that have to be asked for
 * their position come after the others. The primary comes before a replica that was late a moment ago, whatever the
 * preference: the session must see its own writes.
 */
export function bookmarked(
  tiers: readonly Tier[],
  members: readonly Member[],
  standingOf: (replica: Member) => Standing,
): readonly Tier[] {
  const is = (m: Member, standing: Standing): boolean => {
    // A reader's address that led to the primary once may lead to a replica next.
    if (m.role === "primary" && m.endpoint.access !== "readOnly") return standing === "has";
    return standingOf(m) === standing;
  };
  const only = (tier: Tier, standing: Standing): Tier => tier.filter((m) => is(m, standing));
  const listed = tiers.flat();
  const split = tiers.flatMap((tier) => [only(tier, "has"), only(tier, "may")]);
  const primaries = members.filter((m) =>
    m.role === "primary" && !m.draining && m.endpoint.access === "readWrite" && !listed.includes(m)
  );
  return [...split, primaries, only(listed, "late")].filter((tier) => tier.length > 0);
}
