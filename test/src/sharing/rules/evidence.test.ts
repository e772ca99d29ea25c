/** Whether what was heard is enough to take an endpoint out for everyone. */

import { expect, test } from "vitest";
import { down, Stage, up } from "./stage.ts";

const WELL = { primary: up, replica: up };
const ILL = { primary: up, replica: down };

test("one false reporter among many never opens the circuit", () => {
  const stage = new Stage().all(10, WELL);
  for (let at = 1_000; at <= 120_000; at += 1_000) {
    stage.at(at).report("liar", ILL);
    if (at % 10_000 === 0) stage.all(10, WELL);
    expect(stage.phase("replica")).toBe("closed");
  }
});

test("a sole process must report down twice to open the circuit", () => {
  const stage = new Stage().report("a", WELL).at(1_000).report("a", ILL);
  expect(stage.phase("replica")).toBe("closed");
  stage.at(1_400).report("a", ILL);
  expect(stage.phase("replica")).toBe("closed");
  stage.at(1_500).report("a", ILL);
  expect(stage.entry("replica")).toMatchObject({
    phase: "open",
    because: "the only process found it down twice",
  });
});

test("a sole process needs only one down report if the prober agrees", () => {
  const stage = new Stage().report("a", WELL).at(1_000).report("a", ILL).report("prober", ILL);
  expect(stage.entry("replica").because).toBe(
    "1 of about 1 processes that use it find it down, and so does the shared health check",
  );
});

test("the circuit opens once more than half of the processes report down", () => {
  const stage = new Stage().all(5, WELL).at(1_000).all(2, ILL);
  expect(stage.phase("replica")).toBe("closed");
  stage.report("a2", ILL);
  expect(stage.entry("replica")).toMatchObject({
    phase: "open",
    because: "3 of about 5 processes that use it find it down",
  });
});

test.each([10, 32, 100, 190])(
  "down reports from 30 percent of %i isolates do not open the circuit",
  (fleet) => {
    const stage = new Stage();
    for (let round = 0; round < 6; round++) {
      stage.at(round * 10_000).all(fleet * 0.3, round < 2 ? WELL : ILL, "far").all(
        fleet * 0.7,
        WELL,
      );
      expect(stage.phase("replica")).toBe("closed");
    }
  },
);

/** A fleet so large that each comes round once in `spread`: the same share of all is heard each 100 ms. */
function rounds(stage: Stage, fleet: number, ratio: number, seconds: number): Stage {
  let turn = 0;
  const begin = stage.elapsed;
  for (
    let at = begin;
    at < begin + seconds * 1_000 && stage.phase("replica") === "closed";
    at += 100
  ) {
    stage.at(at);
    for (let i = 0; i < 20; i++, turn++) {
      const isFar = (turn * 7) % 10 < ratio * 10;
      stage.report(`a${turn % fleet}`, isFar ? ILL : WELL);
    }
  }
  return stage;
}

test("down reports from 30% of 4,000 isolates do not open the circuit", () => {
  const stage = rounds(new Stage().report("a0", WELL), 4_000, 0, 40);
  expect(stage.snapshot().fleet).toBeGreaterThan(3_500);
  expect(rounds(stage, 4_000, 0.3, 40).phase("replica")).toBe("closed");
});

test("a majority of 4,000 opens the circuit within seconds, despite an older false report", () => {
  const stage = rounds(new Stage().report("a0", WELL), 4_000, 0, 40).report("liar", ILL);
  const from = stage.elapsed + 20_000;
  rounds(stage, 4_000, 0, 20).report("liar", ILL);
  rounds(stage, 4_000, 0.8, 5);
  expect(stage.phase("replica")).toBe("open");
  expect(stage.elapsed - from).toBeLessThan(3_000);
});

test("successive probers cannot open the circuit while a process gets responses", () => {
  const stage = new Stage().report("a", WELL);
  for (let at = 1_000; at < 60_000; at += 1_000) {
    stage.at(at).report("prober-1", ILL).report("prober-2", ILL);
    if (at % 10_000 === 0) stage.report("a", WELL);
    expect(stage.phase("replica")).toBe("closed");
  }
});

test("two down reports from the prober open the circuit of an unused endpoint", () => {
  const stage = new Stage().report("a", { primary: up }).report("prober", WELL);
  stage.at(1_000).report("prober", ILL);
  expect(stage.phase("replica")).toBe("closed");
  stage.at(2_000).report("prober", ILL);
  expect(stage.entry("replica").because).toBe(
    "no process uses it, and the shared health check failed twice",
  );
});

test("a down report expires after 30 s unless repeated", () => {
  const stage = new Stage().all(5, WELL).at(1_000).all(2, ILL);
  stage.at(2_000).report("a4", WELL);
  stage.at(25_000).all(5, { primary: up });
  stage.at(31_000).tick();
  expect(stage.endpoint("replica").accusers).toHaveLength(2);
  stage.at(31_001).tick();
  expect(stage.endpoint("replica").accusers).toEqual([]);
});

