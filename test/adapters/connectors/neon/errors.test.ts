/** What each thing that goes wrong comes to: kind, scope, executed. */

import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import type { Connection } from "../../../../src/ports/connector.ts";
import {
  type Cluster,
  ORDINARY,
  startCluster,
  whyNoCluster,
} from "../../../support/cluster/mod.ts";
import { freePort } from "../../../support/cluster/place.ts";
import { type Double, type Fault, startDouble } from "./double.ts";
import { failing, failureOf, LIMIT, PREPARE, said, untilRunning } from "./outcome.ts";
import { MAX_BYTES, refused } from "./proxy/answers.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

function proxyError(status: number, message: string, more: object = {}): Fault {
  return { kind: "answer", ...refused(status, { message, ...more }) };
}

describe.skipIf(missing)(`errors ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let double: Double;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, auth: "scram-sha-256", password: "pw" });
    double = await startDouble(cluster.primary.port);
    await cluster.primary.query("create table t (n int primary key)");
    await cluster.primary.query("create role reader login password 'pw'");
  });
  afterEach(() => {
    double.fault = { kind: "none" };
  });
  afterAll(async () => {
    await double?.close();
    await cluster?.stop();
  });

  function connect(user?: string, password?: string): Promise<Connection> {
    return neon(double.options(user, password)).connect(LIMIT);
  }

  test.each([
    ["selec 1", "42601", "statement statement no"],
    ["select 1 / 0", "22012", "statement statement no"],
    ["insert into t values (1), (1)", "23505", "statement statement no"],
    ["select pg_cancel_backend(pg_backend_pid())", "57014", "cancelled statement no"],
    ["select pg_terminate_backend(pg_backend_pid())", "57P01", "disconnected endpoint unknown"],
    ["select 1; select 2", "42601", "statement statement no"],
  ])("classifies a server error over HTTP: %s", async (text, code, outcome) => {
    const failure = await failing(await connect(), text);
    expect([failure.code, said(failure)]).toEqual([code, outcome]);
  });

  test("a failure carries the server's error fields", async () => {
    await (await connect()).run("insert into t values (7)", [], PREPARE);
    const failure = await failing(await connect(), "insert into t values (7)");
    expect(failure.report).toMatchObject({
      severity: "ERROR",
      table: "t",
      schema: "public",
      constraint: "t_pkey",
      detail: "Key (n)=(7) already exists.",
    });
  });

  test.each(["select 1", "begin"])(
    "an error in a function keeps all its fields, after %s",
    async (first) => {
      const reportOf = async (body: string): Promise<unknown> => {
        const connection = await connect();
        await connection.run(first, [], PREPARE);
        const { report } = await failing(connection, `do $$ begin ${body}; end $$`);
        await connection.close();
        return report;
      };
      expect(await reportOf("execute 'select nothing_here'")).toMatchObject({
        where: expect.stringContaining("line 1 at EXECUTE"),
        internalQuery: "select nothing_here",
        internalPosition: 8,
        file: "parse_relation.c",
        line: expect.any(Number),
      });
      expect(await reportOf("raise 'no' using datatype = 'mood'")).toMatchObject({
        dataType: "mood",
      });
    },
  );

  test.each<readonly [string, string, unknown[], string]>([
    ["parameters", "select 1", Array.from({ length: 32_768 }, () => 1), "statement statement no"],
    ["request", "select $1", ["x".repeat(MAX_BYTES)], "statement statement no"],
    [
      "response",
      "select repeat('x', $1) union all select ''",
      [MAX_BYTES],
      "statement client unknown",
    ],
    ["COPY", "copy (select 1) to stdout", [], "statement client unknown"],
  ])("a limit of the proxy is no failure of the endpoint: %s", async (_, text, params, outcome) => {
    expect(said(await failureOf((await connect()).run(text, params, PREPARE)))).toBe(outcome);
  });

  test("a session that the proxy reuses keeps nothing of the request before", async () => {
    await using reusing = await startDouble(cluster.primary.port);
    reusing.reusesConnections = true;
    const connection = await neon(reusing.options()).connect(LIMIT);
    const ask = async (value: string) =>
      (await connection.run(`select pg_backend_pid() as pid, ${value} as tenant`, [], PREPARE))
        .rows[0];
    const first = await ask("set_config('app.tenant', '7', false)");
    expect(await ask("current_setting('app.tenant')")).toEqual({ ...first, tenant: "" });
  });

  test.each([
    ["a wrong password", [ORDINARY, "wrong"], "28P01"],
    ["an unknown user", ["nobody", "pw"], "28P01"],
  ])("a refused login is classified as not executed: %s", async (_, [user, password], code) => {
    for (const text of ["select 1", "begin"]) {
      const failure = await failing(await connect(user, password), text);
      expect([failure.code, failure.phase, said(failure)]).toEqual([
        // Over HTTP the proxy checks the password, and sends no code.
        text === "begin" ? code : "28000",
        "connecting",
        "misconfigured endpoint no",
      ]);
      expect(failure.message).not.toContain("wrong");
    }
  });

  const TOO_MANY =
    "Failed to acquire permit to connect to the database. Too many database connection attempts are currently ongoing.";
  const QUOTA =
    "Your account or project has exceeded the compute time quota. Upgrade your plan to increase limits.";
  const NO_ENDPOINT =
    "The requested endpoint could not be found, or you don't have access to it. Please check the provided ID and try again.";
  const GIVEN_UP = "Query cancelled, connection was terminated";

  test.each<readonly [string, Fault, string]>([
    [
      "the control plane fails",
      proxyError(500, "Control plane request failed"),
      "unavailable endpoint no",
    ],
    ["no compute", proxyError(500, "Couldn't connect to compute node"), "unavailable endpoint no"],
    [
      "too many attempts",
      proxyError(500, "Too many connections attempts"),
      "overloaded endpoint no",
    ],
    ["no permit", proxyError(500, TOO_MANY), "overloaded endpoint no"],
    ["over quota", proxyError(500, QUOTA), "misconfigured endpoint no"],
    ["no such endpoint", proxyError(400, NO_ENDPOINT), "misconfigured endpoint no"],
    [
      "a password the proxy refuses",
      proxyError(400, "password authentication failed for user 'app'"),
      "misconfigured endpoint no",
    ],
    ["a missing user name", proxyError(400, "missing username"), "misconfigured endpoint no"],
    [
      "a blocked IP address",
      proxyError(400, "This IP address 10.0.0.1 is not allowed to connect to this endpoint."),
      "misconfigured client no",
    ],
    [
      "a server that is starting up",
      proxyError(500, "the database system is starting up", { code: "57P03", severity: "FATAL" }),
      "unavailable endpoint no",
    ],
    [
      "a server at max_connections",
      proxyError(500, "sorry, too many clients already", { code: "53300", severity: "FATAL" }),
      "overloaded endpoint no",
    ],
    [
      "a server that is shutting down",
      proxyError(400, "terminating connection", { code: "57P01", severity: "FATAL" }),
      "disconnected endpoint unknown",
    ],
    [
      "no code",
      proxyError(400, "error communicating with the server: connection closed"),
      "disconnected endpoint unknown",
    ],
    [
      "a socket that is gone",
      proxyError(
        400,
        "error communicating with the server: Transport endpoint is not connected (os error 107)",
      ),
      "disconnected endpoint unknown",
    ],
    [
      "an endpoint the control plane does not find",
      proxyError(400, "Control plane request failed: endpoint cannot be found"),
      "misconfigured endpoint no",
    ],
    [
      "an endpoint that is switched off",
      proxyError(400, "The endpoint has been disabled. Enable it using Neon API and retry."),
      "misconfigured endpoint no",
    ],
    ["a query cancelled by the proxy", {
      kind: "answer",
      ...refused(400, { message: GIVEN_UP, code: "08P01" }),
    }, "disconnected endpoint unknown"],
    [
      "a wrong parameter count",
      proxyError(400, "bind message supplies 1 parameters", { code: "08P01", severity: "ERROR" }),
      "statement statement no",
    ],
    [
      "a request too large",
      proxyError(413, "request is too large (max is 10485760 bytes)"),
      "statement statement no",
    ],
    [
      "a response too large",
      proxyError(507, "response is too large (max is 10485760 bytes)"),
      "statement client unknown",
    ],
    [
      "a response that the proxy cannot parse",
      proxyError(500, "could not parse postgres response"),
      "disconnected endpoint unknown",
    ],
    [
      "a 429 with a plain-text body",
      { kind: "answer", status: 429, body: "slow down" },
      "overloaded endpoint no",
    ],
    [
      "a gateway that fails",
      { kind: "answer", status: 502, body: "<html>Bad Gateway</html>" },
      "disconnected endpoint unknown",
    ],
    [
      "a gateway timeout after the statement ran",
      { kind: "answer", status: 504, body: "", ran: true },
      "disconnected endpoint unknown",
    ],
    [
      "a 500 without a message",
      { kind: "answer", status: 500, body: "{}" },
      "disconnected endpoint unknown",
    ],
    [
      "a 400 that is not JSON",
      { kind: "answer", status: 400, body: "nonsense" },
      "disconnected endpoint unknown",
    ],
    ["a 403", { kind: "answer", status: 403, body: "" }, "misconfigured endpoint no"],
    [
      "a 404 from another service",
      { kind: "answer", status: 404, body: "not here" },
      "unavailable endpoint no",
    ],
    ["a redirect, which is not followed", {
      kind: "answer",
      status: 307,
      body: "",
      headers: { location: "http://127.0.0.1:9/" },
    }, "unavailable endpoint no"],
    [
      "a page instead of JSON",
      { kind: "answer", status: 200, body: "<html>login</html>" },
      "disconnected endpoint unknown",
    ],
    [
      "JSON of the wrong shape",
      { kind: "answer", status: 200, body: "[1]" },
      "disconnected endpoint unknown",
    ],
    [
      "malformed fields",
      { kind: "answer", status: 200, body: '{"rows":[],"fields":[{}]}' },
      "disconnected endpoint unknown",
    ],
    [
      "rows that do not match the fields",
      { kind: "answer", status: 200, body: '{"rows":[["1"]],"fields":[]}' },
      "statement client unknown",
    ],
    [
      "a connection dropped before the statement ran",
      { kind: "drop", when: "before" },
      "disconnected endpoint unknown",
    ],
    [
      "a connection dropped after the statement ran",
      { kind: "drop", when: "after" },
      "disconnected endpoint unknown",
    ],
    [
      "a connection dropped during the response",
      { kind: "drop", when: "midAnswer" },
      "disconnected endpoint unknown",
    ],
  ])("classifies an HTTP failure without leaking secrets: %s", async (_, fault, outcome) => {
    double.fault = fault;
    const failure = await failing(await connect());
    expect(said(failure)).toBe(outcome);
    for (const secret of ["pw", "ep-double", "127.0.0.1", "html"]) {
      expect(failure.message).not.toContain(secret);
    }
  });

  test.each([
    ["2", 2_000],
    ["Thu, 01 Jan 1970 00:00:00 GMT", 0],
    ["soon", undefined],
  ])("derives retryAfterMs from Retry-After: %s", async (header, ms) => {
    double.fault = { kind: "answer", status: 429, body: "", headers: { "retry-after": header } };
    expect((await failing(await connect())).retryAfterMs).toBe(ms);
  });

  test("a refused connection is classified as not executed", async () => {
    const options = { ...double.options(), sqlUrl: `http://127.0.0.1:${await freePort()}/sql` };
    const failure = await failing(await neon(options).connect(LIMIT));
    expect([failure.code, said(failure)]).toEqual(["ECONNREFUSED", "unavailable endpoint no"]);
  });

  test.each([
    ["connect", "unavailable endpoint no"],
    ["read", "disconnected endpoint unknown"],
  ])("classifies EHOSTUNREACH by its system call: %s", async (call, outcome) => {
    const cause = Object.assign(new Error(`${call} EHOSTUNREACH`), { code: "EHOSTUNREACH" });
    const fetch = () => Promise.reject(new TypeError("fetch failed", { cause }));
    const connection = await neon({ ...double.options(), fetch }).connect(LIMIT);
    expect(said(await failing(connection))).toBe(outcome);
  });

  test("an unknown host name is classified as not executed", async () => {
    const options = { ...double.options(), sqlUrl: "https://nowhere.invalid/sql" };
    expect(said(await failing(await neon(options).connect(LIMIT)))).toBe(
      "unavailable endpoint no",
    );
  });

  test("an aborted request is cancelled in the server", async () => {
    const connection = await connect();
    const running = failureOf(connection.run("select pg_sleep(600) as mark", [], PREPARE));
    await untilRunning(cluster, "as mark", 1);
    connection.destroy();
    expect(said(await running)).toBe("disconnected endpoint unknown");
    await untilRunning(cluster, "as mark", 0);
  });
});
