/**
 * How the shared state changes a process's own circuit breaker and slow start.
 *
 * The store's "open" holds for a while only: until a little after the next sync is due. If no sync
 * succeeds any more, the process goes on by its own rules.
 *
 * A process whose own evidence is newer (it has had an answer since the others gave the endpoint
 * up) keeps the endpoint in use, and says so in its next report.
 *
 * @module
 */

import type { Circuit, CircuitEvent } from "../../health/rules/circuit-breaker.ts";
import type { Ramp } from "../../health/rules/slow-start.ts";
import type { CachedEndpoint } from "./merge.ts";

/**
 * How many trials a second all processes together make of an endpoint that is held in use although
 * it is down (our choice: no more than the probes of one process).
 */
const TRIALS_PER_SECOND = 20;
/** "Open" holds for this many intervals without a sync (our choice) … */
const SYNCS_MISSED = 3;
/** … and for at least this time: the store's circuit breaker needs a moment. */
const LEAST_VALID_MS = 5_000;

/** What the last snapshot led to. */
export interface AdoptedState {
  readonly kind: "open" | "held" | "isolated";
  /** The round of the process's own circuit, if the endpoint is held in use. */
  readonly round?: number;
  /** When this process may try the endpoint, if each makes a trial of its own. */
  readonly turnAt?: number;
}

/** What the process knows first-hand. */
export interface OwnView {
  readonly circuit: Circuit;
  /** When the endpoint answered last; `-Infinity`: never. */
  readonly answeredAt: number;
  readonly adopted: AdoptedState | undefined;
}

/** What the process has to do. */
export interface Adoption {
  /** For the process's own circuit breaker. */
  readonly event?: CircuitEvent | undefined;
  /** The slow start of all processes together; `undefined`: none. */
  readonly ramp?: Ramp | undefined;
  readonly adopted?: AdoptedState | undefined;
}

/** What the decision depends on besides the endpoint. */
export interface Surroundings {
  readonly now: number;
  readonly fleet: number;
  readonly nextSyncMs: number;
  /** A uniform draw from [0, 1). */
  readonly random: number;
}

/** How long "open" holds without another sync. */
export function validMs(nextSyncMs: number): number {
  return Math.max(LEAST_VALID_MS, SYNCS_MISSED * nextSyncMs);
}

/** What the shared state means for one endpoint. */
export function adopt(entry: CachedEndpoint, own: OwnView, around: Surroundings): Adoption {
  const { phase, held, ramp } = entry;
  const { circuit, adopted } = own;
  if (phase === "isolated") {
    const event = circuit.phase === "isolated" ? undefined : { type: "isolate" as const };
    return { event, adopted: { kind: "isolated" } };
  }
  if (phase === "closed" && !held) return { event: returnEvent(own), ramp };
  // An isolation that was commanded for all processes ends. One that was commanded in this process stays.
  if (circuit.phase === "isolated") {
    return adopted?.kind === "isolated" ? { event: { type: "release" } } : { adopted };
  }
  const hasAnswered = own.answeredAt > entry.openedAt;
  // The last endpoint of its kind is never taken out, but processes take turns in trying it.
  if (phase === "closed") {
    return hasAnswered
      ? { ramp, adopted: { kind: "held", round: circuit.round } }
      : awaitTurn(own, around);
  }
  if (circuit.phase === "closed" && hasAnswered) return { adopted };
  const until = Math.max(around.now, entry.until) + validMs(around.nextSyncMs);
  return { event: { type: "openedElsewhere", until }, adopted: { kind: "open" } };
}

/**
 * Keeps the endpoint out until this process's turn to try it, or until the shared state expires.
 * This happens once for each time that the endpoint went down: after the process's own trial its
 * own circuit breaker decides.
 */
function awaitTurn(
  { circuit, adopted }: OwnView,
  { now, nextSyncMs, fleet, random }: Surroundings,
): Adoption {
  // The circuit breaker will open because of this, and that begins its next round.
  const round = circuit.phase === "closed" ? circuit.round + 1 : circuit.round;
  const isAgain = adopted?.round === round;
  // On average every other process has one turn before this one.
  const turnAt = isAgain
    ? adopted.turnAt ?? now
    : now + (2 * random * fleet * 1_000) / TRIALS_PER_SECOND;
  const until = Math.min(turnAt, now + validMs(nextSyncMs));
  const event = isAgain && turnAt <= now ? undefined : { type: "openedElsewhere" as const, until };
  return { event, adopted: { kind: "held", round, turnAt } };
}

/**
 * The endpoint is in use again in the shared state. This ends what others had reported, and not
 * what the process found out by itself.
 */
function returnEvent({ circuit, adopted }: OwnView): CircuitEvent | undefined {
  if (!adopted || circuit.phase === "closed") return undefined;
  if (adopted.kind === "isolated") return { type: "release" };
  // If this process itself found the endpoint down, it needs a trial of its own: that others
  // reach the endpoint proves nothing about this process.
  const isOwn = circuit.phase === "halfOpen" ||
    (circuit.phase === "open" && !circuit.wasOpenedElsewhere);
  // If the last endpoint of its kind has answered another process, the pause ends, and the next call is the trial.
  return { type: isOwn || adopted.kind === "held" ? "alive" : "recovered" };
}
