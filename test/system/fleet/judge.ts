/** What fails a run. Durations never do, and neither does the bare driver. */

import {
  type CheckedCall,
  groupsOf,
  isFailedRead,
  isFailedWrite,
  isLostWrite,
  isReadThere,
  labelOf,
  MIN_READS_AFTER_RECOVERY,
} from "./history.ts";
import { isHoldfast } from "./setups.ts";

const FAULTS: Readonly<Record<string, (call: CheckedCall) => boolean>> = {
  "failed reads": isFailedRead,
  "lost writes": isLostWrite,
  "repeated writes": (call) => call.rowsFound > 1,
  "failed writes": (call) => isFailedWrite(call) && !call.phase.writesMayFail,
};

export function faultsOf(calls: readonly CheckedCall[]): string[] {
  return groupsOf(calls.filter((call) => isHoldfast(call.setup))).flatMap((group) => {
    const faults = Object.entries(FAULTS).flatMap(([name, isFault]) => {
      const found = group.filter(isFault);
      const error = found[0]?.error;
      return found.length === 0 ? [] : [`${name}: ${found.length}${error ? ` (${error})` : ""}`];
    });
    const reads = group.filter(isReadThere).length;
    if (group[0].phase.expectsReads && reads < MIN_READS_AFTER_RECOVERY) {
      faults.push(`the replica got ${reads} of ${group.length} calls`);
    }
    return faults.map((fault) => `${labelOf(group[0])}: ${fault}`);
  });
}
