/**
 * A replaced primary that runs while the recorded primary is absent. It lacks every write since the failover, and the
 * absence is usually a reboot. So it becomes a *stand-in* only after `STAND_IN_MS` (`sole-primary.ts`) or by an operator's
 * command, and gives the role back if it has taken no write (`choose-primary.ts`).
 *
 * @module
 */

import type { WriteCounts } from "../../model/decision.ts";
import { digest } from "../../model/digest.ts";
import { declaredId, failoverCommand } from "../../model/endpoint.ts";
import type { Member, Topology } from "../../model/topology.ts";
import { findMember, reportOf } from "./members.ts";
import { CONFIRMED_MS } from "./primary-contest.ts";

/**
 * How long the primary keeps its right to the role: against a server that it has replaced, and against another cluster
 * that stands in for it. A machine has rebooted by then (our choice).
 */
export const STAND_IN_MS = 600_000;

/** An idle backend reports its changed rows this late (`PGSTAT_IDLE_INTERVAL` in PostgreSQL's `pgstat.c`). */
const COUNTED_MS = 10_000;

/** The recorded primary, if it does not answer and has replaced this server of its cluster. */
export function absentSuccessor(topology: Topology, member: Member): Member | undefined {
  if (member.bar?.reason !== "replaced" || member.role === "foreign") return undefined;
  const successor = findMember(topology, topology.decision?.id ?? "");
  return successor?.absence && !successor.draining && successor !== member ? successor : undefined;
}

/** Whether an operator has chosen the server in place of its absent successor. */
export function isChosenAsStandIn(topology: Topology, member: Member): boolean {
  const { assignment, decision } = topology;
  return assignment?.to === member.endpoint.id && assignment.at > (decision?.at ?? Infinity) &&
    absentSuccessor(topology, member) !== undefined;
}

/** Why a running server gets no calls, and how to choose it; `undefined`: it waits for no successor. */
export function whyNoStandIn(topology: Topology, member: Member): string | undefined {
  const successor = member.claim && !member.absence ? absentSuccessor(topology, member) : undefined;
  if (!successor) return undefined;
  const [from, to] = [successor.endpoint.id, member.endpoint.id];
  const command = failoverCommand(from, to);
  const how = command === undefined
    ? `remove the host of "${from}" from the URL`
    : `run \`${command}\` or call db.failover("${declaredId(from)}", "${declaredId(to)}")`;
  return `"${from}" has replaced it, so by default it takes over only after ten minutes. Start "${from}", or, to use "${to}" at once without the writes since then, ${how}`;
}

/** What the server's last report says about its writes. */
export function writeCountsOf(member: Member): WriteCounts | undefined {
  const { transactions, changedRows, server, replayedPosition } = reportOf(member);
  if (transactions === undefined) return undefined;
  if (changedRows === undefined) return { transactions };
  // A crash resets the counter, so it is only comparable within one run and one recovery.
  return { transactions, rows: digest([changedRows, server, replayedPosition].join()) };
}

/** Whether `standIn` has stood in for `returned`, and has taken no write. */
export function isUnwrittenStandIn(
  decision: Topology["decision"],
  standIn: Member,
  returned: Member,
): boolean {
  if (decision?.id !== standIn.endpoint.id || returned.bar?.reason !== "abandoned") return false;
  const [before, present] = [decision.baseline, writeCountsOf(standIn)];
  if (!before || !present || (standIn.load.wroteAt ?? -Infinity) >= decision.at) return false;
  if (present.transactions === before.transactions) return true;
  // Maintenance uses transaction ids too. The counter of rows decides, once it has the last write that a client
  // can have sent before it noticed the return.
  const { reportedAt = NaN, startedAt = NaN } = reportOf(returned);
  return before.rows !== undefined && present.rows === before.rows &&
    reportedAt - startedAt > CONFIRMED_MS + COUNTED_MS;
}
