/** What goes wrong on the WebSocket of a transaction, at each of its steps. */

import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import type { Connection } from "../../../../src/ports/connector.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type Double, startDouble } from "./double.ts";
import { failing, LIMIT, PREPARE, said, untilRunning } from "./outcome.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`Neon's WebSocket ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let double: Double;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, auth: "scram-sha-256", password: "pw" });
    double = await startDouble(cluster.primary.port);
  });
  afterEach(() => {
    double.upgrade = "none";
  });
  afterAll(async () => {
    await double?.close();
    await cluster?.stop();
  });

  function connect(): Promise<Connection> {
    return neon(double.options()).connect(LIMIT);
  }

  async function begun(): Promise<Connection> {
    const connection = await connect();
    await connection.run("begin", [], PREPARE);
    return connection;
  }

  test.each<readonly [string, Double["upgrade"], number]>([
    ["refused", "refuse", 5_000],
    ["no response", "blackHole", 100],
    ["an invalid response", "garbage", 5_000],
  ])("a failed upgrade (%s) is reported as not sent", async (_, upgrade, timeoutMs) => {
    double.upgrade = upgrade;
    const connection = await neon(double.options()).connect({ timeoutMs });
    const failure = await failing(connection, "begin");
    expect([failure.phase, said(failure)]).toEqual(["connecting", "unavailable endpoint no"]);
    // Whose end is told is not waited for until time is up.
    expect(failure.code === "CONNECT_TIMEOUT").toBe(upgrade === "blackHole");
    expect(connection.usable).toBe(false);
  });

  test.each([
    ["Control plane request failed", "unavailable endpoint no"],
    ["Couldn't connect to compute node", "unavailable endpoint no"],
    ["Too many connections attempts", "overloaded endpoint no"],
    [
      "Failed to acquire permit to connect to the database. Too many database connection attempts are currently ongoing.",
      "overloaded endpoint no",
    ],
    [
      "Your account or project has exceeded the compute time quota. Upgrade your plan to increase limits.",
      "misconfigured endpoint no",
    ],
    ["password authentication failed for user 'app'", "misconfigured endpoint no"],
    [
      "The requested endpoint could not be found, or you don't have access to it. Please check the provided ID and try again.",
      "misconfigured endpoint no",
    ],
    [
      "This IP address 10.0.0.1 is not allowed to connect to this endpoint.",
      "misconfigured client no",
    ],
    ["JWT token has expired (exp=1700000000)", "misconfigured client no"],
    ["Authentication timed out", "unavailable client no"],
    ["Couldn't connect to compute node", "unavailable endpoint no"],
    // The compute's own: the proxy drops their codes.
    ["sorry, too many clients already", "overloaded endpoint no"],
    [
      "remaining connection slots are reserved for roles with the SUPERUSER attribute",
      "overloaded endpoint no",
    ],
    ["the database system is starting up", "unavailable endpoint no"],
    ['database "shop" does not exist', "misconfigured endpoint no"],
    ['role "app" is not permitted to log in', "misconfigured endpoint no"],
    ["something of nobody's", "unavailable endpoint no"],
  ])("a login that the proxy refuses is classified as over HTTP: %s", async (says, outcome) => {
    double.upgrade = { says };
    const connection = await connect();
    const failure = await failing(connection, "begin");
    expect([failure.phase, said(failure), connection.usable]).toEqual([
      "connecting",
      outcome,
      false,
    ]);
  });

  test("a refused connection is reported as not sent", async () => {
    const options = { ...double.options(), webSocketUrl: "ws://127.0.0.1:9/" };
    const failure = await failing(await neon(options).connect(LIMIT), "begin");
    expect([failure.phase, said(failure)]).toEqual(["connecting", "unavailable endpoint no"]);
  });

  test("destroy() while it opens rejects as not sent, and leaves nothing open", async () => {
    double.upgrade = "blackHole";
    const connection = await connect();
    const running = failing(connection, "begin");
    await until(() => double.sockets > 0, { what: "the WebSocket" });
    connection.destroy();
    expect((await running).phase).toBe("connecting");
  });

  test.each<readonly [string, () => void]>([
    ["the network", () => double.cutSockets()],
    ["the proxy", () => double.cutUpstreams()],
  ])(
    "closed by %s while idle: onLost fires, and the next statement is not sent",
    async (_, cut) => {
      const connection = await begun();
      const lost = new Promise<void>((resolve) => connection.onLost = resolve);
      cut();
      await lost;
      expect(connection.usable).toBe(false);
      expect(said(await failing(connection, "commit"))).toBe("unavailable endpoint no");
    },
  );

  test.each<readonly [string, () => void]>([
    ["the network", () => double.cutSockets()],
    ["the proxy", () => double.cutUpstreams()],
  ])("closed by %s during a statement: the outcome is unknown", async (_, cut) => {
    const connection = await begun();
    const running = failing(connection, "select pg_sleep(600)");
    cut();
    expect(said(await running)).toBe("disconnected endpoint unknown");
    expect(connection.usable).toBe(false);
  });

  test("terminated by the server during a statement: 57P01, with an unknown outcome", async () => {
    const connection = await begun();
    const failure = await failing(connection, "select pg_terminate_backend(pg_backend_pid())");
    expect([failure.code, said(failure), connection.usable]).toEqual([
      "57P01",
      "disconnected endpoint unknown",
      false,
    ]);
  });

  test("an SQL error leaves the connection usable", async () => {
    const connection = await begun();
    expect(said(await failing(connection, "select 1 / 0"))).toBe("statement statement no");
    expect((await failing(connection, "select 1")).code).toBe("25P02");
    const { command } = await connection.run("commit", [], PREPARE);
    expect(command).toBe("ROLLBACK");
    await connection.run("begin", [], PREPARE);
    await connection.close();
  });

  test("destroy() cancels a running statement on the server", async () => {
    const connection = await begun();
    const running = failing(connection, "select pg_sleep(600) as cancelled_line");
    await untilRunning(cluster, "as cancelled_line", 1);
    connection.destroy();
    expect(said(await running)).toBe("disconnected endpoint unknown");
    await untilRunning(cluster, "as cancelled_line", 0);
  });

  test("without a global WebSocket, the error names the webSocket option", async () => {
    const { WebSocket: here } = globalThis;
    Reflect.deleteProperty(globalThis, "WebSocket");
    try {
      const failure = await failing(await connect(), "begin");
      expect(failure).toMatchObject({ origin: "client", code: "NO_WEBSOCKET" });
      expect(failure.message).toContain("webSocket");
    } finally {
      Object.assign(globalThis, { WebSocket: here });
    }
  });
});
