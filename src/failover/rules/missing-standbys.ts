/**
 * Synchronous standbys that do not exist: names in `synchronous_standby_names` that no server has any more, and a count
 * higher than the number of replicas. Commits may wait for them for ever, and with enough missing names no failover ever
 * reaches its quorum.
 *
 * @module
 */

import type { FailoverState } from "./state.ts";
import { computeQuorum, type Quorum } from "./quorum.ts";

/** The names that no server has. Empty while the name of any server is unknown. */
export function missingStandbys({ voterNames, state }: Quorum): readonly string[] {
  const { servers } = state;
  const known = servers.map(({ name, view }) => view?.name ?? name);
  // A server that has never answered may have the name.
  if (!voterNames || known.includes(undefined)) return [];
  return [...voterNames].filter((name) => !known.includes(name));
}

/** Why a failover could never succeed, for a person to mend in time; `undefined`: it could. */
export function whyQuorumImpossible(state: FailoverState): string | undefined {
  const others = state.servers.length - 1;
  if (state.synchronous > others) {
    return `commits are to wait for ${state.synchronous} replicas (recovery.synchronous, or as the primary has it), and ` +
      `there are ${others}: ask for fewer, or add endpoints`;
  }
  const quorum = computeQuorum(state);
  const gone = missingStandbys(quorum);
  if (quorum.voters - gone.length >= quorum.needed) return undefined;
  return `for a failover ${quorum.needed} of the ${quorum.voters} standbys have to answer, and no ` +
    `endpoint has the name ${
      gone.join(" or ")
    }: if that server is gone for good, set synchronous_standby_names ` +
    "on the primary without it";
}
