/**
 * What each client went through, in the order of time, for finding the cause of a fault.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { instant } from "../../../bench/instant.ts";
import type { Call, History, Note, Run } from "./history.ts";
import { acknowledgements, findingsOf, seconds } from "./judge.ts";
import type { Platform } from "./servers/platform.ts";
import { nameOf } from "./ways.ts";

/** A longer time between two acknowledged writes gets a line. */
const NOTABLE_PAUSE_MS = 1_000;

/** Seconds count from the beginning of the event. Equal lines in a row are told once. */
export function timeline(history: History, run: Run): string {
  const notes = [
    ...run.steps.map(({ at, text }) => ({ at, text: `=== ${text}` })),
    ...history.events,
    ...history.crashes,
    ...history.calls.flatMap((call) => notesOn(call, run)),
    ...resumptions(history),
  ].sort((one, other) => one.at - other.at);
  const lines: string[] = [];
  let repeats = 0;
  for (const [index, { at, text }] of notes.entries()) {
    const time = ((at - run.beganAt) / 1_000).toFixed(3);
    if (text !== notes[index - 1]?.text) lines.push(`${time.padStart(8)}  ${text}`);
    else if (text === notes[index + 1]?.text) repeats++;
    else {
      lines.push(`${time.padStart(8)}  … ${repeats + 1} more until here`);
      repeats = 0;
    }
  }
  return lines.join("\n");
}

/** Writes a file for each client of the run. */
export function keepTimelines(folder: string, run: Run): void {
  mkdirSync(folder, { recursive: true });
  // The servers' logs tell the time of day.
  const began = new Date(Date.now() - (instant() - run.beganAt)).toISOString();
  for (const history of run.histories) {
    const file = join(folder, `${history.way}-${nameOf(history)}.txt`);
    writeFileSync(file, `0.000 is ${began}\n${timeline(history, run)}\n`);
  }
}

/** Copies the log of each program; PostgreSQL writes into its Patroni's. */
export function keepLogs(folder: string, platform: Platform): void {
  mkdirSync(folder, { recursive: true });
  for (const daemon of platform.daemons) {
    writeFileSync(join(folder, `${daemon.name}.log`), daemon.log());
  }
}

function notesOn(call: Call, run: Run): readonly Note[] {
  const { kind, beganAt, endedAt, failure, sighting } = call;
  const findings = findingsOf(call, run);
  if (findings.length === 0) return [];
  const details = [
    kind,
    endedAt !== undefined && `after ${Math.round((endedAt - beganAt) / 1_000)} s`,
    sighting && `on ${sighting.onReplica ? "a replica" : "a primary"}`,
    failure && `${failure.code}: ${failure.message}`,
  ];
  const text = `! ${findings.join(", ")}: ${details.filter(Boolean).join(", ")}`;
  return [{ at: endedAt ?? beganAt, text }];
}

function resumptions({ calls }: History): readonly Note[] {
  const acknowledged = acknowledgements(calls);
  return acknowledged.flatMap((at, index) => {
    const pauseMs = at - (acknowledged[index - 1] ?? at);
    return pauseMs > NOTABLE_PAUSE_MS
      ? { at, text: `writes resume after ${seconds(pauseMs)}` }
      : [];
  });
}
