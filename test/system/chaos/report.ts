/**
 * A run for people and for programs.
 */

import type { ChaosOptions } from "./args.ts";
import { endOf, type History, type Op, type OpKind } from "./history.ts";
import type { Played } from "./nemesis.ts";
import type { Ran } from "./run.ts";
import { median } from "../../../bench/figure.ts";
import { longestPauseMs } from "./pause.ts";

/** What a run comes to, in numbers. */
export interface Summary {
  readonly seed: number;
  readonly minutes: number;
  readonly clients: number;
  readonly failoverBy: string;
  readonly calls: number;
  readonly byKind: Readonly<Record<string, Ends>>;
  /** Calls that were not answered well, by their error's code and the fault they met. */
  readonly errors: Readonly<Record<string, number>>;
  readonly faults: Readonly<Record<string, FaultSummary>>;
  readonly failovers: number;
  /** Clients that died. */
  readonly deaths: number;
  /** Statements sent behind another one, by the clients that lived to the end. */
  readonly pipelined: number;
  /** Session reads, by who served them. */
  readonly recallsServedBy: Readonly<Record<string, number>>;
  readonly byHand: readonly string[];
  readonly violations: readonly string[];
}

interface Ends {
  readonly ok: number;
  readonly failed: number;
  readonly unknown: number;
}

interface FaultSummary {
  readonly times: number;
  readonly failovers: number;
  /** The longest time between two acknowledged writes, whichever client's: each time's, sorted. */
  readonly pausesMs: readonly number[];
}

/** Adds up. */
export function summarise(options: ChaosOptions, { history, played, violations }: Ran): Summary {
  const { ops, events } = history;
  const kinds: readonly OpKind[] = ["append", "burst", "count", "transfer", "note", "recall"];
  const errors: Record<string, number> = {};
  const servedBy: Record<string, number> = {};
  for (const op of ops) {
    if (endOf(op) !== "ok") raise(errors, trouble(op, played));
    else if (op.kind === "recall") raise(servedBy, op.answer?.servedBy ?? "?");
  }
  return {
    seed: options.seed,
    minutes: options.minutes,
    clients: options.clients,
    failoverBy: options.promoter,
    calls: ops.length,
    byKind: Object.fromEntries(kinds.map((kind) => [kind, ends(history, kind)])),
    errors,
    faults: faultsOf(played, history),
    failovers: played.reduce((sum, each) => sum + each.failovers, 0),
    deaths: events.filter(({ type }) => type === "death").length,
    pipelined: events.reduce(
      (sum, { type, says }) => sum + (type === "pipelined" ? Number(says) : 0),
      0,
    ),
    recallsServedBy: servedBy,
    byHand: played.flatMap(({ fault, byHand }) => byHand.map((each) => `${fault}: ${each}`)),
    violations: violations.map(({ rule, says }) => `${rule}: ${says}`),
  };
}

function trouble(op: Op, played: readonly Played[]): string {
  const code = op.answer?.code ?? "no answer, as the client died";
  const met = played.find(({ beganAt, soundAt }) =>
    (op.answer?.endedAt ?? op.invokedAt) >= beganAt && op.invokedAt <= soundAt
  );
  return `${code} (${endOf(op)}; ${met?.fault ?? "no fault"})`;
}

function ends({ ops }: History, kind: OpKind): Ends {
  const counts = { ok: 0, failed: 0, unknown: 0 };
  for (const op of ops) if (op.kind === kind) counts[endOf(op)]++;
  return counts;
}

function faultsOf(played: readonly Played[], history: History): Summary["faults"] {
  const faults: Record<string, FaultSummary> = {};
  for (const each of played) {
    const before = faults[each.fault] ?? { times: 0, failovers: 0, pausesMs: [] };
    const pause = Math.round(longestPauseMs(history, each.beganAt, each.soundAt));
    faults[each.fault] = {
      times: before.times + 1,
      failovers: before.failovers + each.failovers,
      pausesMs: [...before.pausesMs, pause].sort((one, other) => one - other),
    };
  }
  return faults;
}

function raise(counts: Record<string, number>, key: string): void {
  counts[key] = (counts[key] ?? 0) + 1;
}

/** The summary as lines of text. */
export function lines(summary: Summary): readonly string[] {
  const { seed, minutes, clients, failoverBy, calls, failovers, deaths, violations } = summary;
  return [
    `seed ${seed}, ${minutes} min, ${clients} clients, failover by ${failoverBy}: ${calls} calls, ` +
    `${failovers} failovers, ${deaths} clients died`,
    ...Object.entries(summary.byKind).map(([kind, { ok, failed, unknown }]) =>
      `  ${kind.padEnd(10)} ${ok} acknowledged, ${failed} refused, ${unknown} in doubt`
    ),
    `  at least ${summary.pipelined} statements were pipelined`,
    `  session reads served by ${counted(summary.recallsServedBy)}`,
    ...Object.entries(summary.errors).map(([error, count]) =>
      `  not answered well: ${count} × ${error}`
    ),
    ...Object.entries(summary.faults).map(([fault, { times, failovers: changes, pausesMs }]) =>
      `  ${fault.padEnd(32)} ${String(times).padStart(3)} times, ${changes} failovers, ` +
      `writes paused for ${median(pausesMs)} ms (median), ${pausesMs.at(-1)} ms at most`
    ),
    ...summary.byHand.map((each) => `  by hand: ${each}`),
    violations.length === 0
      ? "  clean: every acknowledged write is there once, nothing twice, no read went back"
      : `  ${violations.length} VIOLATIONS`,
    ...violations.slice(0, 20).map((each) => `    ${each}`),
  ];
}

function counted(counts: Readonly<Record<string, number>>): string {
  return Object.entries(counts).map(([key, count]) => `${key}: ${count}`).join(", ");
}
