/**
 * Shared health state: what each process reports to the store about the endpoints, and what the store answers.
 * It is plain JSON with a version.
 *
 * Every time in it is a duration ("so long ago", "for so long yet"), because clocks of two machines are never
 * compared. It holds no secrets: an endpoint is named by its id and a hash of its address.
 *
 * Old and new versions run side by side during a deploy. So fields are only ever added, a reader ignores fields
 * it does not know, and it takes an unknown word for the harmless one (`sharing/rules/codec.ts`).
 *
 * @module
 */

import type { Decision, WriteCounts } from "./decision.ts";
import type { Role } from "./endpoint.ts";

/** The version of the format. It rises only when older versions would misread the new one. */
export const SHARED_STATE_FORMAT = 1;

/** @internal The server behind an endpoint's id. */
export interface ServerName {
  readonly id: string;
  /** A hash of the address; empty if the connector has none. */
  readonly server: string;
}

/** @internal A server that the store knows. */
export interface KnownServer extends ServerName {
  /** The databases of one store are numbered from 1. */
  readonly database: number;
}

/** The role that an endpoint claims for itself. */
export interface RoleClaim {
  readonly role: Role;
  /** The primary's generation, if the database has generations (PostgreSQL: the timeline). */
  readonly generation?: number;
  readonly agoMs: number;
}

/** @internal The timeline that one run of a replica was found to follow, and cannot report to an ordinary role. */
export interface FollowedTimeline {
  readonly server: string;
  readonly timeline: number;
}

/** A replica's lag when it was last measured. */
export interface LagReport {
  readonly lagMs: number;
  readonly agoMs: number;
  /** @internal Of a replica that lags: the position up to which it has replayed. */
  readonly position?: number;
  /** @internal For how long it had been known to have stopped replicating. */
  readonly stoppedForMs?: number;
  /** @internal The primary was seen to answer during that stop, so its failure is not the cause. */
  readonly primaryAnswered?: boolean;
}

/** @internal The same with the instant of the measurement. */
export interface LagFigure extends Omit<LagReport, "agoMs"> {
  readonly at: number;
}

/** The most changes of state that are kept. With them a small fleet's state still fits one read unit of Deno KV, 4 KiB. */
export const MAX_CHANGES = 32;

/** A change of a server's state, as the store has recorded it. */
export interface StateChange {
  /**
   * `back` ends `down`, and `released` ends `isolated`. `primary`: the server became the primary. Beside these,
   * `rejoined` ends `outdated` and `foreign`, the roles that get no calls.
   */
  readonly change:
    | "down"
    | "back"
    | "primary"
    | "isolated"
    | "released"
    | "outdated"
    | "foreign"
    | "rejoined";
  /** The time since the change. An outage begins with its first failure. */
  readonly agoMs: number;
  /** The reason, in a few words. */
  readonly because: string;
}

/** @internal A process's wish to send an alert for all. */
export interface AlertClaim {
  /** A hash of the rule, and of the database or server. */
  readonly key: string;
  readonly phase: "firing" | "resolved";
  /** The number of the last alert that the process knows of. Absent: it goes by its own findings. */
  readonly after?: number;
}

/** @internal The last claim of an alert that the store has granted. */
export interface SentAlert extends Omit<AlertClaim, "after"> {
  readonly number: number;
  readonly by: string;
  readonly agoMs: number;
}

/** @internal A decision about a server, with its age. */
export interface SentDecision extends Omit<Decision, "at" | "number"> {
  readonly agoMs: number;
}

/** @internal A run of failures without an answer between them. */
export interface SentFailures {
  /** The time from its first failure to its last. */
  readonly lastedMs: number;
  /** The time since its last failure. */
  readonly agoMs: number;
}

