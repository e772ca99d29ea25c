/**
 * Sends a write to the benchmark's Worker over HTTP.
 *
 * @module
 */

import type { Answer, Order } from "../../test/system/workerd/failover-orders.ts";

/** Rejects with the message of the error that the Worker's client threw. */
export async function writeByRequest(url: string, order: Order): Promise<void> {
  const response = await fetch(`${url}/write`, { method: "POST", body: JSON.stringify(order) });
  const answer = await response.json() as Answer<unknown>;
  if ("error" in answer) throw new Error(answer.error);
}
