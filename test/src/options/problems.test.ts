import { describe, expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { createHoldfast } from "../../../mod.ts";
import { problemsOf } from "../../support/problems.ts";

/** The problems of unusable options, as `path: value`. */
function refusals(options: unknown): string[] {
  return problemsOf(() => createHoldfast(options as never)).map((p) => `${p.path}: ${p.value}`);
}

const connector = scripted();

describe("invalid options", () => {
  test("createHoldfast() reports every wrong option at once", () => {
    expect(refusals({
      endpoints: [
        { id: "", connector, weight: -1, role: "king" },
        { id: "b", connector: "postgres://app:hunter2@db/shop", tags: { region: 5 } },
      ],
      readPreference: "somewhere",
      pool: { max: 0, maximum: 5 },
      circuit: { cooldownMs: 60_000, maxCooldownMs: 1_000 },
      execution: { retry: { type: "exponential", maxAttempts: 0 }, timeout: { queryMs: "5" } },
      sessions: {},
    })).toEqual(
      [
        "sessions: an unknown option",
        "endpoints[0].id: an empty string",
        "endpoints[0].weight: -1",
        'endpoints[0].role: "king"',
        "endpoints[1].tags.region: 5",
        "endpoints[1].connector: a string (not shown)",
        'execution.timeout.queryMs: "5"',
        "execution.retry.maxAttempts: 0",
        "execution.retry.initialDelayMs: undefined",
        "execution.retry.maxDelayMs: undefined",
        'readPreference: "somewhere"',
        "pool.maximum: an unknown option",
        "pool.max: 0",
        "circuit.maxCooldownMs: 1000",
      ],
    );
  });

  test.each([
    ["no endpoint", [], "endpoints"],
    ["replicas only", [{ id: "a", role: "replica", connector }], "endpoints"],
    ["two primaries", [
      { id: "a", role: "primary", connector },
      { id: "b", role: "master", connector },
    ], "endpoints"],
    ["one id twice", [{ id: "a", connector }, { id: "a", connector }], "endpoints[1].id"],
    ["two dialects", [
      { id: "a", connector },
      { id: "b", connector: scripted({ dialect: "mysql" }) },
    ], "endpoints"],
    ["a URL for an id", [{ id: "postgres://app:hunter2@db/shop", connector }], "endpoints[0].id"],
  ])("createHoldfast() refuses %s", (_, endpoints, path) => {
    const problems = refusals({ endpoints });
    expect(problems).toHaveLength(1);
    expect(problems[0]).toMatch(new RegExp(`^${path.replaceAll(/[[\].]/g, "\\$&")}: `));
    expect(problems[0]).not.toContain("hunter2");
  });

  test.each([
    ["a dialect that is not a string", { dialect: [Number.NaN, Object.create(null)] }],
    ["a malformed problems list", { dialect: "postgres", problems: ["text", new Date(0), null] }],
  ])("createHoldfast() refuses a connector with %s", (_, odd) => {
    const problems = refusals({
      endpoints: [{ id: "a", connector: { connect: () => Promise.reject(new Error()), ...odd } }],
    });
    expect(problems.length).toBeGreaterThan(0);
    for (const problem of problems) expect(problem).toMatch(/^endpoints\[0\]\.connector\.\w+: /);
  });
});

test.each([
  ["recovery", { backoffMs: 9_000, maxBackoffMs: 1_000 }, "recovery.maxBackoffMs: 1000"],
  ["outlier", { baseEjectionMs: 9_000, maxEjectionMs: 1_000 }, "outlier.maxEjectionMs: 1000"],
])(
  "createHoldfast() refuses %s options whose maximum delay is below the initial delay",
  (group, said, problem) => {
    expect(refusals({ endpoints: [{ id: "a", connector }], [group]: said })).toEqual([problem]);
  },
);

test("createHoldfast() reports a connector created from undefined at the connector's path", () => {
  const nothing = postgres(undefined as never);
  expect(refusals({ endpoints: [{ id: "a", connector: nothing }] })).toEqual([
    "endpoints[0].connector: undefined (is its environment variable set?)",
  ]);
});

test.each([
  [{ failback: "sometimes" }, 'recovery.failback: "sometimes"'],
  [{ promote: "b" }, 'recovery.promote: "b"'],
  [{ demote: 1 }, "recovery.demote: 1"],
  [{ demote: NaN }, "recovery.demote: NaN"],
  [{ demote: true }, "recovery.demote: true"],
  [{ demote: null }, "recovery.demote: null"],
  [{ demote: {} }, "recovery.demote: an object"],
  [{ demote: [1, 2] }, "recovery.demote: a list of 2"],
])("createHoldfast() refuses recovery %j", (recovery, problem) => {
  expect(refusals({ endpoints: [{ id: "a", connector }], recovery })).toEqual([problem]);
});
