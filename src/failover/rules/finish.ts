/**
 * The end of a failover: after a promotion, by whichever process, all servers that answer follow the new primary.
 *
 * @module
 */

import { repointReplicas } from "./repoint-replicas.ts";
import { type AnsweringServer, newestPrimaries, newestTimeline, type Quorum } from "./quorum.ts";
import { type FailoverStep, refuse } from "./state.ts";

/** The next step after the promotion; `undefined`: there is no new primary yet. */
export function finishFailover(quorum: Quorum): FailoverStep | undefined {
  const primaries = quorum.others.filter(({ view }) => view.role === "primary");
  if (primaries.length > 1 && primaries.some(({ view }) => view.timeline === undefined)) {
    return refuseRivals(primaries);
  }
  const [primary, second] = newestPrimaries(primaries);
  const timeline = primary?.view.timeline ?? Infinity;
  // A primary with an older timeline than a replica is an old primary, whatever it reports.
  const isOld = timeline <= quorum.state.epoch || timeline < newestTimeline(quorum);
  if (!primary || isOld) return undefined;
  if (second) return refuseRivals([primary, second]);
  return repointReplicas(quorum, primary) ?? { do: "done", primary: primary.id };
}

function refuseRivals(primaries: readonly AnsweringServer[]): FailoverStep {
  const names = primaries.map(({ id }) => id).join(" and ");
  return refuse(
    `${names} are both primaries: stop one of them, and make it a replica of the other by pg_rewind or a new base backup`,
  );
}
