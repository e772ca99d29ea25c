import { expect, test } from "vitest";
import { closedCircuit } from "../../../../src/health/rules/circuit-breaker.ts";
import { freshHealth } from "../../../../src/health/rules/health-state.ts";
import {
  noProbes,
  probeDueAt,
  type ProbeFacts,
} from "../../../../src/health/rules/probe-schedule.ts";

const HOUR = 3_600_000;

/** Healthy and idle for an hour, and checked at 0. */
const IDLE: ProbeFacts = {
  ...noProbes(),
  endedAt: 0,
  duty: "all",
  intervalMs: 10_000,
  health: freshHealth,
  healthSince: -HOUR,
  circuit: closedCircuit,
  isRoleSure: true,
  rejoinLateMs: undefined,
  isAlarmDriven: false,
  isWatched: false,
  isNeedless: false,
  calledAt: -HOUR,
  provenAt: -Infinity,
  abandonedAt: Infinity,
};
const suspect = { state: "suspect", failures: 1, successes: 0 } as const;
const down = { state: "down", failures: 3, successes: 0 } as const;

test.each<[string, Partial<ProbeFacts>, number]>([
  ["an idle client", {}, 60_000],
  ["an idle client with alerts", { isWatched: true }, 10_000],
  ["a lone endpoint without a connection", { isNeedless: true }, Infinity],
  ["a lone endpoint that is down", { isNeedless: true, health: down }, 60_000],
  ["a replica while there are calls", { calledAt: 9_000 }, 10_000],
  ["a primary that has answered a call", { calledAt: 9_000, provenAt: 9_000 }, 19_000],
  ["a primary that answers all the time", { calledAt: 59_000, provenAt: 59_000 }, 60_000],
  ["a new suspect", { health: suspect, healthSince: 500, doubtedAt: 500 }, 700],
  ["an endpoint that is down for a minute", { health: down, healthSince: -60_000 }, 6_000],
  ["a coordinator's endpoint, down for 2 s", {
    health: down,
    healthSince: -2_000,
    isAlarmDriven: true,
  }, 1_000],
  ["a coordinator's endpoint, down for 10 s", {
    health: down,
    healthSince: -10_000,
    isAlarmDriven: true,
  }, 2_000],
  ["a coordinator's endpoint, down for a minute", {
    health: down,
    healthSince: -60_000,
    isAlarmDriven: true,
  }, 6_000],
  ["an endpoint that is down for an hour", { health: down }, 60_000],
  ["a healthy endpoint in a Worker", { duty: "doubts" }, Infinity],
  [
    "a suspect in a Worker",
    { duty: "doubts", health: suspect, healthSince: 500, doubtedAt: 500 },
    200,
  ],
  ["an endpoint that another process checks", { duty: "requests", health: down }, Infinity],
  ["an endpoint whose check was cut off", { runningSince: 100, requestedAt: 200 }, 15_100],
])("the next check of %s", (_, facts, dueAt) => {
  expect(probeDueAt({ ...IDLE, ...facts })).toBe(dueAt);
});
