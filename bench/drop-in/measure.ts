/**
 * The `drop-in` benchmark: `holdfast/compat/postgres` beside postgres.js 3, on loopback and at a distance.
 *
 * @module
 */

import { join } from "node:path";
import { atDistance } from "../at-distance.ts";
import { startContestant } from "../child/contestant-process.ts";
import { type Figure, figureBeside, figureOf } from "../figure.ts";
import { interleaveEach, type Tally } from "../rounds.ts";
import { cpuPerOperation, rate, type TurnTotals } from "../work.ts";
import { inEnvironment } from "../workloads/environment.ts";
import type { WorkloadTurn } from "../workloads/turn.ts";
import type { DropInSetup } from "./program.ts";
import { DISTANCE_MS, DROP_IN, DROP_IN_WORKLOADS, ORIGINAL } from "./workloads.ts";

/** The size of a run of this benchmark. */
export interface DropInEffort {
  readonly rounds: number;
  /** The share of each workload's warm-up that is run. */
  readonly warmUpRatio: number;
  readonly turnMs: number;
}

/** Operations a second, and the client's CPU time for one. */
export interface Speed {
  readonly perSecond: Figure;
  readonly cpuMicros: Figure;
}

/** One row of the table. */
export interface DropInResult {
  readonly workload: string;
  readonly dropIn: Speed;
  readonly original: Speed;
  /** The drop-in's figures divided by those of postgres.js in the same round. */
  readonly ratio: Speed;
}

/** Starts a server and a process for each contestant, and runs every workload in interleaved rounds. */
export function measureDropIn(
  { rounds, warmUpRatio, turnMs }: DropInEffort,
): Promise<readonly DropInResult[]> {
  return inEnvironment("local", async ({ primary }) => {
    await using stack = new AsyncDisposableStack();
    const nearUrl = primary.url();
    const distantUrl = (await atDistance(primary.port, DISTANCE_MS, stack)).via(nearUrl);
    const program = join(import.meta.dirname, "program.ts");
    const contestants = [DROP_IN, ORIGINAL].map((name) => {
      const setup: DropInSetup = { name, nearUrl, distantUrl };
      const child = startContestant<WorkloadTurn, TurnTotals>("Node", program, setup);
      return stack.adopt(child, () => child.stop());
    });
    const results: DropInResult[] = [];
    for (const [workload, { warmUp }] of Object.entries(DROP_IN_WORKLOADS)) {
      const turn = { workload, turnMs };
      // A contestant that fails here fails again in the measured rounds, which report the error.
      await interleaveEach(contestants, 1, async (each) => {
        for (let done = 0; done < warmUpRatio * warmUp;) done += (await each.take(turn)).answers;
      });
      const tally = await interleaveEach(contestants, rounds, (each) => each.take(turn));
      results.push(summarise(workload, tally));
      await primary.query("truncate visits");
    }
    return results;
  });
}

/** The figures of one workload, from its samples. */
export function summarise(workload: string, tally: Tally<TurnTotals>): DropInResult {
  const speed = (figure: (read: typeof rate) => Figure): Speed => ({
    perSecond: figure(rate),
    cpuMicros: figure(cpuPerOperation),
  });
  return {
    workload,
    dropIn: speed((read) => figureOf(tally, DROP_IN, read)),
    original: speed((read) => figureOf(tally, ORIGINAL, read)),
    ratio: speed((read) =>
      figureBeside(
        tally,
        DROP_IN,
        [ORIGINAL],
        (own, others) => read(own) / Math.max(...others.map(read)),
      )
    ),
  };
}
