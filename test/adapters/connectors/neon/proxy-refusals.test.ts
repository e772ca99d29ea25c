/** What Neon's proxy refuses before it has a connection: nothing has run, and one token's fault is no endpoint's. */

import { expect, test } from "vitest";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import { loginRefusal } from "../../../../adapters/connectors/neon/http-errors.ts";
import { serverFailure } from "../../../../adapters/shared/postgres/protocol/failure.ts";
import type { Failure } from "../../../../src/model/failure.ts";
import { createHoldfast } from "../../../../mod.ts";
import { classifyFailure } from "../../../../src/outcomes/classify-failure.ts";
import { failing, LIMIT, said } from "./outcome.ts";
import { type Answered, ANSWERS, json, says } from "./proxy/answers.ts";

const url = "postgres://app:pw@ep-double.neon.tech/shop";

function answering(status: number, message: string) {
  const answer = () => Promise.resolve(Response.json({ message, code: "" }, { status }));
  return neon({ url, fetch: answer });
}

test.each<readonly [string, number, string]>([
  ["JWT token has expired (exp=1700000000)", 400, "misconfigured client no"],
  ["JWT token is not yet ready to use (nbf=1900000000)", 400, "misconfigured client no"],
  ["invalid JWT token audience", 400, "misconfigured client no"],
  [
    "Provided authentication token is not a valid JWT encoding",
    400,
    "misconfigured client no",
  ],
  ["jwk not found", 400, "misconfigured client no"],
  ["missing key id", 400, "misconfigured client no"],
  ["signature error: signature error", 400, "misconfigured client no"],
  [
    "This connection is trying to access this endpoint from a blocked network.",
    400,
    "misconfigured client no",
  ],
  ["Authentication timed out", 400, "unavailable client no"],
  ["error connecting to server", 500, "unavailable endpoint no"],
])("classifies the proxy's refusal as not executed: %s", async (message, status, outcome) => {
  const failure = await failing(await answering(status, message).connect(LIMIT));
  expect([said(failure), failure.phase]).toEqual([outcome, "connecting"]);
});

test("an expired token fails writes as not executed, and leaves the endpoint healthy", async () => {
  await using db = createHoldfast({
    endpoints: [{ id: "a", connector: answering(400, "JWT token has expired (exp=1700000000)") }],
  });
  for (let n = 0; n < 8; n++) {
    await expect(db.execute("insert into t values (1)")).rejects.toMatchObject({
      code: "UNAVAILABLE",
      executed: "no",
      message: expect.stringContaining("JWT token has expired"),
    });
  }
  expect(db.stats().endpoints[0]).toMatchObject({ health: "alive", circuit: "closed" });
});

/** With "waits", a client's first call waits for the endpoint. */
async function outcomeOf({ status, body }: Answered): Promise<string> {
  const connector = neon({ url, fetch: () => Promise.resolve(new Response(body, { status })) });
  return meaningOf(await failing(await connector.connect(LIMIT)));
}

function meaningOf(failure: Failure): string {
  const { isThere, kind } = classifyFailure(failure, "postgres");
  return said(failure) + (isThere && kind !== "misconfigured" ? " waits" : "");
}

const NOT_READY = "unavailable endpoint no waits";
const FULL = "overloaded endpoint no waits";
const IN_DOUBT = "disconnected endpoint unknown";

const OUTCOMES: Readonly<Record<keyof typeof ANSWERS, string>> = {
  noCompute: NOT_READY,
  controlPlane: NOT_READY,
  maintenance: NOT_READY,
  noAuthRules: NOT_READY,
  deadInPool: NOT_READY,
  startingUp: NOT_READY,
  wakeRateLimit: FULL,
  noPermit: FULL,
  loginRateLimit: FULL,
  poolerFull: FULL,
  fullWithJwt: FULL,
  lostLocalProxy: IN_DOUBT,
  cancelled: IN_DOUBT,
  lostCompute: IN_DOUBT,
  quota: "misconfigured endpoint no",
  disabled: "misconfigured endpoint no",
  noPrivilege: "misconfigured endpoint no",
  wrongPath: "misconfigured endpoint no",
  bodyCut: "unavailable endpoint no",
  requestTooLarge: "statement statement no",
  tooManyParameters: "statement statement no",
  responseTooLarge: "statement client unknown",
  copy: "statement client unknown",
};

test.each(Object.keys(ANSWERS) as (keyof typeof ANSWERS)[])(
  "classifies the proxy's answer %s",
  async (name) => {
    expect(await outcomeOf(ANSWERS[name])).toBe(OUTCOMES[name]);
  },
);

test.each([
  [500, "A new message of the control plane", NOT_READY],
  [500, "connection closed", IN_DOUBT],
  [500, "could not parse postgres response", IN_DOUBT],
  [500, "Could not establish HTTP connection to the database", IN_DOUBT],
  [400, "A new message about a statement", IN_DOUBT],
  [502, 'The connection to endpoint "quota" broke', IN_DOUBT],
])("neon:retryable repeats no write that may have run: %i %s", async (status, message, outcome) => {
  expect(await outcomeOf(says(status, message, true))).toBe(outcome);
});

test("an ambiguous write of holdfast's own /sql stays ambiguous, whatever its message", async () => {
  const body = { message: 'The connection to "quota" broke', error: { executed: "unknown" } };
  expect(await outcomeOf(json(500, body))).toBe(IN_DOUBT);
});

test.each([
  ["Couldn't connect to compute node", NOT_READY],
  ["Control plane request failed", NOT_READY],
  ["the database system is starting up", NOT_READY],
  ["Too many connections attempts", FULL],
  ["Failed to acquire permit to connect to the database.", FULL],
  ["sorry, too many clients already", FULL],
  ["Your project has exceeded the compute time quota", "misconfigured endpoint no"],
  ["You have reached the limit of concurrently active endpoints", "overloaded endpoint no"],
  ["connection is insecure (try using `sslmode=require`)", "misconfigured endpoint no"],
  ["Control plane request failed: endpoint is disabled", "misconfigured endpoint no"],
  ["The endpoint has been disabled.", "misconfigured endpoint no"],
  ["password authentication failed for user 'app'", "misconfigured endpoint no"],
  ["This IP address is not allowed to connect to this endpoint.", "misconfigured client no"],
  ["Authentication timed out", "unavailable client no"],
])("means the same over HTTP, WebSocket and TCP: %s", async (message, outcome) => {
  const fields = { severity: "ERROR", code: "XX000", message };
  expect([
    await outcomeOf(says(500, message)),
    meaningOf(loginRefusal(fields)),
    meaningOf(serverFailure(fields, "connecting")),
  ]).toEqual([outcome, outcome, outcome]);
});

test.each(
  [
    ["under a statement", "sent", "XX000", "rate limit", IN_DOUBT],
    ["with another code", "connecting", "3D000", 'database "quota"', "misconfigured endpoint no"],
    [
      "of Supavisor",
      "connecting",
      "XX000",
      "Authentication error, reason: timeout",
      "unavailable endpoint no",
    ],
  ] as const,
)("the same words %s are no refusal of Neon", (_, phase, code, message, outcome) => {
  expect(meaningOf(serverFailure({ severity: "FATAL", code, message }, phase))).toBe(outcome);
});
