import { describe, expect, test } from "vitest";
import {
  admits,
  at,
  type Circuit,
  CIRCUIT_DEFAULTS,
  type CircuitEvent,
  type CircuitOptions,
  closedCircuit,
  cooldownMs,
  stepCircuit,
} from "../../../../src/health/rules/circuit-breaker.ts";
import type { CallTotals } from "../../../../src/time/window.ts";

const NO_CALLS = { calls: 0, failures: 0, slow: 0 };
const SUCCESS: CircuitEvent = { type: "success" };
const FAILURE: CircuitEvent = { type: "failure", totals: NO_CALLS, random: 0 };
const TRIAL: CircuitEvent = { type: "trial" };
const NEUTRAL: CircuitEvent = { type: "neutral" };

function after(
  circuit: Circuit,
  now: number,
  events: readonly CircuitEvent[],
  options: Partial<CircuitOptions> = {},
): Circuit {
  return events.reduce(
    (c, e) => stepCircuit(c, e, now, { ...CIRCUIT_DEFAULTS, ...options }),
    circuit,
  );
}

const opened = after(closedCircuit, 0, [FAILURE, FAILURE, FAILURE, FAILURE, FAILURE]);

describe("stepCircuit()", () => {
  test("returns the same object for a success on a circuit without failures", () => {
    expect(stepCircuit(closedCircuit, SUCCESS, 0, CIRCUIT_DEFAULTS)).toBe(closedCircuit);
    expect(stepCircuit(closedCircuit, NEUTRAL, 0, CIRCUIT_DEFAULTS)).toBe(closedCircuit);
  });

  test("opens after five consecutive failures", () => {
    expect(after(closedCircuit, 0, [FAILURE, FAILURE, FAILURE, FAILURE]).phase).toBe("closed");
    expect(opened).toEqual({
      phase: "open",
      until: 1_000,
      openings: 1,
      wasOpenedElsewhere: false,
      round: 1,
    });
  });

  test("keeps the failure count on a neutral result", () => {
    expect(after(closedCircuit, 0, [FAILURE, NEUTRAL])).toMatchObject({ failures: 1 });
  });

  test("opens by failure ratio only on a failure, and only with minimumCalls calls", () => {
    const half = (calls: number): CallTotals => ({ calls, failures: calls / 2, slow: 0 });
    const failed = (calls: number): CircuitEvent => {
      return { type: "failure", totals: half(calls), random: 0 };
    };
    expect(after(closedCircuit, 0, [failed(8)]).phase).toBe("closed");
    expect(after(closedCircuit, 0, [failed(10)])).toMatchObject({ wasOpenedElsewhere: false });
    const slow: CircuitEvent = { type: "slow", totals: half(10), random: 0 };
    expect(after(closedCircuit, 0, [slow]).phase).toBe("closed");
  });

  test("ignores slow calls unless slowCallRatio is set", () => {
    const slow: CircuitEvent = {
      type: "slow",
      totals: { calls: 10, failures: 0, slow: 10 },
      random: 0,
    };
    expect(stepCircuit(closedCircuit, slow, 0, CIRCUIT_DEFAULTS)).toBe(closedCircuit);
    expect(after(closedCircuit, 0, [slow], { slowCallRatio: 1 })).toMatchObject({
      wasOpenedElsewhere: false,
    });
    const trial = after(opened, 1_000, [TRIAL, slow]);
    expect(trial).toMatchObject({ phase: "halfOpen", successes: 1 });
  });

  test("ignores results while open, even after the cooldown, until a trial starts", () => {
    for (const now of [0, 999, 1_000, 99_999]) {
      for (const event of [SUCCESS, FAILURE, NEUTRAL]) {
        expect(stepCircuit(opened, event, now, CIRCUIT_DEFAULTS)).toBe(opened);
      }
    }
  });

  test("allows halfOpenTrials concurrent trials", () => {
    const two = after(opened, 1_000, [TRIAL, TRIAL, TRIAL, TRIAL], { halfOpenTrials: 2 });
    expect(two).toMatchObject({ phase: "halfOpen", trials: 2 });
  });

  test("starts no trial on a circuit that is closed, isolated or in cooldown", () => {
    const isolated: Circuit = { phase: "isolated", round: 3 };
    expect(stepCircuit(closedCircuit, TRIAL, 0, CIRCUIT_DEFAULTS)).toBe(closedCircuit);
    expect(stepCircuit(isolated, TRIAL, 0, CIRCUIT_DEFAULTS)).toBe(isolated);
    expect(stepCircuit(opened, TRIAL, 999, CIRCUIT_DEFAULTS)).toBe(opened);
  });

  test("resets the doubled cooldown after closing", () => {
    const closed = after(opened, 1_000, [TRIAL, FAILURE]);
    expect(cooldownMs(closed, 1_000)).toBe(2_000);
    const well = after(closed, 3_000, [TRIAL, SUCCESS, TRIAL, SUCCESS]);
    expect(well).toEqual({ phase: "closed", failures: 0, round: 2 });
    const again = after(well, 3_000, [FAILURE, FAILURE, FAILURE, FAILURE, FAILURE]);
    expect(cooldownMs(again, 3_000)).toBe(1_000);
  });

  test("ignores a result from an earlier round in every phase", () => {
    const recovered = after(opened, 1_000, [TRIAL, SUCCESS, TRIAL, SUCCESS]);
    const late: CircuitEvent = {
      ...FAILURE,
      totals: NO_CALLS,
      type: "failure",
      random: 0,
      round: 0,
    };
    expect(stepCircuit(recovered, late, 1_001, CIRCUIT_DEFAULTS)).toBe(recovered);
    expect(stepCircuit(recovered, { ...late, round: 1 }, 1_001, CIRCUIT_DEFAULTS)).not.toBe(
      recovered,
    );
  });

  test("closes an open or half-open circuit on recovery, but not an isolated circuit", () => {
    const event = { type: "recovered" } as const;
    const open: Circuit = {
      phase: "open",
      until: 5_000,
      openings: 2,
      wasOpenedElsewhere: false,
      round: 3,
    };
    const closed = { phase: "closed", failures: 0, round: 4 };
    expect(stepCircuit(open, event, 2_000, CIRCUIT_DEFAULTS)).toEqual(closed);
    expect(stepCircuit(at(open, 6_000), event, 6_000, CIRCUIT_DEFAULTS)).toEqual(closed);
    const isolated: Circuit = { phase: "isolated", round: 1 };
    expect(stepCircuit(isolated, event, 2_000, CIRCUIT_DEFAULTS)).toBe(isolated);
  });

  test("isolates from any phase, idempotently, and closes on release", () => {
    const trying = after(opened, 1_000, [TRIAL]);
    for (const circuit of [closedCircuit, opened, trying]) {
      const isolated = stepCircuit(circuit, { type: "isolate" }, 2_000, CIRCUIT_DEFAULTS);
      expect(isolated.phase).toBe("isolated");
      expect(stepCircuit(isolated, { type: "isolate" }, 2_001, CIRCUIT_DEFAULTS)).toBe(isolated);
      expect(stepCircuit(circuit, { type: "release" }, 2_000, CIRCUIT_DEFAULTS)).toBe(circuit);
      expect(stepCircuit(isolated, { type: "release" }, 2_000, CIRCUIT_DEFAULTS)).toMatchObject({
        phase: "closed",
        failures: 0,
      });
    }
  });
});

