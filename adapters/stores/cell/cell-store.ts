/**
 * A store for the endpoint health state that processes share, built on a cell: one value with compare-and-set. Each
 * call reads the state, updates it, writes it, and retries on a conflict. The most frequent call is the periodic sync,
 * in which a process reports its observations and receives the merged state.
 *
 * @module
 */

import { encodeCluster } from "../../../src/sharing/rules/codec.ts";
import type { StepContext } from "../../../src/sharing/rules/shared-circuit.ts";
import { stepSharedState } from "../../../src/sharing/rules/step.ts";
import { StoreError } from "../../../src/errors.ts";
import { CLUSTER_DEFAULTS, type ClusterRules } from "../../../src/model/cluster-rules.ts";
import type { Clock } from "../../../src/ports/runtime.ts";
import type { StoreTerms, StrongStore } from "../../../src/ports/store.ts";
import type { Cell, CellValue } from "./cell.ts";
import { FleetTime } from "./fleet-time.ts";
import { lastReportTime, readStoredState } from "./stored-state.ts";
import { cellError, checkedValue } from "./check-reply.ts";
import {
  claimOperation,
  commandOperation,
  type StoreOperation,
  syncOperation,
} from "./store-operation.ts";
import { defaultSignal, throwIfAborted, unlessAborted } from "./abortable.ts";
import { isWorthRecording } from "../../../src/sharing/rules/recording.ts";
import { backoffMs, nthDraw } from "../../../src/time/backoff.ts";
import { pause } from "../../shared/web/wait.ts";
import { randomRatio } from "../../shared/runtimes/prerender.ts";

/** The limit on syncs per second of all processes together (our choice). Each sync rewrites the same value. */
export const MAX_SYNCS_PER_SECOND = 50;
/**
 * The target interval between the syncs of all processes together, in round trips to the cell. Syncs that overlap
 * conflict and must be retried. Measured with randomly timed syncs: at an interval of 4, a sync takes 2.5 round trips
 * on average. At an interval of 1, a sync takes 8 round trips, and one sync in eight fails.
 */
const TRIPS_BETWEEN_SYNCS = 4;
/**
 * Slow round trips never lower the sync rate limit below this value (our choice). Otherwise one slow response could
 * throttle even a small number of processes.
 */
const MIN_SYNCS_PER_SECOND = 2;
/** The round-trip estimate is the recent minimum. Each new sample may raise it by at most this factor. */
const MAX_TRIP_GROWTH_RATIO = 1.25;
/** After this many attempts that end in a write conflict, the store counts as overloaded. */
const MAX_TRIES = 12;
/** The attempts made without backoff. A failed swap returns the current value, so an immediate retry often succeeds. */
const TRIES_WITHOUT_BACKOFF = 6;
const MIN_BACKOFF_MS = 5;
const MAX_BACKOFF_MS = 1_000;
/**
 * How long the result of the last swap may replace a read. This is longer than the usual sync interval, but short
 * enough to estimate the store's current time from the cached timestamp.
 */
const CACHE_TTL_MS = 30_000;

/** The options of `cellStore()`. */
export interface CellStoreOptions {
  /** Measures round trips and the age of the cached value. For tests. @default {performance} */
  readonly clock?: Pick<Clock, "now">;
}

/** The last value that a swap returned, and when it arrived by this process's clock. */
interface CachedCellValue {
  readonly reading: CellValue;
  readonly receivedAt: number;
}

/**
 * Creates a store from a cell. The store holds only plain data, so it may be created at module scope.
 *
 * A sync is a read and a swap, or only a swap with `swapsInOneTrip`. If another process wrote first, the sync is
 * retried, up to 12 attempts in all. The sync rate of all processes together is limited according to the cell's
 * round-trip time, to at most 50 per second.
 *
 * Stored state is discarded only if it is invalid. State that a newer version wrote is left unchanged, and a wrong
 * clock never undoes an operator command.
 *
 * Calls reject with a `StoreError` if the cell fails, the request is invalid or the signal fires. After too many write
 * conflicts the error has `overloaded` set.
 *
 * This store has no leader election. With leases, `{ ...cellStore(cell), lease, unlease }` is a `LeasingStore`, and one
 * process runs the health checks for all.
 */
