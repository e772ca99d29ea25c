/**
 * Learns what a SQL text costs the server from its answer times. Only quick texts are pipelined.
 *
 * @module
 */

import type { Pipeline } from "./pipeline.ts";
import type { Pool } from "../pool.ts";
import { LATE_MS, PROBATION_AFTER_LATE } from "./rules/coalescing.ts";
import {
  expectedMs,
  isNew,
  mayBeQuick,
  recordIfSlow,
  recordLoneRun,
  recordPipelinedRun,
} from "../../time/statement-cost.ts";
import type { Plan } from "../../statement/statement-cache.ts";

/** The fields of a call's state (`call/state.ts`) that hold its times. */
export interface TimedOperation {
  readonly plan: Plan;
  readonly now: number;
  serviceMs: number;
}

/**
 * Learns the text's cost from an answer that came `operation.serviceMs` after the statement was sent, and takes the wait
 * behind other statements out of that time. Like the wait for a connection it says nothing about the endpoint, and would
 * make the concurrency limit and load balancing take a full pipeline for a slow server.
 */
export function recordCost(
  operation: TimedOperation,
  pool: Pool,
  pipeline: Pipeline | undefined,
  sentAt: number,
): void {
  if (!pool.pipelines.isOn) return;
  const { plan: { cost, pace }, serviceMs, now } = operation;
  const awakeAt = sentAt + serviceMs;
  const { pipelines, pipelines: { delays } } = pool;
  if (isNew(cost)) pipelines.newTexts++;
  pipelines.answeredUpTo = Math.max(pipelines.answeredUpTo, sentAt);
  if (pipeline?.isCoalesced === true && pipeline.answeredAt === undefined) {
    const othersMs = pipeline.costMs - expectedMs(cost);
    pipeline.firstAnswerMs = Math.max(delays.roundTripMs, serviceMs - othersMs);
    operation.serviceMs = pipeline.firstAnswerMs;
    const lateMs = serviceMs - delays.roundTripMs - pipeline.costMs;
    if (lateMs > LATE_MS + delays.marginMs) pipelines.pauseCoalescing(PROBATION_AFTER_LATE);
    delays.recordJitter(lateMs);
    recordPipelinedRun(cost, expectedMs(cost));
  } else if (pipeline?.answeredAt === undefined) {
    delays.recordRoundTrip(serviceMs);
    const ms = Math.max(0, serviceMs - delays.roundTripMs - delays.unreadMs(now));
    const isOwn = isOwnTime(pool, sentAt, serviceMs);
    if (mayBeQuick(cost)) delays.recordJitter(serviceMs - delays.roundTripMs - cost.ms);
    recordLoneRun(cost, ms, isOwn);
    if (pool.permits.waiting > 0) pipelines.watch();
    if (pipeline) pipeline.firstAnswerMs = serviceMs;
  } else {
    const ownMs = Math.max(0, awakeAt - pipeline.answeredAt);
    // The time between coalesced answers says nothing about their statements.
    recordPipelinedRun(cost, pipeline.isCoalesced ? expectedMs(cost) : ownMs);
    const travelMs = Math.min(pipeline.firstAnswerMs, pace.usual) - cost.ms;
    operation.serviceMs = ownMs + Math.max(delays.roundTripMs, travelMs);
  }
  if (pipeline) pipeline.answeredAt = awakeAt;
}

/** Learns from a statement that failed or was given up after `ranMs`: that can only show that its text is slow. */
export function recordFailedCost(
  { plan }: TimedOperation,
  pool: Pool,
  sentAt: number,
  ranMs: number,
): void {
  if (isOwnTime(pool, sentAt, ranMs)) {
    recordIfSlow(plan.cost, ranMs - pool.pipelines.delays.roundTripMs);
  }
}

/**
 * Whether a statement took its time by itself: no other one is running, or some that were sent much later were answered
 * first. A pause of the event loop delays all running statements alike, and says nothing about their texts.
 */
function isOwnTime({ pipelines, permits }: Pool, sentAt: number, ranMs: number): boolean {
  if (ranMs < 2 * pipelines.delays.marginMs) return false;
  if (permits.inUse + permits.pipelined <= 1) return true;
  return pipelines.answeredUpTo - sentAt >= ranMs / 2 + 2 * pipelines.backlogMs;
}
