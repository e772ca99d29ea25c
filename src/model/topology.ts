/**
 * The topology: the role and state of every endpoint, as far as this process knows.
 *
 * It is immutable and replaced as a whole (`topology/rules/topology.ts`). Only the {@link Load} of each
 * endpoint changes in place, because every call updates it.
 *
 * @module
 */

import type { BarReason, Decision, PrimaryDecision } from "./decision.ts";
import type { Endpoint } from "./endpoint.ts";
import type { ObservedRole } from "./role-event.ts";
import type { RoleReport } from "./role-report.ts";
import type { LagFigure } from "./shared-state.ts";

/** The load counters of one endpoint in this process. */
export interface Load {
  /** The number of attempts under way. */
  inFlight: number;
  /** The exponentially weighted mean of response times (α 0.2, as in MongoDB's server selection); 0: none yet. */
  latencyMs: number;
  /** Peak EWMA of response times (Finagle): it rises at once and decays over 10 s. Read it together with `peakAt`. */
  peakMs: number;
  /** When `peakMs` was last updated. */
  peakAt: number;
  /** The health score, from 0 (down) to 100 (healthy). */
  score: number;
  /** The replication lag when it was last measured; `undefined`: unknown, or a primary. */
  lagMs: number | undefined;
  /** @internal The last figure of its lag, and the first one since which it has replayed nothing. */
  replay?: { readonly first: LagFigure; readonly last: LagFigure } | undefined;
  /** @internal Until when reads avoid it for having stopped replicating. */
  stoppedUntil?: number;
  /** The current weight of smooth weighted round robin (nginx). */
  credit: number;
  /** @internal Whether round robin has had it as a candidate. */
  isInRotation?: boolean;
  /** @internal How long its last health check took; `Infinity`: it was asked, and has never answered. */
  roundTripMs?: number;
  /** When the last statement that changed rows began, and when the endpoint acknowledged it; `-Infinity`: never. */
  wroteAt?: number;
  acknowledgedAt?: number;
  /** @internal Since when it has answered calls without a gap in which a failover could happen. */
  busySince?: number;
  /** @internal When it last answered a call. */
  busyUntil?: number;
  /** @internal When it last answered a statement that may have committed a write. */
  committedAt?: number | undefined;
  /** The last position that it told a session as the primary, and the `server` that did. */
  reached?: { readonly server: string; readonly position: number } | undefined;
}

/** The counters of a new endpoint. */
export function freshLoad(): Load {
  return {
    inFlight: 0,
    latencyMs: 0,
    peakMs: 0,
    peakAt: 0,
    score: 100,
    lagMs: undefined,
    credit: 0,
    wroteAt: -Infinity,
    acknowledgedAt: -Infinity,
    busySince: Infinity,
    busyUntil: -Infinity,
    committedAt: undefined,
    reached: undefined,
  };
}

/** An endpoint's last report about itself. */
export interface LastRoleReport {
  readonly report: RoleReport;
  readonly at: number;
}

/** A server's claim to be the primary, with its state when it first claimed so. */
export interface PrimaryClaim {
  readonly generation: number;
  readonly since: number;
  /** Whether the server was known as a replica before. If so, it was promoted. */
  readonly wasReplica: boolean;
  /** @internal When it last reported that. */
  readonly replicaAt?: number | undefined;
  /** Its `transactions`, `replicatedAt` and `forkedAt` at that time (`RoleReport`). */
  readonly transactions: number | undefined;
  readonly replicatedAt: number | undefined;
  readonly forkedAt: number | undefined;
  /** Whether the server had newer transactions as a replica than now. If so, it was restored from a backup since. */
  readonly hadMore: boolean;
}

/** An unanswered probe: the server did not answer when it was last asked. */
export interface UnansweredProbe {
  readonly since: number;
  /** When the last probe stayed unanswered. */
  readonly at: number;
  /** A position that the server had reached one second before its last answer; `undefined`: unknown. */
  readonly position: number | undefined;
}

/** What an endpoint's reports show over time, and a single one does not. */
export interface Trend {
  /** Since when it has answered every probe, with one role and one generation. */
  readonly steadySince: number;
  /** The servers that have answered at its address, latest first. */
  readonly servers: readonly string[];
  /** @internal When the latest of them first answered in place of another. */
  readonly restartedAt?: number | undefined;
  /** @internal Since when the server or the database is known to be in read-only mode. */
  readonly readOnlySince?: number | undefined;
  /** @internal Of a replica: since when it has reported that it receives no WAL. */
  readonly disconnectedSince?: number | undefined;
  /** Whether its address leads to several servers at a time, as a load balancer's does. */
  readonly isBalanced: boolean;
  /** Whether the next connection may lead to a primary: the last one did, or one of its several servers is one. */
  readonly reachesPrimary: boolean;
  /** The most transactions that it had as a replica since it last received changes. */
  readonly replicated: number;
  /** The time of the last report after which its transactions grew. */
  readonly grewAfter: number | undefined;
}

/** A replica is taken to follow the primary, although it has shown only an older timeline. */
export interface AssumedLineage {
  /** The primary's generation; `undefined`: none was known. */
  readonly epoch: number | undefined;
  readonly since: number;
  /** Since when it has been behind the primary without receiving anything. */
  readonly behindSince?: number | undefined;
}

