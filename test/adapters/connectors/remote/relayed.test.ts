/** An error over there, as JSON, and what it comes to here. */

import { expect, test } from "vitest";
import { toRemoteFailure } from "../../../../adapters/connectors/remote/remote-errors.ts";
import { problemOf } from "../../../../adapters/shared/api-format/problem-of.ts";
import type { Problem } from "../../../../adapters/shared/api-format/problem.ts";
import * as errors from "../../../../mod.ts";
import { classifyFailure } from "../../../../src/outcomes/classify-failure.ts";

const tried = { attempts: 3, endpoint: "p" } as const;

const CASES: readonly (readonly [errors.HoldfastError, outcome: string])[] = [
  [
    new errors.QueryError("m", "23505", {}, { ...tried, kind: "statement" }),
    "statement statement no",
  ],
  [
    new errors.QueryError("m", "57014", {}, { ...tried, kind: "cancelled" }),
    "cancelled statement no",
  ],
  // Another primary is not to be looked for here.
  [
    new errors.QueryError("m", "25006", {}, { ...tried, kind: "readOnly" }),
    "statement statement no",
  ],
  [
    new errors.ConflictError("m", "40001", { ...tried, kind: "conflict" }),
    "conflict statement no",
  ],
  [
    new errors.AmbiguousWriteError("m", { ...tried, kind: "disconnected" }),
    "disconnected statement unknown",
  ],
  [
    new errors.UnreplicatedWriteError("m", { ...tried, kind: "unreplicated" }),
    "unreplicated statement yes",
  ],
  [
    new errors.UnavailableError("m", { ...tried, kind: "misconfigured" }),
    "misconfigured statement no",
  ],
  [
    new errors.UnavailableError("m", { ...tried, kind: "readOnly" }),
    "unavailable statement no",
  ],
  [
    new errors.DeadlineError("m", 10, { ...tried, executed: "unknown", kind: "timeout" }),
    "timeout client unknown",
  ],
  [new errors.NoPrimaryError("m", "full", { retryAfterMs: 7 }), "unavailable statement no"],
  [new errors.CircuitOpenError("m", { retryAfterMs: 7 }), "unavailable statement no"],
  [new errors.NoEndpointError("m"), "unavailable statement no"],
  [new errors.ExhaustedError("m"), "exhausted client no"],
  [new errors.ClosedError("m"), "unavailable endpoint no"],
  [new errors.UsageError("m"), "statement statement no"],
  [new errors.ParameterError("m", 1, 2), "statement statement no"],
  [new errors.AbortedError("m", { executed: "unknown" }), "disconnected statement unknown"],
];

test.each(CASES)("classifies a relayed error: %s", (error, wanted) => {
  const { problem } = problemOf(error);
  const failure = toRemoteFailure(JSON.parse(JSON.stringify(problem)) as Problem);
  const { kind, scope, executed, retryAfterMs } = classifyFailure(failure, "postgres");
  expect(`${kind} ${scope} ${executed}`).toBe(wanted);
  expect(retryAfterMs).toBe(error.retryAfterMs);
});

test("only TOO_MANY and CLOSED can be retried on the same remote endpoint", () => {
  const refusals = ["TOO_MANY", "FORBIDDEN", "INTERNAL"] as const;
  const problems = [
    ...refusals.map((code): Problem => ({ code, message: "m", executed: "no" })),
    ...CASES.map(([error]) => problemOf(error).problem),
  ];
  const open = problems.filter((one) =>
    classifyFailure(toRemoteFailure(one), "postgres").relayed === undefined
  );
  expect(open.map(({ code }) => code)).toEqual(["TOO_MANY", "CLOSED"]);
});

test("an unknown error code does not count as a failure of the endpoint", () => {
  const problem = { code: "NEW", message: "m", executed: "unknown" } as unknown as Problem;
  expect(classifyFailure(toRemoteFailure(problem), "postgres")).toMatchObject({
    kind: "unavailable",
    scope: "statement",
    executed: "unknown",
  });
});
