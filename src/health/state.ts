/**
 * What health checks, circuit breakers and recovery know of a client and its endpoints.
 *
 * @module
 */

import type { LagReading, ReplicationProgress } from "./rules/replication-lag.ts";
import type { DeadlineTimers } from "../async/deadline-timers.ts";
import type { Role } from "../model/endpoint.ts";
import type { Check, VitalSign } from "../model/event.ts";
import type { Failure } from "../model/failure.ts";
import type { OutcomeKind } from "../model/outcome.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import type { LatencySketch } from "../observability/rules/latency.ts";
import type { Pool } from "../pool/pool.ts";
import type { Connector, Vitals } from "../ports/connector.ts";
import type { Timer } from "../ports/runtime.ts";
import type { RoleReport } from "../model/role-report.ts";
import type { Plan } from "../statement/statement-cache.ts";
import type { Pace } from "../time/pace.ts";
import type { CallWindow } from "../time/window.ts";
import type {
  TopologyClient,
  TopologyEndpoint,
  TopologyHooks,
  TopologyOperation,
  TopologyScope,
  TopologySettings,
} from "../topology/state.ts";
import type { Circuit, CircuitOptions } from "./rules/circuit-breaker.ts";
import type { Limit, LimitOptions } from "./rules/concurrency-limit.ts";
import type { Health, HealthOptions } from "./rules/health-state.ts";
import type { OutlierOptions, Outliers } from "./rules/outlier-detection.ts";
import type { Ladder, LadderOptions } from "./rules/recovery-ladder.ts";
import type { Ramp } from "./rules/slow-start.ts";
import type { ProbeHistory } from "./rules/probe-schedule.ts";
import type { RejoinStatus } from "../topology/rules/rejoin-status.ts";
import type { FailureRun } from "../model/failure-run.ts";

/** How and when endpoints are probed. */
export interface ProbeSettings extends HealthOptions {
  /** The time between two probes of one endpoint; 0: no probes at intervals. */
  readonly intervalMs: number;
  /** Whether the application chose the interval, which then never grows. */
  readonly isIntervalGiven: boolean;
  readonly timeoutMs: number;
  /**
   * After this time without an answer to a statement, holdfast asks whether the endpoint is alive.
   */
  readonly doubtAfterMs: number;
}

/** When an endpoint is ejected for doing worse than its peers. */
export interface OutlierSettings extends OutlierOptions {
  /** The largest share of all endpoints that may be ejected at once. */
  readonly maxEjectedRatio: number;
  /** If a smaller share than this is healthy, ejections are ignored. */
  readonly panicRatio: number;
}

/** The settings that this folder reads, and those of the folders below. */
export interface HealthSettings extends TopologySettings {
  readonly execution: { readonly timeout: { readonly queryMs: number } };
  readonly readPreference: ReadPreference;
  readonly circuit: CircuitOptions;
  readonly buffer: {
    readonly windowMs: number;
    readonly expectsFailover: boolean;
    readonly waitsForRecovery: boolean;
  };
  readonly probe: ProbeSettings;
  readonly outlier: OutlierSettings;
  readonly recovery: LadderOptions & TopologySettings["recovery"];
  /**
   * The length of the slow start after which an endpoint that came back gets all of its share; 0:
   * at once.
   */
  readonly rampMs: number;
}

/** An endpoint's last error, with a message that is safe to include in other errors. */
export interface LastError {
  readonly kind: OutcomeKind;
  readonly message: string;
}

/** What a probe of an endpoint found. */
export type ProbeResult =
  | {
    readonly alive: true;
    readonly report?: RoleReport | undefined;
    /** The failed check, of those that an endpoint can fail while it is alive. */
    readonly failed?: Check | undefined;
    /** No question reached the endpoint, so its state stays as it was. */
    readonly wasNotAsked?: true;
  }
  | {
    readonly alive: false;
    readonly report?: never;
    readonly wasNotAsked?: never;
    readonly failure: Failure;
  };

/** The probes of an endpoint, as far as requests that cannot share a promise need to know them. */
export interface SharedProbe {
  /** The start of the probe under way; `undefined`: there is none. */
  since: number | undefined;
  /** The number of probes that have ended, and the result of the last one. */
  ended: number;
  result: ProbeResult | undefined;
}

/** What one endpoint did since the last sweep of outlier detection. Hot counters. */
export interface Sweep {
  calls: number;
  failures: number;
  elapsedMs: number;
}

/** What drives the health checks. */
export interface Monitor {
  timer: Timer | undefined;
  /** When the timer fires; `Infinity`: none is set. */
  wakeAt: number;
  /** From when the end of a call looks for checks that are due. */
  reviewAt: number;
  /** The endpoints whose first check waited for a connection when the checks were planned. */
  awaitingConnection: readonly HealthEndpoint[];
  /**
   * The endpoints whose last check could not log in outside a call, so the next call has them checked
   * (`probes/caller-check.ts`). With each, the time from which a check tries again without a call.
   */
  readonly awaitingCaller: Map<HealthEndpoint, number>;
  /** Until when the first checks wait for the shared state; `-Infinity`: no checks run at intervals yet. */
  notBefore: number;
}

