/**
 * The advice for a call that was refused because a pool is full that is not the client's own. A larger `pool.max` would
 * only send more there.
 *
 * @module
 */

import type { Failure } from "../model/failure.ts";
import { isFull } from "./classify-failure.ts";
import { poolerRefusal, type Refusal } from "./pooler.ts";
import { isTransactionPoolFull } from "./vitess.ts";

const OF_POOLER: Readonly<Partial<Record<Refusal, string>>> = {
  noSlot:
    "Hyperdrive's own pool is full: keep transactions and statements short, or raise its origin connection limit",
  quota:
    "Hyperdrive's daily quota of queries is used up: wait until it renews, or upgrade the plan",
  busy:
    "No session of the pooler came free: keep transactions and statements short, or enlarge the pooler's pool",
  full:
    "The pooler accepts no more clients: open fewer connections in each process, or raise the pooler's limit of clients",
};

const OF_SERVER =
  "The server has no free connection: open fewer in each process, or use a pooler in transaction mode";
const OF_VITESS =
  "Keep transactions short and run fewer at once, or choose a larger cluster: all clients share its transaction pool";
const OF_POOL_OBJECT =
  "The pool object's connections are all in use: use more shards, or send less at once";

/** The sentence to append to the failure's message; empty if the failure has another cause. */
export function fullPoolAdvice(failure: Failure | undefined): string {
  const advice = failure ? adviceFor(failure) : undefined;
  return advice === undefined ? "" : `. ${advice}`;
}

function adviceFor(failure: Failure): string | undefined {
  const { origin, code } = failure;
  // The client's own pool reports these two without a `Failure`.
  if (origin === "client") {
    return code === "ACQUIRE_TIMEOUT" || code === "QUEUE_FULL" ? OF_POOL_OBJECT : undefined;
  }
  const refusal = poolerRefusal(failure);
  if (refusal !== undefined) return OF_POOLER[refusal];
  if (isTransactionPoolFull(failure)) return OF_VITESS;
  return isFull(failure) ? OF_SERVER : undefined;
}
