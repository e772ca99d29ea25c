/** The circuit that all share: opens, is tried by one, closes; and what may not be opened at all. */

import { expect, test } from "vitest";
import { down, outage, Stage, up } from "./stage.ts";

test("the first cooldown is between cooldownMs and twice that", () => {
  expect(outage().entry("replica").remainingMs).toBe(1_000);
  const late = new Stage().all(2, { primary: up, replica: up }).at(1_000);
  late.random = 0.999;
  late.all(2, { replica: down });
  expect(late.entry("replica").remainingMs).toBeCloseTo(1_999);
});

test("the last endpoint of a role is marked as held, and its circuit stays closed", () => {
  const primary = { saw: "up", agoMs: 0, role: { role: "primary", agoMs: 0 } } as const;
  const replica = { saw: "up", agoMs: 0, role: { role: "replica", agoMs: 0 } } as const;
  const stage = new Stage().all(5, { primary, replica });
  stage.at(1_000).all(5, { primary: down, replica: up });
  expect(stage.entry("primary")).toMatchObject({ phase: "closed", held: true, openForMs: 0 });
  stage.at(4_000).tick();
  expect(stage.entry("primary")).toMatchObject({ held: true, openForMs: 3_000 });
});

test("the only endpoint is marked as held, and its circuit stays closed", () => {
  const stage = new Stage().all(5, { only: up }).at(1_000).all(5, { only: down });
  expect(stage.entry("only")).toMatchObject({ phase: "closed", held: true });
});

test("down endpoints beyond the cap on open circuits are marked as held", () => {
  const ids = ["a", "b", "c", "d"];
  const words = (word: typeof up) => Object.fromEntries(ids.map((id) => [id, word]));
  const stage = new Stage().all(5, words(up)).at(1_000).all(5, words(down));
  expect(ids.map((id) => stage.phase(id))).toEqual(["open", "open", "closed", "closed"]);
  expect(ids.map((id) => stage.entry(id).held ?? false)).toEqual([false, false, true, true]);
});

test("an endpoint without recent responses does not count as an alternative", () => {
  const renamed = new Stage().report("old", { former: up }).at(61_000).all(5, { only: up });
  renamed.at(62_000).all(5, { only: down });
  expect(renamed.entry("only")).toMatchObject({ phase: "closed", held: true });
});

test("an endpoint unreported for an hour is dropped, unless an operator isolated it", () => {
  const stage = outage().command({ type: "isolate", endpoint: "kept" });
  stage.at(3_602_000).report("a", { primary: up });
  expect(stage.cluster.endpoints.map((one) => one.id)).toEqual(["primary", "kept"]);
});

test("the first response after a total outage clears the held mark", () => {
  const stage = new Stage().all(5, { only: up }).at(1_000).all(5, { only: down });
  stage.at(20_000).all(4, { only: { saw: "down", agoMs: 3_000 } });
  expect(stage.entry("only").held).toBe(true);
  stage.at(21_000).report("a4", { only: up });
  expect(stage.entry("only").held).toBeUndefined();
  // What was known before that is no news.
  stage.at(21_500).all(4, { only: { saw: "down", agoMs: 4_500 } });
  expect(stage.entry("only").held).toBeUndefined();
});

test("an endpoint stays held if part of the fleet had responses all along", () => {
  const stage = new Stage().all(5, { only: up });
  for (let at = 1_000; at < 60_000; at += 1_000) {
    stage.at(at).report("a0", { only: up }).report("a1", { only: up });
    for (const far of ["a2", "a3", "a4"]) stage.report(far, { only: down });
  }
  // It was not let up once since then.
  expect(stage.entry("only")).toMatchObject({ held: true, openForMs: 58_000 });
});

test("the held mark expires with the down reports", () => {
  const stage = new Stage().all(5, { only: up }).at(1_000).all(5, { only: down });
  stage.at(31_001).tick();
  expect(stage.entry("only").held).toBeUndefined();
});

test("a trial claim is denied during the cooldown, and then granted to one process at a time", () => {
  const stage = outage().at(1_999);
  expect(stage.claim("a0", "replica")).toBeUndefined();
  stage.at(2_000);
  expect(stage.claim("a0", "replica")).toBe(1);
  expect(stage.claim("a1", "replica")).toBeUndefined();
  expect(stage.claim("a0", "replica")).toBeUndefined();
  expect(stage.entry("replica")).toMatchObject({ phase: "halfOpen", remainingMs: 10_000 });
});

