/**
 * Records the outcome of every call, and compares the outcomes with the database's final contents.
 *
 * @module
 */

/** Whether a failed statement was executed: the `executed` field of holdfast's errors. */
export type Executed = "no" | "unknown" | "yes";

/** A failed write, with its start and end times. */
export interface WriteFailure {
  readonly id: string;
  readonly code: string;
  readonly executed: Executed;
  readonly startedMs: number;
  readonly endedMs: number;
}

/** The period without a primary, from the kill to the end of the failover. */
export interface Outage {
  readonly fromMs: number;
  /** `undefined` until the outage ends. */
  readonly toMs: number | undefined;
}

/** The counters of a run. They are mutable, because every call updates them. */
export interface Tally {
  reads: number;
  readErrors: number;
  readsDuringOutage: number;
  readonly readErrorsByCode: Record<string, number>;
  writes: number;
  readonly acknowledged: Set<string>;
  readonly failures: WriteFailure[];
  /** Errors that were not a `HoldfastError`. The count should stay 0. */
  untyped: number;
  /** When a read last succeeded, and the longest time between two successes. */
  lastReadMs: number | undefined;
  longestReadGapMs: number;
  /** When the first write that started after the primary's kill was acknowledged. */
  firstWriteBackMs: number | undefined;
  outage: Outage | undefined;
}

/** Creates empty counters. */
export function freshTally(): Tally {
  return {
    reads: 0,
    readErrors: 0,
    readsDuringOutage: 0,
    readErrorsByCode: {},
    writes: 0,
    acknowledged: new Set(),
    failures: [],
    untyped: 0,
    lastReadMs: undefined,
    longestReadGapMs: 0,
    firstWriteBackMs: undefined,
    outage: undefined,
  };
}

/** Counts a successful read. */
export function readDone(tally: Tally, nowMs: number): void {
  tally.reads++;
  if (tally.outage && tally.outage.toMs === undefined) tally.readsDuringOutage++;
  const gapMs = nowMs - (tally.lastReadMs ?? nowMs);
  tally.longestReadGapMs = Math.max(tally.longestReadGapMs, gapMs);
  tally.lastReadMs = nowMs;
}

/** Counts a read that failed after any retries. */
export function readFailed(tally: Tally, code: string): void {
  tally.reads++;
  tally.readErrors++;
  tally.readErrorsByCode[code] = (tally.readErrorsByCode[code] ?? 0) + 1;
}

/** Counts a write that was acknowledged. */
export function writeDone(tally: Tally, id: string, startedMs: number, nowMs: number): void {
  tally.writes++;
  tally.acknowledged.add(id);
  const { outage } = tally;
  if (outage && startedMs >= outage.fromMs) tally.firstWriteBackMs ??= nowMs;
}

/** Counts a write that failed after any retries. */
export function writeFailed(tally: Tally, failure: WriteFailure): void {
  tally.writes++;
  tally.failures.push(failure);
}

/** Whether a failed write overlapped the outage. */
export function withinOutage(failure: WriteFailure, outage: Outage | undefined): boolean {
  if (outage === undefined) return false;
  return failure.endedMs >= outage.fromMs &&
    failure.startedMs <= (outage.toMs ?? Number.POSITIVE_INFINITY);
}

/** The database's contents at the end of the run. */
export interface Found {
  readonly ids: readonly string[];
  /** The sum of all balances, which must equal `transferred`, the sum of all transfers. */
  readonly balance: number;
  readonly transferred: number;
}

/** The final counts and the result of the data verification. */
export interface Verdict {
  readonly reads: number;
  readonly writes: number;
  readonly readErrors: number;
  readonly writeErrors: number;
  readonly acknowledged: number;
  /** Rows in the database. */
  readonly found: number;
  /** Acknowledged writes that are missing from the database. */
  readonly lost: number;
  /** Rows whose write failed with `executed: "no"`, or that no caller wrote. */
  readonly unexpected: number;
  /** Failed writes whose `executed` was "unknown" or "yes", and how many of them are in the database. */
  readonly ambiguous: { readonly total: number; readonly found: number };
  readonly readErrorsByCode: Readonly<Record<string, number>>;
  readonly writeErrorsByCode: Readonly<Record<string, number>>;
  readonly writeErrorsOutsideOutage: number;
  readonly untypedErrors: number;
  /** Whether the balances match the transfers, as they do if every write was atomic. */
  readonly balanced: boolean;
  /** Time from the primary's kill to the end of the failover. */
  readonly outageMs: number | undefined;
  /** The reads that succeeded in that time. */
  readonly readsDuringOutage: number;
  /** Time from the primary's kill to the first acknowledgement of a new write. */
  readonly writableAfterMs: number | undefined;
  readonly longestReadGapMs: number;
}

/** Compares the outcomes that the callers received with the database's contents. */
export function reckon(tally: Tally, found: Found): Verdict {
  const there = new Set(found.ids);
  const { acknowledged, failures, outage } = tally;
  const writeErrorsByCode: Record<string, number> = {};
  for (const { code } of failures) writeErrorsByCode[code] = (writeErrorsByCode[code] ?? 0) + 1;
  const certainlyNot = failures.filter((failure) => failure.executed === "no");
  const maybe = failures.filter((failure) => failure.executed !== "no");
  const known = new Set([...acknowledged, ...failures.map((failure) => failure.id)]);
  const strangers = found.ids.filter((id) => !known.has(id)).length;
  const since = (ms: number | undefined): number | undefined =>
    outage && ms !== undefined ? Math.round(ms - outage.fromMs) : undefined;
  return {
    reads: tally.reads,
    writes: tally.writes,
    readErrors: tally.readErrors,
    writeErrors: failures.length,
    acknowledged: acknowledged.size,
    found: there.size,
    lost: [...acknowledged].filter((id) => !there.has(id)).length,
    unexpected: certainlyNot.filter(({ id }) => there.has(id)).length + strangers,
    ambiguous: {
      total: maybe.length,
      found: maybe.filter(({ id }) => there.has(id)).length,
    },
    readErrorsByCode: tally.readErrorsByCode,
    writeErrorsByCode,
    writeErrorsOutsideOutage: failures.filter((each) => !withinOutage(each, outage)).length,
    untypedErrors: tally.untyped,
    balanced: found.balance === found.transferred,
    outageMs: since(outage?.toMs),
    readsDuringOutage: tally.readsDuringOutage,
    writableAfterMs: since(tally.firstWriteBackMs),
    longestReadGapMs: Math.round(tally.longestReadGapMs),
  };
}

/** Whether no write was lost, unexpected or partially applied. */
export function promisesKept(verdict: Verdict): boolean {
  return verdict.lost === 0 && verdict.unexpected === 0 && verdict.balanced;
}
