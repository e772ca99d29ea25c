/**
 * What this folder reads of a client, its endpoints and its calls, and its settings.
 *
 * @module
 */

import type { RequestWatchdog } from "../async/request-watchdog.ts";
import type { CancelSet } from "../async/wait.ts";
import type { Dialect } from "../model/statement.ts";
import type { BoundText } from "../model/transaction.ts";
import type { Transfer } from "../model/transfer.ts";
import type { Trace, TracedCall } from "../ports/trace.ts";
import type { AlertSink, Observer } from "../ports/observer.ts";
import type { Runtime } from "../ports/runtime.ts";
import type { Plans } from "../statement/statement-cache.ts";
import type { AlertQueues } from "./alert-queues.ts";
import type { EventBus } from "./event-bus.ts";
import type { AlertRule } from "./rules/alerts.ts";

/** When alerts fire, and where they are delivered besides the event listeners. */
export interface AlertSettings {
  /** None: nothing is checked. */
  readonly rules: readonly AlertRule[];
  readonly deliver: readonly AlertSink[];
  /** The interval between two checks of the rules. */
  readonly intervalMs: number;
}

/** A statement with its literals and values, which the application's tracer never gets. */
export interface TracedSource extends BoundText {
  readonly transfer?: Transfer | undefined;
  readonly isUnlogged?: boolean;
}

/** The application's tracer, or the query log around it. */
export type ClientTracer = (
  call: TracedCall,
  parent: Trace | undefined,
  sources: readonly TracedSource[],
  runtime: Runtime,
) => Trace | undefined;

/** The settings that this folder reads. */
export interface ObservabilitySettings {
  readonly tracer: ClientTracer | undefined;
  readonly alerts: AlertSettings;
  readonly observer: Observer | undefined;
  /** `undefined`: unless the observer or a listener receives every event. */
  readonly warnings: boolean | undefined;
}

/** A client, as far as this folder knows it. */
export interface ObservabilityClient {
  readonly runtime: Runtime;
  readonly settings: ObservabilitySettings;
  /** The SQL dialect of all endpoints. */
  readonly dialect: Dialect;
  readonly bus: EventBus;
  readonly alerting: AlertQueues;
  readonly plans: Plans;
  /**
   * The requests with calls under way, where a request can be cut off; `undefined`: the runtime
   * cuts off none.
   */
  readonly requestWatchdog: RequestWatchdog | undefined;
  /** The client was closed: no new call begins. */
  readonly closed: boolean;
  /** The close timeout is over: what still waited was cancelled. */
  readonly over: boolean;
  /** The waits outside the pools, which closing cancels. */
  readonly cancels: CancelSet;
}

/** An endpoint, as far as this folder knows it. */
export interface ObservabilityEndpoint {
  readonly id: string;
}

/** A call under way, as far as this folder knows it. */
export interface ObservabilityOperation {
  /** The trace that receives the call's attempts; `undefined`: there is no tracer. */
  readonly trace: Trace | undefined;
  /** When the present attempt began, including its wait for a connection. */
  attemptBeganAt: number;
  /**
   * The clock as last read for this call: a reading costs time, and between two waits the clock
   * does not advance.
   */
  now: number;
}
