/**
 * The entries of the event log, and how a new one merges with or supersedes recent ones.
 *
 * @module
 */

import type { Tone } from "./tone.ts";

/** The content of a log entry, without its times. */
export interface EntryContent {
  readonly tone: Tone;
  /** The ID of the endpoint that the entry is about. */
  readonly endpoint?: string;
  readonly text: string;
  /** Whether the entry is hidden unless "Show details" is checked. */
  readonly isDetail?: boolean;
  /** A new entry turns recent entries with the same endpoint and topic into details. */
  readonly topic?: "outage" | "recovery" | "role";
  /** Recent entries with the same key are merged and counted. */
  readonly key?: string;
  /** The state that the entry reports. */
  readonly state?: { readonly of: string; readonly is: string };
}

/** An entry of the event log. */
export interface EventLogEntry extends EntryContent {
  readonly at: number;
  /** The number of merged events; `at` is the time of the last. */
  readonly times: number;
}

const MAX_ENTRIES = 200;

/** Whether the entry reports the state that the log has last reported. */
export function isKnown(
  entries: readonly EventLogEntry[],
  { state, endpoint }: EventLogEntry,
): boolean {
  const last = entries.find((old) => old.endpoint === endpoint && old.state?.of === state?.of);
  return state !== undefined && last?.state?.is === state.is;
}

/** Adds an entry to the event log. Repeats of a recent entry are merged into one entry with a count. */
export function withEntry(
  entries: readonly EventLogEntry[],
  entry: EventLogEntry,
): readonly EventLogEntry[] {
  // The new entry supersedes recent entries about the same endpoint and topic, which become details.
  const others = entries.map((old, index) =>
    index < 8 && !entry.isDetail && entry.topic !== undefined && old.topic === entry.topic &&
      old.endpoint === entry.endpoint &&
      entry.at - old.at < 10_000
      ? { ...old, isDetail: true }
      : old
  );
  const same = entries.findIndex((old) => old.key === entry.key && old.key !== undefined);
  const last = entries[same];
  if (last === undefined || same > 3 || entry.at - last.at > 30_000) {
    return [entry, ...others].slice(0, MAX_ENTRIES);
  }
  const merged = { ...entry, times: last.times + 1 };
  return [merged, ...entries.filter((old) => old !== last)];
}
