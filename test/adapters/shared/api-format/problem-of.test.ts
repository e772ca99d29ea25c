import { expect, test } from "vitest";
import * as errors from "../../../../src/errors.ts";
import { problemOf } from "../../../../adapters/shared/api-format/problem-of.ts";
import { describeProblem } from "../../../../src/model/describe-problem.ts";

/** An error of each code, the status it gets, and what of it is JSON beside code, message and executed. */
interface Case {
  readonly error: errors.HoldfastError;
  readonly status: number;
  readonly says?: object;
}

const facts = { executed: "no", endpoint: "a", attempts: 2, retryAfterMs: 40 } as const;
const says = { endpoint: "a", attempts: 2, retryAfterMs: 40 };
const report = { detail: "Key (id)=(…) exists", hint: "h", position: 3, table: "t", schema: "s" };
const invalid = { path: "timeoutMs", value: "-1", allowed: "0 to 10" };

/** A new code does not compile until it is here. */
const CASES: Readonly<Record<errors.ErrorCode, Case>> = {
  OPTION: {
    error: new errors.OptionError([invalid]),
    status: 400,
    says: { problems: [{ path: "timeoutMs", message: describeProblem(invalid) }] },
  },
  USAGE: { error: new errors.UsageError("m"), status: 400 },
  PARAMETER: { error: new errors.ParameterError("m", 2, 1), status: 400 },
  BOOKMARK: { error: new errors.BookmarkError("m"), status: 400 },
  QUERY: {
    error: new errors.QueryError("m", "23505", report, { ...facts, kind: "statement" }),
    status: 400,
    says: { ...says, kind: "statement", database: { ...report, code: "23505" } },
  },
  CONFLICT: {
    error: new errors.ConflictError("m", "40001", { ...facts, kind: "conflict" }),
    status: 409,
    says: { ...says, kind: "conflict", database: { code: "40001" } },
  },
  ROW_COUNT: { error: new errors.RowCountError("m", 2), status: 500 },
  INVALID_ROW: { error: new errors.InvalidRowError("m", undefined), status: 500 },
  AFTER_COMMIT: { error: new errors.AfterCommitError([]), status: 500 },
  KEY_REUSED: { error: new errors.KeyReusedError("m"), status: 409 },
  FAILOVER: { error: new errors.FailoverError("m"), status: 409 },
  ABORTED: { error: new errors.AbortedError("m", { executed: "unknown" }), status: 499 },
  AMBIGUOUS_WRITE: { error: new errors.AmbiguousWriteError("m", facts), status: 500, says },
  UNREPLICATED_WRITE: { error: new errors.UnreplicatedWriteError("m", facts), status: 500, says },
  UNREADABLE_OUTCOME: {
    error: new errors.UnreadableOutcomeError("m"),
    status: 500,
    says: { kind: "statement" },
  },
  CLOSED: { error: new errors.ClosedError("m"), status: 503 },
  NO_ENDPOINT: { error: new errors.NoEndpointError("m"), status: 503 },
  CIRCUIT_OPEN: { error: new errors.CircuitOpenError("m", facts), status: 503, says },
  NO_PRIMARY: { error: new errors.NoPrimaryError("m", "full", facts), status: 503, says },
  EXHAUSTED: { error: new errors.ExhaustedError("m", facts), status: 503, says },
  UNAVAILABLE: { error: new errors.UnavailableError("m", facts), status: 503, says },
  STORE: { error: new errors.StoreError("m"), status: 503 },
  DEADLINE: { error: new errors.DeadlineError("m", 50, facts), status: 504, says },
};

test.each(Object.entries(CASES))(
  "problemOf() returns the status and the fields for: %s",
  (code, { error, status, says: further = {} }) => {
    const answer = problemOf(error);
    const { message, executed } = error;
    expect(answer).toEqual({ status, problem: { code, message, executed, ...further } });
    expect(JSON.parse(JSON.stringify(answer.problem))).toEqual(answer.problem);
  },
);

test("every class of error is in the table", () => {
  const classes = Object.values(errors).filter((value) =>
    typeof value === "function" && value.prototype instanceof errors.HoldfastError
  );
  const covered = new Set<unknown>(Object.values(CASES).map(({ error }) => error.constructor));
  expect(classes.filter((one) => !covered.has(one))).toEqual([]);
});

test("a call that may have run never gets 502, 503 or 504, which proxies retry", () => {
  const mayHaveRun = Object.values(CASES).filter(({ error }) => error.executed !== "no");
  expect(mayHaveRun.filter(({ status }) => [502, 503, 504].includes(status))).toEqual([]);
});

test("an error's cause is not exposed", () => {
  const error = new errors.UsageError("m", { cause: new Error("postgres://user:secret@host") });
  expect(JSON.stringify(problemOf(error))).not.toContain("secret");
});

test.each([
  [new DOMException("secret", "AbortError"), 499, "ABORTED"],
  [new DOMException("secret", "TimeoutError"), 500, "INTERNAL"],
  [new TypeError("secret"), 500, "INTERNAL"],
  [Object.assign(new Error("secret"), { code: "QUERY" }), 500, "INTERNAL"],
  ["secret", 500, "INTERNAL"],
  [undefined, 500, "INTERNAL"],
])(
  "a non-holdfast error has an unknown outcome and its message is hidden: %s",
  (error, status, code) => {
    const answer = problemOf(error);
    expect(answer).toMatchObject({ status, problem: { code, executed: "unknown" } });
    expect(JSON.stringify(answer)).not.toContain("secret");
  },
);

test("the index of a batch statement is included, and an infinite retryAfterMs is omitted", () => {
  const held = new errors.CircuitOpenError("m", { retryAfterMs: Number.POSITIVE_INFINITY });
  expect(problemOf(Object.assign(held, { statement: 0 })).problem).toEqual({
    code: "CIRCUIT_OPEN",
    message: "m",
    executed: "no",
    statement: 0,
  });
});
