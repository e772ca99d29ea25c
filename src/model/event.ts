/**
 * The events that holdfast emits. An event holds no secrets: no URL, no parameter value, no statement text.
 *
 * @module
 */

import type { ConnectionEventRecord } from "./connection-event.ts";
import type { OutcomeKind } from "./outcome.ts";
import type { HistoryEventRecord, ReturnedEventRecord, RoleEventRecord } from "./role-event.ts";

/** The states of a circuit breaker. `isolated`: an operator holds the circuit open. */
export type CircuitPhase = "closed" | "open" | "halfOpen" | "isolated";

/** A circuit breaker changed its state. */
export interface CircuitEventRecord {
  readonly type: "circuit";
  /** The endpoint's id. */
  readonly endpoint: string;
  /** The previous state. */
  readonly from: CircuitPhase;
  /** The new state. */
  readonly to: CircuitPhase;
  /** The reason, in a few words. */
  readonly because: string;
}

/** An attempt failed, and the call is tried again. */
export interface RetryEventRecord {
  readonly type: "retry";
  /** The id of the endpoint on which the attempt failed. */
  readonly endpoint: string;
  /** What kind of failure ended the attempt. */
  readonly kind: OutcomeKind;
  /** The number of the attempt that failed, from 1. */
  readonly attempt: number;
  /** The pause before the next attempt. */
  readonly delayMs: number;
}

/** A call failed: the caller gets an error. */
export interface FailedEventRecord {
  readonly type: "failed";
  /** The error's `code`. */
  readonly code: string;
  /** The id of the last attempt's endpoint, if there was an attempt. */
  readonly endpoint?: string;
  /** The number of attempts. */
  readonly attempts: number;
}

/** A failover began, took a step, succeeded or failed. */
export interface FailoverEventRecord {
  readonly type: "failover";
  /** The present or former primary. */
  readonly from: string;
  /** The endpoint that becomes the primary; absent while it is not chosen yet. */
  readonly to?: string;
  /** Whether the failover started, took a step, succeeded or failed. */
  readonly phase: "started" | "step" | "done" | "failed";
  /** The present step, in a few words. */
  readonly step?: string;
  /**
   * Whether the database itself was promoted. If not, only the roles that holdfast assumes were switched.
   * At `started` it is the intention, at `done` the result.
   */
  readonly promoted: boolean;
  /** Why an automatic failover is not started, or not tried again. After `done`: why commits still wait. */
  readonly because?: string;
}

/** Calls began to wait because there is no primary (`begun`), or that wait is over (`ended`). */
export type BufferEventRecord =
  | {
    readonly type: "buffer";
    readonly phase: "begun";
    /** The longest time that a call will wait. */
    readonly windowMs: number;
  }
  | {
    readonly type: "buffer";
    readonly phase: "ended";
    /** Whether there is a primary again. If not, calls that need one fail at once for a while. */
    readonly found: boolean;
    /** Calls sent to the new primary. */
    readonly admitted: number;
    /** Calls refused because the queue was full. */
    readonly refused: number;
    /** Calls that waited until their own deadline, or for the longest time allowed. */
    readonly expired: number;
    /** How long the wait lasted. */
    readonly elapsedMs: number;
  };

/** An endpoint was added or removed. */
export interface EndpointEventRecord {
  readonly type: "endpoint";
  /** The endpoint's id. */
  readonly endpoint: string;
  /** The change. `draining`: the endpoint is being removed, and only finishes its running calls. */
  readonly change: "added" | "draining" | "removed";
}

/** A problem of an endpoint that still responds. */
export type VitalSign =
  /** More than 80 % of the connections that the server allows are in use. */
  | "connections"
  /** The replica is more than 10 s behind its primary, or further than `maxLagMs` of the default read preference. */
  | "lag"
  /** The endpoint cannot run transactions, or, as a primary, none that write. */
  | "transaction";

/** The problems that a full probe found with an endpoint changed. */
export interface VitalsEventRecord {
  readonly type: "vitals";
  /** The endpoint's id. */
  readonly endpoint: string;
  /** All present problems; empty: there are none any more. */
  readonly signs: readonly VitalSign[];
  /** A description of each problem, with its deduction from the health score. */
  readonly because: readonly string[];
}

/** Adaptive concurrency: the number of calls that may use an endpoint at once changed. */
export interface PoolEventRecord {
  readonly type: "pool";
  /** The endpoint's id. */
  readonly endpoint: string;
  /** The previous concurrency limit. */
  readonly from: number;
  /** The new concurrency limit. */
  readonly to: number;
  /** The reason, in a few words. */
  readonly because: string;
}

/** The result of health checks, from probes and queries together. */
export type HealthState = "alive" | "suspect" | "down";

/** The result of an endpoint's health checks changed. */
export interface HealthEventRecord {
  readonly type: "health";
  /** The endpoint's id. */
  readonly endpoint: string;
  /** The previous state. */
  readonly from: HealthState;
  /** The new state. */
  readonly to: HealthState;
  /** The reason, in a few words. */
  readonly because: string;
}

/** Outlier detection: an endpoint does worse than its peers and is ejected for a while, or it returned. */
export interface EjectionEventRecord {
  readonly type: "ejection";
  /** The endpoint's id. */
  readonly endpoint: string;
  /** Whether the ejection began or ended. */
  readonly change: "ejected" | "returned";
  /** The reason, in a few words. */
  readonly because: string;
}

