/**
 * The `features` benchmark: the client's CPU time for one operation of each feature, beside the driver that a user
 * would otherwise take. The stand-ins for Neon and PlanetScale run in this process, so their time does not count.
 *
 * @module
 */

import { startDouble } from "../../test/adapters/connectors/neon/double.ts";
import type { BenchFilters } from "../args.ts";
import { type ContestantProcess, startContestant } from "../child/contestant-process.ts";
import { interleaveEach, type Tally } from "../rounds.ts";
import type { TurnTotals } from "../work.ts";
import { compileFeatures } from "../workloads/compile.ts";
import { inEnvironment } from "../workloads/environment.ts";
import type { WorkloadTurn } from "../workloads/turn.ts";
import { startInWorkerd } from "../workloads/workerd.ts";
import { featureTablesSql } from "./data.ts";
import { type Feature, type Servers, type Side, SIDES } from "./feature.ts";
import { FEATURES } from "./features.ts";
import { startPlanetscale } from "./planetscale-server.ts";
import type { FeatureSetup } from "./program.ts";
import { type FeatureResult, type SizeResult, summariseSize } from "./summarise.ts";

/** The effort at one size. The warm-up has a turn for each side, and ends at the first of its two limits. */
export interface SizeEffort {
  readonly warmUpOperations: number;
  /** For both sides together. */
  readonly warmUpMs: number;
  readonly rounds: number;
}

/** The size of a run of this benchmark. */
export interface FeaturesEffort {
  readonly turnMs: number;
  /** For small, large and ten times large. Sizes beyond the end of this list are left out. */
  readonly sizes: readonly SizeEffort[];
}

type Contestant = ContestantProcess<WorkloadTurn, TurnTotals>;

/** Starts the servers, and measures each selected feature in two processes of its own. */
export async function measureFeatures(
  effort: FeaturesEffort,
  { workloads }: BenchFilters,
): Promise<readonly FeatureResult[]> {
  using program = await compileFeatures();
  return await inEnvironment("local", async ({ primary }) => {
    await primary.migrate(featureTablesSql());
    await using neon = await startDouble(primary.port);
    neon.reusesConnections = true;
    using planetscale = await startPlanetscale();
    const url = primary.url();
    const { username, pathname } = new URL(url);
    const servers: Servers = {
      url,
      neon: neon.options(username, "password", pathname.slice(1)),
      planetscaleUrl: planetscale.url,
    };
    const results: FeatureResult[] = [];
    for (const feature of FEATURES.filter(({ title }) => workloads?.includes(title) ?? true)) {
      await using stack = new AsyncDisposableStack();
      const contestants: Contestant[] = [];
      for (const side of SIDES) {
        const contestant = await start(feature, side, program.path, servers);
        contestants.push(stack.adopt(contestant, () => contestant.stop()));
      }
      const sizes: SizeResult[] = [];
      for (const [at, size] of feature.sizes.entries()) {
        const sizeEffort = effort.sizes[at];
        if (sizeEffort === undefined) break;
        const turn = { workload: String(size), turnMs: effort.turnMs };
        sizes.push(summariseSize(size, await runRounds(contestants, turn, sizeEffort)));
        await primary.query("truncate entries");
        neon.bodies.length = 0;
      }
      results.push({ title: feature.title, rival: feature.rival, sizes });
    }
    return results;
  });
}

async function start(
  feature: Feature,
  name: Side,
  program: string,
  servers: Servers,
): Promise<Contestant> {
  if (feature.runtime === "workerd") {
    const entry = new URL(`../worker/programs/${feature.programs[name]}`, import.meta.url);
    const target = { url: servers.url, max: 1, pooler: false, prepare: true };
    return await startInWorkerd(entry, { name, target, measuresMemory: false });
  }
  const setup: FeatureSetup = { name, title: feature.title, servers };
  return startContestant(feature.runtime ?? "Node", program, setup);
}

async function runRounds(
  contestants: readonly Contestant[],
  turn: WorkloadTurn,
  effort: SizeEffort,
): Promise<Tally<TurnTotals>> {
  // A contestant that fails here fails again in the measured rounds, which report the error.
  await warmUp(contestants, turn, effort).catch(() => {});
  return await interleaveEach(contestants, effort.rounds, (each) => each.take(turn));
}

/** Each turn goes to the side that has run fewer operations, because V8 optimises a function by its calls. */
async function warmUp(
  contestants: readonly Contestant[],
  turn: WorkloadTurn,
  { warmUpOperations, warmUpMs }: SizeEffort,
): Promise<void> {
  const sides = contestants.map((contestant) => ({ contestant, operations: 0 }));
  for (let spentMs = 0;;) {
    const behind = sides.reduce((a, b) => b.operations < a.operations ? b : a);
    const isOver = behind.operations >= warmUpOperations || spentMs >= warmUpMs;
    if (behind.operations > 0 && isOver) return;
    const { answers, elapsedMs } = await behind.contestant.take(turn);
    behind.operations += answers;
    spentMs += elapsedMs;
  }
}
