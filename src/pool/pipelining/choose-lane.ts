/**
 * Decides whether a call's statement may share a connection with others.
 *
 * @module
 */

import type { Safety } from "../../model/statement.ts";
import type { Pool } from "../pool.ts";
import type { PoolClient } from "../state.ts";
import { type Lane, MIN_TIMEOUT_MS } from "./rules/limits.ts";
import { isNew, isQuick, isSlow } from "../../time/statement-cost.ts";
import type { Plan } from "../../statement/statement-cache.ts";
import { isDml } from "../../statement/keywords.ts";

/** An application that has sent so many texts generates them, and few will run often enough to count as quick (our choice). */
const MANY_TEXTS = 256;

/** The fields of a call's state (`call/state.ts`) that decide its lane. */
export interface LaneOperation {
  readonly scope: { readonly client: PoolClient };
  readonly plan: Plan;
  readonly work: "read" | "write";
  readonly safety: Safety;
  readonly timeoutMs: number;
  readonly mayWrite: boolean;
  readonly isScript: boolean;
  readonly isSecondCopy: boolean;
  readonly hasIdempotencyKey: boolean;
  readonly batch: { readonly runPipelined?: unknown } | undefined;
  readonly pinnedConnection: object | undefined;
  readonly signal: object | undefined;
  readonly native: { readonly owner?: object | undefined } | undefined;
  readonly isolate: object | undefined;
  readonly hedge: object | undefined;
}

/** How the call's statement may use a connection. Whether it is quick enough to share one is asked later (`mayShare`). */
export function laneOf(operation: LaneOperation, { pipelines }: Pool): Lane {
  const { plan: { cost, session, classification }, pinnedConnection } = operation;
  if (pinnedConnection !== undefined || operation.isSecondCopy || operation.native?.owner) {
    return "alone";
  }
  const onlyReads = operation.work === "read" && !operation.mayWrite &&
    classification.intent === "read";
  if (onlyReads && isNew(cost) && pipelines.newTexts >= MANY_TEXTS) cost.prior = pipelines.newReads;
  if (isSlow(cost)) return "slow";
  if (operation.timeoutMs < MIN_TIMEOUT_MS || operation.isolate !== undefined) return "alone";
  if (operation.batch) {
    return operation.batch.runPipelined === undefined ? "alone" : "read";
  }
  const isPlain = classification.statements === 1 && isDml(classification.queryType) &&
    !classification.leavesState && !session && !operation.isScript &&
    !operation.hasIdempotencyKey;
  if (!isPlain) return "alone";
  if (onlyReads) return "read";
  return pipelines.takesWrites ? laneOfWrite(operation) : "alone";
}

/** Whether a statement may be part of a pipeline now. Its text may have proved quick, or slow, while the call waited. */
export function mayShare(operation: LaneOperation, lane: Lane, pool: Pool): boolean {
  if (!pool.pipelines.isOn || (lane !== "read" && lane !== "write")) return false;
  const { cost } = operation.plan;
  return isQuick(cost) || (lane === "read" && !isSlow(cost) && waitsAnyway(operation, pool));
}

/** With one connection a read waits for those before it in any case, unless it could leave the pool's queue. */
function waitsAnyway({ batch, scope: { client } }: LaneOperation, { permits }: Pool): boolean {
  return permits.most === 1 && !batch && client.endpoints.size === 1 &&
    !client.settings.pool.isAcquireTimeoutGiven;
}

function laneOfWrite({ safety, signal, native, hedge }: LaneOperation): Lane {
  // An idempotent write is retried after a broken connection. Its first copy could still be waiting in the server's
  // input, run late, and undo the caller's next write.
  if (safety !== "write") return "alone";
  // A signal or a hedged read's other attempt cancels one statement, which is not possible among writes.
  // The signal of a native statement is for the end of its client, which stops no write of `pg` either.
  const isCancellable = signal !== undefined && !native;
  return isCancellable || hedge !== undefined ? "alone" : "write";
}
