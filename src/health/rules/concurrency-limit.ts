/**
 * Adaptive concurrency: how many simultaneous calls an endpoint may get, so that an overloaded
 * database is not overloaded further. A pure reducer, stepped once per window of half a second to a
 * second.
 *
 * It is a gradient on latency, after Netflix concurrency-limits (Gradient2: the long mean over the
 * short one, between 0.5 and 1, smoothed by 0.2), with AIMD's multiplicative decrease when the
 * server itself reports that it is full. The differences, and their reasons:
 *
 * - **Headroom ends at the tolerance.** Netflix adds it (4, or √limit) whatever the gradient, and
 *   settles where both cancel out: with √10, at a limit of 10 and three times the usual answer
 *   time. Here the limit settles where answers take `tolerance` times as long as usual. For a
 *   database that serves C at once that is at most `tolerance` × C: enough to keep it busy, and no
 *   more.
 * - **The usual time does not change meanwhile** ({@link learnsUsual}). Netflix's long mean follows
 *   a lasting overload and admits it again. Only at the limit's two ends do answers show what is
 *   usual: at the upper end no call is held back, and at the lower end a database that is still
 *   slow is not slow because of this client (Envoy's adaptive concurrency measures its minimum at a
 *   low limit too, on purpose).
 * - **A descent has to help** ({@link Descent}). A longer network path, a changed plan or a cold
 *   cache makes answers slow without load, and fewer simultaneous calls would only add a queue to
 *   that. Where concurrency is the cause, latency falls with it (Little's law); where it does not
 *   fall, the limit returns to its former value.
 * - **Never below a fifth of the pool.** A lower limit would act as a circuit breaker, and a wrong
 *   one takes a healthy endpoint down.
 *
 * @module
 */

/** Smoothing of Gradient2. */
const SMOOTHING = 0.2;
/** Gradient2's lower bound: with the smoothing, no window lowers the limit by more than a tenth. */
const LEAST_GRADIENT = 0.5;
/**
 * What a refusal leaves of the limit. Netflix's AIMD takes 0.9 for each refusal, and AWS's adaptive
 * retry 0.7 of a rate that grows back by a cubic. Here a refusal counts once per window, and three
 * windows in a row halve the limit.
 */
const REFUSED_FACTOR = 0.8;
/** Fewer answers in a window prove no slowness (our choice). */
const ENOUGH_CALLS = 5;
/** If this share of the limit is used, the limit may be why answers are slow (Gradient2: half). */
const USED_RATIO = 0.5;
/** If this share of the limit is used, a higher one would be used as well (our choice). */
const DEMAND_RATIO = 0.8;
/**
 * The share of the headroom gained without proof that it is safe: not in demand, or at the
 * tolerance (our choice).
 */
const UNPROVEN_SHARE = 0.25;
/** A descent is judged when the limit has fallen to this share … */
const JUDGED_RATIO = 0.7;
/**
 * … and after this many windows: the recent pace covers two seconds, and so is late (our choice).
 */
const JUDGED_WINDOWS = 6;
/**
 * A descent helped if slowness fell by half as much as the limit did (our choice).
 */
const HELPED_RATIO = (1 + JUDGED_RATIO) / 2;
/**
 * After a descent that did not help, no new one begins for this many windows: half a minute (our
 * choice).
 */
const REST_WINDOWS = 60;
/** The lowest limit as a share of `max`. */
const FLOOR_RATIO = 0.2;

/** The bounds of a limit. */
export interface LimitOptions {
  /** The lowest limit; it is never below a fifth of `max`, nor below 1. */
  readonly min: number;
  /** The pool's size. */
  readonly max: number;
  /** How many times as long as usual answers may take; above 1. Absent: slow answers change nothing. */
  readonly tolerance?: number | undefined;
}

/** A limit, as plain JSON; {@link allowed} is the number that applies. */
export interface Limit {
  /** May be fractional: the growth of several windows adds up. */
  readonly value: number;
  /** Whether a refusal has counted in this window already. */
  readonly refused: boolean;
  /** The present descent, because answers are slow; absent: there is none. */
  readonly descent?: Descent;
  /** The number of windows left in which slow answers do not lower the limit; absent: none. */
  readonly rest?: number;
}

/**
 * A stretch in which the limit falls, to see whether that helps. If it does, the next descent
 * begins.
 */
export interface Descent {
  /** The limit before the descent. */
  readonly from: number;
  /** The slowest window of the descent: slowness still rises when it begins. */
  readonly slowness: number;
  readonly windows: number;
}

/** What can happen to a limit. */
export type LimitEvent =
  /** A window is over. */
  | {
    readonly type: "window";
    /** The slowness of the answers, as in `time/pace.ts`. */
    readonly slowness: number;
    /** The number of answers in the window. */
    readonly calls: number;
    /** The most simultaneous calls in the window. */
    readonly peakInUse: number;
    /**
     * How many there would have been with enough connections. If deadlines cut so many calls that the pool never fills
     * up, the limit is in use all the same.
     */
    readonly wanted: number;
  }
  /** The server reported that it is full (SQLSTATE 53300, 53200 …), or a call ran out of time. */
  | {
    readonly type: "refused";
    /**
     * The number of open connections: if it is below the limit, the limit falls from there.
     * @default {the limit}
     */
    readonly open?: number | undefined;
  };

