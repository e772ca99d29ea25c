/**
 * Candidate selection: the replica with the most changes loses no commit when it becomes the primary.
 *
 * @module
 */

import { type AnsweringServer, follows, isPrepared } from "./quorum.ts";

/** Positive: `a` has more changes than `b`. The timeline decides first, as positions of two timelines cannot be compared. */
export function compareAdvance(a: AnsweringServer, b: AnsweringServer): number {
  return (a.view.timeline ?? 0) - (b.view.timeline ?? 0) ||
    Math.sign(Number(a.view.position - b.view.position));
}

/** Whether the replicas can be compared: all report their timeline, or none does. */
export function areComparable(replicas: readonly AnsweringServer[]): boolean {
  const telling = replicas.filter(({ view }) => view.timeline !== undefined).length;
  return telling === 0 || telling === replicas.length;
}

/**
 * All replicas with the most changes, the best candidate first: it may lead, and looks most like the candidate of another
 * coordinator. Among equals that choice costs nothing, and a second primary of the same timeline would be a disaster.
 */
export function mostAdvanced(replicas: readonly AnsweringServer[]): readonly AnsweringServer[] {
  const followers = (leader: AnsweringServer) =>
    replicas.filter((one) => follows(one, leader)).length;
  return replicas.filter((one) => replicas.every((other) => compareAdvance(one, other) >= 0))
    .sort((a, b) =>
      Number(b.isPromotable) - Number(a.isPromotable) || followers(b) - followers(a) ||
      Number(isPrepared(b)) - Number(isPrepared(a)) ||
      b.view.standbys.length - a.view.standbys.length
    );
}

/** Why the replica with the most changes is not promoted automatically. */
export function stoppedReceiving(id: string, from: string): string {
  return `"${id}" had stopped receiving while "${from}" still answered, and lacks the writes since: ` +
    `bring "${from}" or a current replica back, or accept their loss with failover(from, to)`;
}
