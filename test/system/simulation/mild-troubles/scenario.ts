/** A random workload and the troubles that it meets, as plain data. */

import { seeded } from "../../../support/virtual.ts";

export const TIMEOUT_MS = 30_000;
export const DURATION_MS = 70_000;

export interface Work {
  /** `nested`: a transaction that also reads through the pool. */
  readonly kind: "read" | "write" | "transaction" | "nested";
  /** Each table has its own SQL texts. */
  readonly table: number;
  /** The time of each statement on the server, and the size of its parameter. */
  readonly ms: number;
  readonly bytes: number;
}

const TROUBLES = [
  "slowdown",
  "burst",
  "server pause",
  "process pause",
  "slow link",
  "lost packets",
  "restart",
] as const;

export interface Trouble {
  readonly kind: (typeof TROUBLES)[number];
  readonly from: number;
  readonly to: number;
  /** How many times slower the server or the link is. */
  readonly factor: number;
}

export interface Scenario {
  readonly poolSize: number;
  readonly troubles: readonly Trouble[];
  /** Calls that arrive whether or not the earlier ones have ended. */
  readonly arrivals: readonly (Work & { readonly at: number })[];
  /** Each repeats its work until the end. */
  readonly workers: readonly Work[];
}

export function scenarioOf(seed: number): Scenario {
  const random = seeded(seed);
  const between = (min: number, max: number): number => Math.round(min + random() * (max - min));
  const oneOf = <T>(all: readonly T[]): T => all[Math.floor(random() * all.length)] as T;
  const poolSize = oneOf([2, 5, 10, 10]);
  const troubles = Array.from({ length: between(1, 3) }, (): Trouble => {
    const kind = oneOf([...TROUBLES, "slowdown", "slowdown"] as const);
    const maxMs = kind === "restart" ? 2_000 : /pause|lost/.test(kind) ? 8_000 : 30_000;
    const from = between(5_000, 35_000);
    return { kind, from, to: from + between(maxMs / 4, maxMs), factor: between(3, 10) };
  }).sort((a, b) => a.from - b.from);
  // No client can complete a write that a restart interrupts.
  const onlyReads = troubles.some(({ kind }) => kind === "restart");
  const works = Array.from({ length: between(1, 3) }, (_, table): Work => ({
    kind: onlyReads ? "read" : oneOf(["read", "write", "transaction"] as const),
    table,
    ms: oneOf(table === 0 ? [300, 500, 1_000, 4_000] : [1, 1, 50, 500]),
    bytes: oneOf([0, 0, 0, 200_000]),
  }));
  const spread = oneOf([0, 0.5, 1]);
  const vary = (work: Work): Work => ({
    ...work,
    ms: between(work.ms * (1 - spread), work.ms * (1 + spread)),
  });
  if (random() < 0.3) {
    const nested: Work = { kind: "nested", table: 0, ms: between(100, 300), bytes: 0 };
    const workers = !onlyReads && random() < 0.6
      ? Array.from({ length: poolSize - 1 }, () => vary(nested))
      : Array.from({ length: poolSize * between(1, 8) }, () => vary(works[0] as Work));
    return { poolSize, troubles, arrivals: [], workers: workers.filter(({ ms }) => ms >= 50) };
  }
  const callsPerMs = poolSize * works.length / works.reduce((sum, { ms }) => sum + ms, 0);
  const arrive = (workMs: number, from: number, to: number): Scenario["arrivals"] =>
    Array.from(
      { length: Math.min(2_000, callsPerMs * workMs) },
      () => ({ ...vary(oneOf(works)), at: between(from, to) }),
    );
  const bursts = troubles.flatMap(({ kind, from, to }) =>
    kind === "burst" ? arrive(to - from, from, from + 1_000) : []
  );
  const steady = arrive(DURATION_MS * between(20, 95) / 100, 0, DURATION_MS);
  return { poolSize, troubles, arrivals: [...steady, ...bursts], workers: [] };
}