/** A new limit: the maximum, as for a pool without one. */
export function fullLimit(options: LimitOptions): Limit {
  return limitAt(Infinity, options);
}

/** How many simultaneous calls are allowed. */
export function allowed(limit: Limit, options: LimitOptions): number {
  return Math.floor(within(limit.value, options));
}

/** Applies one event to a limit.  */
export function stepLimit(limit: Limit, event: LimitEvent, options: LimitOptions): Limit {
  if (event.type === "window") return afterWindow(limit, event, options);
  // Fifty refusals at one instant count once (TCP: one decrease per round trip).
  const factor = limit.refused ? 1 : REFUSED_FACTOR;
  const from = Math.min(limit.value, event.open ?? Infinity);
  return { value: within(from * factor, options), refused: true };
}

/**
 * Whether answers under this limit may count as usual, which `notePace` of `time/pace.ts` needs to
 * know: only at the limit's two ends.
 */
export function learnsUsual(limit: Limit, options: LimitOptions): boolean {
  const now = allowed(limit, options);
  return now === allowed(fullLimit(options), options) || now === floorOf(options);
}

/** Why `event` led from one limit to the other, in words; `undefined` when the value is the same. */
export function reasonOf(before: Limit, after: Limit, event: LimitEvent): string | undefined {
  if (after.value === before.value) return undefined;
  if (event.type === "refused") return "the server refused: it is full";
  if (after.value < before.value) {
    return `answers take ${event.slowness.toFixed(1)} times as long as usual`;
  }
  if (after.rest !== undefined) return "answers are no faster with fewer at once";
  return isInDemand(before.value, event)
    ? "answers are as fast as usual"
    : "it has not been needed for a while";
}

type WindowEvent = Extract<LimitEvent, { type: "window" }>;

function afterWindow(limit: Limit, event: WindowEvent, options: LimitOptions): Limit {
  const value = within(limit.value, options);
  if (limit.refused) return { value, refused: false };
  // A limit that is not used is not why answers are slow.
  const isUsed = event.wanted >= USED_RATIO * Math.floor(value);
  const { tolerance } = options;
  if (isUsed && tolerance !== undefined) {
    // Busy and no answer at all: it may hang. Nothing is known, so nothing changes.
    if (event.calls === 0) return { ...limit, value };
    if (event.slowness > tolerance) return slowed({ ...limit, value }, event, options);
  }
  return limitAt(grown(value, event, options), options);
}

function slowed(limit: Limit, event: WindowEvent, options: LimitOptions): Limit {
  const { value } = limit;
  const { slowness, calls, peakInUse } = event;
  if (calls < ENOUGH_CALLS) return limit;
  if (limit.rest !== undefined) {
    return limitAt(grown(value, event, options), options, limit.rest - 1);
  }
  const gradient = Math.max(LEAST_GRADIENT, (options.tolerance ?? slowness) / slowness);
  const lower = within(value * (1 - SMOOTHING * (1 - gradient)), options);
  // Until the limit falls to what is really in use, the descent changes nothing that could be
  // judged; nor does it at the lowest limit.
  if (lower === value || Math.floor(value) > peakInUse) return { value: lower, refused: false };
  const { from = value, slowness: slowest = slowness, windows = 0 } = limit.descent ?? {};
  const descent = { from, slowness: Math.max(slowest, slowness), windows: windows + 1 };
  const isJudged = value <= JUDGED_RATIO * from && descent.windows > JUDGED_WINDOWS;
  const isInVain = isJudged && slowness > HELPED_RATIO * descent.slowness;
  if (isInVain) return limitAt(from, options, REST_WINDOWS);
  return {
    value: lower,
    refused: false,
    descent: isJudged ? { from: value, slowness, windows: 1 } : descent,
  };
}

/**
 * For `rest` windows the limit is not lowered, and rises little by little: it may have fallen far
 * below the maximum.
 */
function limitAt(value: number, options: LimitOptions, rest = 0): Limit {
  const limit: Limit = { value: within(value, options), refused: false };
  return rest > 0 ? { ...limit, rest } : limit;
}

/**
 * The limit also rises when it is not needed, and when answers are slow for other reasons: or it
 * would stay low for ever.
 */
function grown(value: number, event: WindowEvent, options: LimitOptions): number {
  return value + SMOOTHING * Math.sqrt(value) * roomShare(value, event, options.tolerance);
}

/** The share of the headroom to add: all of it at the usual pace, little of it at the tolerance. */
function roomShare(value: number, event: WindowEvent, tolerance: number | undefined): number {
  if (!isInDemand(value, event)) return UNPROVEN_SHARE;
  if (tolerance === undefined) return 1;
  const room = (tolerance - event.slowness) / (tolerance - 1);
  return Math.max(UNPROVEN_SHARE, Math.min(1, room));
}

function isInDemand(value: number, event: WindowEvent): boolean {
  return event.calls >= ENOUGH_CALLS && event.wanted >= DEMAND_RATIO * Math.floor(value);
}

function floorOf({ min, max }: LimitOptions): number {
  return Math.min(Math.max(max, 1), Math.max(min, Math.ceil(FLOOR_RATIO * max), 1));
}

function within(value: number, options: LimitOptions): number {
  return Math.max(floorOf(options), Math.min(value, options.max));
}
