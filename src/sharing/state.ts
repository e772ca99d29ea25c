/**
 * What this folder reads of a client, its endpoints and its calls.
 *
 * @module
 */

import type { CallClient, CallHooks, CallScope, CallSettings, Operation } from "../call/state.ts";
import type { HealthEndpoint, StoredFindings } from "../health/state.ts";
import type { ClusterRules } from "../model/cluster-rules.ts";
import type { Snapshot, StateChange } from "../model/shared-state.ts";
import type { Timer } from "../ports/runtime.ts";
import type { Store } from "../ports/store.ts";
import type { Circuit } from "../health/rules/circuit-breaker.ts";
import type { AdoptedState } from "./rules/adopt.ts";
import type { CachedSnapshot } from "./rules/merge.ts";
import type { AlertQueues } from "../observability/alert-queues.ts";

/** The store, and how it is used. */
export interface StoreSettings {
  /** `undefined`: each process decides by itself. */
  readonly store: Store | undefined;
  /** The timeout of one request to the store. */
  readonly timeoutMs: number;
  /** How long the first calls of a process wait for the shared state. `undefined`: a call for the primary may wait longer. */
  readonly coldWaitMs: number | undefined;
  readonly rules: ClusterRules;
}

/** The settings that this folder reads, and those of the folders below. */
export interface SharingSettings extends CallSettings {
  readonly sharing: StoreSettings;
}

/** The hooks of this folder and those below. Through some, others use it without bringing it into a bundle that has no store. */
export interface SharingHooks extends CallHooks {
  /** Writes the warnings that have waited for a sync. */
  checkFaults?(): void;
  /** A snapshot has been applied. */
  afterSnapshot?(): void;
  /** Syncs for an operator: ahead of the schedule if `isUrgent`. Never rejects. */
  refreshSharedState?(scope: SharingScope, isUrgent: boolean): Promise<void>;
  /** Work to be done once the background work of a request is over. Never rejects. */
  afterRequest?(scope: SharingScope): Promise<void>;
}

/** A client, as far as this folder and those below know it. */
export interface SharingClient extends CallClient {
  readonly settings: SharingSettings;
  readonly endpoints: ReadonlyMap<string, SharingEndpoint>;
  readonly scope: SharingScope;
  /** The shared state; `undefined`: there is no store. */
  readonly sharedState: SharedState | undefined;
  readonly hooks: SharingHooks;
  readonly alerting: AlertClaims;
}

/** The alerts that this client claims in the store. */
export interface AlertClaims extends AlertQueues {
  /** Its last claim under each key. A snapshot that still lacks it must not repeat it. */
  readonly claimed: Map<string, { readonly after: number; readonly at: number }>;
}

/** An endpoint, as far as this folder and those below know it. */
export interface SharingEndpoint extends HealthEndpoint {
  /** What this process reports of the endpoint, and what others reported. */
  readonly shared: EndpointSharedState;
}

/** The owner of the I/O, a process or a request, as far as this folder and those below know it. */
export interface SharingScope extends CallScope {
  readonly client: SharingClient;
}

/** A call under way, as far as this folder and those below know it. */
export interface SharingOperation extends Operation {
  readonly scope: SharingScope;
  readonly endpoint: SharingEndpoint | undefined;
}

/** Plain data, except for the store and a timer. */
export interface SharedState {
  readonly store: Store;
  /** `sync` of `sync.ts`, for code that must not bring it along where there is no store. */
  readonly sync: (client: SharingClient, share: SharedState, limitMs?: number) => Promise<void>;
  /** Until when calls wait for the second request to a store that has not answered the first; `undefined`: none was sent. */
  askedAgainUntil: number | undefined;
  /** The name under which this process reports, drawn at random with the first report. */
  reporter: string;
  cached: CachedSnapshot | undefined;
  /** The last snapshot, under the ids that the store gave it (`server-identity.ts`). */
  untranslated: Snapshot | undefined;
  /** The ids of the endpoints that this process has removed, and not added again. */
  readonly removedHere: Set<string>;
  /** When the next sync is due; `-Infinity`: with the first call. */
  dueAt: number;
  /**
   * When the sync under way began; `undefined`: none is. The promise is not kept, because it
   * belongs to one request.
   */
  syncingSince: number | undefined;
  /** When the last sync began, and when the last sync that was answered began. */
  syncedAt: number;
  answeredAt: number;
  /**
   * Until when calls wait for a snapshot, and which snapshot it is to replace; `-Infinity`: none
   * has arrived yet.
   */
  coldUntil: number;
  coldFor: number | undefined;
  circuit: Circuit;
  /** The circuit breaker of the store has opened, and no sync has succeeded since. */
  isStoreLost: boolean;
  /** A warning has said that the store fails. */
  hasWarned: boolean;
  /** There is something to report that other processes do not know. */
  hasNews: boolean;
  /**
   * A snapshot is being applied. The events that this causes are nothing new to other processes.
   */
  isApplying: boolean;
  /**
   * The last command about roles that was applied. A store that lost its data numbers them anew,
   * under a new `origin`.
   */
  lastRoleCommand: { readonly origin: string; readonly number: number } | undefined;
  /** The number of the latest record of decisions that this process has seen; 0: none. */
  decisionNumber: number;
  /** The `origin` of the store when its record last had this process's primary. */
  decisionOrigin: string | undefined;
  /** A summary of the last proposal for which a sync was brought forward. */
  lastProposal: string;
  /** Which process monitors the endpoints for all, where a lease elects one. */
  prober: "mine" | "theirs" | "none";
  leaseAt: number;
  timer: Timer | undefined;
  /** When the last call was made. */
  calledAt: number;
  /** Whether the store has recorded a report of this process. */
  isCounted: boolean;
  /** Whether a request already lasts until the report is sent. */
  isAwaited: boolean;
  /** How many syncs in a row have kept the interval. */
  regularSyncs: number;
  /** The last refusal of a write that an event has reported. */
  refusal: string | undefined;
  /** When the first sync began. */
  startedAt: number;
  readonly counts: ShareCounts;
}

/** Counters since the start. */
export interface ShareCounts {
  syncs: number;
  failures: number;
  granted: number;
}

/** The part that belongs to one endpoint. */
export interface EndpointSharedState extends StoredFindings {
  /** The recorded changes, with their ages in the last snapshot. */
  changes: readonly StateChange[];
  /** What the last snapshot led to here. */
  adopted: AdoptedState | undefined;
  /** The token of the last trial that was granted to this process, and whether it still runs, or has to be repeated with a call's credentials. */
  granted: { readonly token: number; isRunning: boolean; needsCaller?: boolean } | undefined;
  /** When the attempts that have failed in a row began. */
  failingSince: number;
  /** The result of a claimed trial, until the store has received it. */
  trial: { readonly token: number; readonly passed: boolean } | undefined;
  /** When the role was reported by others. Such a role is not reported again. */
  roleAt: number | undefined;
  /** When the endpoint last failed by the evidence of this process. */
  failedAt: number;
  calledAt: number;
  downSince: number | undefined;
  failures: StoredFindings["failures"];
  suspicion: StoredFindings["suspicion"];
  /** When a call to it last led to a report or a check (`shared-calls.ts`). */
  followedAt: number;
  /** When a probe was found to take too long. */
  slowProbeAt: number;
  /** The last claim that was checked, and when. */
  rejectedClaim: { readonly claim: string; readonly at: number } | undefined;
  /** A command removed the endpoint in all processes. */
  removedForAll: boolean;
}
