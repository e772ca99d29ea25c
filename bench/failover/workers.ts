/**
 * Runs workerd with a Worker that writes, and a Durable Object that performs the failover.
 *
 * @module
 */

import { type Cluster, until } from "../../test/support/cluster/mod.ts";
import type { Answer, FailoverShape } from "../../test/system/workerd/failover-orders.ts";
import { startWorkerd } from "../../test/system/workerd/workerd.ts";
import { writeByRequest } from "./by-request.ts";
import { WRITE_TIMEOUT_MS } from "./writers.ts";

/** A running workerd. */
export interface Workers extends AsyncDisposable {
  readonly url: string;
}

/** Starts workerd, and resolves when the Durable Object knows the role of every server. */
export async function startWorkers(cluster: Cluster): Promise<Workers> {
  const shape: FailoverShape = {
    servers: cluster.nodes.map((node) => ({
      id: node.name,
      url: node.url(),
      role: node === cluster.primary ? "primary" : "replica",
    })),
  };
  const workerd = await startWorkerd({
    rules: "local",
    entry: new URL("../../test/system/workerd/failover-worker.ts", import.meta.url),
    objects: ["Coordinator"],
    bindings: { SHAPE: JSON.parse(JSON.stringify(shape)) },
  });
  try {
    const url = (await workerd.mf.ready).origin;
    await writeByRequest(url, { id: "first", way: "idempotent", timeoutMs: WRITE_TIMEOUT_MS });
    await until(async () => {
      const answer = await (await workerd.fetch("/known")).json() as Answer<number>;
      return "done" in answer && answer.done === cluster.nodes.length;
    }, { what: "the Durable Object's first health checks" });
    return { url, [Symbol.asyncDispose]: () => workerd.dispose() };
  } catch (error) {
    await workerd.dispose();
    throw error;
  }
}
