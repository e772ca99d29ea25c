/**
 * Promotion of the candidate, which is fenced and has the most changes: the other replicas follow it, its commits wait for
 * them, and then it is promoted.
 *
 * @module
 */

import { confirmingStandbys } from "./confirm.ts";
import { type AnsweringServer, follows, idsOf, type Quorum, waitsFor } from "./quorum.ts";
import type { FailoverState, FailoverStep } from "./state.ts";

/** The next step towards the promotion, which is the last one. */
export function promoteCandidate(quorum: Quorum, candidate: AnsweringServer): FailoverStep {
  const { state, replicas, voters, needed } = quorum;
  const others = replicas.filter(({ id }) => id !== candidate.id);
  const absent = awaitStandbys(state, others, candidate);
  const { synchronous } = candidate.view;
  const astray = others.find((one) => !follows(one, candidate));
  if (astray) return { do: "follow", id: astray.id, to: candidate.followAt };
  // A first list of standbys takes effect only when the checkpointer reads it, which a busy disk can delay for seconds
  // (`SyncRepUpdateSyncStandbysDefined`).
  return (synchronous === 0 ? absent : undefined) ??
    synchronise(quorum, candidate) ??
    // Another coordinator may reach only the candidate: then the standbys streaming from it show that it is one.
    (needed < voters ? absent : undefined) ??
    (candidate.view.refusesWrites
      ? { do: "refuseWrites", id: candidate.id, refuses: false }
      : { do: "promote", id: candidate.id });
}

/** Waits for the others to stream from the candidate. Where this is not needed, they connect during the promotion. */
function awaitStandbys(
  { synchronous, isWaitOver }: FailoverState,
  others: readonly AnsweringServer[],
  candidate: AnsweringServer,
): FailoverStep | undefined {
  // Without synchronous replication there is no guarantee to keep.
  if (synchronous === 0 || isWaitOver) return undefined;
  const absent = others.filter(({ view }) => !candidate.view.standbys.includes(view.name));
  return absent.length > 0
    ? { do: "await", what: `${idsOf(absent).join(", ")} stream from ${candidate.id}` }
    : undefined;
}

function synchronise(quorum: Quorum, candidate: AnsweringServer): FailoverStep | undefined {
  const count = quorum.state.synchronous;
  if (count === 0) return undefined;
  const names = confirmingStandbys(quorum, candidate);
  if (waitsFor(candidate, count, names)) return undefined;
  return { do: "synchronise", id: candidate.id, count, names };
}