test("a trial claim for a closed, isolated or unknown endpoint is denied", () => {
  const stage = new Stage().report("a", { primary: up });
  stage.command({ type: "isolate", endpoint: "replica" });
  const before = stage.cluster;
  for (const id of ["primary", "replica", "stranger", "__proto__"]) {
    expect(stage.claim("a", id)).toBeUndefined();
  }
  expect(stage.cluster).toBe(before);
});

test("a trial without a result expires, and the next one has a higher token", () => {
  const stage = outage().at(2_000);
  expect(stage.claim("a0", "replica")).toBe(1);
  expect(stage.at(11_999).claim("a1", "replica")).toBeUndefined();
  expect(stage.at(12_000).phase("replica")).toBe("open");
  expect(stage.claim("a1", "replica")).toBe(2);
});

test("the late result of an expired trial is ignored, before and after the next claim", () => {
  const stage = outage().at(2_000);
  const token = stage.claim("a0", "replica") ?? 0;
  stage.at(12_000).report("a0", { replica: { trial: { token, passed: true } } });
  expect(stage.phase("replica")).toBe("open");
  stage.claim("a1", "replica");
  stage.report("a0", { replica: { trial: { token, passed: true } } });
  expect(stage.phase("replica")).toBe("halfOpen");
});

test("a trial result from a process that did not claim the trial is ignored", () => {
  const stage = outage().at(2_000);
  const token = stage.claim("a0", "replica") ?? 0;
  stage.report("liar", { replica: { trial: { token, passed: true } } });
  expect(stage.phase("replica")).toBe("halfOpen");
});

test("each failed trial doubles the cooldown, up to the maximum", () => {
  const stage = outage();
  const pauses: number[] = [];
  for (let i = 0; i < 7; i++) {
    stage.at(stage.elapsed + (stage.entry("replica").remainingMs ?? 0));
    const by = `a${i % 2}`;
    const token = stage.claim(by, "replica") ?? 0;
    stage.report(by, { replica: { trial: { token, passed: false } } });
    pauses.push(stage.entry("replica").remainingMs ?? 0);
  }
  expect(pauses).toEqual([2_000, 4_000, 8_000, 15_000, 15_000, 15_000, 15_000]);
});

test("a passed trial closes the circuit and begins slow start for the whole fleet", () => {
  const stage = outage().at(2_000);
  const token = stage.claim("a0", "replica") ?? 0;
  stage.at(2_100).report("a0", { replica: { ...up, trial: { token, passed: true } } });
  stage.at(5_100);
  expect(stage.entry("replica")).toMatchObject({
    phase: "closed",
    round: 1,
    ramp: { elapsedMs: 3_000, overMs: 10_000 },
  });
  stage.at(12_099).tick();
  expect(stage.entry("replica").ramp).toBeDefined();
  stage.at(12_100).tick();
  expect(stage.entry("replica").ramp).toBeUndefined();
});

test("with rampMs: 0, a passed trial closes the circuit without slow start", () => {
  const stage = new Stage({ rampMs: 0 }).all(2, { primary: up, replica: up });
  stage.at(1_000).all(2, { replica: down }).at(2_000);
  const token = stage.claim("a0", "replica") ?? 0;
  stage.report("a0", { replica: { trial: { token, passed: true } } });
  expect(stage.entry("replica")).toEqual(expect.objectContaining({ phase: "closed" }));
  expect(stage.entry("replica").ramp).toBeUndefined();
});

test("only failures from after the recovery reopen the circuit", () => {
  const stage = outage().at(2_000);
  const token = stage.claim("a0", "replica") ?? 0;
  stage.at(2_100).report("a0", { replica: { trial: { token, passed: true } } });
  stage.at(2_500).all(5, { replica: { saw: "down", agoMs: 500 } });
  expect(stage.phase("replica")).toBe("closed");
  stage.at(3_000).all(5, { replica: { saw: "down", agoMs: 100 } });
  expect(stage.entry("replica")).toMatchObject({ phase: "open", round: 2 });
});

test("a minority cannot reopen a circuit that was open for an hour", () => {
  const stage = new Stage().all(10, { primary: up, replica: up });
  stage.at(1_000).all(10, { primary: up, replica: down });
  for (let at = 10_000; at < 3_600_000; at += 10_000) {
    stage.at(at).all(10, { primary: up, replica: { saw: "down", agoMs: at } });
  }
  const token = stage.claim("a0", "replica") ?? 0;
  stage.report("a0", { primary: up, replica: { trial: { token, passed: true } } });
  stage.at(3_601_000).all(3, { primary: up, replica: down });
  expect(stage.phase("replica")).toBe("closed");
});