export function cellStore(cell: Cell, { clock = performance }: CellStoreOptions = {}): StrongStore {
  let last: CachedCellValue | undefined;
  let tripMs = Infinity;
  const fleetTime = new FleetTime();

  async function timeRoundTrip<T>(call: () => Promise<T>): Promise<T> {
    const from = clock.now();
    const result = await call().catch((thrown: unknown) => {
      throw cellError(thrown, cell.name);
    });
    // At least 1 ms, because a coarse clock sometimes measures zero.
    tripMs = Math.min(Math.max(1, clock.now() - from), tripMs * MAX_TRIP_GROWTH_RATIO);
    return result;
  }

  /** The cached value with its timestamp advanced to now, or `undefined` if the cell must be read. */
  function cachedValue(): CellValue | undefined {
    if (cell.swapsInOneTrip !== true || last === undefined) return undefined;
    const agoMs = clock.now() - last.receivedAt;
    const { reading } = last;
    return agoMs > CACHE_TTL_MS ? undefined : { ...reading, now: reading.now + agoMs };
  }

  async function applyOperation<T>(
    { event, answer }: StoreOperation<T>,
    context: StepContext,
    signal: AbortSignal,
    onRead: ((answer: T) => void) | undefined,
  ): Promise<T> {
    let present = cachedValue();
    let isFresh = false;
    for (let tries = 1; tries <= MAX_TRIES; tries++) {
      throwIfAborted(cell.name, signal);
      if (present === undefined) {
        present = await timeRoundTrip(async () => checkedValue(await cell.read(signal), cell.name));
        isFresh = true;
      }
      const { mark } = present;
      const { cluster, now } = readStoredState(present, cell.name, (lastReportAt, at) => {
        return fleetTime.at(mark, lastReportAt, at);
      });
      const after = stepSharedState(cluster, event, now, context);
      const isUnrecorded = event.type === "report" && event.report.occasional === true &&
        !isWorthRecording(cluster, after, now, context.rules);
      if (after === cluster || isUnrecorded) {
        if (isFresh) {
          const rules = paced(context.rules, tripMs);
          return answer(after, cluster, { now, rules, isUnrecorded });
        }
        // The event changed nothing, so no swap will reveal whether the cached value was stale. Read the cell instead.
        present = undefined;
        continue;
      }
      throwIfAborted(cell.name, signal);
      if (isFresh) onRead?.(answer(cluster, cluster, { now, rules: paced(context.rules, tripMs) }));
      const from = present;
      const text = encodeCluster(after);
      const { swapped, reading } = await timeRoundTrip(async () => {
        const swap = await cell.swap(from, text, signal);
        checkedValue(swap.reading, cell.name);
        return swap;
      });
      last = { reading, receivedAt: clock.now() };
      if (swapped) {
        fleetTime.recordWrite(reading.mark, lastReportTime(after));
        const rules = paced(context.rules, tripMs);
        const laterMs = Math.max(0, reading.now - from.now);
        return answer(after, cluster, { now: now + laterMs, rules });
      }
      present = reading;
      isFresh = true;
      if (tries < TRIES_WITHOUT_BACKOFF || tries === MAX_TRIES) continue;
      await pause(pauseMs(tries - TRIES_WITHOUT_BACKOFF, tripMs, context.random), signal);
      present = undefined;
    }
    throw new StoreError(
      `The ${cell.name} store had write conflicts ${MAX_TRIES} times in a row: too many processes share one ` +
        "key. Raise the sync interval, or share by region (a key for each).",
      { overloaded: true },
    );
  }

  const method = <I, T>(operationFor: (input: I) => StoreOperation<T>) =>
  (
    input: I,
    { rules = CLUSTER_DEFAULTS, random = randomRatio(), signal = defaultSignal() }: Partial<
      StoreTerms
    > = {},
    onRead?: (answer: T) => void,
  ): Promise<T> => {
    const syncsPerSecond = Math.min(rules.syncsPerSecond, MAX_SYNCS_PER_SECOND);
    const context: StepContext = { random, rules: { ...rules, syncsPerSecond } };
    const work = async (): Promise<T> =>
      applyOperation(operationFor(input), context, signal, onRead);
    return unlessAborted(work(), cell.name, signal);
  };

  return {
    name: cell.name,
    consistency: "strong",
    sync: (report, terms) => method(syncOperation)(report, terms, terms?.onRead),
    claim: method(claimOperation),
    command: method(commandOperation),
  };
}

/**
 * Lowers the sync rate limit to suit this process's round-trip time. The result is used only for the response, which
 * sets the time of the next sync. State updates keep the original limit, so that all processes weight reports alike
 * whatever their latency. A limit that is too high is harmless in state updates.
 */
function paced(rules: ClusterRules, tripMs: number): ClusterRules {
  const maxRate = Math.max(MIN_SYNCS_PER_SECOND, 1_000 / (TRIPS_BETWEEN_SYNCS * tripMs));
  return { ...rules, syncsPerSecond: Math.min(rules.syncsPerSecond, maxRate) };
}

/**
 * Exponential backoff with full jitter, scaled by the round-trip time: shorter delays would not separate the writers.
 */
function pauseMs(number: number, tripMs: number, random: number): number {
  const firstMs = 2 * Math.max(MIN_BACKOFF_MS, tripMs);
  const backoff = { firstMs, maxMs: MAX_BACKOFF_MS, jitterRatio: 1 };
  return backoffMs(number + 1, nthDraw(random, number), backoff);
}