describe("stepCircuit() with an outage reported by other processes", () => {
  const told = (until: number): CircuitEvent => ({ type: "openedElsewhere", until });
  const toldCircuit: Circuit = {
    phase: "open",
    until: 5_000,
    openings: 1,
    wasOpenedElsewhere: true,
    round: 1,
  };

  test("opens a closed circuit until the reported time, in a new round", () => {
    const circuit = after(closedCircuit, 100, [FAILURE, told(5_000)]);
    expect(circuit).toEqual(toldCircuit);
    expect(admits(circuit, 4_999, CIRCUIT_DEFAULTS)).toBe(false);
    expect(admits(circuit, 5_000, CIRCUIT_DEFAULTS)).toBe(true);
  });

  test("extends an open circuit's cooldown, and never shortens it", () => {
    expect(after(opened, 100, [told(5_000)])).toEqual({ ...opened, until: 5_000 });
    expect(after(opened, 100, [told(1_000)])).toBe(opened);
    expect(after(opened, 100, [told(500)])).toBe(opened);
  });

  test("reopens a half-open circuit and ignores its running trial", () => {
    const trying = after(opened, 1_000, [TRIAL]);
    const circuit = after(trying, 1_100, [told(5_000)]);
    expect(circuit).toEqual(toldCircuit);
    expect(after(circuit, 1_200, [{ ...SUCCESS, type: "success", round: 1 }])).toBe(circuit);
  });

  test("leaves an isolated circuit unchanged", () => {
    const isolated: Circuit = { phase: "isolated", round: 3 };
    expect(stepCircuit(isolated, told(5_000), 100, CIRCUIT_DEFAULTS)).toBe(isolated);
  });

  test("closes the circuit when a recovery is reported", () => {
    const circuit = after(closedCircuit, 100, [told(5_000), { type: "recovered" }]);
    expect(circuit).toEqual({ phase: "closed", failures: 0, round: 2 });
  });
});

