/**
 * The `worker` benchmark compares holdfast with other drivers in a Worker: the round trips of five kinds of request,
 * the time from a cold start to the first row, the time of a later request, and the bundle size.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import { startCluster } from "../../test/support/cluster/mod.ts";
import { type Figure, figureBeside, figureOf, median } from "../figure.ts";
import { interleaveEach, type Tally } from "../rounds.ts";
import { bundleProgram } from "./bundle-program.ts";
import { type Isolate, Isolates } from "./isolates.ts";
import { CREATE_TABLE, type RequestKind, REQUESTS } from "./requests.ts";
import { START_STAGES, type StartStage, stoppedAfter } from "./start-stages.ts";
import { TripCounter, type Trips } from "./trip-counter.ts";

/** The size of a run of this benchmark. */
export interface WorkerEffort {
  /** The number of timed rounds. Each round starts one fresh isolate of every Worker. */
  readonly rounds: number;
  /** How many isolates have their round trips counted, for each kind of request and each driver. */
  readonly countedRounds: number;
  /** The number of timed rounds at each distance. */
  readonly distantRounds: number;
}

/** The times of one isolate. */
export interface TimeSample {
  readonly firstRowMs: number;
  readonly laterMs: number;
}

/** The round trips of one isolate. */
export interface TripSample {
  readonly first: Trips;
  readonly later: Trips;
}

/** The round trips and connections of one kind of request, as an isolate's first request and as a later request. */
export interface TripFigures {
  readonly kind: RequestKind;
  readonly first: Figure;
  readonly later: Figure;
  readonly firstConnections: Figure;
  readonly laterConnections: Figure;
}

/** The results of this benchmark. */
export interface WorkerResult {
  readonly programs: readonly {
    readonly name: string;
    readonly bytes: number;
    readonly firstRowMs: Figure;
    readonly laterMs: Figure;
    /** Empty for the Worker without a database. */
    readonly roundTrips: readonly TripFigures[];
  }[];
  readonly starts: readonly { readonly name: string; readonly stagesMs: readonly Figure[] }[];
  readonly firstRowRatio: Figure;
  readonly laterRatio: Figure;
}

/** The legend that is included in the report. */
export const WORKER_LEGEND: Readonly<Record<string, string>> = {
  roundTrips:
    "of an isolate's first request and of its third, on the longest connection with the request's statements; " +
    "with the login (SCRAM), without TCP's handshake and TLS",
  firstRowMs:
    "from asking for a new isolate to the response of its first read; workerd itself runs already",
  laterMs: "a read in the same isolate, from its fourth request on; everything on one machine",
  distantStarts: "as firstRowMs, with TCP's handshake, TLS and SCRAM; Neon is a stand-in, by HTTPS",
  bytes: "the Worker's one module, minified",
  stagesMs:
    "a fresh isolate's first response: of an empty Worker, with the imports, with the bundle parsed, " +
    "with its top level run, and with the read; the table has the differences of the medians",
  firstRowRatio: "holdfast's firstRowMs over that of postgres.js 4, round by round",
  laterRatio:
    "holdfast's laterMs over that of the bare driver with the lowest median, round by round",
};

const EMPTY = "an empty Worker";

/** Each Worker's file in `programs/`, in the order of the report. */
const FILES: Readonly<Record<string, string>> = {
  holdfast: "holdfast",
  "postgres.js 3": "postgres-js-3",
  "postgres.js 4": "postgres-js-4",
  pg: "pg",
  [EMPTY]: "empty",
};

export const WORKER_PROGRAMS: readonly string[] = Object.keys(FILES);
export const REQUEST_KINDS = Object.keys(REQUESTS) as readonly RequestKind[];
const DRIVERS = WORKER_PROGRAMS.filter((name) => name !== EMPTY);
/** The Workers whose start is also timed stage by stage. */
const STAGED = ["holdfast", "postgres.js 4"];

/** The name of a Worker's copy that stops after a stage. */
export function stageName(name: string, stage: StartStage): string {
  return `${name}, ${stage}`;
}

/** Untimed requests after the first: an isolate still compiles code during its second and third request. */
const WARM_UPS = 2;
const TIMED = 3;
/** The pause after each request, so that closing its connection is not timed as part of the next request. */
const PAUSE_MS = 20;

