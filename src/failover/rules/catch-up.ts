/**
 * Catch-up before a promotion: if the replica with the most changes may not lead, or a person chose another one, the new
 * primary first gets the missing changes from it.
 *
 * @module
 */

import { compareAdvance } from "./candidate.ts";
import { type AnsweringServer, countVoters, follows, type Quorum } from "./quorum.ts";
import { type FailoverStep, refuse } from "./state.ts";

/** The step that lets the new primary catch up; `undefined`: it has the most changes already. */
export function catchUp(quorum: Quorum, best: AnsweringServer): FailoverStep | undefined {
  const { state, replicas } = quorum;
  const eligible = replicas.filter(({ id, isPromotable }) =>
    isPromotable && id === (state.to ?? id)
  );
  if (eligible.includes(best)) return undefined;
  const [heir] = eligible.sort((a, b) => compareAdvance(b, a));
  if (!heir) {
    return refuse(`${state.to ?? "each replica"} does not answer, or may not become the primary`);
  }
  if (looksDecided(quorum, best, heir)) {
    return refuse(
      `${best.id} has changes that ${heir.id} has not: let ${best.id} become the primary`,
    );
  }
  return follows(heir, best)
    ? { do: "await", what: `${heir.id} has what ${best.id} has` }
    : { do: "follow", id: heir.id, to: best.followAt };
}

/** Whether other coordinators would take `best` for the candidate once the heir follows it. */
function looksDecided(quorum: Quorum, best: AnsweringServer, heir: AnsweringServer): boolean {
  return best.isPromotable && countVoters(quorum, [best, heir]) >= quorum.needed;
}