/** One process's report about one endpoint. */
export interface EndpointReport {
  readonly id: string;
  /**
   * - `up`: the endpoint answered within the last minute
   * - `down`: this process's own circuit is open, by its own evidence; reports of others are not repeated
   *
   * Absent: neither. The field gives the present state and not the news since the last report, because a
   * process that calls less often than it reports uses the endpoint all the same.
   */
  readonly saw?: "up" | "down";
  /** The time since the last answer (`up`) or the last failure (`down`). */
  readonly agoMs?: number;
  /** The last attempt has failed or has no answer. That makes the endpoint suspect, and takes it from no process. */
  readonly silent?: boolean;
  /** The time since the first of the attempts that have failed in a row. */
  readonly silentForMs?: number;
  /** How the last attempt has failed, in a few words and without an address. */
  readonly failure?: string;
  /** @internal Those that this process has seen since its last answer. */
  readonly failures?: SentFailures;
  /** The process is ready to check the endpoint for all: the store grants it a trial that is due. */
  readonly checks?: boolean;
  /** The time since the endpoint was found not to follow the primary. */
  readonly outdatedAgoMs?: number;
  /** @internal */
  readonly follows?: FollowedTimeline;
  /** @internal A hash of the name that the server has reported for its database. Only where a client's URLs differ in it. */
  readonly database?: string;
  /** @internal Of a database that scales to zero: the time since its last call. Health checks do not count. */
  readonly calledAgoMs?: number;
  /** @internal A part of the report's `proposal`. */
  readonly decision?: SentDecision;
  /** @internal For how long it has been the only running primary, without having been followed. */
  readonly aloneForMs?: number;
  /** @internal Of a copy: the process has seen the primary take a write since the copy was promoted. */
  readonly lacksWrites?: boolean;
  readonly role?: RoleClaim;
  readonly lag?: LagReport;
  /** The result of a half-open trial that this process had claimed. */
  readonly trial?: { readonly token: number; readonly passed: boolean };
}

/** What one process (or isolate) reports to the store. */
export interface Report {
  readonly v: number;
  /** The process's random id. It says nothing about the process. */
  readonly reporter: string;
  /** Rises with each report. The store ignores a report that arrives twice or too late. */
  readonly seq: number;
  /** The time since the last report that the store answered; 0: this is the first one. */
  readonly sinceMs: number;
  /** The reporter is a coordinator: it probes endpoints and runs no calls. */
  readonly prober?: boolean;
  /** The reporter was elected to probe the endpoints for all processes, and runs calls as well. */
  readonly looks?: boolean;
  /** The reporter does not report at each interval. A store whose writes cost need not record a report that changes nothing. */
  readonly occasional?: boolean;
  /** @internal The report has decisions. They were made knowing the record and the assignment of these numbers. */
  readonly proposal?: { readonly after: number; readonly assignment: number };
  readonly endpoints: readonly EndpointReport[];
  /** @internal A report with a claim says nothing else. */
  readonly alert?: AlertClaim;
  /** @internal The servers behind the sender's ids. */
  readonly servers?: readonly ServerName[];
}

