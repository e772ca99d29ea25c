/**
 * Compares the recorded calls with the last primary. Pure: a history goes in, breaches of these rules come out.
 *
 * - `lost`: every acknowledged write is there
 * - `twice`: no write is there twice, acknowledged or not
 * - `denied`: no write is there whose error said `executed: "no"`
 * - `unasked`: no write is there that no process sent
 * - `counter`: a counter is between its acknowledged calls and those plus the ones with an unknown outcome
 * - `money`: each balance is the sum of the transfers that are there, and so is the total
 * - `session`: a session never reads less than it wrote or read before
 * - `primaries`: only one server wrote on each timeline, and none acknowledged after its successor had
 * - `replicas`: all servers have the same rows
 */

import { checkCounters } from "./checks/counters.ts";
import { checkMoney } from "./checks/money.ts";
import { checkPrimaries } from "./checks/primaries.ts";
import { checkReplicas } from "./checks/replicas.ts";
import { checkSessions } from "./checks/sessions.ts";
import { checkTraces } from "./checks/traces.ts";
import type { Violation } from "./checks/violation.ts";
import type { FinalState } from "./final-state.ts";
import type { Op } from "./history.ts";

/** Every breach of every rule; none: the run was clean. */
export function check(ops: readonly Op[], final: FinalState): readonly Violation[] {
  return [
    ...checkTraces(ops, final),
    ...checkCounters(ops, final),
    ...checkMoney(final),
    ...checkSessions(ops, final),
    ...checkPrimaries(ops, final),
    ...checkReplicas(final),
  ];
}
