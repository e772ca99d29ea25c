/**
 * `npm run demo -- --serve`: repeats the faults under load until interrupted, and serves the dashboard.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { DemoOptions } from "./args.ts";
import { ClusterLock } from "./cluster-lock.ts";
import { count } from "./demo.ts";
import { underLoad } from "./load.ts";
import { serveDashboard } from "./served.ts";
import { buildStage, type Stage } from "./stage.ts";
import { freshTally, promisesKept, reckon, type Verdict } from "./tally.ts";
import { runStep } from "./timeline.ts";
import { createTeller } from "./words.ts";

/** Runs until the signal aborts. Resolves to whether the data passed verification in every round. */
export async function runEndless(
  options: DemoOptions,
  say: (line: string) => void,
  signal: AbortSignal,
): Promise<boolean> {
  await using stage = await buildStage();
  const lock = new ClusterLock();
  await using served = await serveDashboard(stage.db, options.port, (handle) => {
    say("▶ switchover requested: any fault ends first, and the old primary restarts as a replica");
    return lock.preempt(handle);
  });
  say(`The dashboard:  ${served.steer}\n`);
  say(`To look only:   ${served.look}\n`);
  say("To add a removed endpoint again:");
  for (const node of stage.cluster.nodes) say(`  ${node.name.padEnd(6)} ${node.url()}`);
  say("\nCtrl-C ends all of it.\n");
  signal.addEventListener("abort", () => {
    say("Waiting for running calls, to verify the data. Ctrl-C again stops at once.");
  });
  const tell = createTeller();
  const stopTelling = stage.db.on("*", (event) => {
    const what = tell(event);
    if (what !== undefined) say(`  ${what}`);
  });
  try {
    let isKept = true;
    for (let round = 1; !signal.aborted; round++) {
      const verdict = await playRound(stage, options, lock, { say, signal });
      isKept &&= promisesKept(verdict);
      const { reads, readErrors, acknowledged, lost, writeErrors } = verdict;
      say(
        `Round ${round}: ${reads} reads, ${readErrors} failed; ` +
          `${acknowledged} writes acknowledged, ${lost} lost, ${writeErrors} failed`,
      );
    }
    return isKept;
  } finally {
    stopTelling();
  }
}

/** The faults of a round, in order. Each fault ends before the next begins. */
const FAULTS = ["kill a replica", "freeze a replica", "kill the primary"] as const;

interface Terms {
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
}

/** Resets the tables, injects every fault once under load, and verifies the data. */
async function playRound(
  stage: Stage,
  { readers, writers, seconds }: DemoOptions,
  lock: ClusterLock,
  { say, signal }: Terms,
): Promise<Verdict> {
  const { db } = stage;
  const step = <T>(name: string, work: (preempted: AbortSignal) => Promise<T>): Promise<T> =>
    runStep(name, () => lock.run(work));
  // Bypass holdfast, because a dashboard user may have isolated the primary.
  const primary = () => stage.nodeOf(db.stats().primary);
  await step(
    "reset the tables",
    () => primary().query("truncate transfer; update account set balance = 0"),
  );
  const tally = freshTally();
  const forMs = seconds * 1_000 / FAULTS.length / 2;
  await underLoad({ db, tally, readers, writers, now: () => performance.now() }, async () => {
    for (const fault of FAULTS) {
      await pause(forMs, signal);
      if (signal.aborted) break;
      await step(fault, (preempted) => {
        return playFault(fault, stage, {
          say,
          forMs,
          signal: AbortSignal.any([signal, preempted]),
        });
      });
    }
  });
  return reckon(tally, await step("verify the data", () => count(primary())));
}

async function playFault(
  fault: typeof FAULTS[number],
  { cluster, db, nodeOf, bringBack }: Stage,
  { say, signal, forMs }: Terms & { readonly forMs: number },
): Promise<void> {
  const primary = nodeOf(db.stats().primary);
  const replica = cluster.nodes.find((node) => node !== primary && node.running);
  const victim = fault === "kill the primary" ? primary : replica;
  // An action on the dashboard may have left no replica running.
  if (victim === undefined) return;
  if (fault === "freeze a replica") {
    say(`▶ ${victim.name} is frozen (SIGSTOP)`);
    victim.freeze();
    await pause(forMs, signal);
    victim.thaw();
    say(`▶ ${victim.name} is thawed`);
    return;
  }
  say(`▶ ${victim.name} is killed (SIGKILL)`);
  await victim.kill();
  await pause(forMs, signal);
  await bringBack(victim);
  say(`▶ ${victim.name} is started again`);
}

/** Sleeps for `ms`, or until the signal aborts. */
async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await sleep(ms, undefined, { signal }).catch(() => {});
}