/** Decides which process probes, where several share a store. */
export interface SharedMonitoring {
  /** Whether another process probes this endpoint for all. */
  isMonitoredElsewhere(endpoint: HealthEndpoint): boolean;
  /** Whether this process is the one that probes for all. */
  checksForAll(): boolean;
  /** Whether the store runs the health checks itself. */
  hasCoordinator(): boolean;
  /** How long the first probe waits for the other processes' results. */
  waitMs(): number;
  /** Whether this process lacks the shared state, and a request for it is under way. */
  isLoading(): boolean;
  /** This process has a new figure of the replica's lag. */
  onLagMeasured(endpoint: HealthEndpoint): void;
}

/** Whether the application still uses this client. */
export interface ClientUse {
  /** The time of its first call. */
  readonly startedAt: number;
  /** Since when no call is to be expected; `undefined`: one may come at any time. */
  unusedSince(): number | undefined;
  /** Whether another client for the same endpoints was created since this one was last used. */
  isReplaced(): boolean;
  /** Whether a listener, an alert, a reader of the statistics or a failover depends on its health checks. */
  isWatched(): boolean;
  /** Whether the result of a health check may be read later: in the statistics, or from a store. */
  mayBeRead(): boolean;
  /** Whether it needs the latest shared state even without calls. */
  followsStore(): boolean;
}

/** The hooks by which this folder and those below call the folders above. */
export interface HealthHooks extends TopologyHooks {
  /** Absent: this process does all its probes itself. */
  readonly sharedMonitoring?: SharedMonitoring;
  /** Waits while calls would, for the state of other processes. With `"join"`, only if a call has begun to. */
  awaitSharedState?(scope: HealthScope, how?: "join" | "record"): Promise<void> | undefined;
  /** A probe of the primary has had no answer for a while. Absent: nothing would be done about that. */
  onSlowPrimary?(endpoint: HealthEndpoint, scope: HealthScope): void;
}

/** A client, as far as this folder and those below know it. */
export interface HealthClient extends TopologyClient {
  readonly settings: HealthSettings;
  readonly hooks: HealthHooks;
  readonly endpoints: ReadonlyMap<string, HealthEndpoint>;
  /** The I/O that calls may use, where it outlives a request. */
  readonly scope: HealthScope;
  readonly deadlineTimers: DeadlineTimers;
  /** The records of outlier detection. */
  outliers: Outliers;
  outliersSweptAt: number;
  /** The number of ejected endpoints. */
  ejections: number;
  /** Whether so few endpoints are healthy that ejections are ignored. */
  panic: boolean;
  /**
   * Where no timer runs between requests, the application calls `tick()`: until this instant the
   * next one is expected.
   */
  tickedUntil: number;
  readonly monitor: Monitor;
  /** The failover that runs in this process. */
  readonly runningFailover: { readonly from: HealthEndpoint } | undefined;
  /** The number of running calls. */
  readonly running: number;
  /** `undefined`: the client has not been used yet. */
  readonly usage: ClientUse | undefined;
  /** `undefined`: the client knows of no platform that suspends it (`client/suspension.ts`). */
  readonly suspension: { readonly stopsProbes: boolean } | undefined;
  /** The number of calls that failed for good. */
  failedCalls: number;
}