/** Panic mode (Envoy): too few endpoints are healthy, so ejected ones are used as well; or the mode ended. */
export interface PanicEventRecord {
  readonly type: "panic";
  /** Whether panic mode is now on. */
  readonly active: boolean;
  /** The number of endpoints that could serve reads. */
  readonly total: number;
  /** The number of healthy endpoints that could serve reads. */
  readonly healthy: number;
}

/** Slow start: an endpoint that came back gets its share of the load little by little. */
export interface RampEventRecord {
  readonly type: "ramp";
  /** The endpoint's id. */
  readonly endpoint: string;
  /** Whether slow start began or ended. */
  readonly phase: "started" | "done";
  /** The duration of slow start. */
  readonly overMs: number;
}

/** The steps of recovery, from the mildest to the last. */
export type RecoveryStep = "refresh" | "rebuildPool" | "rebuildClient" | "isolate";

/** A step of recovery was started, or the endpoint recovered with it. */
export interface RecoveryEventRecord {
  readonly type: "recovery";
  /** The endpoint's id. */
  readonly endpoint: string;
  /** The step of recovery. */
  readonly rung: RecoveryStep;
  /** Whether the step started, or the endpoint recovered. */
  readonly phase: "started" | "recovered";
  /** The number of the attempt at this step, from 1. */
  readonly attempt: number;
  /** The reason, in a few words. */
  readonly because: string;
}

/**
 * Hedged read: a read that was slow, or whose endpoint was silent, was sent to a second endpoint as well. There are two
 * events for each further endpoint: `sent`, and `over` with the winner.
 */
export interface HedgeEventRecord {
  readonly type: "hedge";
  /** The endpoint that got the read first. */
  readonly endpoint: string;
  /** The second endpoint. */
  readonly to: string;
  /** How long the read had waited for the first endpoint. */
  readonly afterMs: number;
  /** `sent`: the second attempt started. `over`: the hedged read ended. */
  readonly phase: "sent" | "over";
  /**
   * With `sent`: why the read did not wait for the first endpoint. `slow`: by the option `hedge`. `overdue`: it gave no sign
   * of life. Otherwise the reason why calls avoid it by now, such as `suspect`; `reported` if that has just ended.
   */
  readonly because?: string;
  /** The endpoint that responded first. `neither`: both failed, the failure of one was final, or a third responded. */
  readonly winner?: "first" | "second" | "neither";
}

/** The shared store became unreachable, or reachable again. Without it each process uses only its own health checks. */
export interface StoreEventRecord {
  readonly type: "store";
  /** The store's name. */
  readonly store: string;
  /** `lost`: the store became unreachable. `found`: it responds again. */
  readonly phase: "lost" | "found";
  /** The reason, in a few words. */
  readonly because: string;
}

/** An alert fired, or was resolved. */
export interface AlertEventRecord {
  readonly type: "alert";
  /** The rule's name. */
  readonly rule: string;
  /** Whether the alert began or ended. */
  readonly phase: "firing" | "resolved";
  /** The current value of the rule's metric. */
  readonly value: number;
  /** The rule's threshold. */
  readonly threshold: number;
  /** The rule's message, and the servers that it is about. */
  readonly says: string;
  /** The replica, for a rule that is checked for each one. */
  readonly endpoint?: string;
}

/** The checks of a full probe, in their order. */
export type Check =
  /** A connection can be opened. */
  | "connectivity"
  /** The database answers a query. */
  | "query"
  /** The database can begin a transaction and roll it back. On a primary the transaction must be able to write. */
  | "transaction"
  /** The database reports its connections in use and its replication lag. */
  | "performance";

/** The result of a probe. */
export interface ProbeEventRecord {
  readonly type: "probe";
  /** The endpoint's id. */
  readonly endpoint: string;
  /** Whether every check passed. */
  readonly ok: boolean;
  /** The first check that failed. Only `connectivity` and `query` mean that the endpoint is down. */
  readonly failed?: Check;
  /** How long the probe took. */
  readonly elapsedMs: number;
}

/** Any event of a client. Its `type` identifies the record. */
export type HoldfastEvent =
  & (
    | CircuitEventRecord
    | RoleEventRecord
    | ReturnedEventRecord
    | HistoryEventRecord
    | RetryEventRecord
    | FailedEventRecord
    | FailoverEventRecord
    | BufferEventRecord
    | EndpointEventRecord
    | ConnectionEventRecord
    | ProbeEventRecord
    | VitalsEventRecord
    | PoolEventRecord
    | HealthEventRecord
    | EjectionEventRecord
    | PanicEventRecord
    | RampEventRecord
    | RecoveryEventRecord
    | HedgeEventRecord
    | StoreEventRecord
    | AlertEventRecord
  )
  & {
    /** When the event happened, in milliseconds on the client's monotonic clock. This is not a Unix time. */
    readonly at: number;
    /** The host that the event is about, if the endpoint has several. */
    readonly host?: string;
  };

/** The event types. */
export type EventType = HoldfastEvent["type"];

const EVERY_TYPE: Readonly<Record<EventType, true>> = {
  circuit: true,
  health: true,
  probe: true,
  role: true,
  returned: true,
  history: true,
  ejection: true,
  panic: true,
  ramp: true,
  recovery: true,
  failover: true,
  buffer: true,
  endpoint: true,
  connection: true,
  pool: true,
  vitals: true,
  retry: true,
  hedge: true,
  failed: true,
  store: true,
  alert: true,
};

/** All event types, for error messages. */
export const EVENT_TYPES: readonly EventType[] = Object.keys(EVERY_TYPE) as EventType[]; // its own keys
