/**
 * The fleet: how many processes report to the store, and at what interval, so that the store's load
 * has a limit whatever the size of the fleet.
 *
 * @module
 */

import type { Report } from "../../model/shared-state.ts";
import type { ClusterRules } from "../../model/cluster-rules.ts";
import { type Fleet, MAX_REPORTERS, type Presence, type ReporterCount } from "./state.ts";

/** Whether this report was received before, as far as the store remembers its reporter. */
export function isKnownReport({ reporters }: Fleet, { reporter, seq }: Report): boolean {
  const known = reporters.find((one) => one.reporter === reporter);
  return known !== undefined && seq <= known.seq;
}

/**
 * How much time a report covers; `undefined`: it is its reporter's first one.
 *
 * A reporter cannot make itself count for more by its own figure: it is limited to the time since
 * its last report, if that is known, and to two rounds of the fleet.
 */
export function coveredMs(
  fleet: Fleet,
  { reporter, sinceMs }: Report,
  now: number,
  rules: ClusterRules,
): number | undefined {
  const known = fleet.reporters.find((one) => one.reporter === reporter);
  if (known) return Math.min(COVER_MS, Math.max(0, now - known.at));
  return sinceMs <= 0
    ? undefined
    : Math.min(sinceMs, Math.max(COVER_MS, 2 * spreadMs(fleet, now, rules)));
}

/** Records the reporter. One that only probes is not counted as a process. */
export function recordReporter(
  fleet: Fleet,
  report: Report,
  now: number,
  rules: ClusterRules,
): Fleet {
  const { reporter, seq, prober = false } = report;
  const present: Presence = { reporter, seq, at: now, prober };
  // Older ones count for nothing, and stores bill by size.
  const keptMs = 2 * Math.max(COVER_MS, rules.evidenceMs);
  const others = fleet.reporters.filter((one) =>
    one.reporter !== reporter && now - one.at < keptMs
  );
  return {
    // The latest reporter is first, so that the oldest one is dropped.
    reporters: [present, ...others].slice(0, MAX_REPORTERS),
    isolates: prober
      ? fleet.isolates
      : addReport(fleet.isolates, coveredMs(fleet, report, now, rules), now),
  };
}

/** About how many processes there are. */
export function size({ reporters, isolates }: Fleet, now: number): number {
  const recentCount = reporters.filter(({ prober, at }) => !prober && now - at <= COVER_MS).length;
  return Math.max(recentCount, reporterCountAt(isolates, now));
}

/** The time over which the fleet spreads one report of each process. */
export function spreadMs(fleet: Fleet, now: number, { syncsPerSecond }: ClusterRules): number {
  return (size(fleet, now) * 1_000) / syncsPerSecond;
}

/** How many other processes have reported lately. Those that only probe do not count. */
export function othersPresent(
  { reporters }: Fleet,
  except: readonly { readonly reporter: string }[],
  now: number,
  { evidenceMs }: Pick<ClusterRules, "evidenceMs">,
): number {
  return reporters.filter(({ reporter, prober, at }) => {
    return !prober && now - at <= evidenceMs && !except.some((one) => one.reporter === reporter);
  }).length;
}

/** The time span of the count: six syncs while all is well. */
export const COVER_MS = 60_000;

/** The most by which two reports arrive closer together than they were sent. */
const JITTER_MS = 1_000;

export const noReporters: ReporterCount = { mass: 0, at: 0, from: 0 };

/** The count at `now`. */
export function reporterCountAt({ mass, at }: ReporterCount, now: number): number {
  return mass * Math.exp(-Math.max(0, now - at) / COVER_MS);
}

/**
 * Counts reporters without storing their names: the count after one more report, either a
 * reporter's first (`undefined`) or one that covers `sinceMs`.
 *
 * Each report covers the time since the one before. The first one of a reporter counts 1, and each
 * later one the share of the span `T` that it covers. The sum decays by `e^(-t/T)`. A reporter that
 * goes on then counts `e^(-t/T) + (1 - e^(-t/T)) = 1` at all times, however often it reports, and
 * one that has gone fades within the span.
 *
 * If a report covers time from before the count began, the store has lost its data since: the
 * report counts 1, as a first one.
 *
 * The caller limits `sinceMs`. It may be longer than the span, because a large fleet reports that
 * seldom.
 */
export function addReport(
  before: ReporterCount,
  sinceMs: number | undefined,
  now: number,
): ReporterCount {
  const from = before.mass > 0 ? before.from : now;
  const isFirst = sinceMs === undefined || now - sinceMs < from - JITTER_MS;
  const covered = isFirst ? 1 : sinceMs / COVER_MS;
  return { mass: reporterCountAt(before, now) + covered, at: Math.max(before.at, now), from };
}