test("a later success withdraws a process's down report", () => {
  const stage = new Stage().all(5, WELL).at(1_000).all(2, ILL).at(2_000).report("a0", WELL);
  expect(stage.endpoint("replica").accusers.map((one) => one.reporter)).toEqual(["a1"]);
  stage.report("a1", { replica: { saw: "up", agoMs: 1_500 } });
  expect(stage.endpoint("replica").accusers).toHaveLength(1);
});

test("a duplicate or out-of-order report is ignored", () => {
  const stage = new Stage().report("a", WELL).at(1_000).report("a", ILL).report("b", WELL);
  const before = stage.cluster;
  const again = new Stage();
  again.cluster = before;
  // A stage of its own begins to count at 1 again.
  again.at(9_000).report("a", ILL).report("b", ILL);
  expect(again.cluster).toBe(before);
});

test("a process that reports very often counts once in the fleet size", () => {
  const stage = new Stage().all(4, WELL);
  for (let at = 100; at < 5_000; at += 100) stage.at(at).report("a0", WELL);
  expect(stage.snapshot().fleet).toBe(4);
});

test("after a store reset, the whole fleet is counted at once", () => {
  const known = new Stage().all(10, WELL);
  // What they remember of the former store: how long ago it answered.
  const stage = known.at(10_000);
  stage.cluster = new Stage().cluster;
  stage.all(10, WELL).at(11_000).all(4, ILL);
  expect(stage.snapshot().fleet).toBe(10);
  expect(stage.phase("replica")).toBe("closed");
});

test("the fleet size is estimated correctly when the sync interval exceeds the counting window", () => {
  const stage = new Stage();
  // 200 a second, each of which covers 100 s: 20,000.
  let seq = 0;
  for (let at = 0; at < 300_000; at += 500) {
    stage.at(at);
    for (let i = 0; i < 100; i++) stage.report(`a${seq++ % 20_000}`, {});
  }
  expect(stage.snapshot().fleet).toBeGreaterThan(18_000);
  expect(stage.snapshot().fleet).toBeLessThan(22_000);
});

test("down reports are capped evenly when many endpoints fail at once", () => {
  const stage = new Stage();
  const words = Object.fromEntries(Array.from({ length: 16 }, (_, i) => [`replica-${i}`, down]));
  stage.all(100, words);
  const kept = stage.cluster.endpoints.map((one) => one.accusers.length);
  expect(kept.reduce((sum, one) => sum + one, 0)).toBeLessThanOrEqual(224);
  expect(Math.min(...kept)).toBe(14);
});

test("the prober opens the circuit if no process has had a response for a full reporting period", () => {
  const stage = new Stage().all(5, WELL).report("prober", WELL);
  for (let at = 1_000; at <= 16_000; at += 1_000) {
    stage.at(at).report("prober", ILL).report("a0", { primary: up });
    expect(stage.phase("replica")).toBe(at < 16_000 ? "closed" : "open");
  }
});

/** Isolates that live for a call: one in four meets the replica. */
function newcomers(stage: Stage, seconds: number): Stage {
  for (let i = 0; i < seconds * 10; i++) {
    const replica = i % 4 === 0 ? down : {};
    stage.at(stage.elapsed + 100).report(`newcomer-${i}`, { primary: up, replica });
  }
  return stage;
}

test("unopposed down reports open the circuit, however many new isolates have no evidence", () => {
  const stage = newcomers(new Stage().all(5, WELL).at(10_000), 14);
  expect(stage.phase("replica")).toBe("closed");
  expect(newcomers(stage, 2).phase("replica")).toBe("open");
});

test("unopposed down reports open the circuit sooner if the prober agrees", () => {
  const stage = newcomers(new Stage().all(5, WELL).at(10_000), 1).report("prober", ILL);
  expect(stage.phase("replica")).toBe("closed");
  expect(newcomers(stage, 5).phase("replica")).toBe("open");
});

test("one up report keeps the circuit closed when most new isolates have no evidence", () => {
  const stage = newcomers(new Stage().all(5, WELL).at(10_000), 2).report("prober", ILL);
  stage.report("a0", WELL);
  expect(newcomers(stage, 5).phase("replica")).toBe("closed");
});

test("an elected prober counts once, not as both a process and the prober", () => {
  const stage = new Stage().report("elected", WELL, { looks: true }).report("a0", WELL);
  for (let at = 1_000; at < 60_000; at += 1_000) {
    stage.at(at).report("elected", ILL, { looks: true }).report("a0", WELL);
  }
  expect(stage.phase("replica")).toBe("closed");
});

test("an elected prober opens the circuit of an unused endpoint", () => {
  const stage = new Stage().report("elected", WELL, { looks: true }).report("a0", { primary: up });
  for (let at = 1_000; at < 18_000; at += 1_000) {
    stage.at(at).report("elected", ILL, { looks: true }).report("a0", { primary: up });
  }
  expect(stage.phase("replica")).toBe("open");
});
