import { once } from "node:events";
import { type AddressInfo, createServer, type Server } from "node:net";
import { inspect } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { planetscale } from "../../../adapters/connectors/planetscale/mod.ts";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { hashToken, holdfastApp, newToken } from "../../../adapters/apps/http/mod.ts";
import { connect, postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { socketFailure } from "../../../adapters/shared/postgres/protocol/failure.ts";
import { problemOf } from "../../../adapters/shared/api-format/problem-of.ts";
import { type Connector, createHoldfast, type Holdfast, type HoldfastError } from "../../../mod.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";

const urlOf = (address: string): string => `postgres://app:s3cret@${address}/shop`;
const errorOf = (work: Promise<unknown>): Promise<HoldfastError> =>
  work.then(() => expect.unreachable(), (error: HoldfastError) => error);

function clientOf(...connectors: Connector[]): Holdfast {
  return createHoldfast({
    endpoints: connectors.map((connector, i) => ({ id: `e${i}`, connector })),
  });
}

/** The connector, with a socket that fails so. */
function failing(connector: Connector, code: string, message = ""): Connector {
  const failure = socketFailure(Object.assign(new Error(message), { code }), "connecting");
  return { ...connector, connect: () => Promise.reject(failure) };
}

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function closedAddress(): Promise<string> {
  await using server = createServer();
  return await listen(server);
}

/** The addresses in the errors of several calls. Later ones fail in other ways: at last the circuit is open. */
async function namedBy(connector: Connector, timeoutMs = 5_000): Promise<string> {
  await using db = clientOf(connector);
  const named = new Set<string>();
  for (const text of ["select 1", "delete from t", "select 1"]) {
    const error = await errorOf(db.query(text, [], { timeoutMs }));
    const address = / at (\S*\d)/.exec(error.message)?.[1] ?? "none";
    named.add(address);
    expect(inspect(error)).not.toMatch(/s3cret|(?:postgres|http):\/\//);
    expect(problemOf(error).problem.message).toBe(error.message.replaceAll(` at ${address}`, ""));
  }
  return [...named].join();
}

describe("a failed connect names host and port", () => {
  test.each<[string, (address: string) => Connector]>([
    ["postgres", (address) => postgres(urlOf(address))],
    ["postgres.js", (address) => postgresJs(urlOf(address))],
    [
      "Neon",
      (address) => neon({ url: urlOf("127.0.0.1"), sqlUrl: `http://${address}/sql?s3cret` }),
    ],
    ["PlanetScale", (address) => planetscale({ url: `http://app:s3cret@${address}` })],
  ])("with %s", async (_name, connectorTo) => {
    const address = await closedAddress();
    expect(await namedBy(connectorTo(address))).toBe(address);
  });

  test("of a server that does not answer", async () => {
    const server = createServer((socket) => socket.on("error", () => {}).resume());
    const address = await listen(server);
    expect(await namedBy(postgres(urlOf(address)), 100).finally(() => server.close())).toBe(
      address,
    );
  });

  test.each([
    ["db.invalid", "ENOTFOUND", "db.invalid:5432"],
    ["[::1]:6432", "ENETUNREACH", "[::1]:6432"],
    ["%2Fno%2Ffolder", "ENOENT", "/no/folder/.s.PGSQL.5432"],
  ])("of %s", async (host, code, address) => {
    expect(await namedBy(failing(postgres(urlOf(host)), code))).toBe(address);
  });

  test("of each endpoint, with the whole advice", async () => {
    const hosts = ["a.invalid:1", "b.invalid:2"];
    await using db = clientOf(
      ...hosts.map((host) =>
        failing(postgres(urlOf(host)), "SELF_SIGNED_CERT_IN_CHAIN", "long ".repeat(50))
      ),
    );
    const { message } = await errorOf(db.query("select 1"));
    for (const host of hosts) expect(message).toMatch(new RegExp(`${host}.*sslmode=require\\)`));
  });

  test("unless the host may be a part of the password", async () => {
    await using db = clientOf(
      failing(postgresJs("postgres://app:x@s3cret/x@db/shop"), "ENOTFOUND"),
    );
    expect((await errorOf(db.query("select 1"))).message).not.toContain("s3cret");
  });

  test("but not to the callers of the HTTP API", async () => {
    await using db = clientOf(postgres(urlOf(await closedAddress())));
    const token = newToken();
    const hash = await hashToken(token);
    const app = holdfastApp(db, { tokens: [{ name: "a", hash, scopes: ["read", "write"] }] });
    const response = await app.request("/query", {
      method: "POST",
      headers: { authorization: `Bearer ${token}` },
      body: JSON.stringify({ statement: "select 1" }),
    });
    const body = await response.text();
    expect(body).toContain("refused the connection");
    expect(body).not.toContain("127.0.0.1");
  });
});

describe.skipIf(whyNoCluster())("on a real server", () => {
  let cluster: Cluster;
  beforeAll(async () => void (cluster = await startCluster({ replicas: 0 })));
  afterAll(() => cluster.stop());
  const open = (): Holdfast => clientOf(postgres(cluster.primary.url("postgres")));
  const KILLED = /terminating connection due to administrator command/;

  async function kill(pid: unknown): Promise<void> {
    const text = `select pg_terminate_backend(pid) from pg_stat_activity where pid = ${
      Number(pid)
    }`;
    await until(async () => (await cluster.primary.query(text)).length === 0, {
      what: "the session's end",
    });
  }

  test.each(["", "?sslmode=require"])("a refused login names host and port %s", async (search) => {
    const address = `127.0.0.1:${cluster.primary.port}`;
    expect(await namedBy(postgres(urlOf(address) + search))).toBe(address);
  });

  test.each([
    ["select 1", "57P01", KILLED],
    ["set idle_session_timeout = 50", "57P05", /idle-session timeout/],
    ["set idle_in_transaction_session_timeout = 50; begin", "25P03", /idle-in-transaction timeout/],
  ])("a reserved connection says what ended it after %s", async (text, sqlState, words) => {
    await using db = open();
    await using connection = await db.reserve();
    const { rows } = await connection.query("select pg_backend_pid() as pid");
    await connection.query(text);
    if (words === KILLED) await kill(rows[0]?.["pid"]);
    expect(await connection.closed).toMatchObject({ sqlState, cause: { sqlState } });
    for (const code of ["UNAVAILABLE", "CLOSED"]) {
      const error = await errorOf(connection.query("select 1"));
      expect(error).toMatchObject({ code, cause: { sqlState } });
      expect(error.message).toMatch(words);
    }
  });

  test("a transaction says what ended it, also after the first error was caught", async () => {
    await using db = open();
    const error = await errorOf(db.transaction(async (tx) => {
      await kill((await tx.query("select pg_backend_pid() as pid")).rows[0]?.["pid"]);
      expect(await errorOf(tx.query("select 1"))).toMatchObject({ cause: { sqlState: "57P01" } });
    }));
    expect(error.message).toMatch(KILLED);
    expect(error.cause).toMatchObject({ sqlState: "57P01" });
  });

  test("an error names another cluster's primary that was passed over", async () => {
    await using db = connect([urlOf(await closedAddress()), cluster.primary.url()]);
    const error = await errorOf(db.query("delete from t", [], { timeoutMs: 3_000 }));
    expect(error.message).toMatch(
      /"db2" at \S+ runs as a primary, but was passed over: .* same cluster/,
    );
    expect(problemOf(error).problem.message).not.toContain("127.0.0.1");
  });

  // A server that waits for room in its socket ends without a message.
  test.each(
    [
      ["while it waits for the loop", "generate_series(1, 1000000) as n", "write"],
      [
        "while its statement runs",
        "n, pg_sleep(60 * (n - 1)) from generate_series(1, 2) n",
        "read",
      ],
    ] as const,
  )("a stream says what ended it %s", async (_, columns, intent) => {
    await using db = open();
    const read = async (): Promise<void> => {
      const text = `select pg_backend_pid() as pid, ${columns}`;
      for await (const row of db.stream(text, [], { intent })) {
        if (row["n"] === 1) await kill(row["pid"]);
      }
    };
    const error = await errorOf(read());
    expect(error).toMatchObject({
      code: "UNAVAILABLE",
      endpoint: "e0",
      cause: { sqlState: "57P01" },
    });
    expect(error.message).toMatch(KILLED);
    expect(error.message).toContain("stream");
  });
});