/** The endpoint that was the primary last, and its last report in that role. */
export interface LastPrimary extends LastRoleReport {
  readonly id: string;
  /** When the server last reported that it takes writes. */
  readonly writableAt: number;
}

/** One endpoint with its present role and state. */
export interface Member {
  readonly endpoint: Endpoint;
  readonly role: ObservedRole;
  /** The last generation that the endpoint reported as a primary (PostgreSQL: its timeline). */
  readonly generation: number | undefined;
  /** The database's id that the endpoint reported (PostgreSQL: the system identifier). */
  readonly system: string | undefined;
  /** @internal Which of the cluster's databases the endpoint reported last. */
  readonly database?: RoleReport["database"] | undefined;
  /** @internal It is `foreign` because it leads to another database of the right cluster. */
  readonly isOtherDatabase?: true | undefined;
  /** The newest timeline that the endpoint has reported; `undefined`: unknown. It never falls. */
  readonly timeline: number | undefined;
  /** For an `outdated` endpoint: since when every probe has found it following the primary. */
  readonly rightSince: number | undefined;
  /** Set for a replica that serves until positions show whom it follows. */
  readonly presumption?: AssumedLineage | undefined;
  /** For a replica: since when it has reported the same position. */
  readonly stillSince?: number | undefined;
  /** When the endpoint itself last reported its role; `undefined`: the role is only declared so far. */
  readonly confirmedAt: number | undefined;
  /** The endpoint's last report. Absent: there is none yet. */
  readonly said?: LastRoleReport | undefined;
  /** The endpoint's claim to be the primary. Absent: it makes none, or without a generation. */
  readonly claim?: PrimaryClaim | undefined;
  /** @internal Why it must not be the primary. It ends when the server reports another history. */
  readonly bar?: Decision<BarReason> | undefined;
  /** Set while probes stay unanswered. Absent: the last one was answered. */
  readonly absence?: UnansweredProbe | undefined;
  /** An operator or a failover made this endpoint the primary: its next report is accepted without further checks. */
  readonly appointed?: boolean | undefined;
  /** What its reports show over time. Absent: there is none yet. */
  readonly trend?: Trend | undefined;
  /** The endpoint is being removed: it finishes its running calls and gets no new ones. */
  readonly draining: boolean;
  readonly load: Load;
}

/** All endpoints, and the generation of the present primary. */
export interface Topology {
  /**
   * The primary's generation. It rises with a failover, and falls when a primary of an older one is followed.
   * Where the database has no generations, it counts the changes that this process has seen.
   */
  readonly epoch: number;
  /** Whether `epoch` is the database's own generation, and not a count of this process. */
  readonly generations?: boolean;
  /**
   * The id of the database that all endpoints belong to. Absent: unknown, or not enough endpoints have reported
   * it yet.
   */
  readonly system?: string;
  /** @internal The id of the endpoint whose database the others must have. It may have been removed. */
  readonly databaseReference?: string | undefined;
  readonly members: readonly Member[];
  readonly lastPrimary?: LastPrimary | undefined;
  /** @internal Who the primary is, or was last: by this client's own decision, or by the store's record. */
  readonly decision?: PrimaryDecision | undefined;
  /** @internal What other clients have seen of the primary and its rivals. */
  readonly seenByOthers?: {
    /** Other clients reach the primary. That finding is valid until this time. */
    readonly primaryUntil?: number;
    /** When another client last had an answer of the primary, if that was after this client lost it. */
    readonly primaryAt?: number;
    /** Other clients have found this server to be the only running primary. */
    readonly alone?: { readonly id: string; readonly since: number };
    /** The ids of copies that lack a write which another client saw the primary take. */
    readonly lackingWrites?: readonly string[];
  } | undefined;
  /** Since when no primary answers. Absent: one does, or has not been asked yet. */
  readonly vacantSince?: number | undefined;
  /** @internal The last change of the primary by an operator or a failover. */
  readonly assignment?:
    | { readonly from: string; readonly to: string; readonly at: number }
    | undefined;
  /** @internal The ids of running primaries between which the facts do not decide. Writes are refused meanwhile. */
  readonly disputed?: readonly string[] | undefined;
  /**
   * When the claims that were deferred in the first round of probes were applied; `Infinity`: they are
   * being applied now.
   */
  readonly firstRoundUntil?: number;
  /** The last `history` event, for the alert. */
  readonly historyChange?: { readonly at: number; readonly because: string } | undefined;
}

/** The primary's generation; 0: the database has none, or none was reported. */
export function generationOf({ epoch, generations }: Topology): number {
  return generations ? epoch : 0;
}

/** The role in events and statistics. Of two servers in dispute, neither is known to be outdated. */
export function shownRole({ disputed }: Topology, { role, endpoint }: Member): ObservedRole {
  return role === "outdated" && disputed?.includes(endpoint.id) === true ? "unknown" : role;
}

/**
 * Whether no write can succeed at the endpoint. The role alone does not show that: a reader's
 * address has the role `replica` even if it reaches the primary.
 */
export function isOnlyReplica(member: Member): boolean {
  return member.role === "replica" && member.trend?.reachesPrimary !== true;
}
