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
 * Whether the first finding is graver. Of two with the same intent, a certain one is graver than one that only
 * an unknown function causes.
 */
function isGraver(one: Finding, other: Finding): boolean {
  if (one.intent !== other.intent) return outranks(one.intent, other.intent);
  return other.feared === true && one.feared !== true;
}

/**
 * Combines two findings: the graver intent with its reason, all session state, and every doubt. A new field of a finding has
 * to be combined here too.
 */
export function add(one: Finding, other: Finding): Finding {
  if (other === READS) return one;
  const [graver, lesser] = isGraver(other, one) ? [other, one] : [one, other];
  const leavesState = one.leavesState || other.leavesState;
  const doubtful = one.callsUnknown === true || other.callsUnknown === true;
  const feared = graver.feared === true && (lesser.feared === true || lesser.intent === "read");
  if (
    graver.leavesState === leavesState && (graver.callsUnknown === true) === doubtful &&
    (graver.feared === true) === feared
  ) return graver;
  return {
    intent: graver.intent,
    because: graver.because,
    leavesState,
    ...(doubtful ? { callsUnknown: true } : {}),
    ...(feared ? { feared } : {}),
  };
}
