/**
 * What is known of the roles and replication positions of a client's endpoints.
 *
 * @module
 */

import type { ObservabilityOperation } from "../observability/state.ts";
import type { Bookmark, ReplicationPosition } from "../model/replication-position.ts";
import type { OutcomeKind } from "../model/outcome.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import type { FollowedTimeline } from "../model/shared-state.ts";
import type { LastRoleReport, Member, Topology } from "../model/topology.ts";
import type { PoolClient, PoolEndpoint, PoolScope, PoolSettings } from "../pool/state.ts";
import type { PositionHistory } from "../time/position-history.ts";
import type { RoleCheck } from "./rules/confirmation.ts";
import type { PrimaryPolicy } from "./rules/primary-contest.ts";
import type { RoleReport } from "../model/role-report.ts";
import type { Replacement } from "../pool/rules/replacement.ts";

/** The settings that this folder reads, and those of the folders below. */
export interface TopologySettings extends PoolSettings {
  readonly probe: PoolSettings["probe"] & {
    /** The time between two probes of one endpoint; 0: no probes at intervals. */
    readonly intervalMs: number;
  };
  readonly recovery: PrimaryPolicy;
}

/** The hooks by which this folder calls those above it (`client/hooks.ts`). */
export interface TopologyHooks {
  afterTopologyChange?(): void;
}

/** A client, as far as this folder and those below know it. */
export interface TopologyClient extends PoolClient {
  readonly settings: TopologySettings;
  readonly endpoints: ReadonlyMap<string, TopologyEndpoint>;
  readonly hooks: TopologyHooks;
  topology: Topology;
  readonly replicationPositions: ReplicationPositions;
  /**
   * The first round of probes. All requests share it, because their probes would otherwise wait for
   * each other. `undefined`: no claim was deferred.
   */
  firstRound: FirstRound | undefined;
}

/** An endpoint, as far as this folder and those below know it. */
export interface TopologyEndpoint extends PoolEndpoint {
  /** The endpoint's entry in the topology; replaced when the topology changes. */
  member: Member;
  /** `health/` changes these three. */
  readonly health: { readonly state: "alive" | "suspect" | "down" };
  readonly probes: { readonly answeredAt: number };
  readonly lastError: { readonly kind: OutcomeKind } | undefined;
  /** Its last report as the primary, and the last time at which its address led to no newer one. */
  lastAsPrimary: LastRoleReport | undefined;
  /** `undefined`: its server was never replaced as the primary. */
  replacement: Replacement | undefined;
  /** Its claim to be the primary, while that is not applied (`same-server.ts`). */
  withheldClaim: WithheldClaim | undefined;
  /**
   * The shared state suggests that the server does not follow the primary. This counts until the
   * endpoint has answered a probe.
   */
  mayBeOutdated: boolean;
  /** It gets no call before its database is known to be the right one (`uncompared-database.ts`). */
  isUncompared: boolean;
  /** A hash of the database's name that its server has reported to another client. */
  storedDatabase: string | undefined;
  /** When it was last asked for its role. */
  readonly roleCheck: RoleCheck;
  /** Set once it was presumed to be the primary: how a call checks that (`presumed-primary.ts`). */
  presumption: "askWithCall" | "askFirst" | undefined;
  /** The server's recent WAL positions, while it is the primary. */
  positionHistory: PositionHistory;
  /**
   * The positions of its servers, by the name that each reports: one address may lead to several.
   */
  readonly positions: Map<string, ReplicationPosition>;
  /** What the store knows of its timeline as a replica. */
  follows: FollowedTimeline | undefined;
  /** The role in which it was asked for its position and reported none. */
  reportsNoPosition: Member["role"] | false;
  /** The last bookmark that it did not reach in time. */
  missedBookmark: MissedBookmark | undefined;
}

/** The I/O that calls may use, as far as this folder and those below know it. */
export interface TopologyScope extends PoolScope {
  readonly client: TopologyClient;
}

/** A call under way, as far as this folder and those below know it. */
export interface TopologyOperation extends ObservabilityOperation {
  /** Changes to "write" when a replica refuses a statement that was taken for a read. */
  work: "read" | "write";
  readonly preference: ReadPreference;
  /** The position that a read has to see at least. */
  readonly bookmark: Bookmark | undefined;
  /** Whether the replica that runs the call was asked for its position. */
  isPositionChecked: boolean;
}

/**
 * A claim that waits for the end of the first round. `probes` identifies the process or request
 * that has deferred the claim, which alone may call `wake`.
 */
export interface DeferredClaim {
  readonly probes: object;
  readonly apply: () => void;
  readonly wake: () => void;
}

/** The claims that are deferred until the other endpoints have answered (`first-round.ts`). */
export interface FirstRound {
  readonly claims: Map<TopologyEndpoint, DeferredClaim>;
  readonly since: number;
}

/** A claim to be the primary that was not applied, and since when it is known. */
export interface WithheldClaim {
  readonly report: RoleReport;
  readonly since: number;
}

/**
 * What is known of the history of one cluster. The object is replaced when new positions can no
 * longer be compared with the old ones.
 */
export interface ClusterHistory {
  /** The system identifier of the database; `undefined`: not reported yet. */
  system: string | undefined;
  /** The primary's last report of its position, with the earliest `timelineSince` of that timeline. */
  primary: ReplicationPosition | undefined;
  /** Positions on its timeline that the primary had passed, and by when; the earliest first. */
  passed: readonly { readonly position: bigint; readonly at: number }[];
  /** For each timeline, the position at which it forked from the timeline before. */
  readonly forks: Map<number, number>;
  /** The newest timeline that a primary is known to have written. */
  timeline: number;
  /** The cluster that this one has replaced, by an upgrade or a restore. */
  former: Pick<ClusterHistory, "system" | "timeline"> | undefined;
}

/** What this process knows of bookmarks. */
export interface ReplicationPositions {
  history: ClusterHistory;
  /**
   * Reads with a bookmark that a replica answered, and how many of those replicas were first asked
   * for their position.
   */
  byReplica: number;
  asked: number;
  /** How often a replica that was asked had not reached the bookmark in time. */
  behind: number;
  /** Reads with a bookmark that the primary answered. */
  byPrimary: number;
  /**
   * Reads that went to the primary because the session's bookmark was not known yet, or cannot be
   * read.
   */
  pinned: number;
}

/** A bookmark that a replica did not reach in time, and until when it is not asked again. */
export interface MissedBookmark {
  readonly bookmark: Bookmark;
  readonly until: number;
}
