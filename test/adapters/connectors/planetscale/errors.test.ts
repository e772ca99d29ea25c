/**
 * What the database says is wrong, and what it means: kind, scope, executed.
 */

import { describe, expect, test } from "vitest";
import { connect } from "../../../../adapters/connectors/planetscale/mod.ts";
import { INTERRUPTED, NO_TABLET, ofMysql, ofTablet, REFUSALS } from "./vttablet.ts";
import { failureOf, outcomeOf, type Said } from "./outcomes.ts";

/** As the API answers: status 200, the error beside the session. */
function mysql(errno: number, state: string, text: string, rpc = "Unknown"): Said {
  return vitess(
    `vttablet: rpc error: code = ${rpc} desc = ${text} (errno ${errno}) (sqlstate ${state}) (CallerID: x): Sql: "insert into t values (:v1)", BindVars: {REDACTED}`,
  );
}

function vitess(message: string, code = "UNKNOWN", status = 200): Said {
  return {
    status,
    body: JSON.stringify({
      session: { signature: "x" },
      error: { code, message: `target: shop.-.primary: ${message}` },
    }),
  };
}

describe("classification of MySQL errors in responses with status 200", () => {
  test.each<[string, Said, string]>([
    [
      "a syntax error",
      mysql(1064, "42000", "You have an error in your SQL syntax; near 'v4lue' at line 1"),
      "statement statement no",
    ],
    [
      "a duplicate",
      mysql(1062, "23000", "Duplicate entry 'v4lue' for key 't.PRIMARY'", "AlreadyExists"),
      "statement statement no",
    ],
    [
      "no such table",
      mysql(1146, "42S02", "Table 'shop.t' doesn't exist"),
      "statement statement no",
    ],
    [
      "a deadlock",
      mysql(1213, "40001", "Deadlock found when trying to get lock"),
      "conflict statement no",
    ],
    [
      "a lock waited for too long",
      mysql(1205, "HY000", "Lock wait timeout exceeded"),
      "conflict statement no",
    ],
    [
      "read-only",
      mysql(1290, "HY000", "The MySQL server is running with the --read-only option", "Code(17)"),
      "readOnly client no",
    ],
    ["read-only mode", mysql(1836, "HY000", "Running in read-only mode"), "readOnly client no"],
    [
      "another option in the way",
      mysql(1290, "HY000", "running with the --secure-file-priv option"),
      "statement statement no",
    ],
    ["killed", mysql(1317, "70100", "Query execution was interrupted"), "cancelled statement no"],
    [
      "too many connections",
      mysql(1040, "08004", "Too many connections"),
      "overloaded endpoint no",
    ],
    [
      "a tablet's pool that is full",
      mysql(1203, "42000", "pool connection limit exceeded"),
      "overloaded endpoint no",
    ],
    [
      "too many rows",
      mysql(1203, "42000", "Row count exceeded 100000"),
      "statement statement no",
    ],
    [
      "a lost MySQL",
      mysql(2013, "HY000", "Lost connection to MySQL server during query"),
      "disconnected endpoint unknown",
    ],
    [
      "shutting down",
      mysql(1053, "08S01", "Server shutdown in progress"),
      "disconnected endpoint unknown",
    ],
    [
      "a value that looks like another error",
      mysql(1062, "23000", "Duplicate entry '(errno 1213) (sqlstate 40001)' for key 'k'"),
      "statement statement no",
    ],
  ])("%s", async (_, said, expected) => {
    expect(await outcomeOf(said)).toBe(expected);
  });

  test("a duplicate key error names the constraint, and omits the value and the statement", async () => {
    const { message, code, report } = await failureOf(
      mysql(1062, "23000", "Duplicate entry 'ann@example' for key 'users.email'", "AlreadyExists"),
    );
    expect(code).toBe("1062");
    expect(message).toContain("Duplicate entry (…) for key 'users.email'");
    expect(message).not.toContain("insert into");
    expect(report?.constraint).toBe("users.email");
  });
});

