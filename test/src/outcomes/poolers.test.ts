import { describe, expect, test } from "vitest";
import { connectFailureFinding } from "../../../adapters/apps/command/doctor/checks/reachability.ts";
import type { UrlHost } from "../../../adapters/apps/command/doctor/facts.ts";
import { classifyFailure } from "../../../src/outcomes/classify-failure.ts";
import { loginError, serverError, serverFatal, words } from "./failures.ts";

const PLACE: UrlHost = {
  name: "pooler",
  host: "pooler",
  port: 5432,
  database: "shop",
  isLocal: false,
  isKnownToSleep: false,
};

const NO_CONNECTION = "could not get connection from the pool - AllServersDown";

describe("a login that a pooler refuses", () => {
  test.each([
    ["08P01", "no more connections allowed (max_client_conn)"],
    ["08P01", "client connections exceeded (max_db_client_connections)"],
    ["XX000", "Max client connections reached"],
    ["XX000", "MaxClientsInSessionMode: max clients reached"],
    ["XX000", "(EMAXCONN) max client connections reached, limit: 200"],
    ["XX000", "(EMAXCONNSESSION) max clients reached in session mode"],
    ["XX000", "(EMAXPOOLSREACHED) max pools count reached"],
  ])("%s %s: classified as overloaded, also by doctor", (code, message) => {
    const failure = loginError(code, { message });
    expect(classifyFailure(failure, "postgres"))
      .toEqual({ kind: "overloaded", scope: "endpoint", executed: "no", isThere: true });
    expect(connectFailureFinding(PLACE, failure, 1).code).toBe("full");
  });

  test.each([
    ["08P01", "server login has been failing, try again later (server_login_retry)"],
    ["58000", 'Pool down for database: "shop", user: "app"'],
    ["08P01", "server login has been failing, cached error: connect failed (server_login_retry)"],
    ["XX000", "(ECIRCUITBREAKER) too many failed attempts to connect to the database"],
    ["08006", "Failed to connect to database: {:error, :econnrefused}"],
  ])("%s %s: classified as unavailable, also by doctor", (code, message) => {
    const failure = loginError(code, { message });
    expect(words(classifyFailure(failure, "postgres"))).toBe("unavailable endpoint no");
    expect(connectFailureFinding(PLACE, failure, 1).code).toBe("no-server");
  });

  test.each([
    ["XX000", "Tenant or user not found"],
    ["XX000", "(ENOTFOUND) tenant/user app.shop not found"],
    ["XX000", "(ENOIDENTIFIER) no tenant identifier provided"],
    ["XX000", "(ESSLREQUIRED) SSL connection is required for user: app"],
    ["XX000", "(ECIRCUITBREAKER) too many authentication failures, new connections are blocked"],
    ["XX000", "Circuit breaker open: Too many authentication errors"],
    ["XX000", "(EBANNED) tenant is banned: abuse"],
    ["XX000", "(EMULTIPLEUSERS) multiple users matched for app.shop"],
    ["XX000", "(EAUTHQUERY) user not found in the database"],
    ["08P01", 'server login has been failing, cached error: database "shop" does not exist'],
    ["58000", 'No pool configured for database: "shop", user: "app"'],
  ])("%s %s: classified as misconfigured", (code, message) => {
    const outcome = classifyFailure(loginError(code, { message }), "postgres");
    expect(words(outcome)).toBe("misconfigured endpoint no");
  });
});

test.each([
  "(EAUTHQUERY) auth_query connection failed: connection refused",
  "(EAUTHQUERY) auth_query secret check timed out",
  "(ECIRCUITBREAKER) failed to retrieve database credentials after multiple attempts",
])("a refusal that a restart causes is waited for: %s", (message) => {
  const outcome = classifyFailure(loginError("XX000", { message }), "postgres");
  expect(words(outcome)).toBe("unavailable endpoint no");
});

describe("a statement that a pooler refuses", () => {
  test.each([
    ["XX000", "(ECHECKOUTTIMEOUT) unable to check out connection", "overloaded endpoint no"],
    ["XX000", "Unable to check out process from the pool due to timeout", "overloaded endpoint no"],
    ["XX000", "(ECHECKOUTRETRIES) failed to check out a connection", "unavailable endpoint no"],
    ["XX000", "(EPOOLCHECKOUT) pool checkout failed: :noproc", "unavailable endpoint no"],
    ["58000", NO_CONNECTION, "overloaded endpoint no"],
    ["08000", "Timed-out waiting to acquire database connection.", "overloaded endpoint no"],
    ["08006", "Failed to connect to database: :timeout", "unavailable endpoint no"],
    // These come while the server has the statement.
    ["XX000", "(EDBHANDLEREXITED) connection to database closed", "disconnected endpoint unknown"],
    ["58000", "error receiving data from server: SocketError", "disconnected endpoint unknown"],
    ["08006", "connection to server lost", "disconnected endpoint unknown"],
    ["58000", "pool statement timeout", "disconnected endpoint unknown"],
  ])("%s %s: %s", (code, message, expected) => {
    expect(words(classifyFailure(serverFatal(code, { message }), "postgres"))).toBe(expected);
  });

  test("RDS Proxy's acquire timeout is classified as overloaded at severity ERROR too", () => {
    const failure = serverError("08000", {
      message: "Timed-out waiting to acquire database connection.",
    });
    expect(words(classifyFailure(failure, "postgres"))).toBe("overloaded endpoint no");
  });

  test("a pooler's message raised by PostgreSQL itself is an ordinary statement error", () => {
    const report = { severity: "ERROR", routine: "exec_stmt_raise" };
    const raised = serverError("XX000", { message: "(ECHECKOUTTIMEOUT) of another", report });
    expect(words(classifyFailure(raised, "postgres"))).toBe("statement statement no");
  });
});
