/**
 * The permits of a connection pool: which caller gets a connection now, which waits, which is
 * refused, and when one more connection is worth opening.
 *
 * The counts are hot and changed in place, as those of `health/rules/load.ts` are; the decisions
 * only read them.
 *
 * @module
 */

/** The limits of a pool. */
export interface PermitLimits {
  /** Connections kept open even if they are not needed. */
  readonly min: number;
  /** The most connections at once. */
  readonly max: number;
  /** The most callers that wait for a connection in use. */
  readonly maxQueue: number;
  /**
   * The most connects under way at once (MongoDB CMAP: 2): an empty pool must not overload a
   * server.
   */
  readonly maxConnecting: number;
}

/** The counts of a pool. A connection counts in exactly one of the first four. */
export interface Permits {
  idle: number;
  inUse: number;
  /** Idle for long, and being validated before a caller gets them. */
  checking: number;
  connecting: number;
  waiting: number;
  /** Calls that wait elsewhere than in the queue: behind another statement of their pipeline, and at the bulkhead. */
  pipelined: number;
  heldBack: number;
  /** The writes among `pipelined`. */
  pipelinedWrites: number;
  /** How many may be in use at present: `max`, or less while the endpoint is overloaded. */
  allowed: number;
  /**
   * The same limit without reserved connections, which their callers keep as long as they like; and
   * the number of those.
   */
  forCalls: number;
  reserved: number;
  /** The pool's `max`. */
  most: number;
  /** The most that were in use at once since `restartPeak`. */
  peakInUse: number;
}

/** The permits of a new pool: nothing is open, and the limit is the maximum. */
export function freshPermits({ max }: PermitLimits): Permits {
  return {
    idle: 0,
    inUse: 0,
    checking: 0,
    connecting: 0,
    waiting: 0,
    pipelined: 0,
    heldBack: 0,
    pipelinedWrites: 0,
    allowed: max,
    forCalls: max,
    reserved: 0,
    most: max,
    peakInUse: 0,
  };
}

/** Sets how many connections calls may use at once. */
export function allow(permits: Permits, count: number): void {
  permits.forCalls = count;
  permits.allowed = Math.min(permits.most, count + permits.reserved);
}

/**
 * Counts a connection that was reserved, or is no longer. It comes on top of those for calls, up to
 * `max`. It is mostly idle: if it took one of the few permits of an overloaded endpoint, no call
 * would ever show that the endpoint is well again.
 */
export function countReserved(permits: Permits, by: 1 | -1): void {
  permits.reserved += by;
  allow(permits, permits.forCalls);
}

/** The number of open connections and of those being opened. */
export function sizeOf({ idle, inUse, checking, connecting }: Permits): number {
  return idle + inUse + checking + connecting;
}

/** The calls that count for `maxQueue`: all that wait for their turn, wherever. */
export function queued({ waiting, pipelined, heldBack }: Permits): number {
  return waiting + pipelined + heldBack;
}

/** What happens to a caller that wants a connection. */
export type Admission =
  /** It gets an idle connection at once. */
  | "now"
  /** It waits in the queue; no other caller overtakes it. */
  | "wait"
  /** All connections are in use, or will be, and the queue is full. */
  | "refuse";

/**
 * What happens to the next caller.
 *
 * A caller whose connection is being opened or validated, or may still be opened, has a permit and
 * does not count against the queue. Otherwise `maxQueue: 0`, "fail when all are busy", would fail
 * the first call of a process.
 */
export function admission(permits: Permits, { maxQueue }: PermitLimits): Admission {
  const { waiting, idle, inUse, allowed } = permits;
  if (queued(permits) >= maxQueue + Math.max(0, allowed - inUse)) return "refuse";
  return waiting === 0 && idle > 0 && inUse < allowed ? "now" : "wait";
}

/** Whether no connection is open, and one is being opened. */
export function isCold(permits: Permits): boolean {
  return permits.connecting > 0 && sizeOf(permits) === permits.connecting;
}

/** Whether the caller that has waited longest may have an idle connection. */
export function mayServe({ waiting, idle, inUse, allowed }: Permits): boolean {
  return waiting > 0 && idle > 0 && inUse < allowed;
}

/**
 * Whether to validate one more idle connection: one for each caller that waits and may be served.
 * They run together, so that callers that arrive together do not wait for each other's; there are no
 * more, or one caller would validate them all.
 */
export function mayValidate({ waiting, checking, inUse, allowed }: Permits): boolean {
  return waiting > checking && inUse + checking < allowed;
}

/** Counts one more connection in use. */
export function countUse(permits: Permits): void {
  permits.inUse++;
  if (permits.inUse > permits.peakInUse) permits.peakInUse = permits.inUse;
}

/** Begins the next span for which `peakInUse` is measured. */
export function restartPeak(permits: Permits): void {
  permits.peakInUse = permits.inUse;
}

/** How many more connects may be under way, whether they are needed or not. Negative above the limit. */
function room(permits: Permits, min: number, maxConnecting: number): number {
  const most = Math.min(permits.most, Math.max(permits.allowed, min)) - sizeOf(permits);
  return Math.min(most, maxConnecting - permits.connecting);
}

/** Whether one more connect could begin, if a caller wanted it. */
export function mayGrow(permits: Permits, min: number, maxConnecting: number): boolean {
  return room(permits, min, maxConnecting) > 0;
}

/**
 * How many connects to begin now.
 *
 * While no connection is open, there is one for each caller that waits. Later, a caller waits as
 * long as a connect would take before one is begun for it (`isOverdue`). Most get a connection that
 * is returned sooner, and no caller waits more than twice as long as with the better choice (the
 * ski rental argument). A busy moment opens nothing; a lasting one opens what it needs.
 *
 * @param isOverdue whether the caller at that place in the queue, from 0, has waited for that long
 */
export function connectsToBegin(
  permits: Permits,
  { min, maxConnecting }: Pick<PermitLimits, "min" | "maxConnecting">,
  isOverdue: (place: number) => boolean,
): number {
  const { waiting, connecting } = permits;
  const begin = room(permits, min, maxConnecting);
  const size = sizeOf(permits);
  const isCold = size === connecting;
  // The first callers in the queue get the connections that are being opened.
  let place = connecting;
  while (place - connecting < begin && place < waiting && (isCold || isOverdue(place))) place++;
  return Math.max(place - connecting, Math.min(begin, min - size));
}
