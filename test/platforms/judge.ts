/**
 * What a run says about each client, and which of that is a fault of holdfast. Pure.
 */

import type { Call, History, Run } from "./history.ts";
import { type Contestant, WAYS } from "./ways.ts";

/** How much longer than with the best bare driver writes may pause. */
export const MAX_EXTRA_PAUSE_MS = 1_000;
/** An acknowledgement that was under way at the promotion arrives within this time. */
const ACKNOWLEDGEMENT_MS = 1_000;

/** In the table's words. */
export const FINDINGS = [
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
 * No client can avoid the first two where replication is asynchronous and a connection breaks. `bookmark()` is
 * documented to fail while there is no primary.
 */
const ALLOWED: readonly Finding[] = ["ambiguous writes", "lost writes", "failed bookmarks"];

export interface Score extends Contestant {
  /** The longest time without an acknowledged write. */
  readonly pauseMs: number;
  /** False if that pause lasted to the end of the run. */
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
export function judge(run: Run): readonly Verdict[] {
  const scores = run.histories.map((history) => scoreOf(history, run));
  return scores.map((score) =>
    score.driver === "holdfast"
      ? { ...score, faults: faultsOf(score), slowness: slownessOf(score, scores) }
      : { ...score, faults: [], slowness: undefined }
  );
}

/** Everything that is held against the client. */
export function complaintsOf({ faults, slowness }: Verdict): readonly string[] {
  return slowness === undefined ? faults : [...faults, slowness];
}

/** What is remarkable about one call. */
export function findingsOf(call: Call, { rows, failedOverAt }: Run): readonly Finding[] {
  const { kind, key, endedAt, failure, sighting } = call;
  const times = rows.get(key) ?? 0;
  const found: Finding[] = kind === "write" && times > 1 ? ["doubled writes"] : [];
  if (endedAt === undefined) return [...found, "hanging calls"];
  if (kind === "bookmark") return failure ? ["failed bookmarks"] : [];
  if (kind !== "write") {
    if (failure) return ["failed reads"];
    // A row that the failover lost is counted at its write.
    return times > 0 && !sighting?.found ? ["stale reads"] : [];
  }
  if (failure) {
    found.push(failure.executed === "unknown" ? "ambiguous writes" : "failed writes");
    if (failure.executed === "no" && times > 0) {
      found.push("writes that ran though reported as not run");
    }
  } else if (times === 0) {
    const isUnavoidable = failedOverAt !== undefined &&
      endedAt <= failedOverAt + ACKNOWLEDGEMENT_MS;
    found.push(isUnavoidable ? "lost writes" : "falsely acknowledged writes");
  }
  return found;
}

export function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

function scoreOf({ way, driver, calls, crashes }: History, run: Run): Score {
  const found = [
    ...calls.flatMap((call) => findingsOf(call, run)),
    ...crashes.map((): Finding => "uncaught errors"),
  ];
  const counts = FINDINGS.map((finding) =>
    [finding, found.filter((each) => each === finding).length] as const
  );
  return { way, driver, ...pauseOf(calls, run), counts: new Map(counts.filter(([, n]) => n > 0)) };
}

function pauseOf(calls: readonly Call[], run: Run): Pick<Score, "pauseMs" | "resumed"> {
  const acknowledged = calls.filter(({ kind, failure }) => kind === "write" && !failure)
    .flatMap(({ endedAt }) => endedAt ?? [])
    .filter((at) => at > run.beganAt && at < run.endedAt).sort((one, other) => one - other);
  const gaps = [...acknowledged, run.endedAt]
    .map((at, index) => at - (acknowledged[index - 1] ?? run.beganAt));
  const pauseMs = Math.max(...gaps);
  return { pauseMs, resumed: gaps.at(-1) !== pauseMs || pauseMs <= MAX_EXTRA_PAUSE_MS };
}

function faultsOf({ counts, resumed }: Score): readonly string[] {
  const faults = [...counts].filter(([finding]) => !ALLOWED.includes(finding))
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
