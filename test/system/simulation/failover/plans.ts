/** What coordinators go by: the real plans, or some with a bug planted. */

import { nextFailoverStep } from "../../../../src/failover/rules/plan.ts";
import type { FailoverState, FailoverStep } from "../../../../src/failover/rules/state.ts";
import { nextSwitchoverStep } from "../../../../src/failover/rules/switchover.ts";
import { nextReconciliationStep } from "../../../../src/failover/rules/reconcile-cluster.ts";

export type Planner = (state: FailoverState) => FailoverStep;

export interface Plans {
  readonly failover: Planner;
  readonly switchover: Planner;
  readonly upkeep: Planner;
}

export const REAL: Plans = {
  failover: nextFailoverStep,
  switchover: nextSwitchoverStep,
  upkeep: nextReconciliationStep,
};