/** Starts a server and workerd, and measures the Workers in interleaved rounds. */
export async function measureWorker(effort: WorkerEffort): Promise<WorkerResult> {
  const bundles: Record<string, string> = {};
  for (const [name, file] of Object.entries(FILES)) {
    const text = await bundleProgram(file);
    bundles[name] = text;
    if (!STAGED.includes(name)) continue;
    for (const stage of START_STAGES) bundles[stageName(name, stage)] = stoppedAfter(stage, text);
  }
  await using cluster = await startCluster({ replicas: 0, auth: "scram-sha-256" });
  const { primary } = cluster;
  await primary.query(CREATE_TABLE);
  await using counter = await TripCounter.start(primary.port);
  await using isolates = new Isolates(bundles);
  const trips = new Map<RequestKind, Tally<TripSample>>();
  for (const kind of REQUEST_KINDS) {
    const tally = await interleaveEach(
      DRIVERS.map((name) => ({ name })),
      effort.countedRounds,
      ({ name }) => countTrips(counter, isolates.fresh(name, counter.via(primary.url())), kind),
    );
    trips.set(kind, tally);
  }
  const times = await interleaveEach(
    Object.keys(bundles).map((name) => ({ name })),
    effort.rounds,
    ({ name }) => takeTimes(isolates.fresh(name, primary.url())),
  );
  return summarise(times, trips, (name) => Buffer.byteLength(bundles[name] ?? ""));
}

async function countTrips(
  counter: TripCounter,
  isolate: Isolate,
  kind: RequestKind,
): Promise<TripSample> {
  const count = (): Promise<Trips> => counter.count(() => isolate(kind));
  const first = await count();
  await count();
  return { first, later: await count() };
}

async function takeTimes(isolate: Isolate): Promise<TimeSample> {
  const times: number[] = [];
  while (times.length < 1 + WARM_UPS + TIMED) {
    times.push(await isolate("a read"));
    await sleep(PAUSE_MS);
  }
  return { firstRowMs: times[0] ?? Number.NaN, laterMs: median(times.slice(-TIMED)) };
}

/** Reduces each contestant's samples to medians and ranges. */
export function summarise(
  times: Tally<TimeSample>,
  trips: ReadonlyMap<RequestKind, Tally<TripSample>>,
  bytesOf: (name: string) => number,
): WorkerResult {
  const programs = WORKER_PROGRAMS.map((name) => ({
    name,
    bytes: bytesOf(name),
    firstRowMs: figureOf(times, name, ({ firstRowMs }) => firstRowMs),
    laterMs: figureOf(times, name, ({ laterMs }) => laterMs),
    roundTrips: name === EMPTY ? [] : [...trips].map(([kind, tally]) => ({
      kind,
      first: figureOf(tally, name, ({ first }) => first.roundTrips),
      later: figureOf(tally, name, ({ later }) => later.roundTrips),
      firstConnections: figureOf(tally, name, ({ first }) => first.connections),
      laterConnections: figureOf(tally, name, ({ later }) => later.connections),
    })),
  }));
  // The best driver is chosen by its median: the minimum of each round would be biased downwards by noise.
  const rank = ({ laterMs }: { laterMs: Figure }): number =>
    "median" in laterMs ? laterMs.median : 0;
  const [best] = programs.filter(({ name }) => name !== "holdfast" && name !== EMPTY)
    .toSorted((a, b) => rank(a) - rank(b));
  const over = (other: string, key: keyof TimeSample): Figure =>
    figureBeside(
      times,
      "holdfast",
      [other],
      (own, [theirs]) => own[key] / (theirs?.[key] ?? Number.NaN),
    );
  return {
    programs,
    starts: STAGED.map((name) => ({
      name,
      stagesMs: [EMPTY, ...START_STAGES.map((stage) => stageName(name, stage)), name]
        .map((one) => figureOf(times, one, ({ firstRowMs }) => firstRowMs)),
    })),
    firstRowRatio: over("postgres.js 4", "firstRowMs"),
    laterRatio: over(best?.name ?? "", "laterMs"),
  };
}
