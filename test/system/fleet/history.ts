/** The record of the calls of a run. */

import type { Outcome } from "./clients/invocation.ts";
import type { Distance, Setup } from "./setups.ts";

/** A part of an event in which the servers stay as they are. */
export interface Phase {
  readonly name: string;
  /** The port of the server that the phase is about. */
  readonly port?: number;
  /** That server is a working replica, and has to get reads from every set-up. */
  readonly expectsReads?: boolean;
  /** The primary dies under running calls. */
  readonly writesMayFail?: boolean;
  /** Every other call writes, beginning with the first. Otherwise the first call and most others read. */
  readonly testsWrites?: boolean;
  readonly maxLagMs?: number;
}

export interface Call extends Outcome {
  readonly setup: Setup;
  readonly phase: Phase;
  /** When the invocation was started, since the beginning of its phase. */
  readonly atMs: number;
  /** The key of a write. */
  readonly key: string | undefined;
}

export interface CheckedCall extends Call {
  readonly distance: Distance;
  /** How many rows with its key the final primary has. */
  readonly rowsFound: number;
}

/** A single read could be the trial of a circuit that stays open. */
export const MIN_READS_AFTER_RECOVERY = 2;

export const isRead = (call: Call): boolean => call.key === undefined;
export const isFailedRead = (call: Call): boolean => isRead(call) && call.error !== undefined;
export const isFailedWrite = (call: Call): boolean => !isRead(call) && call.error !== undefined;
export const isLostWrite = (call: CheckedCall): boolean =>
  !isRead(call) && call.error === undefined && call.rowsFound === 0;

/** Whether the server that the phase is about answered this read. */
export const isReadThere = (call: Call): boolean =>
  isRead(call) && call.port !== undefined && call.port === call.phase.port;

/** The calls of each set-up in each phase, in the order of their first calls. */
export function groupsOf(calls: readonly CheckedCall[]): [CheckedCall, ...CheckedCall[]][] {
  const groups = new Map<string, [CheckedCall, ...CheckedCall[]]>();
  for (const call of calls) {
    const group = groups.get(labelOf(call));
    if (group === undefined) groups.set(labelOf(call), [call]);
    else group.push(call);
  }
  return [...groups.values()];
}

export function labelOf({ phase, distance, setup }: CheckedCall): string {
  return `${phase.name}, ${distance}, ${setup.name}`;
}
