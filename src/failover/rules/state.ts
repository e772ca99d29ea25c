/**
 * The input of the failover plan (every server's own report, and the settings), and its output, a step.
 *
 * @module
 */

import type { ServerView } from "../../model/server-view.ts";

/** One server as the coordinator of the failover sees it now. */
export interface ObservedServer {
  readonly id: string;
  /** Its answer to this failover's latest query; `undefined`: it does not answer. */
  readonly view: ServerView | undefined;
  /** The last known `view.name`. It identifies a server that does not answer now. */
  readonly name?: string | undefined;
  /** Its failover lock: held by this process, by another one, or not held (`"no"`: not asked for yet, or lost). */
  readonly locked: "us" | "others" | "no";
  /** Whether it may become the primary: promotable, and not isolated by a person. Must not change during a failover. */
  readonly isPromotable: boolean;
  /** Whether it had stopped receiving while the old primary answered. Not set if a person asked for this failover. */
  readonly hadStopped?: boolean;
  /** Whether it runs as a primary that was passed over, and lacks writes of the old primary. */
  readonly isPassedOver?: boolean;
  /** Where replicas reach it (`host:port`). */
  readonly followAt: string;
}

/** What the primary reported of itself while it was alive. */
export interface KnownPrimary {
  readonly id: string;
  readonly view: ServerView;
  /** Its position when commits were first seen to wait for as many standbys as now. */
  readonly since: bigint;
  /** Whether they were seen to wait for fewer: a replica's setting may be from before that. */
  readonly wasRaised: boolean;
  /** Whether a replica's setting was seen to record that (`synchronous-evidence.ts`). */
  readonly isRecorded?: boolean;
}

/** Everything that decides the next step. Plain data; servers are in the order in which endpoints were declared. */
export interface FailoverState {
  /** The old primary. */
  readonly from: string;
  /** The new primary that a person chose; `undefined`: the replica with the most changes. */
  readonly to: string | undefined;
  /** A primary that a person confirmed although no replica follows it (`restored-primary.ts`). */
  readonly confirmedPrimary?: string | undefined;
  /** The database's system identifier; `undefined`: unknown. */
  readonly system: string | undefined;
  /**
   * The newest timeline before the failover began: that of `from`. It must not rise during the failover, or the new
   * primary would count as an old one.
   */
  readonly epoch: number;
  /** How many standbys had to confirm each commit; 0: commits may be lost. */
  readonly synchronous: number;
  /** The names of the standbys that could confirm commits; `undefined`: the primary never reported them. */
  readonly synchronousNames: readonly string[] | undefined;
  /** `recovery.synchronous`; 0 if a person asked for this failover. */
  readonly demanded?: number;
  /** What `from` has reported to this process. */
  readonly known?: KnownPrimary | undefined;
  /** All servers, the old primary included. */
  readonly servers: readonly ObservedServer[];
  /** Whether the time to wait for replicas is over: the failover goes on without them. */
  readonly isWaitOver: boolean;
}

/** The next step. Each step is idempotent, and all servers are queried again after it. */
export type FailoverStep =
  /** Query again in a moment: an earlier step has not taken effect yet. */
  | { readonly do: "await"; readonly what: string }
  | { readonly do: "lock"; readonly ids: readonly string[] }
  | { readonly do: "fence"; readonly ids: readonly string[] }
  | { readonly do: "follow"; readonly id: string; readonly to: string }
  | {
    readonly do: "synchronise";
    readonly id: string;
    readonly count: number;
    readonly names: readonly string[];
  }
  /** Makes new transactions on the server read-only, or ends that. */
  | { readonly do: "refuseWrites"; readonly id: string; readonly refuses: boolean }
  | { readonly do: "promote"; readonly id: string }
  /** The failover is complete. */
  | { readonly do: "done"; readonly primary: string }
  /** Another process carries the failover out. */
  | { readonly do: "yield"; readonly because: string }
  /** The failover cannot or must not go on. Fenced replicas already follow the old primary again, if that is alive. */
  | { readonly do: "refuse"; readonly because: string };

/** The step of a failover that cannot or must not go on. */
export function refuse(because: string): FailoverStep {
  return { do: "refuse", because };
}
