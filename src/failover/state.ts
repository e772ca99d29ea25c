/**
 * The state and the settings of failover, for one client, endpoint, scope and call.
 *
 * @module
 */

import type { LadderOptions } from "../health/rules/recovery-ladder.ts";
import type {
  SharingClient,
  SharingEndpoint,
  SharingOperation,
  SharingScope,
  SharingSettings,
} from "../sharing/state.ts";
import type { FailoverMemory } from "./failover-state.ts";
import type { Buffering, BufferingLimits } from "./rules/buffering.ts";
import type { PromotionAttempts } from "./rules/promotion-attempts.ts";
import type { AdmissionTicket } from "../call/state.ts";
import type { WaitPolicy } from "./rules/wait-policies.ts";
import type { Subrequests } from "./rules/subrequests.ts";
import type { InContext, Timer } from "../ports/runtime.ts";
import type { Queue } from "../async/queue.ts";
import type { WatchedWork } from "../async/request-watchdog.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { RunningFailover } from "../routing/state.ts";

/** The settings for recovery and failover. */
export interface RecoverySettings extends LadderOptions {
  /** Whether a dead primary is replaced without a person. */
  readonly failover: "manual" | "automatic";
  /** How many standbys must have a commit before it is acknowledged; 0: as many as the database is configured for. */
  readonly synchronous: number;
  /** How long a failover waits for a dead primary to come back. */
  readonly failoverAfterMs: number;
  /** Whether the declared primary becomes the primary again without a person, and after how long as a replica. */
  readonly failback: "manual" | "automatic";
  readonly failbackAfterMs: number;
  /** Whether the only living primary is followed although it has another history. */
  readonly onHistoryChange: "follow" | "refuse";
  readonly promote: PromoteHook | undefined;
  readonly demote: DemoteHook | undefined;
}

/** The failover for which a hook is called. */
export interface PromoteTerms {
  /** The id of the former primary. */
  readonly from: string;
  /** The generation (PostgreSQL: timeline) of the last known primary; 0: unknown. */
  readonly epoch: number;
  /** Fires when holdfast stops waiting for the hook. */
  readonly signal: AbortSignal;
}

/**
 * Promotes the endpoint `to`, for example through a provider's API. Resolve once the promotion is requested: holdfast
 * then waits until the server reports that it is the primary. The hook must be safe to repeat, and another process may
 * call it too. Pass on `epoch` if the provider can use it to refuse a second promotion.
 */
export type PromoteHook = (to: string, terms: PromoteTerms) => Promise<void>;

/** The switchover for which a hook is called. */
export interface DemoteTerms {
  /** The id of the new primary. */
  readonly to: string;
  /** The new primary's generation (PostgreSQL: timeline); 0: unknown. */
  readonly epoch: number;
  /** Fires when holdfast stops waiting for the hook. */
  readonly signal: AbortSignal;
}

/** Restarts the former primary `from` as a replica of the new primary, after a switchover. */
export type DemoteHook = (from: string, terms: DemoteTerms) => Promise<void>;

/** How calls wait while no endpoint can take them. */
export interface BufferSettings extends BufferingLimits {
  /** The limit of the wait queue: `circuit.maxWaiting` is another name for it. */
  readonly maxWrites: number;
  readonly maxBytes: number;
  /** Whether the options say that a primary will come, so that calls also wait for an address that never answered. */
  readonly expectsFailover: boolean;
  /** `false`: the options of retries or of the circuit breaker ask for a quick refusal. */
  readonly waitsForRecovery: boolean;
}

/** The settings that this folder reads, and those of the folders below. */
export interface FailoverSettings extends SharingSettings {
  readonly recovery: RecoverySettings;
  readonly buffer: BufferSettings;
}

/** A client, as far as this folder and those below know it. */
export interface FailoverClient extends SharingClient {
  readonly settings: FailoverSettings;
  readonly endpoints: ReadonlyMap<string, FailoverEndpoint>;
  readonly scope: FailoverScope;
  /** The calls that no endpoint can take yet. */
  readonly waitQueue: WaitQueue;
  runningFailover: RunningFailover | undefined;
  /** When the last search for the primary ended. */
  searchedAt: number;
  /** What the next failover needs to know from before. */
  readonly failoverMemory: FailoverMemory;
}

/** An endpoint, as far as this folder and those below know it. */
export interface FailoverEndpoint extends SharingEndpoint {
  /** For a lost primary: the tries of its automatic failover. */
  promotionAttempts: PromotionAttempts;
  /** For a lost primary: the replicas that were asked to promote and have not reported themselves primary. */
  askedToPromote: readonly string[];
}

