/** The warning for a login's settings behind a proxy that drops them, as Supavisor does, in front of a real server. */

import { Buffer } from "node:buffer";
import { type AddressInfo, connect as connectTo, createServer, type Server } from "node:net";
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { connect, type PostgresOptions } from "../../../../../adapters/connectors/postgres/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { VERSIONS } from "../../postgres-js/versions.ts";

const BACKEND_KEY_DATA = 75;

/** Logs in with a startup message of its own (`db_handler.ex`), and gives the client its own cancel key. */
function supavisorFor(url: URL): Server {
  const { username, pathname, port } = url;
  const startup = Buffer.from(
    `\0\0\0\0\0\x03\0\0user\0${username}\0database\0${
      pathname.slice(1)
    }\0application_name\0Supavisor\0\0`,
  );
  startup.writeInt32BE(startup.length);
  return createServer({ noDelay: true }, (client) => {
    const server = connectTo({ port: Number(port), host: "127.0.0.1", noDelay: true });
    for (const [one, other] of [[client, server], [server, client]] as const) {
      one.on("error", () => {}).on("close", () => other.destroy());
    }
    client.once("data", () => {
      server.write(startup);
      client.pipe(server);
    });
    let rest = Buffer.alloc(0);
    server.on("data", (chunk: Buffer) => {
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= 5 && rest.length > rest.readInt32BE(1)) {
        const message = rest.subarray(0, 1 + rest.readInt32BE(1));
        rest = rest.subarray(message.length);
        client.write(message[0] === BACKEND_KEY_DATA ? message.fill(7, 5) : message);
      }
    });
  });
}

describe.skipIf(whyNoCluster())("the settings of a login", () => {
  let cluster: Cluster;
  let proxy: Server;
  let url: string;
  const warn = vi.spyOn(console, "warn");
  beforeAll(async () => {
    warn.mockImplementation(() => {});
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query("alter role all set timezone = 'UTC'");
    const address = new URL(cluster.primary.url());
    proxy = supavisorFor(address);
    await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
    address.port = String((proxy.address() as AddressInfo).port);
    url = address.href;
  });
  beforeEach(() => void warn.mockClear());
  afterAll(async () => {
    proxy?.close();
    await cluster?.stop();
  });

  /** The warnings of two clients with these options. */
  async function warningsOf(options: PostgresOptions): Promise<unknown[]> {
    for (let i = 0; i < 2; i++) {
      await using db = connect(options);
      await db.query("select 1");
    }
    return warn.mock.calls.flat();
  }

  test("a direct server gets no warning, whatever the application's name", async () => {
    const direct = { url: cluster.primary.url(), applicationName: "Supavisor" };
    expect(await warningsOf({ ...direct, statementTimeoutMs: 9_000 })).toEqual([]);
  });

  test.each([
    "",
    "?application_name=shop&search_path=app&supa=base-pooler.x",
    "?options=-c search_path=app --jit=true",
    "?options=reference=project",
    "?timezone=utc",
  ])("Supavisor gets none for what it keeps, or the server has anyway: %j", async (query) => {
    expect(await warningsOf({ url: url + query })).toEqual([]);
  });

  test("statementTimeoutMs behind Supavisor raises one warning, with a remedy", async () => {
    expect(await warningsOf({ url, statementTimeoutMs: 9_000 })).toEqual([
      expect.stringMatching(/Supavisor.*statement_timeout \(statementTimeoutMs\).*alter role/),
    ]);
  });

  test("the warning names every dropped setting, and no value", async () => {
    const [text] = await warningsOf({
      url: `${url}?lock_timeout=2s&options=-c work_mem=8MB --search_path=app -cjit=off`,
      connection: { "app.key": "hunter2", TimeZone: "Asia/Tokyo" },
    });
    expect(text).toContain(": work_mem, jit, lock_timeout, app.key, timezone. ");
    expect(text).not.toContain("hunter2");
  });

  test.each(VERSIONS)("postgres.js $version warns too", async ({ version, postgresJs }) => {
    const name = `app.v${version}`;
    const connection = { [name]: "1" };
    await using db = connect(postgresJs(`${url}?supa=base-pooler.x`, { connection }));
    await db.query("select 1");
    expect(warn.mock.calls).toEqual([[expect.stringContaining(`: ${name}. `)]]);
  });
});
