/**
 * The memory of one client for its next failover: facts that a dead server can no longer report.
 *
 * @module
 */

import type { KnownPrimary } from "./rules/state.ts";

/** Plain data. */
export interface FailoverMemory {
  /** Whether `detect-primary-failure.ts` investigates the primary. */
  isInvestigating: boolean;
  /** When the next investigation may begin, and how many have ended without a failover. */
  nextInvestigationAt: number;
  postponed: number;
  /** The last reported reason for no failover: the same reason is not reported twice. */
  lastReportedReason: string | undefined;
  lastPrimary: KnownPrimary | undefined;
  /** A primary that a person confirmed although no replica follows it. */
  confirmedPrimary: string | undefined;
  /** The standby name of each endpoint: a dead server cannot be asked for its name any more. */
  readonly standbyNames: Map<string, string>;
  /** The last call of the promote hook: a failover that goes on with the same replica does not repeat it at once. */
  lastPromoteCall: { readonly to: string; readonly epoch: number; readonly at: number } | undefined;
  /** When the cluster's reconciliation last began, and whether it is under way. */
  reconciledAt: number;
  isReconciling: boolean;
  /** How many in a row have not brought `recovery.synchronous` into force. */
  failedAttempts: number;
  /** Whether an automatic failback is under way. */
  isFailingBack: boolean;
  /** Since when the declared primary has been a healthy replica. */
  healthyReplicaSince: number | undefined;
}

export function createFailoverMemory(): FailoverMemory {
  return {
    nextInvestigationAt: -Infinity,
    postponed: 0,
    standbyNames: new Map(),
    reconciledAt: -Infinity,
    failedAttempts: 0,
    isInvestigating: false,
    lastReportedReason: undefined,
    lastPrimary: undefined,
    confirmedPrimary: undefined,
    lastPromoteCall: undefined,
    isReconciling: false,
    isFailingBack: false,
    healthyReplicaSince: undefined,
  };
}