/** An outage of an endpoint, as its callers see it. */
export interface Outage {
  since: number;
  /** When a call last needed the endpoint. */
  neededAt: number;
  /** When it last failed a call that then waited, or a probe as the primary. */
  failedAt: number;
}

/** The owner of I/O (the process or one request), as far as this folder and those below know it. */
export interface FailoverScope extends SharingScope {
  readonly client: FailoverClient;
  readonly pending: SharingScope["pending"] & {
    /** A search for the primary. */
    primarySearch?: Promise<void> | undefined;
    /** A request's calls in the wait queue, in the order in which they came. */
    pollingCalls?: Set<PollingCall>;
  };
}

/** A call under way, as far as this folder and those below know it. */
export interface FailoverOperation extends SharingOperation {
  readonly scope: FailoverScope;
  /** The wait queue's count of subrequests when the call first waited. */
  subrequestsBefore: number | undefined;
}

/** Why a call waits. */
export interface Wait {
  readonly policy: WaitPolicy;
  /** Whether only a primary can serve the call. Those calls are admitted little by little, the others together. */
  readonly needsPrimary: boolean;
}

/** One call in the queue. */
export interface WaitingCall extends Wait, WatchedWork {
  readonly operation: FailoverOperation;
  readonly bytes: number;
  /** The caller's asynchronous context, in which a round of probes can get its credentials. */
  readonly inContext: InContext | undefined;
  state: "waiting" | "admitted" | "left";
  wake: (() => void) | undefined;
}

/** A call in the queue, as its own request knows it. */
export interface PollingCall {
  readonly call: WaitingCall;
  readonly since: number;
  /** Its shortest pause between two polls. */
  readonly leastMs: number;
  /** Whether the request's first waiting call polls for it. */
  isPolledFor: boolean;
  /** Whether a slow probe that it began has failed since its last poll. */
  hasProbeFailed: boolean;
  /** Ends its pause. Only its own request may call this. */
  wake: (() => void) | undefined;
}

/** A primary that became a replica: a failover is under way, or its address leads to another server for a while. */
export interface LostPrimary {
  readonly endpoint: HealthEndpoint;
  readonly since: number;
  /** When a new session was last probed. */
  askedAt: number;
}

/** The wait queue of one client. */
export interface WaitQueue {
  readonly limits: BufferSettings;
  buffer: Buffering;
  /** The calls in the order in which they came: those that need a primary, and the others. */
  readonly forPrimary: Queue<WaitingCall>;
  readonly others: Queue<WaitingCall>;
  /** The calls that count for the limit, and their size. */
  waiting: number;
  bytes: number;
  /** The request that searches for the primary for all: it is the first to have a connection there. */
  searcher: WaitingCall | undefined;
  readonly tickets: Set<AdmissionTicket>;
  /** The last primary, if it reports itself a replica since and there is no other primary. */
  lostPrimary: LostPrimary | undefined;
  /** Endpoints that became the primary during the search: their circuits' failures are from before. */
  readonly newPrimaries: Set<HealthEndpoint>;
  /** When the search for the primary began; `undefined`: there is none. */
  searchingSince: number | undefined;
  /** The primary's probe that the last round found under way, and whether another one runs beside it. */
  readonly overtaking: { lastSeen?: Promise<unknown> | undefined; isUnderWay?: boolean };
  /** When the last round of probes began. */
  roundAt: number;
  /** How many waiting calls the rounds pass over, because a login with their credentials has failed. */
  refusedCallers: number;
  readonly subrequests: Subrequests;
  /** The counts when the first call joined the present buffering; `undefined`: none has, and no event reports it. */
  atBegin: Readonly<WaitQueue["counts"]> | undefined;
  /** The last outage of each endpoint that calls have waited for. */
  readonly outages: WeakMap<HealthEndpoint, Outage>;
  /** The rounds' backoff for each endpoint that is full. */
  readonly fullProbes: WeakMap<HealthEndpoint, { count: number; askedAt: number; pauseMs: number }>;
  /** When a call last began to wait that had made no attempt. */
  untriedAt: number | undefined;
  nextRoundTimer: Timer | undefined;
  readonly counts: WaitQueueCounts;
}

/** Counts since the start, and of the present buffering. */
export interface WaitQueueCounts {
  admitted: number;
  refused: number;
  expired: number;
  lastPauseMs: number;
}