describe("admits()", () => {
  test("admits no call until the cooldown ends", () => {
    expect(admits(opened, 999, CIRCUIT_DEFAULTS)).toBe(false);
    expect(admits(opened, 1_000, CIRCUIT_DEFAULTS)).toBe(true);
  });

  test("admits another trial if the only trial has not ended after 30 s", () => {
    const trying = after(opened, 1_000, [TRIAL]);
    expect(admits(trying, 30_999, CIRCUIT_DEFAULTS)).toBe(false);
    expect(admits(trying, 31_000, CIRCUIT_DEFAULTS)).toBe(true);
  });
});

describe("at()", () => {
  test("returns the same circuit until the cooldown ends, then a half-open circuit", () => {
    expect(at(closedCircuit, 5)).toBe(closedCircuit);
    expect(at(opened, 999)).toBe(opened);
    expect(at(opened, 1_000)).toMatchObject({ phase: "halfOpen", trials: 0, successes: 0 });
  });
});

describe("cooldownMs()", () => {
  test("returns the remaining cooldown, or Infinity for an isolated circuit", () => {
    expect(cooldownMs(closedCircuit, 0)).toBe(0);
    expect(cooldownMs(opened, 400)).toBe(600);
    expect(cooldownMs(opened, 4_000)).toBe(0);
    expect(cooldownMs({ phase: "isolated", round: 1 }, 0)).toBe(Infinity);
  });
});

describe("stepCircuit() with broken connections to a responsive endpoint", () => {
  const broken = (calls: number, failures: number): CircuitEvent => ({
    type: "broken",
    totals: { calls, failures, slow: 0 },
    random: 0,
  });

  test("never counts them as consecutive failures", () => {
    let circuit: Circuit = closedCircuit;
    for (let i = 1; i <= 50; i++) {
      circuit = stepCircuit(circuit, broken(1_000, i), 0, CIRCUIT_DEFAULTS);
    }
    expect(circuit).toBe(closedCircuit);
  });

  test("opens when half of the calls lose their connection", () => {
    expect(stepCircuit(closedCircuit, broken(10, 5), 0, CIRCUIT_DEFAULTS)).toMatchObject({
      phase: "open",
      wasOpenedElsewhere: false,
    });
  });

  test("lets a successful health check end the first cooldown, but no later cooldown", () => {
    const open = (openings: number): Circuit => ({
      phase: "open",
      until: 9_000,
      openings,
      wasOpenedElsewhere: false,
      round: 1,
    });
    const event = { type: "answered" } as const;
    expect(stepCircuit(open(1), event, 100, CIRCUIT_DEFAULTS)).toMatchObject({ phase: "halfOpen" });
    expect(stepCircuit(open(2), event, 100, CIRCUIT_DEFAULTS)).toEqual(open(2));
    expect(stepCircuit(closedCircuit, event, 100, CIRCUIT_DEFAULTS)).toBe(closedCircuit);
  });
});