test("a response while open brings the next trial forward, but not below the first cooldown", () => {
  const stage = outage().at(2_000);
  const token = stage.claim("a0", "replica") ?? 0;
  stage.report("a0", { replica: { trial: { token, passed: false } } });
  expect(stage.entry("replica").remainingMs).toBe(2_000);
  // It was answered before that trial failed.
  stage.at(2_100).report("a1", { replica: { saw: "up", agoMs: 200 } });
  expect(stage.entry("replica").remainingMs).toBe(1_900);
  stage.report("a1", { replica: up });
  expect(stage.entry("replica").remainingMs).toBe(900);
  stage.at(3_500).report("a1", { replica: up });
  expect(stage.entry("replica").remainingMs).toBe(0);
});

test("a clock that goes backwards keeps no circuit open beyond the maximum cooldown", () => {
  const stage = outage();
  stage.claim("a0", "replica");
  stage.at(-900_000).report("a1", { primary: up });
  expect(stage.entry("replica")).toMatchObject({ openForMs: 0 });
  expect(stage.entry("replica").remainingMs).toBeLessThanOrEqual(30_000);
  expect(stage.at(-870_000).claim("a1", "replica")).toBeDefined();
  expect(stage.at(-900_000).tick().entry("replica").remainingMs).toBeLessThanOrEqual(10_000);
});

test("an endpoint of unknown role may be the primary, so it is held despite healthy replicas", () => {
  const replica = { ...up, role: { role: "replica", agoMs: 0 } } as const;
  const stage = new Stage().all(5, { unknown: up, replica });
  stage.at(1_000).all(5, { unknown: down, replica: up });
  expect(stage.entry("unknown")).toMatchObject({ phase: "closed", held: true });
});

test("a circuit that reopens soon after closing gets a longer cooldown each time", () => {
  const stage = outage();
  const pauses: number[] = [];
  let at = 1_000;
  for (let round = 0; round < 4; round++) {
    pauses.push(stage.entry("replica").remainingMs ?? 0);
    at += 31_000;
    const token = stage.at(at).claim("a0", "replica");
    stage.report("a0", { replica: { trial: { token: token ?? 0, passed: true } } });
    expect(stage.entry("replica").phase).toBe("closed");
    at += 2_000;
    stage.at(at).all(5, { primary: up, replica: down });
    expect(stage.entry("replica").phase).toBe("open");
  }
  expect(pauses).toEqual([...pauses].sort((one, other) => one - other));
  expect(pauses.at(-1)).toBeGreaterThan(4 * (pauses[0] ?? 0));
});

test("a process whose trial failed yields the next trial to other processes", () => {
  const stage = outage();
  const fails = (reporter: string, at: number): boolean => {
    const token = stage.at(at).claim(reporter, "replica");
    if (token === undefined) return false;
    stage.report(reporter, { replica: { trial: { token, passed: false } } });
    return true;
  };
  expect(fails("a4", 3_000)).toBe(true);
  const { remainingMs = 0 } = stage.entry("replica");
  expect(fails("a4", 3_000 + remainingMs)).toBe(false);
  expect(stage.at(3_001 + remainingMs).claim("a1", "replica")).toBe(2);
});

test("a process whose trial failed gets the next trial if no other process claims it", () => {
  const stage = outage();
  const token = stage.at(3_000).claim("a4", "replica") ?? 0;
  stage.report("a4", { replica: { trial: { token, passed: false } } });
  const { remainingMs = 0 } = stage.entry("replica");
  expect(stage.at(3_000 + remainingMs + 2_000).claim("a4", "replica")).toBe(2);
});

test("a process whose trial expired yields the next trial to other processes", () => {
  const stage = outage().at(2_000);
  expect(stage.claim("a4", "replica")).toBe(1);
  expect(stage.at(12_000).claim("a4", "replica")).toBeUndefined();
  expect(stage.at(12_001).claim("a1", "replica")).toBe(2);
});

test("a process whose trial expired gets the next trial if no other process claims it", () => {
  const stage = outage().at(2_000);
  stage.claim("a4", "replica");
  expect(stage.at(14_000).claim("a4", "replica")).toBe(2);
});
