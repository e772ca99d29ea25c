/** The failover that the tests of query builders share. */

import { type Cluster, until } from "./mod.ts";

/** A tool's calls. */
export interface FailoverCalls {
  /** Rejects if the read fails or its answer is wrong. */
  readonly read: () => Promise<void>;
  readonly isOnReplica: () => Promise<boolean | undefined>;
  readonly write: () => Promise<unknown>;
}

/** Kills the primary and promotes the replica under four readers. Rejects if a read fails, or no write succeeds. */
export async function readThroughFailover(cluster: Cluster, calls: FailoverCalls): Promise<void> {
  await cluster.waitCaughtUp();
  let isOver = false;
  let reads = 0;
  const failures: unknown[] = [];
  const readers = Array.from({ length: 4 }, async () => {
    for (; !isOver; reads++) {
      await calls.read().catch((error: unknown) => {
        failures.push(error);
        isOver = true;
      });
    }
  });
  const moreReads = async (what: string): Promise<void> => {
    const seen = reads;
    await until(() => isOver || reads > seen + 100, { what });
  };
  try {
    await moreReads("the first reads");
    // Until the position of the last write is known, only the primary may be read.
    await until(calls.isOnReplica, { what: "reads on the replica" });
    await cluster.primary.kill();
    await moreReads("reads without a primary");
    await cluster.replicas[0]?.promote();
    await until(() => calls.write().then(() => true), {
      what: "a write on the new primary",
      timeoutMs: 30_000,
    });
  } finally {
    isOver = true;
    await Promise.all(readers);
  }
  if (failures.length > 0) throw failures[0];
}