describe("classification of Vitess and API errors", () => {
  test.each<[string, Said, string]>([
    [
      "a reparent that vtgate reports",
      vitess("primary is not serving, there is a reparent operation in progress", "CLUSTER_EVENT"),
      "unavailable endpoint unknown",
    ],
    [
      "a reparent, by errno 1105",
      vitess(
        "vttablet: rpc error: code = ClusterEvent desc = operation not allowed in state NOT_SERVING (errno 1105) (sqlstate HY000)",
      ),
      "unavailable endpoint no",
    ],
    [
      "UNAVAILABLE",
      vitess("vttablet: Connection Closed", "UNAVAILABLE"),
      "unavailable endpoint unknown",
    ],
    [
      "Unavailable from gRPC",
      vitess("vttablet: rpc error: code = Unavailable desc = transport is closing"),
      "unavailable endpoint unknown",
    ],
    [
      "a transaction that ended",
      vitess("vttablet: rpc error: code = Aborted desc = transaction 17: ended"),
      "conflict statement unknown",
    ],
    [
      "a deadline",
      vitess("vttablet: rpc error: code = DeadlineExceeded desc = context deadline exceeded"),
      "cancelled statement unknown",
    ],
    ["not supported", vitess("VT12001: unsupported: x", "UNIMPLEMENTED"), "statement statement no"],
    ["nothing but unknown", vitess("something", "UNKNOWN"), "disconnected endpoint unknown"],
    [
      "1105 without a word",
      vitess("something (errno 1105) (sqlstate HY000)"),
      "unavailable statement unknown",
    ],
    [
      "a wrong password, JSON beside",
      vitess("invalid credentials", "UNAUTHENTICATED", 401),
      "misconfigured endpoint no",
    ],
    ["a wrong password, Connect's shape", {
      status: 401,
      body: '{"code":"unauthenticated","message":"no"}',
    }, "misconfigured endpoint no"],
    ["a wrong password, no word", { status: 401 }, "misconfigured endpoint no"],
    [
      "no permission",
      { status: 403, body: '{"code":"permission_denied","message":"no"}' },
      "misconfigured endpoint no",
    ],
    [
      "UNAVAILABLE with 503",
      { status: 503, body: '{"code":"unavailable","message":"no"}' },
      "unavailable endpoint unknown",
    ],
    ["too many requests", {
      status: 429,
      body: '{"code":"resource_exhausted","message":"slow down"}',
    }, "overloaded endpoint no"],
  ])("%s", async (_, said, expected) => {
    expect(await outcomeOf(said)).toBe(expected);
  });
});

describe("classification of messages with the code UNKNOWN", () => {
  const said = (message: string, vitessSession = {}): Said => ({
    body: JSON.stringify({ session: { vitessSession }, error: { code: "UNKNOWN", message } }),
  });

  test.each(Object.entries(REFUSALS))("a refusal has not run: %s", async (_, message) => {
    expect(await outcomeOf(said(message))).toBe("unavailable endpoint no");
  });

  test.each(Object.entries(NO_TABLET))(
    "a write without a tablet may have run, except in a transaction: %s",
    async (_, message) => {
      expect(await outcomeOf(said(message))).toBe("unavailable endpoint unknown");
      expect(await outcomeOf(said(message, { inTransaction: true }))).toBe(
        "unavailable endpoint no",
      );
    },
  );

  test.each([
    [`${REFUSALS.notServing}\n${NO_TABLET.reparent}`, "unavailable endpoint unknown"],
    [`syntax error at position 9 near '${ofMysql(1213, "x")}'`, "statement statement no"],
    [`could not parse value: '${REFUSALS.notServing}'`, "statement statement no"],
    [
      ofMysql(1062, `Duplicate entry '\n${NO_TABLET.reparent}' for key 'k'`),
      "statement statement no",
    ],
    [`${NO_TABLET.reparent}\n${INTERRUPTED.reset}`, "unavailable endpoint unknown"],
    [`${INTERRUPTED.reset}\n${NO_TABLET.reparent}`, "unavailable endpoint unknown"],
    ["VT09002: insert statement with a replica target", "readOnly client no"],
    [
      ofTablet("ResourceExhausted", "hot row protection: too many queued transactions"),
      "overloaded statement no",
    ],
    [
      "internal: vtgate connection error: read: connection reset by peer",
      "unavailable statement unknown",
    ],
    ["unexpected EOF", "disconnected endpoint unknown"],
    ["something new", "statement statement unknown"],
  ])("%j", async (message, expected) => {
    expect(await outcomeOf(said(message))).toBe(expected);
  });

  test("a refusal after another shard has committed is ambiguous", async () => {
    expect(await outcomeOf(said(REFUSALS.notServing, { warnings: [{ code: 301 }] }))).toBe(
      "unavailable endpoint unknown",
    );
  });

  test.each([{ inTransaction: true, shardSessions: [{}, {}] }, {}])(
    "with the session %j, a transaction outlasts a duplicate key, and a refused COMMIT is ambiguous",
    async (vitessSession) => {
      const errors: Record<string, string> = {
        "insert into t values (1)": ofMysql(1062, "Duplicate entry"),
        commit: REFUSALS.notServing,
      };
      await using db = connect({
        url: "mysql://app:secret@branch.invalid",
        fetch: (_, { body }) => {
          const message = errors[(JSON.parse(body as string) as { query: string }).query];
          return Promise.resolve(
            Response.json({ session: { vitessSession }, error: message && { message } }),
          );
        },
      });
      await expect(
        db.transaction((tx) => tx.query("insert into t values (1)").catch(() => {}), {
          attempts: 3,
        }),
      )
        .rejects.toMatchObject({ code: "AMBIGUOUS_WRITE" });
    },
  );
});
