/**
 * The counters and statistics of a connection pool.
 *
 * @module
 */

import { type Permits, sizeOf } from "./rules/permits.ts";
import type { CloseReason } from "../model/connection-event.ts";
import type { Failure } from "../model/failure.ts";
import {
  createSketch,
  type LatencySketch,
  note,
  quantiles,
} from "../observability/rules/latency.ts";

/** How long callers waited for a connection. */
export interface AcquireStats {
  /** Calls that had to wait for a connection, since the start. */
  readonly waited: number;
  /** The sum of all waits for a connection, since the start. */
  readonly totalMs?: number;
  /** The median of the waits in the last 10 to 20 seconds; 0: no call waited. */
  readonly p50Ms: number;
  /** The 99th percentile of the waits in the last 10 to 20 seconds; 0: no call waited. */
  readonly p99Ms: number;
}

/** The statistics of one endpoint's connection pool. */
export interface PoolStats {
  /** Open connections. */
  readonly size: number;
  /** Open connections that are not in use. */
  readonly idle: number;
  /** Connections in use. */
  readonly inUse: number;
  /** Connections reserved with `db.reserve()`; included in `inUse`. */
  readonly reserved: number;
  /** Calls that are waiting for a connection. */
  readonly waiting: number;
  /** Connections that are being opened. */
  readonly connecting: number;
  /** How many connections may be in use at once: the pool's `max`, or fewer while the endpoint is overloaded. */
  readonly limit: number;
  /** Increases each time the pool discards all its connections, as after a role change or during recovery. */
  readonly generation: number;
  /** Connections opened since the start. */
  readonly created: number;
  /** Statements sent behind another one on their connection, since the start. */
  readonly pipelined?: number;
  /** Connections closed since the start, by reason; reasons that never occurred are left out. */
  readonly closed: Readonly<Partial<Record<CloseReason, number>>>;
  /** How long calls waited for a connection. */
  readonly acquire: AcquireStats;
  /** The error code of the last connect, such as `28P01`; absent if that connect succeeded. */
  readonly refused?: string;
}

/** The counters of one endpoint's pool. The pools of requests (Workers) share them. */
export interface PoolCounts {
  created: number;
  pipelined: number;
  readonly closed: Partial<Record<CloseReason, number>>;
  waited: number;
  readonly waits: LatencySketch;
  /** How long the last successful connect took; `undefined`: there was none. */
  connectMs: number | undefined;
  /** The failure of the last connect; `undefined`: it succeeded. */
  refusal: Failure | undefined;
  /** Whether it failed because the server has too many connections. */
  isFull: boolean;
  /** If so: how many did in a row, when the last one did, and until when not even a new caller may log in. */
  fullPause: {
    readonly failure: Failure;
    readonly count: number;
    readonly at: number;
    until: number;
  } | undefined;
  /** Whether the last failed connect, a probe's included, reached the server (`reached.ts`). */
  wasReached: boolean;
  /** Whether the server has refused a connection as full since the last `takeFullReport`. */
  hasFullReport: boolean;
}

export function createCounts(now: number): PoolCounts {
  return {
    created: 0,
    pipelined: 0,
    closed: {},
    waited: 0,
    waits: createSketch(now),
    connectMs: undefined,
    refusal: undefined,
    wasReached: false,
    isFull: false,
    fullPause: undefined,
    hasFullReport: false,
  };
}

/** Records how long a caller waited for its connection. */
export function countWait(counts: PoolCounts, waitedMs: number, now: number): void {
  counts.waited++;
  note(counts.waits, waitedMs, now);
}

/** Records how long a successful connect took, also one that the pool did not make. */
export function recordConnect(counts: PoolCounts, elapsedMs: number): void {
  counts.connectMs = elapsedMs;
}

/** Whether the server has refused a connection as full since this was last asked. */
export function takeFullReport(counts: PoolCounts): boolean {
  const { hasFullReport } = counts;
  counts.hasFullReport = false;
  return hasFullReport;
}

const QUANTILES = [0.5, 0.99];

export function poolStats(
  counts: PoolCounts,
  permits: Permits,
  generation: number,
  now: number,
): PoolStats {
  const { idle, inUse, reserved, waiting, connecting, allowed } = permits;
  const { refusal } = counts;
  const [p50Ms = 0, p99Ms = 0] = quantiles([counts.waits], QUANTILES, now);
  return {
    size: sizeOf(permits) - connecting,
    idle,
    inUse,
    reserved,
    waiting: waiting + permits.heldBack,
    connecting,
    limit: allowed,
    generation,
    created: counts.created,
    pipelined: counts.pipelined,
    closed: { ...counts.closed },
    acquire: { waited: counts.waited, totalMs: counts.waits.totalMs, p50Ms, p99Ms },
    ...(refusal ? { refused: refusal.code ?? "unknown" } : {}),
  };
}