/** The shared state of one endpoint: what the store concludes from all reports. */
export interface EndpointSnapshot {
  readonly id: string;
  /**
   * The shared circuit breaker. `open`: no calls. `halfOpen`: one process has claimed the trial. `isolated`: an
   * operator holds the circuit open.
   */
  readonly phase: "closed" | "open" | "halfOpen" | "isolated";
  /** Rises each time the circuit opens. */
  readonly round: number;
  /** `open`, `halfOpen`: how long the circuit has been so. */
  readonly openForMs?: number;
  /** `open`: the time until a trial may be claimed; 0: now. */
  readonly remainingMs?: number;
  /**
   * `open`, `halfOpen`: how often the circuit has opened since the endpoint was last healthy: once, and again
   * with each failed trial.
   */
  readonly openings?: number;
  /**
   * The evidence says that the endpoint is down, but its circuit stays closed for all: it is the last of its
   * kind, or too many endpoints are out already. A process without evidence of its own avoids the endpoint for
   * a while.
   */
  readonly held?: boolean;
  /** Some processes find the endpoint down, but too few to open the circuit. The elected prober should check it. */
  readonly accused?: boolean;
  /** For how long no process has had an answer after a failure. Calls try the endpoint last. */
  readonly suspectForMs?: number;
  /** A process found that it does not follow the primary. A new client checks that before it reads there. */
  readonly outdated?: boolean;
  /** @internal */
  readonly follows?: FollowedTimeline;
  /** @internal As in a report. */
  readonly database?: string;
  /** @internal It is the primary, or is barred. `number` rises with each decision. */
  readonly decision?: SentDecision & { readonly number: number };
  /** @internal Those of all processes since the last answer to any. */
  readonly failures?: SentFailures;
  /** @internal The time since a process last had an answer. */
  readonly answeredAgoMs?: number;
  /** @internal As in a report, of any process. */
  readonly calledAgoMs?: number;
  /** @internal As in a report. */
  readonly aloneForMs?: number;
  /** @internal As in a report, of any process. */
  readonly lacksWrites?: boolean;
  /** @internal */
  readonly baseline?: WriteCounts;
  /** The trial under way, and the reporter that was granted it. */
  readonly trial?: { readonly token: number; readonly by: string };
  /** The reason, in a few words. */
  readonly because?: string;
  /** Slow start: the endpoint came back `elapsedMs` ago, and gets its full share of the load after `overMs`. */
  readonly ramp?: { readonly elapsedMs: number; readonly overMs: number };
  readonly role?: RoleClaim;
  readonly lag?: LagReport;
  /** The last changes of its state, the latest first. */
  readonly changes?: readonly StateChange[];
  /** The same for the times in which it was outdated or foreign. */
  readonly roleChanges?: readonly StateChange[];
  /** An operator removed the endpoint: it gets no new calls. */
  readonly removed?: boolean;
}

/** A change of the primary that an operator ordered. */
export interface Assignment {
  /** Rises with each assignment. */
  readonly number: number;
  readonly from: string;
  readonly to: string;
  /** This assignment undid the one before (`failback`). A repeated `failback` undoes nothing more. */
  readonly back?: boolean;
  readonly agoMs: number;
}

/** The store's answer to a report. */
export interface Snapshot {
  readonly v: number;
  /** The id of the store's present data. A store that lost its data starts with a new one. */
  readonly origin: string;
  /** Rises with each change of the shared state. It never falls within one `origin`. */
  readonly version: number;
  /** The time until the next report. The store sets it, so that its own load stays bounded. */
  readonly nextSyncMs: number;
  /** The period over which all processes together spread reports that would otherwise arrive at once. */
  readonly spreadMs: number;
  /** The approximate number of processes. */
  readonly fleet: number;
  /**
   * The store probes the endpoints and runs half-open trials itself. After one of its trials has failed, the
   * processes come first: an endpoint that only the store cannot reach would otherwise stay out for ever.
   */
  readonly probes: boolean;
  readonly endpoints: readonly EndpointSnapshot[];
  readonly assignment?: Assignment;
  /** @internal */
  readonly alerts?: readonly SentAlert[];
  /** @internal The servers behind the ids. */
  readonly servers?: readonly KnownServer[];
  /** The store did not record the report, so it does not count the reporter yet. */
  readonly unrecorded?: boolean;
  /** Why the store could be read but not written. */
  readonly refusal?: string;
  /** @internal The write was refused because another process had just written, which is no fault. */
  readonly isContended?: boolean;
  /** @internal The report ends a run of failures, and could not be written yet: the process repeats it after this time. */
  readonly repeatInMs?: number;
}

/** An operator's command to all processes. */
export type Command =
  /** Holds an endpoint's circuit open until `release`. */
  | { readonly type: "isolate"; readonly endpoint: string }
  | { readonly type: "release"; readonly endpoint: string }
  /** The endpoint gets no new calls. */
  | { readonly type: "remove"; readonly endpoint: string }
  /** Adds a removed endpoint again. Its connector is still in the options of every process. */
  | { readonly type: "add"; readonly endpoint: string }
  /**
   * Switches the roles that holdfast assumes. The database itself must be promoted first; `Holdfast.failover`
   * does both.
   */
  | { readonly type: "failover"; readonly from: string; readonly to: string }
  /** Undoes the last `failover`. */
  | { readonly type: "failback" };

/** @internal A command, with the servers behind its ids if a client sent it. */
export type ClientCommand = Command & Pick<Report, "servers">;
