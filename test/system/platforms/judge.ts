/**
 * What a run says about each client, and which of that is a fault of holdfast. Pure.
 */

import type { Call, History, Run } from "./history.ts";
import { type Contestant, WAYS } from "./ways.ts";

/** How much longer than with the best bare driver writes may pause. */
const MAX_EXTRA_PAUSE_MS = 1_000;
/** An acknowledgement that was under way at the promotion arrives within this time. */
const ACKNOWLEDGEMENT_MS = 1_000;
/** A call hangs if it is still open this long after the last one began, on a cluster that is healthy again. */
const HANGS_AFTER_MS = 5_000;
/** Writes have not resumed if none was acknowledged in this last part of the run. */
const LAST_MS = 2_500;

/** In the table's words. */
const FINDINGS = [
  "failed writes",
  "ambiguous writes",
  "lost writes",
  "falsely acknowledged writes",
  "doubled writes",
  "writes that ran though reported as not run",
  "failed reads",
  "stale reads",
  "failed bookmarks",
  "hanging calls",
  "uncaught errors",
] as const;
export type Finding = typeof FINDINGS[number];

/**
 * No client can avoid the first two: a connection may break during a write, and replication is asynchronous. `bookmark()` is
 * documented to fail while there is no primary.
 */
const ALLOWED: readonly Finding[] = ["ambiguous writes", "lost writes", "failed bookmarks"];

/** The findings that are no fault of a client. */
export type AllowedFindings = (contestant: Contestant) => readonly Finding[];

export interface Score extends Contestant {
  /** The longest time without an acknowledged write. */
  readonly pauseMs: number;
  /** False if writes paused when the run ended. */
  readonly resumed: boolean;
  readonly counts: ReadonlyMap<Finding, number>;
}

export interface Verdict extends Score {
  /** What was wrong, but for the length of the pause. Empty for a bare driver, which is only measured. */
  readonly faults: readonly string[];
  /** Says by how much writes paused too long. Apart from `faults`, because it needs a quiet machine. */
  readonly slowness: string | undefined;
}

/** One verdict for each history of the run, in their order. */
export function judge(run: Run, allowed: AllowedFindings = () => ALLOWED): readonly Verdict[] {
  const scores = run.histories.map((history) => scoreOf(history, run));
  return scores.map((score) =>
    score.driver === "holdfast"
      ? { ...score, faults: faultsOf(score, allowed(score)), slowness: slownessOf(score, scores) }
      : { ...score, faults: [], slowness: undefined }
  );
}

/** Everything that is held against the client. */
export function complaintsOf({ faults, slowness }: Verdict): readonly string[] {
  return slowness === undefined ? faults : [...faults, slowness];
}

/** What is remarkable about one call. */
export function findingsOf(call: Call, run: Run): readonly Finding[] {
  const { kind, key, endedAt = Infinity, failure, sighting } = call;
  const times = run.rows.get(key) ?? 0;
  const isWrite = kind === "write";
  const isRead = kind === "read" || kind === "read by bookmark";
  const succeeded = endedAt < Infinity && failure === undefined;
  const isLost = isWrite && succeeded && times === 0;
  const mayBeLost = endedAt <= (run.failedOverAt ?? -Infinity) + ACKNOWLEDGEMENT_MS;
  const applies: Record<Finding, boolean> = {
    "failed writes": isWrite && failure !== undefined && failure.executed !== "unknown",
    "ambiguous writes": isWrite && failure?.executed === "unknown",
    "lost writes": isLost && mayBeLost,
    "falsely acknowledged writes": isLost && !mayBeLost,
    "doubled writes": isWrite && times > 1,
    "writes that ran though reported as not run": isWrite && failure?.executed === "no" &&
      times > 0,
    "failed reads": isRead && failure !== undefined,
    // A row that the failover lost is counted at its write.
    "stale reads": isRead && succeeded && times > 0 && !sighting?.found,
    "failed bookmarks": kind === "bookmark" && failure !== undefined,
    "hanging calls": endedAt > run.endedAt + HANGS_AFTER_MS,
    "uncaught errors": false,
  };
  return FINDINGS.filter((finding) => applies[finding]);
}

/** When writes were acknowledged, in order. */
export function acknowledgements(calls: readonly Call[]): readonly number[] {
  return calls.filter(({ kind, failure }) => kind === "write" && !failure)
    .flatMap(({ endedAt }) => endedAt ?? []).sort((one, other) => one - other);
}

export function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

function scoreOf({ way, driver, waitsLonger, calls, crashes }: History, run: Run): Score {
  const found = [
    ...calls.flatMap((call) => findingsOf(call, run)),
    ...crashes.map((): Finding => "uncaught errors"),
  ];
  const counts = FINDINGS.map((finding) =>
    [finding, found.filter((each) => each === finding).length] as const
  );
  return {
    way,
    driver,
    waitsLonger,
    ...pauseOf(calls, run),
    counts: new Map(counts.filter(([, n]) => n > 0)),
  };
}

function pauseOf(calls: readonly Call[], run: Run): Pick<Score, "pauseMs" | "resumed"> {
  const acknowledged = acknowledgements(calls).filter((at) => at > run.beganAt && at < run.endedAt);
  const gaps = [...acknowledged, run.endedAt]
    .map((at, index) => at - (acknowledged[index - 1] ?? run.beganAt));
  return { pauseMs: Math.max(...gaps), resumed: (gaps.at(-1) ?? 0) <= LAST_MS };
}

function faultsOf({ counts, resumed }: Score, allowed: readonly Finding[]): readonly string[] {
  const faults = [...counts].filter(([finding]) => !allowed.includes(finding))
    .map(([finding, count]) => `${finding}: ${count}`);
  return resumed ? faults : [...faults, "writes did not resume"];
}

function slownessOf({ way, pauseMs }: Score, all: readonly Score[]): string | undefined {
  const [best] = all
    .filter((other) => other.driver !== "holdfast" && other.way === WAYS[way].comparedWith)
    .sort((one, other) => one.pauseMs - other.pauseMs);
  if (best === undefined || pauseMs <= best.pauseMs + MAX_EXTRA_PAUSE_MS) return undefined;
  return `writes paused ${seconds(pauseMs)}, with ${best.driver} ${seconds(best.pauseMs)}`;
}
