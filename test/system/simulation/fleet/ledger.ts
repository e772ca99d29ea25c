/**
 * What is counted in a run.
 */

import { type Change, EVERYWHERE, type Region } from "./plan.ts";
import type { Own } from "./isolate.ts";

/** What became of one outage for everybody. */
interface Incident {
  readonly index: number;
  readonly downAt: number;
  /** For everybody, the store's prober too. */
  readonly isForAll: boolean;
  /** When the store had it out for everyone, or held. */
  outAt?: number;
  upAt?: number;
  /** When all isolates sent it its full share again. */
  allBackAt?: number;
}

/** Counts by the second. */
export type Seconds = Uint32Array;

export class Ledger {
  readonly syncs: Seconds;
  readonly claims: Seconds;
  /** Isolates that call the store for the first time, or again after they could not. */
  readonly arrivals: Seconds;
  /** By endpoint: looks for all, by the prober or by a claimed trial. */
  readonly looks: readonly Seconds[];
  /** By endpoint: trials of the circuits of isolates that were told that it is out or held. */
  readonly toldTrials: readonly Seconds[];
  readonly alive: { [P in Region]: number } = { north: 0, south: 0 };
  readonly incidents: Incident[] = [];
  readonly #lessened: number[];
  readonly #now: () => number;

  constructor(endpoints: number, forMs: number, now: () => number) {
    const seconds = (): Seconds => new Uint32Array(Math.ceil(forMs / 1_000) + 1);
    const byEndpoint = (): Seconds[] => Array.from({ length: endpoints }, seconds);
    this.syncs = seconds();
    this.claims = seconds();
    this.arrivals = seconds();
    this.looks = byEndpoint();
    this.toldTrials = byEndpoint();
    this.#lessened = new Array<number>(endpoints).fill(0);
    this.#now = now;
  }

  get isolates(): number {
    return this.alive.north + this.alive.south;
  }

  /** How many send less than its share to an endpoint. */
  lessened(index: number): number {
    return this.#lessened[index] ?? 0;
  }

  storeCall(kind: "sync" | "claim", now: number): void {
    add(kind === "sync" ? this.syncs : this.claims, now);
  }

  arrived(now: number): void {
    add(this.arrivals, now);
  }

  looked(index: number, now: number): void {
    add(this.looks[index], now);
  }

  triedAlthoughTold(index: number, now: number): void {
    add(this.toldTrials[index], now);
  }

  born(place: Region): void {
    this.alive[place]++;
  }

  died(place: Region, owns: readonly Own[]): void {
    this.alive[place]--;
    for (const [index, own] of owns.entries()) {
      this.count(index, own, false);
    }
  }

  count(index: number, own: Own, lessens: boolean): void {
    if (own.lessens === lessens) return;
    own.lessens = lessens;
    this.#lessened[index] = this.lessened(index) + (lessens ? 1 : -1);
    this.#follow(index);
  }

  /** An outage begins or ends. */
  changed(
    index: number,
    { at, up, places }: Extract<Change, { type: "endpoint" }>,
  ): void {
    const isForAll = places.length === EVERYWHERE.length;
    if (!up) this.incidents.push({ index, downAt: at, isForAll });
    else {
      const last = this.incidents.findLast((one) => one.index === index);
      if (last !== undefined) last.upAt = at;
      this.#follow(index);
    }
  }

  /** The store takes an endpoint from everyone, or holds it. */
  outForAll(index: number, now: number): void {
    const last = this.incidents.findLast((one) => one.index === index);
    if (last !== undefined && last.upAt === undefined) last.outAt ??= now;
  }

  #follow(index: number): void {
    const last = this.incidents.findLast((one) => one.index === index);
    if (last?.upAt !== undefined && this.lessened(index) === 0) last.allBackAt ??= this.#now();
  }
}

function add(seconds: Seconds | undefined, now: number): void {
  if (seconds === undefined) return;
  const second = Math.floor(now / 1_000);
  seconds[second] = (seconds[second] ?? 0) + 1;
}

/** The most that came together in any span of so many seconds, as a rate per second. */
export function busiest(seconds: readonly Seconds[], span: number, from = 0, to?: number): number {
  const [first] = seconds;
  const end = Math.min(to ?? Infinity, first?.length ?? 0);
  const sumAt = (n: number): number => seconds.reduce((sum, one) => sum + (one[n] ?? 0), 0);
  let inSpan = 0;
  let most = 0;
  for (let n = from; n < end; n++) {
    inSpan += sumAt(n);
    if (n - span >= from) inSpan -= sumAt(n - span);
    most = Math.max(most, inSpan);
  }
  return most / span;
}
