/**
 * The shared state as the store keeps it: readonly JSON.
 *
 * The state is stored, so later releases have to read it: fields are never renamed.
 *
 * Instants are readings of the store's clock. Every list has a limit, so that the state stays small
 * whatever the size of the fleet: Deno KV takes 64 KiB.
 *
 * @module
 */

import type { Decision, WriteCounts } from "../../model/decision.ts";
import type { Role } from "../../model/endpoint.ts";
import type {
  FollowedTimeline,
  KnownServer,
  LagFigure,
  SentAlert,
  StateChange,
} from "../../model/shared-state.ts";
import type { FailureRun } from "../../model/failure-run.ts";

/** The most endpoints that are shared. */
export const MAX_ENDPOINTS = 64;
/** The most servers that are known. An endpoint with several hosts counts once more. */
export const MAX_SERVERS = 96;
/** The most databases whose last change of the primary is kept. */
export const MAX_ASSIGNMENTS = 8;
/**
 * The most accusers that are stored for one endpoint: half of the largest fleet that is counted and
 * not extrapolated.
 */
export const MAX_ACCUSERS = 128;
/**
 * The most accusers of all endpoints together. Beyond it, each endpoint keeps its share of the
 * latest.
 */
export const MAX_ACCUSERS_IN_ALL = 224;
/** The most reporters that are stored by name, the latest ones. */
export const MAX_REPORTERS = 32;
/** The most alerts whose last claim is kept. An alert counts once for each sink. */
export const MAX_ALERTS = 100;
/** A longer id is invalid. */
export const MAX_ID_LENGTH = 128;
/**
 * The names of reporters are random printable ASCII, and many are stored. A UUID has 36 characters.
 */
export const MAX_REPORTER_LENGTH = 64;
/** A longer reason is cut. */
export const MAX_REASON_LENGTH = 200;

/**
 * Two primaries whose last reports are less than this apart exist at the same time (our choice:
 * three probe intervals by default).
 */
export const AT_ONCE_MS = 30_000;

/** A reporter that finds the endpoint down. */
export interface Accuser {
  readonly reporter: string;
  /** When it first reported the endpoint down, and when last. */
  readonly firstAt: number;
  readonly lastAt: number;
  /** The reporter is a coordinator, which probes and gets no calls. */
  readonly prober: boolean;
  /** The reporter probes for all processes, and gets calls too. */
  readonly looks?: boolean;
}

/** A trial that was granted to one process. */
export interface Trial {
  readonly token: number;
  readonly by: string;
  /** After this the trial counts as lost. */
  readonly until: number;
}

/** A failure after which no process has had an answer. */
export interface Suspicion {
  readonly since: number;
  /** The reporter of the failure, which cannot confirm it. */
  readonly by: string;
  /** When the last check was granted, and to whom. */
  readonly checkedAt?: number;
  readonly trial?: Omit<Trial, "until">;
  readonly isConfirmed?: boolean;
  /** How the first attempt failed. */
  readonly failure?: string;
}

/** A count that decays: `mass` is its value at `at`, and it began at `from`. */
export interface ReporterCount {
  readonly mass: number;
  readonly at: number;
  readonly from: number;
}

/** The circuit breaker that all processes share. */
export type SharedCircuit =
  | {
    readonly phase: "closed";
    readonly round: number;
    /** When the endpoint came back. Evidence from before that no longer counts. */
    readonly since?: number;
    /** How often the circuit had opened by then. If it opens again soon, the pause is longer. */
    readonly openings?: number;
  }
  | {
    readonly phase: "open";
    readonly round: number;
    /** When it opened. */
    readonly since: number;
    /** When the pause began: with the opening, or with the last failed trial. */
    readonly pausedAt: number;
    /** When a trial may be claimed. */
    readonly until: number;
    /** How often the circuit has opened since the endpoint was last well, from 1. */
    readonly openings: number;
    readonly because: string;
    /** The process whose trial failed last: others may claim the next one first. */
    readonly failedBy?: string;
    readonly trial?: Trial;
  }
  | { readonly phase: "isolated"; readonly round: number };

export interface SharedEndpoint {
  readonly id: string;
  readonly circuit: SharedCircuit;
  readonly accusers: readonly Accuser[];
  readonly suspicion?: Suspicion;
  /** The present run of failures (`failure-record.ts`). */
  readonly failures?: FailureRun;
  /** When it was found not to follow the primary, unless it has had a role since. */
  readonly outdatedAt?: number;
  readonly follows?: FollowedTimeline;
  /** A hash of the name of the database to which its address leads. */
  readonly database?: string;
  /** It is the primary, or is barred (`record-decision.ts`). */
  readonly decision?: Decision & { readonly number: number };
  /** Since when it has been the only running primary, without having been followed. */
  readonly aloneSince?: number;
  /** Of a copy: a process has seen the primary take a write since the copy was promoted. */
  readonly lacksWrites?: boolean;
  /** Of a replaced primary that the release e701310a used in the place of its absent successor: its count before that. */
  readonly baseline?: WriteCounts;
  /**
   * Since when the endpoint is down by all evidence, but held in use because nothing could replace
   * it.
   */
  readonly heldSince?: number;
  /** About how many processes use the endpoint. */
  readonly users: ReporterCount;
  /** When a process last reported on the endpoint. */
  readonly heardAt: number;
  /** When a process last had an answer from the endpoint. */
  readonly answeredAt?: number;
  /** Of a database that scales to zero: when a process last called it. */
  readonly calledAt?: number;
  readonly ramp?: { readonly startedAt: number; readonly overMs: number };
  readonly role?: { readonly role: Role; readonly generation?: number; readonly at: number };
  readonly lag?: LagFigure;
  readonly removed?: boolean;
}

/** A reporter that is stored by name. */
export interface Presence {
  /** Absent: it named no servers, and counts for every database. */
  readonly database?: number;
  readonly reporter: string;
  readonly seq: number;
  readonly at: number;
  readonly prober: boolean;
}

/** How many processes report. */
export interface Fleet {
  readonly reporters: readonly Presence[];
  /** The number of processes, estimated from the time that their reports cover. */
  readonly isolates: ReporterCount;
}

/** A change of the primary that an operator commanded. */
export interface Assigned {
  readonly number: number;
  readonly from: string;
  readonly to: string;
  /** It reversed the change before. */
  readonly back?: boolean;
  readonly at: number;
}

/** A row of the table of servers (`identity/register.ts`). */
export interface StoredServer extends KnownServer {
  /** The server's id everywhere else in the stored state. */
  readonly key: string;
}

export interface StoredChange extends Omit<StateChange, "agoMs"> {
  /** A hash of the endpoint's key. The change outlasts an endpoint that is forgotten for lack of traffic. */
  readonly key: string;
  readonly at: number;
}

export interface StoredAlert extends Omit<SentAlert, "agoMs"> {
  readonly at: number;
}

export interface Cluster {
  readonly v: number;
  readonly origin: string;
  /**
   * Rises when other processes have to learn of a change. Such a change has to survive a restart of
   * the store.
   */
  readonly version: number;
  /** How many trials were granted so far. */
  readonly tokens: number;
  readonly fleet: Fleet;
  readonly endpoints: readonly SharedEndpoint[];
  readonly assignment?: Assigned;
  /** Those of further databases. */
  readonly otherAssignments?: readonly Assigned[];
  readonly servers?: readonly StoredServer[];
  /** Hashes of the latest lists of endpoints that processes have reported. */
  readonly lists?: readonly string[];
  /** Of all databases, the latest first. */
  readonly changes?: readonly StoredChange[];
  readonly alerts?: readonly StoredAlert[];
}
