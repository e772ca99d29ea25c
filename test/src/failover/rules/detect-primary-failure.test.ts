import { describe, expect, test } from "vitest";
import {
  beginInvestigation,
  type Investigation,
  type Observations,
  stepInvestigation,
} from "../../../../src/failover/rules/detect-primary-failure.ts";

const TWO = [
  { id: "b", position: 10n, receiving: false },
  { id: "c", position: 10n, receiving: false },
];

/** What is known after these rounds, 100 ms apart. */
function after(rounds: readonly Partial<Observations>[]): Investigation {
  return rounds.reduce<Investigation>((investigation, seen, n) => {
    const usual = { response: "silent", replicas: TWO, needed: 2, synchronous: true } as const;
    const answering = (seen.replicas ?? TWO).length;
    return stepInvestigation(investigation, { ...usual, answering, ...seen }, n * 100);
  }, beginInvestigation(0));
}

function receiving(position: (round: number) => bigint): (n: number) => Partial<Observations> {
  return (n) => ({
    replicas: TWO.map((one) => ({ ...one, receiving: true, position: position(n) })),
  });
}

function rounds(count: number, of: (n: number) => Partial<Observations>): Partial<Observations>[] {
  return Array.from({ length: count }, (_, n) => of(n));
}

describe("primary failure detection", () => {
  test("finds the primary dead at once if connects are refused and no replica receives WAL", () => {
    expect(after([{ response: "refused" }]).finding).toEqual({ is: "dead" });
  });

  test("treats a broken connection as death at once only with synchronous replication", () => {
    expect(after([{ response: "broken" }]).finding.is).toBe("dead");
    expect(after([{ response: "broken", synchronous: false }]).finding.is).toBe("open");
    const second = rounds(11, () => ({ response: "broken", synchronous: false }));
    expect(after(second).finding.is).toBe("dead");
  });

  test("finds the primary alive as soon as it responds", () => {
    expect(after([{ response: "silent" }, { response: "lives" }]).finding).toEqual({ is: "alive" });
  });

  test("finds a silent primary dead after a second without new WAL on its replicas", () => {
    const still = receiving(() => 10n);
    expect(after(rounds(10, still)).finding.is).toBe("open");
    expect(after(rounds(11, still)).finding.is).toBe("dead");
    // It was not silent all along.
    const met = (n: number): Partial<Observations> => ({
      ...still(n),
      response: n === 5 ? "refused" : "silent",
    });
    expect(after(rounds(12, met)).finding.is).toBe("open");
  });

  test("is inconclusive while a replica still receives new WAL", () => {
    const moving = receiving((n) => 10n + BigInt(n));
    expect(after(rounds(20, moving)).finding.is).toBe("open");
    expect(after(rounds(21, moving)).finding).toMatchObject({
      is: "doubtful",
      because: expect.stringContaining('"b"'),
    });
  });

  test("is inconclusive if the primary refuses connects but its replicas stay connected", () => {
    const still = (n: number): Partial<Observations> => ({
      ...receiving(() => 10n)(n),
      response: "refused",
    });
    expect(after(rounds(21, still)).finding).toMatchObject({
      is: "doubtful",
      because: expect.stringContaining('"b"'),
    });
  });

  test("waits a limited time for enough replicas to respond", () => {
    const one = (): Partial<Observations> => ({ response: "refused", replicas: TWO.slice(0, 1) });
    expect(after(rounds(50, one)).finding.is).toBe("open");
    expect(after(rounds(51, one)).finding.is).toBe("doubtful");
    expect(after([...rounds(50, one), { response: "refused" }]).finding.is).toBe("dead");
    // One that answers, and that no commit waits for, says nothing.
    expect(after([{ response: "refused", answering: 1 }]).finding.is).toBe("open");
  });
});
