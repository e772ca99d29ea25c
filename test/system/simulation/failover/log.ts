/** A server's changes: a list that others share up to where they part. */

export interface Entry {
  readonly before: Entry | undefined;
  readonly position: number;
  readonly timeline: number;
  /** Where its timeline parted from the one before; `undefined`: it is the first. */
  readonly forkedAt: number | undefined;
  /** How many commits there were so far. A promotion is none. */
  readonly commits: number;
  /** When the last of them was made. */
  readonly at: number;
}

export const BEGINNING: Entry = {
  before: undefined,
  position: 1,
  timeline: 1,
  forkedAt: undefined,
  commits: 0,
  at: 0,
};

export function append(tip: Entry, at: number): Entry {
  return { ...tip, before: tip, position: tip.position + 1, commits: tip.commits + 1, at };
}

/** The first entry of a new timeline. */
export function fork(tip: Entry, timeline: number): Entry {
  return { ...tip, before: tip, position: tip.position + 1, timeline, forkedAt: tip.position };
}

/** Whether what ends with `tip` has that entry in it. */
export function contains(tip: Entry, entry: Entry): boolean {
  let at: Entry | undefined = tip;
  while (at !== undefined && at.position > entry.position) at = at.before;
  return at === entry;
}
