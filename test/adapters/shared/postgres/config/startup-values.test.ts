/** What the startup message carries, and which session `target_session_attrs` takes. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres, type PostgresOptions } from "../../../../../adapters/connectors/postgres/mod.ts";
import {
  type Cluster,
  type Pooler,
  startCluster,
  startPooler,
  whyNoCluster,
  whyNoPooler,
} from "../../../../support/cluster/mod.ts";
import { openGate, silence } from "../../../connectors/postgres/gate.ts";
import { PROOF, WELCOME } from "../../../connectors/postgres/messages.ts";

const missing = whyNoCluster() ?? whyNoPooler();
if (missing) console.error(missing);

async function ask(given: string | PostgresOptions, text: string): Promise<unknown> {
  const connection = await postgres(given).connect({ timeoutMs: 10_000 });
  const { rows } = await connection.run(text, [], { prepare: false, raw: true });
  await connection.close();
  return rows[0];
}

describe("a NUL character", () => {
  const VALUE = "x\0database\0other";

  test.each<[string, PostgresOptions]>([
    ["applicationName", { applicationName: VALUE }],
    ["database", { database: VALUE }],
    ["user", { user: VALUE }],
    ["password", { password: VALUE }],
    ["connection", { connection: { search_path: VALUE } }],
    ["connection", { connection: { [VALUE]: 1 } }],
    ["url", { url: "postgres://db.example/x%00database%00other" }],
    ["url", { url: "postgres://db.example/?app.x%00=1" }],
    ["url", { url: `host=db.example user=${VALUE}` }],
  ])("in %s is refused: %j", (path, options) => {
    expect(postgres(options).problems).toMatchObject([{
      path,
      value: expect.stringContaining("NUL"),
    }]);
  });

  test.each<PostgresOptions>([
    { user: () => VALUE },
    { password: () => VALUE },
    { credentials: () => ({ user: VALUE, password: "" }) },
  ])("from a credentials function is refused before a socket is opened", async (options) => {
    await using gate = await openGate(silence);
    await expect(ask({ url: gate.url, ...options }, "")).rejects.toThrow("has a NUL character");
    expect(gate.clients).toEqual([]);
  });
});

describe.skipIf(missing)(`directly and behind PgBouncer ${missing ?? ""}`, () => {
  let cluster: Cluster;
  const poolers: Pooler[] = [];
  const ports = { direct: [0, 0], pooled: [0, 0] };
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, settings: { statement_timeout: "80s" } });
    for (const [i, node] of [cluster.primary, ...cluster.replicas].entries()) {
      const pooler = await startPooler(cluster, { mode: "transaction", node });
      poolers.push(pooler);
      [ports.direct[i], ports.pooled[i]] = [node.port, pooler.port];
    }
  });
  afterAll(async () => {
    for (const pooler of poolers) await pooler[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  const urlOf = (...at: readonly unknown[]): string =>
    `postgres://${cluster.user}@${at.map((port) => `127.0.0.1:${String(port)}`).join()}/postgres`;
  const OFF = { statementTimeoutMs: 0, connection: { enable_seqscan: false } };
  const SETTINGS = "select current_setting('statement_timeout'), current_setting('enable_seqscan')";
  const STANDBY = "select pg_is_in_recovery()";

  test("settings with the values 0 and false are applied", async () => {
    expect(await ask({ url: cluster.primary.url(), ...OFF }, SETTINGS)).toEqual(["0", "off"]);
  });

  test("settings that a pooler refuses are dropped only if they are 0 or false", async () => {
    const url = urlOf(ports.pooled[0]);
    expect(await ask({ url, ...OFF }, SETTINGS)).toEqual(["80s", "on"]);
    await expect(ask({ url, statementTimeoutMs: 1 }, SETTINGS)).rejects.toThrow("unsupported");
  });

  describe.each(["direct", "pooled"] as const)("target_session_attrs, %s", (way) => {
    test.each([
      ["primary", "f"],
      ["read-write", "f"],
      ["standby", "t"],
      ["read-only", "t"],
    ])(
      "%s selects the matching host, and rejects a single host that does not match",
      async (kind, answer) => {
        const [right, wrong] = answer === "f" ? ports[way] : ports[way].toReversed();
        const query = `?target_session_attrs=${kind}`;
        expect(await ask(urlOf(wrong, right) + query, STANDBY)).toEqual([answer]);
        expect(await ask(urlOf(right) + query, STANDBY)).toEqual([answer]);
        await expect(ask(urlOf(wrong) + query, STANDBY)).rejects.toThrow(`No host is ${kind}`);
      },
    );

    test("the default and prefer-standby use the other role only as a fallback", async () => {
      const [primary, standby] = ports[way];
      const prefers = "?target_session_attrs=prefer-standby";
      expect(await ask(urlOf(standby, primary), STANDBY)).toEqual(["f"]);
      expect(await ask(urlOf(primary, standby) + prefers, STANDBY)).toEqual(["t"]);
      expect(await ask(urlOf(primary) + prefers, STANDBY)).toEqual(["f"]);
    });
  });

  test("an explicit host overrides the URL's host list and target_session_attrs", async () => {
    const url = `${urlOf(...ports.direct)}?target_session_attrs=primary`;
    const standby = { url, host: "127.0.0.1", port: ports.direct[1] ?? 0 };
    expect(await ask(standby, STANDBY)).toEqual(["t"]);
  });
});

test("connect() times out if a host does not respond to the role query", async () => {
  await using gate = await openGate((client) => {
    client.once("data", () => client.once("data", () => client.write(PROOF)).write(WELCOME));
  });
  const connect = postgres(`${gate.url}?target_session_attrs=primary`).connect({ timeoutMs: 300 });
  await expect(connect).rejects.toMatchObject({ code: "CONNECT_TIMEOUT", phase: "connecting" });
});
