/**
 * Decides when the primary is certain enough for a write. An old primary does not know that it has
 * been replaced, so a role from the options, an earlier probe or the store is only a hint. A write
 * needs a primary whose *rivals*, the servers that may have been promoted in its place, were asked
 * for their roles within `CONFIRMED_MS`: by this client, or by another one that told the store.
 *
 * `call/selection/confirm-primary.ts` asks the rivals, and `choose-primary.ts` decides if one of
 * them reports that it is a primary.
 *
 * @module
 */

import type { Member, Topology } from "../../model/topology.ts";
import type { RoleReport } from "../../model/role-report.ts";
import { undecidedBy } from "./primary-claims.ts";
import { BRIEF_MS, CONFIRMED_MS, IDLE_BYTES } from "./primary-contest.ts";
import { SILENCE_MS } from "./silence-limits.ts";

/** A write that finds a confirmation of this age renews it in the background. */
export const RENEW_MS: number = CONFIRMED_MS / 2;

export type ProbeStage = keyof typeof SILENCE_MS.write;

/** When an endpoint was asked for its role. Plain data, which requests share. */
export interface RoleCheck {
  /** When the last probe began that the endpoint answered, or left unanswered for long enough. */
  checkedAt: number;
  /** The stage of the endpoint's latest probe, and when that stage began. */
  stage: ProbeStage;
  stageAt: number;
  /** When another client last found the endpoint to be a replica, or down. */
  storedAt?: number;
  /**
   * The timeline on which another client found the endpoint to be the primary. It is cleared when
   * the endpoint answers this client.
   */
  storedTimeline?: number | undefined;
  /** Of a primary: since when a newer timeline is known whose primary does not answer. */
  doubtedSince?: number | undefined;
  /** A write needs the endpoint's role report, so the next login asks for it. */
  isWanted?: boolean;
}

/** An endpoint, as far as this rule needs it. */
export interface Contender {
  readonly member: Member;
  readonly roleCheck: Readonly<RoleCheck>;
  readonly connector: { readonly scalesToZero?: boolean; readonly hasFixedRole?: boolean };
}

/**
 * The endpoints that may have been promoted in the primary's place. A database that scales to zero
 * is left out, because a probe would wake it.
 */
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
 * Whether at least `count` replicas stream from the primary. A database role without monitoring
 * privileges cannot see which standbys those are, and a standby that the client does not list
 * reconnects to an old primary. So the count is not trusted if the primary has been through crash
 * recovery and has taken no writes since.
 */
export function isFollowedBy(count: number, report: RoleReport): boolean {
  const { followers = 0, position = 0, replayedPosition = -Infinity, forkedAt } = report;
  return followers >= count && (forkedAt !== undefined || position - replayedPosition > IDLE_BYTES);
}

/**
 * Like `answerBy`, for an answer that the write has not needed since `neededUntil`. The write waits
 * only as long as a server in the same region takes.
 */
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
  ) => role !== "primary" && lastReport?.report.role === "primary" && !absence);
  const { said: lastReport, absence, endpoint } = primary.member;
  const isNeeded = claimants.length > 0
    ? !lastReport || absence !== undefined
    : !lastReport && !absence && missingTimeline(rivals) > 1;
  return isNeeded ? [endpoint.id] : claimants.flatMap((m) => undecidedBy(topology, m.endpoint.id));
}

/** Whether a rival that does not answer may be the primary of a newer timeline, which is known to exist. */
export function isOutranked({ member }: Contender, rivals: readonly Contender[]): boolean {
  return member.appointed !== true && missingTimeline(rivals) > (member.generation ?? Infinity);
}

/**
 * Until when writes wait for the silent primary of a newer timeline. After that the only primary
 * that answers gets them, as in `sole-primary.ts`.
 */
export function doubtedUntil({ doubtedSince = -Infinity }: RoleCheck): number {
  return doubtedSince + BRIEF_MS;
}

/** Whether the endpoint's last probe brought no report. */
export function isUnheard(
  { member: { said: lastReport, absence }, roleCheck }: Contender,
): boolean {
  return !lastReport || absence !== undefined || lastReport.at < roleCheck.checkedAt;
}

/**
 * The newest timeline that the store or a replica reports, if this client has no report from that
 * timeline's primary. Otherwise 0.
 */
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
 * The deadline for a probe's answer, for a caller that began to wait at `since`. If the server has
 * not replied to the login or the probe, the deadline is at most `latest`.
 */
export function answerBy(
  { stage, stageAt }: RoleCheck,
  since: number,
  latest: number = Infinity,
): number {
  // A stage that began long before the wait is not the server's fault: the probe was cut off with
  // its request, or frozen with its process.
  const until = (stageAt > since - CONFIRMED_MS ? stageAt : since) + SILENCE_MS.write[stage];
  return stage === "answering" || stage === "answered" ? until : Math.min(until, latest);
}
