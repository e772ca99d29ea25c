/**
 * The `throughput` benchmark: selects by primary key over one endpoint and a bounded pool, on each runtime, with and
 * without slow statements among them.
 *
 * @module
 */

import { join } from "node:path";
import { startCluster } from "../../test/support/cluster/mod.ts";
import { fillAccounts } from "../accounts.ts";
import type { BenchFilters } from "../args.ts";
import { type ContestantProcess, startContestant } from "../child/contestant-process.ts";
import { POOL_CLIENTS } from "../pool/contestants.ts";
import { interleaveEach } from "../rounds.ts";
import { type Runtime, RUNTIMES } from "../runtimes.ts";
import type { ThroughputLoad, ThroughputTurn } from "./load.ts";
import type { ThroughputSample, ThroughputSetup } from "./program.ts";
import { type Blocking, blockingOf, type Rates, ratesOf } from "./summarise.ts";
import { WIRE } from "./wire.ts";

/** The size of a run of this benchmark. */
export interface ThroughputEffort {
  readonly rounds: number;
  /** Rounds of the mixed load. Each has one turn without slow statements and one turn with them. */
  readonly mixedRounds: number;
  /**
   * The warm-up, in statements and not in time: JIT compilation depends on call counts, which a busy machine lowers.
   */
  readonly warmUpAnswers: number;
  readonly turnMs: number;
}

/** The results under one load on one runtime. */
export interface LoadResult {
  readonly runtime: Runtime;
  readonly load: ThroughputLoad;
  readonly rates?: Rates | undefined;
  readonly blocking?: readonly Blocking[] | undefined;
}

interface LoadPlan {
  readonly runtime: Runtime;
  readonly load: ThroughputLoad;
  /** The contestants that are measured with fast statements only. */
  readonly plain: readonly string[];
  /** The contestants that are measured with a mix of fast and slow statements. */
  readonly mixed: readonly string[];
}

type Contestants = readonly ContestantProcess<ThroughputTurn, ThroughputSample>[];

const CALLERS: readonly number[] = [1, 32, 100, 1_000];
/** At this rate the slow statements occupy two of the ten connections on average. */
const OPEN_LOOP: ThroughputLoad = { perSecond: 4_000 };
/** The open loop is warmed up by a closed loop, because its own rate is too low for JIT compilation. */
const OPEN_LOOP_WARM_UP: ThroughputLoad = { callers: 32 };
/** Bounds the warm-up: on an overloaded machine, a single caller would take minutes to reach `warmUpAnswers`. */
const MAX_WARM_UP_TURNS = 8;
const PROGRAM = join(import.meta.dirname, "program.ts");

/** Starts a server, fills the table and measures every selected load. */
export async function measureThroughput(
  effort: ThroughputEffort,
  selection: BenchFilters,
): Promise<readonly LoadResult[]> {
  await using cluster = await startCluster({ replicas: 0 });
  await fillAccounts(cluster.primary);
  const results: LoadResult[] = [];
  for (const plan of plansOf(selection)) {
    results.push(await measurePlan(plan, cluster.primary.url(), effort));
  }
  return results;
}

function plansOf(
  { runtimes = RUNTIMES, callers: levels = CALLERS, workloads }: BenchFilters,
): readonly LoadPlan[] {
  const wantsPlain = workloads?.includes("plain") ?? true;
  const wantsMixed = workloads?.includes("mixed") ?? true;
  return runtimes.flatMap((runtime): LoadPlan[] => {
    const drivers = [...POOL_CLIENTS.keys(), ...(runtime === "Bun" ? ["Bun.sql"] : [])];
    const closedLoops = levels.map((callers) => ({
      runtime,
      load: { callers },
      plain: wantsPlain ? [...drivers, WIRE] : [],
      // A single caller never queues behind a slow statement. To save time, pg, which does not pipeline here, runs the
      // mixed load only in the open loop.
      mixed: wantsMixed && callers > 1 ? drivers.filter((name) => name !== "pg named") : [],
    }));
    return [...closedLoops, {
      runtime,
      load: OPEN_LOOP,
      plain: [],
      mixed: wantsMixed ? drivers : [],
    }];
  }).filter(({ plain, mixed }) => plain.length + mixed.length > 0);
}

/** Measures one load in new processes, so that no result depends on which other loads were selected. */
async function measurePlan(
  { runtime, load, plain, mixed }: LoadPlan,
  url: string,
  effort: ThroughputEffort,
): Promise<LoadResult> {
  const setups = [...new Set([...plain, ...mixed])].map((name): ThroughputSetup => ({ name, url }));
  const all: Contestants = setups.map((setup) => startContestant(runtime, PROGRAM, setup));
  const named = (names: readonly string[]): Contestants =>
    all.filter(({ name }) => names.includes(name));
  const turn: ThroughputTurn = { load, hasSlow: false, turnMs: effort.turnMs };
  const warmUp = "callers" in load ? turn : { ...turn, load: OPEN_LOOP_WARM_UP };
  try {
    // Warm-up errors are ignored: the contestant fails again in the measured rounds, which report the error.
    await interleaveEach(all, 1, async (each) => {
      let answers = 0;
      for (let n = 0; n < MAX_WARM_UP_TURNS && answers < effort.warmUpAnswers; n++) {
        answers += (await each.take(warmUp)).answers;
      }
    });
    return {
      runtime,
      load,
      rates: plain.length === 0
        ? undefined
        : ratesOf(await interleaveEach(named(plain), effort.rounds, (each) => each.take(turn))),
      blocking: mixed.length === 0
        ? undefined
        : await measureBlocking(named(mixed), turn, effort.mixedRounds),
    };
  } finally {
    await Promise.all(all.map((each) => each.stop()));
  }
}

async function measureBlocking(
  contestants: Contestants,
  turn: ThroughputTurn,
  rounds: number,
): Promise<readonly Blocking[]> {
  const slowTurn = { ...turn, hasSlow: true };
  // An unmeasured turn prepares the slow statement.
  await interleaveEach(contestants, 1, (each) => each.take(slowTurn));
  return blockingOf(
    await interleaveEach(contestants, rounds, async (each) => ({
      without: await each.take(turn),
      withSlow: await each.take(slowTurn),
    })),
    turn.turnMs,
  );
}
