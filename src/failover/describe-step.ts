/**
 * The steps of a failover in words, for events and reports.
 *
 * @module
 */

import type { FailoverStep } from "./rules/state.ts";

/** Describes a step. */
export function describeStep(step: FailoverStep): string {
  switch (step.do) {
    case "await":
      return `wait until ${step.what}`;
    case "lock":
      return `lock ${step.ids.join(", ")}`;
    case "fence":
      return `cut ${step.ids.join(", ")} off from the old primary`;
    case "follow":
      return `have ${step.id} follow ${step.to}`;
    case "synchronise":
      return step.count === 0
        ? `${step.id} commits without waiting for others`
        : `${step.id} commits once ${step.count} of ${step.names.join(", ")} have it`;
    case "refuseWrites":
      return step.refuses
        ? `let ${step.id} begin no more writes`
        : `let ${step.id} take writes again`;
    case "promote":
      return `promote ${step.id}`;
    case "done":
      return `${step.primary} is the primary`;
    case "yield":
    case "refuse":
      return step.because;
  }
}
