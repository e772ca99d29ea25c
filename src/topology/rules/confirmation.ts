/**
 * A declared, listed, remembered or stored role is a hint with an age: a write needs a primary whose rivals were asked
 * within `CONFIRMED_MS`, by this client or by another one that told the store. Pure; `call/selection/confirm-primary.ts` asks, and
 * `choose-primary.ts` decides if a rival claims the role.
 *
 * @module
 */

import type { Member, Topology } from "../../model/topology.ts";
import type { RoleReport } from "../../model/role-report.ts";
import { undecidedBy } from "./primary-claims.ts";
import { BRIEF_MS, CONFIRMED_MS, IDLE_BYTES } from "./primary-contest.ts";
import { SILENCE_MS } from "./silence-limits.ts";

/** A write renews a confirmation of this age, and does not wait for that. */
export const RENEW_MS: number = CONFIRMED_MS / 2;

export type ProbeStage = keyof typeof SILENCE_MS.write;

/** When an endpoint was asked for its role. Plain data, which requests share. */
export interface RoleCheck {
  /** When the last question was put that it has answered, or has left unanswered for long enough. */
  checkedAt: number;
  /** The stage of its latest probe, and since when. */
  stage: ProbeStage;
  stageAt: number;
  /** When another client last found it a replica, or down. */
  storedAt?: number;
  /** The timeline on which another client found it the primary, unless it has answered this one since. */
  storedTimeline?: number | undefined;
  /** Of a primary: since when a newer timeline is known whose primary does not answer. */
  doubtedSince?: number | undefined;
  /** A write needs its report: a login is to ask for it. */
  isWanted?: boolean;
}

/** An endpoint, as far as this rule needs it. */
export interface Contender {
  readonly member: Member;
  readonly roleCheck: Readonly<RoleCheck>;
  readonly connector: { readonly scalesToZero?: boolean; readonly hasFixedRole?: boolean };
}

/** The endpoints that may have been promoted in this one's place. A database that sleeps is not woken for that. */
export function rivalsOf<E extends Contender>(primary: E, all: Iterable<E>): E[] {
  return [...all].filter(({ member, connector }) =>
    member !== primary.member && member.endpoint.access !== "readOnly" && !member.draining &&
    connector.scalesToZero !== true && connector.hasFixedRole !== true
  );
}

/** The time of the oldest answer on which the primary's role rests; `Infinity`: it has no rival. */
export function confirmedAt({ member }: Contender, rivals: readonly Contender[]): number {
  const appointedAt = member.appointed === true ? member.confirmedAt : undefined;
  return Math.max(appointedAt ?? -Infinity, Math.min(...rivals.map(knownAt)));
}

/**
 * Whether at least `count` replicas stream from the primary. An ordinary role cannot see which ones, and a standby that is
 * not listed returns to an old primary. So one that has crashed and has taken no writes since is not believed.
 */
export function isFollowedBy(count: number, report: RoleReport): boolean {
  const { followers = 0, position = 0, replayedPosition = -Infinity, forkedAt } = report;
  return followers >= count && (forkedAt !== undefined || position - replayedPosition > IDLE_BYTES);
}

/** As `answerBy`, for an answer that has not been needed since `neededUntil`. */
export function nearbyAnswerBy(check: RoleCheck, since: number, neededUntil: number): number {
  if (check.stage === "answered") return answerBy(check, since);
  return (check.stage === "answering" || check.stage === "loggingIn" ? neededUntil : since) +
    SILENCE_MS.nearby;
}

/** When this client or another one last asked the rival. */
export function knownAt({ roleCheck: { checkedAt, storedAt = -Infinity } }: Contender): number {
  return Math.max(checkedAt, storedAt);
}

/** The ids of the endpoints whose reports are needed to decide a rival's claim, or to compare timelines. */
export function awaitedReports(
  topology: Topology,
  primary: Contender,
  rivals: readonly Contender[],
): readonly string[] {
  const claimants = rivals.map(({ member }) => member).filter((
    { role, said: lastReport, absence },
  ) => role !== "primary" && lastReport?.report.role === "primary" && absence === undefined);
  const { said: lastReport, absence, endpoint } = primary.member;
  const isNeeded = claimants.length > 0
    ? lastReport === undefined || absence !== undefined
    : lastReport === undefined && absence === undefined && missingTimeline(rivals) > 1;
  return isNeeded ? [endpoint.id] : claimants.flatMap((m) => undecidedBy(topology, m.endpoint.id));
}

/** Whether a rival that does not answer may be the primary of a newer timeline, which is known to exist. */
export function isOutranked({ member }: Contender, rivals: readonly Contender[]): boolean {
  return member.appointed !== true && missingTimeline(rivals) > (member.generation ?? Infinity);
}

/** Until when writes wait for that rival. Then the only living primary is followed, as in `sole-primary.ts`. */
export function doubtedUntil({ doubtedSince = -Infinity }: RoleCheck): number {
  return doubtedSince + BRIEF_MS;
}

/** Whether the last question to the endpoint brought no report. */
export function isUnheard(
  { member: { said: lastReport, absence }, roleCheck }: Contender,
): boolean {
  return lastReport === undefined || absence !== undefined || lastReport.at < roleCheck.checkedAt;
}

/** The newest timeline that the store or a replica tells of, and whose primary this client has not met; 0: none. */
function missingTimeline(rivals: readonly Contender[]): number {
  if (!rivals.some(isUnheard)) return 0;
  const newest = Math.max(...rivals.map((one) => {
    if (isUnheard(one)) return one.roleCheck.storedTimeline ?? 0;
    const { receiving, timeline = 0 } = one.member.said?.report ?? {};
    return receiving === true && one.member.role !== "foreign" ? timeline : 0;
  }));
  return rivals.some(({ member }) => member.generation === newest) ? 0 : newest;
}

/**
 * Until when a probe's answer is waited for, by one who has needed it `since` then. `latest` applies to a server that has
 * given no sign of life.
 */
export function answerBy(
  { stage, stageAt }: RoleCheck,
  since: number,
  latest: number = Infinity,
): number {
  // An older probe was cut off with its request, or frozen with its process.
  const until = (stageAt > since - CONFIRMED_MS ? stageAt : since) + SILENCE_MS.write[stage];
  return stage === "answering" || stage === "answered" ? until : Math.min(until, latest);
}
