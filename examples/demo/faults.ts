/**
 * Carries out the timeline on the real servers.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { Holdfast } from "../../mod.ts";
import type { Cluster, ClusterNode, TcpProxy } from "../../test/support/cluster/mod.ts";
import type { Tally } from "./tally.ts";
import { type Action, runStep, SLOWER_BY_MS, type Step } from "./timeline.ts";

/** A server's actual state, which holdfast has to detect by itself. */
export type ServerState = "up" | "slow" | "frozen" | "dead";

/** The resources and callbacks that the timeline's steps use. */
export interface Stage {
  readonly cluster: Cluster;
  /** The proxy between holdfast and the second replica. Replication does not go through it. */
  readonly proxy: TcpProxy;
  readonly db: Holdfast;
  readonly tally: Tally;
  readonly servers: Map<string, ServerState>;
  /** Whether holdfast has ejected the endpoint at any time during the run. */
  readonly wasEjected: (id: string) => boolean;
  /** Milliseconds since the demo began. */
  readonly now: () => number;
  readonly say: (what: string) => void;
  /** Ends the timeline early. */
  readonly signal: AbortSignal;
  /** Called after each step with the number of completed steps. */
  readonly onStep: (done: number) => void;
}

/** The minimum pause between steps, which matters when a slow machine falls behind the schedule. */
const BREATH_MS = 500;

/** Runs the steps in order. Resolves to the server that is the primary at the end. */
export async function play(steps: readonly Step[], stage: Stage): Promise<ClusterNode> {
  let primary = stage.cluster.primary;
  let earliestMs = 0;
  for (const [index, step] of steps.entries()) {
    const waitMs = Math.max(step.atMs, earliestMs) - stage.now();
    if (waitMs > 0) await sleep(waitMs, undefined, { signal: stage.signal });
    stage.signal.throwIfAborted();
    if (step.action === "quickenReplica") {
      const nextMs = steps[index + 1]?.atMs ?? step.atMs;
      await untilEjected(stage, step.atMs + (nextMs - step.atMs) * PATIENCE_RATIO);
    }
    primary = await runStep(step.says, () => perform(step.action, stage, primary));
    stage.onStep(index + 1);
    earliestMs = stage.now() + BREATH_MS;
  }
  return primary;
}

/**
 * The fraction of the time until the next step that may be spent waiting for the ejection. The rest is for recovery.
 */
const PATIENCE_RATIO = 0.7;
/** The polling interval while waiting for the ejection. */
const LOOK_MS = 50;

/** Waits until the slow replica is ejected, or until `latestMs`. The time to detection depends on the machine. */
async function untilEjected(stage: Stage, latestMs: number): Promise<void> {
  const { cluster, now, signal, wasEjected } = stage;
  const [, slow] = cluster.replicas;
  while (slow && !wasEjected(slow.name) && now() < latestMs) {
    await sleep(LOOK_MS, undefined, { signal });
  }
}

async function perform(action: Action, stage: Stage, primary: ClusterNode): Promise<ClusterNode> {
  const { cluster, proxy, servers, say } = stage;
  const [first, second] = cluster.replicas;
  if (!first || !second) throw new Error("The demo needs two replicas");
  switch (action) {
    case "slowReplica": {
      servers.set(second.name, "slow");
      await proxy.behave({ kind: "delay", ms: SLOWER_BY_MS });
      say(`${second.name} slow: a proxy holds its answers back for ${SLOWER_BY_MS} ms`);
      return primary;
    }
    case "quickenReplica": {
      await proxy.behave({ kind: "pass" });
      servers.set(second.name, "up");
      say(`${second.name} as quick as before`);
      return primary;
    }
    case "killReplica": {
      servers.set(first.name, "dead");
      await first.kill();
      say(`${first.name} killed (SIGKILL to every process)`);
      return primary;
    }
    case "startReplica": {
      await first.start();
      servers.set(first.name, "up");
      await first.waitStreamingFrom(primary);
      say(`${first.name} started again and streams`);
      return primary;
    }
    case "freezeReplica": {
      servers.set(second.name, "frozen");
      second.freeze();
      say(`${second.name} frozen (SIGSTOP): it accepts connections and never answers`);
      return primary;
    }
    case "thawReplica": {
      second.thaw();
      servers.set(second.name, "up");
      await second.waitStreamingFrom(primary);
      say(`${second.name} thawed and streams`);
      return primary;
    }
    case "killPrimary": {
      servers.set(primary.name, "dead");
      // Record the outage before the kill, because writes may fail from the first signal on.
      stage.tally.outage = { fromMs: stage.now(), toMs: undefined };
      await primary.kill();
      say(`${primary.name} killed (SIGKILL to every process): there is no primary`);
      return primary;
    }
    case "failover":
      return await failOver(stage, primary);
    case "rejoin": {
      // Rejoin from a fresh copy, because the old primary's last writes may not have been replicated.
      await cluster.rejoin(cluster.primary, primary);
      servers.set(cluster.primary.name, "up");
      say(`${cluster.primary.name} is back, as a replica of ${primary.name}`);
      return primary;
    }
    default:
      return action satisfies never;
  }
}

async function failOver(stage: Stage, old: ClusterNode): Promise<ClusterNode> {
  const { cluster, db, tally, say } = stage;
  const next = await cluster.mostAdvanced(cluster.replicas);
  await db.failover(old.name, next.name);
  if (tally.outage) tally.outage = { ...tally.outage, toMs: stage.now() };
  say(`failover by command: ${next.name} is the most advanced replica, and the primary now`);
  for (const replica of cluster.replicas) {
    if (replica === next) continue;
    await replica.waitStreamingFrom(next);
    say(`${replica.name} follows ${next.name}`);
  }
  return next;
}