/** An endpoint, as far as this folder and those below know it. */
export interface HealthEndpoint extends TopologyEndpoint {
  /** Replaced when recovery creates the driver's client again. */
  connector: Connector;
  /** What `detect-pooler.ts` has proven, and with which connector. */
  poolerTest: { readonly connector: Connector; readonly found: "lent" | "kept" } | undefined;
  circuit: Circuit;
  /** Its last probe had no valid credentials, which a call may have (`call/selection/check-role.ts`). */
  lacksCredentials: boolean;
  readonly window: CallWindow;
  readonly latencySketch: LatencySketch;
  /** The number of its answers when a hedged read last overtook it. */
  answeredWhenOvertaken: number | undefined;
  /** The number of attempts that were answered, and of those that failed for any reason. */
  answered: number;
  failed: number;
  /** From when a slow connect may be measured again (`connect-time.ts`). */
  measuresConnectAt: number;
  /** Since when its probes fail although its server may be running (`stall.ts`). */
  stalledSince: number | undefined;
  lastFailure: OutcomeKind | undefined;
  /** Why its last attempt failed; `undefined`: it has answered since, or was not asked yet. */
  lastError: LastError | undefined;
  /** Why it was last unavailable: kept until its circuit closes (`unavailable-reason.ts`). */
  unavailableReason: LastError | undefined;
  /** Whether one of its errors has looked like a restart (`outcomes/restart.ts`). The next one may not. */
  hasSeemedToRestart: boolean;
  /** The last run of attempts that found it out. An answer may have come since. */
  failures: FailureRun | undefined;
  /** The probes of all requests. */
  readonly sharedProbe: SharedProbe;
  /** Whether it is believed to be alive, and since when. */
  health: Health;
  healthSince: number;
  /** An operator isolated it in this process. A release elsewhere does not end that. */
  isIsolatedHere: boolean;
  /** The recovery under way. */
  ladder: Ladder;
  /** The measurements of the last full probe. */
  vitals: Vitals;
  /** When it last answered a full probe. */
  measuredAt: number | undefined;
  /** A measurement of its lag that has yet to be compared with the primary (`replication-lag.ts`). */
  lagReading: LagReading | undefined;
  /** When its lag was measured, by any process, and whether this one did. */
  lagAt: number;
  isOwnLag: boolean;
  /** Whether health checks record its lag although none run at intervals. The figure then expires with the shared state. */
  isLagWanted: boolean;
  /** Its intended delay, when it last reported one. */
  applyDelayMs: number | undefined;
  replication: ReplicationProgress | undefined;
  /** When a read last had it measured (`call/selection/measurements.ts`). */
  measurementAskedAt: number | undefined;
  /** When that last brought no report. */
  measurementFailedAt: number | undefined;
  /**
   * Since when it reports that it is the primary but takes no writes; `undefined`: it takes them.
   */
  refusesWritesSince: number | undefined;
  refusals: WriteRefusals | undefined;
  /** Whether its last transaction check succeeded; `undefined`: not checked. */
  canTransact: boolean | undefined;
  /** The warnings of the last full probe. */
  warnings: readonly VitalSign[];
  /** Its recent and its usual answer times. */
  readonly pace: Pace;
  /** How many simultaneous calls it may get. */
  limit: Limit;
  /** The answer times of the present window. */
  readonly serviceTimes: ServiceTimes;
  /** The counts since the last sweep of outlier detection. */
  readonly sweep: Sweep;
  /** The end of its ejection; 0: it is not ejected. */
  ejectedUntil: number;
  /** Its slow start, if it came back a while ago. */
  ramp: Ramp | undefined;
  /** The timer of the recovery's next step, if there is one. */
  recoveryTimer: Timer | undefined;
  /** When a call last wanted it. */
  wantedAt: number;
  /** The last role that a connection reported unasked. */
  announcedRole: Role | undefined;
  /**
   * The last status report while it got no calls because of its role; `undefined`: there was none.
   */
  rejoinStatus: RejoinStatus | undefined;
  readonly probes: ProbeHistory;
  readonly shared: StoredFindings;
}

/** What the store has recorded of an endpoint, from any process. */
export interface StoredFindings {
  /** Of a database that scales to zero: the last call. */
  readonly calledAt: number;
  /** When its outage began. It decides no call. */
  readonly downSince: number | undefined;
  readonly failures: FailureRun | undefined;
  /** Since when other processes suspect it, and until when that holds without news from the store. */
  readonly suspicion: { readonly since: number; readonly until: number } | undefined;
}

/** The I/O that calls may use, as far as this folder and those below know it. */
export interface HealthScope extends TopologyScope {
  readonly client: HealthClient;
  readonly pending: {
    /** The probes under way, shared by all callers that may wait for the same promise. */
    readonly probes: Map<HealthEndpoint, Promise<ProbeResult>>;
    /** Resolves when each probe that has applied a report has returned its connection, or keeps it for a comparison. */
    connectionsReturned: Promise<void> | undefined;
  };
  poolOf(endpoint: HealthEndpoint): Pool;
  /** Runs work that goes on after the request has closed its connections. The work never rejects. */
  detach(work: (scope: this) => Promise<void>): void;
  /** Whether so many statements are unanswered that the platform queues the request's further fetches. */
  readonly queuesFetches?: boolean;
}

/** A call under way, as far as this folder and those below know it. */
export interface HealthOperation extends TopologyOperation {
  /** What is remembered of its SQL text. */
  readonly plan: Plan;
  readonly deadlineAt: number;
  /** The circuit's round when the present attempt began: a late result is recognized by it. */
  circuitRound: number;
  /** How long the successful attempt ran, without its wait for a connection. */
  serviceMs: number;
  /** A reserved connection; nothing is sent while it is being opened. */
  readonly pinnedConnection: { readonly isOpening?: boolean } | undefined;
}

/** One endpoint's recent answer times. Hot counters. */
export interface ServiceTimes {
  limits: LimitOptions;
  /** Whether the present answer times may count as usual. */
  learns: boolean;
  windowAt: number;
  calls: number;
  /** Those of them that took about the usual time of their text. */
  usualCalls: number;
  /** Called when a window has closed. */
  onWindow: ((now: number) => void) | undefined;
}

/** The refused writes of an endpoint that counts as the primary. */
export interface WriteRefusals {
  /** The first and the last refusal, and when a new session was last probed. */
  since: number;
  metAt: number;
  askedAt: number;
  /** Whether the last new session takes writes. */
  takesWrites: boolean;
  /** Whether the next probe needs a new session. */
  needsNewSession: boolean;
}
