/**
 * A call's part in pipelining: whether its statement may share a connection, and what its answer time means then. The
 * pipelines themselves are the pool's (`pool/pipelines.ts`).
 *
 * @module
 */

import type { HealthEndpoint } from "../health/state.ts";
import type { QueryType } from "../model/statement.ts";
import type { Pipeline } from "../pool/pipeline.ts";
import type { Pool } from "../pool/pool.ts";
import { LATE_MS, PROBATION_AFTER_LATE } from "../pool/rules/coalescing.ts";
import { type Lane, MIN_TIMEOUT_MS } from "../pool/rules/pipelining.ts";
import {
  expectedMs,
  isNew,
  isQuick,
  isSlow,
  mayBeQuick,
  recordIfSlow,
  recordLoneRun,
  recordPipelinedRun,
} from "../time/statement-cost.ts";
import { type Operation, runOptionsFor } from "./operation.ts";

/** An application that has sent so many texts generates them, and few will run often enough to count as quick (our choice). */
const MANY_TEXTS = 256;

/** How the call's statement may use a connection. */
export function laneOf(operation: Operation, { pipelines }: Pool): Lane {
  const { plan: { cost, session, classification }, pinnedConnection, signal } = operation;
  if (pinnedConnection !== undefined || operation.isSecondCopy) return "alone";
  const onlyReads = operation.work === "read" && !operation.mayWrite &&
    classification.intent === "read";
  if (isNew(cost) && onlyReads && pipelines.newTexts >= MANY_TEXTS) cost.prior = pipelines.newReads;
  if (!isQuick(cost)) return isSlow(cost) ? "slow" : "alone";
  if (operation.timeoutMs < MIN_TIMEOUT_MS) return "alone";
  if (operation.batch !== undefined) {
    return operation.batch.runPipelined === undefined ? "alone" : "read";
  }
  const isPlain = classification.statements === 1 && isDml(classification.queryType) &&
    !classification.leavesState && session === undefined && !operation.isScript &&
    !operation.hasIdempotencyKey;
  if (!isPlain) return "alone";
  if (onlyReads) return "read";
  // An idempotent write is retried after a broken connection. Its first copy could still be waiting in the server's
  // input, run late, and undo the caller's next write.
  if (!pipelines.takesWrites || operation.safety !== "write") return "alone";
  // A signal or a hedged read's other attempt cancels one statement, which is not possible among writes.
  // The signal of a native statement is for the end of its client, which stops no write of `pg` either.
  const isCancellable = signal !== undefined && operation.native === undefined;
  return isCancellable || operation.hedge !== undefined ? "alone" : "write";
}

function isDml(type: QueryType): boolean {
  return type === "select" || type === "insert" || type === "update" || type === "delete" ||
    type === "merge";
}

/** Sends the statement as part of a pipeline. `false`: it needs the connection for itself, and nothing was sent. */
export function sendPipelined(
  endpoint: HealthEndpoint,
  pipeline: Pipeline,
  operation: Operation,
): boolean {
  const { lease } = pipeline;
  const { batch, bookmark, statement: { text, params }, scope: { client: { hooks } } } = operation;
  if (bookmark !== undefined && hooks.checksFirst?.(endpoint, lease, operation) === true) {
    return false;
  }
  if (operation.settings && endpoint.connector.appliesSettings !== true) return false;
  if (batch !== undefined) return batch.runPipelined?.(lease.connection, pipeline) === true;
  return lease.connection.runPipelined?.(text, params, runOptionsFor(operation), pipeline) === true;
}

/**
 * Learns the text's cost from an answer that came `operation.serviceMs` after the statement was sent, and takes the wait
 * behind other statements out of that time. Like the wait for a connection it says nothing about the endpoint, and would
 * make the concurrency limit and load balancing take a full pipeline for a slow server.
 */
export function recordCost(
  operation: Operation,
  pool: Pool,
  pipeline: Pipeline | undefined,
  awakeAt: number,
): void {
  const { plan: { cost, pace }, serviceMs, now } = operation;
  const { pipelines, pipelines: { delays } } = pool;
  if (isNew(cost)) pipelines.newTexts++;
  pipelines.answeredUpTo = Math.max(pipelines.answeredUpTo, awakeAt - serviceMs);
  if (pipeline?.isCoalesced === true && pipeline.answeredAt === undefined) {
    const othersMs = pipeline.costMs - expectedMs(cost);
    operation.serviceMs = pipeline.firstAnswerMs = Math.max(
      delays.roundTripMs,
      serviceMs - othersMs,
    );
    const lateMs = serviceMs - delays.roundTripMs - pipeline.costMs;
    if (lateMs > LATE_MS + delays.marginMs) pipelines.pauseCoalescing(PROBATION_AFTER_LATE);
    delays.recordJitter(lateMs);
    recordPipelinedRun(cost, expectedMs(cost));
  } else if (pipeline?.answeredAt === undefined) {
    delays.recordRoundTrip(serviceMs);
    const ms = Math.max(0, serviceMs - delays.roundTripMs - delays.unreadMs(now));
    const isOwn = isOwnTime(pool, awakeAt - serviceMs, serviceMs);
    if (mayBeQuick(cost)) delays.recordJitter(serviceMs - delays.roundTripMs - cost.ms);
    recordLoneRun(cost, ms, isOwn);
    if (pool.permits.waiting > 0) pipelines.watch();
    if (pipeline !== undefined) pipeline.firstAnswerMs = serviceMs;
  } else {
    const ownMs = Math.max(0, awakeAt - pipeline.answeredAt);
    // The time between coalesced answers says nothing about their statements.
    recordPipelinedRun(cost, pipeline.isCoalesced ? expectedMs(cost) : ownMs);
    const travelMs = Math.min(pipeline.firstAnswerMs, pace.usual) - cost.ms;
    operation.serviceMs = ownMs + Math.max(delays.roundTripMs, travelMs);
  }
  if (pipeline !== undefined) pipeline.answeredAt = awakeAt;
}

/** Learns from a statement that failed or was given up after `ranMs`: that can only show that its text is slow. */
export function recordFailedCost(
  { plan }: Operation,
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
