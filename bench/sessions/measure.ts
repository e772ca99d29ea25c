/**
 * The `sessions` benchmark: requests that read their own writes, with asynchronous replicas.
 *
 * @module
 */

import { postgres } from "../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../src/entries/create-holdfast.ts";
import type { Holdfast } from "../../src/holdfast.ts";
import type { Connector } from "../../src/ports/connector.ts";
import { type Cluster, startCluster } from "../../test/support/cluster/mod.ts";
import { fillAccounts } from "../accounts.ts";
import { quantile } from "../figure.ts";
import { type Contestant, interleave, type Tally } from "../rounds.ts";
import { runRequest, type SessionMode } from "./request.ts";

/** The number of concurrent requests. */
export const SESSION_CALLERS = 16;

/** The size of a run of this benchmark. */
export interface SessionsEffort {
  readonly rounds: number;
  /** Duration of the unmeasured warm-up, which opens connections, prepares statements and compiles code. */
  readonly warmUpMs: number;
  readonly turnMs: number;
}

/** The measurements of one turn. */
export interface SessionsSample {
  readonly requestsPerSecond: number;
  readonly p50Ms: number;
  /** The fraction of reads that a replica served. */
  readonly replicaShare: number;
  /** The fraction of requests whose first read missed the request's own write. */
  readonly missedShare: number;
}

/** The variants that are compared, by name: with or without a session, and with or without WAL positions. */
export const SESSION_VARIANTS: ReadonlyMap<
  string,
  { readonly mode: SessionMode; readonly hasPositions: boolean }
> = new Map([
  ["holdfast, a session", { mode: "session", hasPositions: true }],
  ["holdfast, a session without positions", { mode: "session", hasPositions: false }],
  ["holdfast, no session", { mode: "none", hasPositions: true }],
]);

/** Starts a cluster and measures the variants in interleaved rounds. */
export async function measureSessions(effort: SessionsEffort): Promise<Tally<SessionsSample>> {
  await using cluster = await startCluster({ replicas: 2 });
  await fillAccounts(cluster.primary);
  await cluster.waitCaughtUp();
  return await interleave(
    [...SESSION_VARIANTS.keys()].map((name) => contestantOf(cluster, name, effort)),
    effort.rounds,
  );
}

function contestantOf(
  cluster: Cluster,
  name: string,
  effort: SessionsEffort,
): Contestant<SessionsSample> {
  return {
    name,
    measure: async () => {
      const { mode, hasPositions } = SESSION_VARIANTS.get(name) ??
        { mode: "none", hasPositions: true };
      await using db = holdfast(cluster, hasPositions);
      await db.discover();
      await turn(db, mode, effort.warmUpMs);
      return await turn(db, mode, effort.turnMs);
    },
  };
}

/** Creates a client that prefers replicas. Unless `hasPositions` is set, its connectors report no WAL positions. */
function holdfast({ primary, replicas }: Cluster, hasPositions: boolean): Holdfast {
  const connectorOf = (url: string): Connector => {
    const connector = postgres(url);
    return hasPositions ? connector : { ...connector, places: false };
  };
  return createHoldfast({
    endpoints: [
      { id: "primary", role: "primary", connector: connectorOf(primary.url()) },
      ...replicas.map((replica, i) => ({
        id: `replica ${i + 1}`,
        role: "replica" as const,
        connector: connectorOf(replica.url()),
      })),
    ],
    readPreference: "secondaryPreferred",
  });
}

async function turn(db: Holdfast, mode: SessionMode, turnMs: number): Promise<SessionsSample> {
  const times: number[] = [];
  let [reads, byReplica, missed] = [0, 0, 0];
  const until = performance.now() + turnMs;
  const caller = async (): Promise<void> => {
    while (performance.now() < until) {
      const startedAt = performance.now();
      const result = await runRequest(db, mode);
      times.push(performance.now() - startedAt);
      reads += result.reads;
      byReplica += result.byReplica;
      if (result.isMissed) missed++;
    }
  };
  await Promise.all(Array.from({ length: SESSION_CALLERS }, caller));
  return {
    requestsPerSecond: (times.length * 1_000) / turnMs,
    p50Ms: quantile(times, 0.5),
    replicaShare: byReplica / reads,
    missedShare: missed / times.length,
  };
}
