/**
 * Replicas: nobody has what the primary has not, nor lacks what it has.
 */

import type { FinalState } from "../final-state.ts";
import type { Violation } from "./violation.ts";

/** Compares the nodes' digests with the primary's. */
export function checkReplicas({ digests, primary }: FinalState): readonly Violation[] {
  return Object.entries(digests).flatMap(([node, digest]): Violation[] =>
    digest === digests[primary.node]
      ? []
      : [{ rule: "replicas", says: `${node} holds other rows than ${primary.node}, the primary` }]
  );
}
