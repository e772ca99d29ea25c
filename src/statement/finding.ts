/**
 * Findings: the reasons why a text is more than a read, and how several are combined.
 *
 * @module
 */

import type { Intent } from "../model/statement.ts";

/** What a part of a statement does. */
export interface Finding {
  readonly intent: Intent;
  readonly leavesState: boolean;
  /** The reason in a few words; empty for a read. */
  readonly because: string;
  /** A function is called that is not known to only read. */
  readonly callsUnknown?: true;
  /** The only reason is a call of an unknown function. */
  readonly feared?: true;
}

/** No finding: a plain read. */
export const READS: Finding = { intent: "read", leavesState: false, because: "" };

export function writing(because: string): Finding {
  return { intent: "write", leavesState: false, because };
}

export function session(because: string, leavesState = false): Finding {
  return { intent: "session", leavesState, because };
}

const RANK: Readonly<Record<Intent, number>> = {
  read: 0,
  session: 1,
  write: 2,
  ddl: 3,
  transaction: 4,
  unknown: 5,
};

/** Whether the first intent is the graver one. The graver one decides where a text with both may run. */
export function outranks(one: Intent, other: Intent): boolean {
  return RANK[one] > RANK[other];
}

/** A call that probably only reads, but is not known to. */
export const CALLS_UNKNOWN: Finding = { ...READS, callsUnknown: true };

/**
 * Combines two findings: the graver intent with its reason, all session state, and every doubt. A new field of a finding has
 * to be combined here too.
 */
export function add(one: Finding, other: Finding): Finding {
  if (other === READS) return one;
  // Of two with the same intent, a certain one is graver than one that only an unknown function causes.
  const isGraver = one.intent === other.intent
    ? one.feared && !other.feared
    : outranks(other.intent, one.intent);
  const [graver, lesser] = isGraver ? [other, one] : [one, other];
  return {
    intent: graver.intent,
    leavesState: one.leavesState || other.leavesState,
    because: graver.because,
    ...((one.callsUnknown || other.callsUnknown) && { callsUnknown: true }),
    ...(graver.feared && (lesser.feared || lesser.intent === "read") && { feared: true }),
  };
}
