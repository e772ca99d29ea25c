/**
 * The dashboard's state, and the pure reducer that updates it with each server-sent event.
 *
 * @module
 */

import { isBarred } from "../../adapters/shared/api-format/servers.ts";
import type { EndpointStats, HoldfastEvent, Stats } from "../../mod.ts";
import { type Audit, entryOf } from "../text/entry.ts";
import { type EventLogEntry, isKnown, withEntry } from "../text/log.ts";
import type { EventFrame } from "./frames.ts";

/** The charts' values at one instant. A latency is `undefined` if none was measured. */
export interface ChartSample {
  readonly at: number;
  readonly perSecond: number;
  readonly p50Ms: number | undefined;
  readonly p95Ms: number | undefined;
  readonly endpoints: Readonly<Record<string, EndpointSample>>;
}

/** One endpoint's chart values at one instant. */
export interface EndpointSample {
  readonly completed: number;
  readonly perSecond: number;
  readonly p95Ms: number | undefined;
}

/** The progress of the running failover, or the outcome of the last failover. */
export interface FailoverProgress {
  readonly from: string;
  readonly to: string | undefined;
  readonly phase: "running" | "done" | "failed";
  readonly steps: readonly string[];
}

/** The data that the page renders. */
export interface DashboardState {
  /** The time of the latest statistics by the server's clock. `receivedAt` is their arrival by the browser's clock. */
  readonly at: number;
  readonly receivedAt: number;
  /** `at` when the present stream began. */
  readonly renewedAt: number;
  readonly stats?: Stats;
  /** The sample whose counters the next statistics continue. */
  readonly last?: ChartSample | undefined;
  /** The charts' samples, oldest first. */
  readonly samples: readonly ChartSample[];
  /** The event log, newest first. */
  readonly entries: readonly EventLogEntry[];
  readonly failover: FailoverProgress | undefined;
  /** The endpoints that are outdated or foreign. An event says so before the next statistics do. */
  readonly barred: readonly string[];
}

export const INITIAL_STATE: DashboardState = {
  at: 0,
  receivedAt: 0,
  renewedAt: -Infinity,
  samples: [],
  entries: [],
  failover: undefined,
  barred: [],
};

/** The longest time range of the charts. */
const MAX_SPAN_MS = 180_000;
/** The shortest time range of the charts. */
const MIN_SPAN_MS = 30_000;

/** For this long a new isolate reports states that are not new: it reads the store, and checks each server. */
const START_MS = 15_000;

/** The charts' current time range, which grows as the page collects samples. */
export function spanOf({ samples, at }: DashboardState): number {
  return Math.min(MAX_SPAN_MS, Math.max(MIN_SPAN_MS, at - (samples[0]?.at ?? at)));
}

/** Returns the state after one event; `now` is the browser's clock. Ignores an unknown kind of payload. */
export function applyFrame(state: DashboardState, frame: EventFrame, now: number): DashboardState {
  const data = JSON.parse(frame.data) as {
    readonly at: number;
    readonly stats?: Stats;
    readonly event?: HoldfastEvent;
    readonly audit?: Audit;
  };
  const { at } = data;
  if (data.stats) return withStats({ ...state, at, receivedAt: now }, data.stats);
  const { event, audit } = data;
  if (event === undefined && audit === undefined) return state;
  const entry = entryOf(event ?? { type: "audit", ...audit as Audit }, at);
  const failover = event?.type === "failover" ? withStep(state.failover, event) : state.failover;
  const isNews = entry && !(at - state.renewedAt < START_MS && isKnown(state.entries, entry));
  return {
    ...state,
    failover,
    barred: event?.type === "role" ? withRole(state.barred, event) : state.barred,
    entries: isNews ? withEntry(state.entries, unlessBarred(entry, state.barred)) : state.entries,
  };
}

function withRole(
  barred: readonly string[],
  { endpoint, to }: Extract<HoldfastEvent, { type: "role" }>,
): readonly string[] {
  const others = barred.filter((id) => id !== endpoint);
  return isBarred(to) ? [...others, endpoint] : others;
}

/** That a barred server answers again is no recovery: it gets no calls. */
function unlessBarred(entry: EventLogEntry, barred: readonly string[]): EventLogEntry {
  const isBarredReturn = entry.topic === "recovery" && barred.includes(entry.endpoint ?? "");
  return isBarredReturn
    ? { ...entry, tone: "neutral", text: "answers again, but gets no calls", isDetail: true }
    : entry;
}

/** Forgets what holds for one process or isolate only. */
export function renewed(state: DashboardState): DashboardState {
  return { ...state, renewedAt: state.at, failover: undefined, last: undefined };
}

function withStats(state: DashboardState, stats: Stats): DashboardState {
  const { at, samples, last } = state;
  const endpoints = Object.fromEntries(
    stats.endpoints.map((endpoint) => [endpoint.id, sampleOf(endpoint, at, last)]),
  );
  const sample: ChartSample = {
    at,
    perSecond: Object.values(endpoints).reduce((sum, endpoint) => sum + endpoint.perSecond, 0),
    p50Ms: stats.total.p50Ms || undefined,
    p95Ms: stats.total.p95Ms || undefined,
    endpoints,
  };
  const kept = samples.filter((old) => old.at > at - MAX_SPAN_MS - 2_000 && old.at < at);
  const barred = stats.endpoints.filter(({ role }) => isBarred(role)).map(({ id }) => id);
  return { ...state, stats, barred, last: sample, samples: [...kept, sample] };
}

/**
 * Computes the query rate from two consecutive samples, so that an outage shows at once. The rate that the server
 * reports is averaged over a window, and falls slowly.
 */
function sampleOf(
  endpoint: EndpointStats,
  at: number,
  last: ChartSample | undefined,
): EndpointSample {
  const completed = endpoint.answered + endpoint.failed;
  const before = last?.endpoints[endpoint.id];
  const seconds = last === undefined ? 0 : (at - last.at) / 1_000;
  // A counter that has decreased means that the process was restarted.
  const isCounted = before !== undefined && seconds > 0 && completed >= before.completed;
  return {
    completed,
    perSecond: isCounted ? (completed - before.completed) / seconds : endpoint.perSecond,
    p95Ms: endpoint.p95Ms || undefined,
  };
}

function withStep(
  failover: FailoverProgress | undefined,
  event: Extract<HoldfastEvent, { type: "failover" }>,
): FailoverProgress | undefined {
  const { from, to, phase, step } = event;
  const running = failover?.phase === "running" ? failover : undefined;
  // Ignores events outside a failover: replication maintenance, or the reason why no failover was started.
  if (phase !== "started" && running === undefined) return failover;
  const steps = running?.steps ?? [];
  return {
    from,
    to: to ?? running?.to,
    phase: phase === "done" || phase === "failed" ? phase : "running",
    steps: step === undefined ? steps : [...steps, step].slice(-20),
  };
}
