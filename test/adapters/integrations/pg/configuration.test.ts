/** `import pg from "holdfast/pg"` beside `pg`: the same configuration gives the same session, or the same error. */

import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, createServer, Socket } from "node:net";
import { join } from "node:path";
import original from "pg";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import pg, * as named from "../../../../adapters/integrations/pg/mod.ts";
import { MessageWriter } from "../../../../adapters/shared/postgres/protocol/frontend.ts";
import { writeOwned } from "../../../support/cluster/data.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { CERTIFICATE as ca, KEY } from "../../../system/workerd/certificate.ts";
import { valueOf } from "./ground.ts";

const SESSION = `select ssl, client_dn is not null as certificate, current_user, current_database(),
  inet_server_port() as port, array(select current_setting(name) from unnest(array['application_name', 'search_path',
    'statement_timeout', 'lock_timeout', 'idle_in_transaction_session_timeout']) name) as settings
  from pg_stat_ssl where pid = pg_backend_pid()`;

test("the module has the exports of pg", async () => {
  const { Pool: _p, Client: _c, default: _d, ...others } = await import("pg");
  expect({ ...named }).toMatchObject(others);
  expect(pg).toEqual({ ...original, Pool: named.Pool, Client: named.Client, native: null });
});

describe.skipIf(whyNoCluster())("a configuration of pg", () => {
  const password = "correct horse";
  let cluster: Cluster;
  let fields: pg.PoolConfig;
  const file = (name: string): string => join(cluster.primary.data, name);
  const url = (query = "") => ({ connectionString: `${cluster.primary.url()}?${query}` });
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, auth: "scram-sha-256" });
    const { primary } = cluster;
    await cluster.replicas[0]?.stop();
    writeOwned(file("server.crt"), ca);
    writeOwned(file("server.key"), KEY);
    await primary.query("alter system set ssl = on");
    await primary.query("alter system set ssl_ca_file = 'server.crt'");
    await primary.query(`alter system set unix_socket_directories = '${primary.data}'`);
    await primary.stop();
    await primary.start();
    fields = {
      host: "127.0.0.1",
      port: primary.port,
      user: cluster.user,
      password,
      database: "postgres",
    };
  });
  afterEach(() => void vi.unstubAllEnvs());
  afterAll(() => cluster?.stop());

  /** What a pool and a client of the module come to. */
  async function outcomes(module: typeof original, config?: pg.PoolConfig): Promise<unknown[]> {
    const pool = new module.Pool(config);
    const client = new module.Client(config);
    const all = await Promise.all(
      [pool.query(SESSION), client.connect().then(() => client.query(SESSION))].map((one) =>
        one.then(
          ({ rows }) => rows[0],
          ({ name, message, code, errno, syscall, address, port, severity }) => ({
            name,
            message,
            code,
            errno,
            syscall,
            address,
            port,
            severity,
          }),
        )
      ),
    );
    await Promise.all([pool.end(), client.end()]);
    return all;
  }

  async function compared(config?: pg.PoolConfig): Promise<unknown> {
    const expected = await outcomes(original, config);
    expect(await outcomes(pg, config)).toEqual(expected);
    return expected[0];
  }

  const TLS = { ssl: true };
  const PLAIN = { ssl: false };
  const UNTRUSTED = { code: "DEPTH_ZERO_SELF_SIGNED_CERT" };
  test.each<[string, () => object, object]>([
    ["no ssl", () => ({}), PLAIN],
    ["ssl: true", () => ({ ssl: true }), UNTRUSTED],
    ["ssl: no-verify", () => ({ ssl: "no-verify" }), TLS],
    ["rejectUnauthorized", () => ({ ssl: { rejectUnauthorized: false } }), TLS],
    ["an authority", () => ({ ssl: { ca } }), TLS],
    ["another server name", () => ({ ssl: { ca, servername: "db.test" } }), {
      code: "ERR_TLS_CERT_ALTNAME_INVALID",
    }],
    ["a client certificate", () => ({ ssl: { ca, cert: ca, key: KEY } }), { certificate: true }],
    ["sslmode=require", () => url("sslmode=require"), UNTRUSTED],
    ["sslmode=prefer", () => url("sslmode=prefer"), UNTRUSTED],
    ["sslmode=no-verify", () => url("sslmode=no-verify"), TLS],
    ["uselibpqcompat", () => url("sslmode=require&uselibpqcompat=true"), TLS],
    ["sslrootcert", () => url(`sslrootcert=${file("server.crt")}`), TLS],
    ["sslmode=require over ssl", () => ({ ...url("sslmode=require"), ssl: { ca } }), UNTRUSTED],
    ["sslmode=disable over ssl", () => ({ ...url("sslmode=disable"), ssl: true }), PLAIN],
    ["direct TLS", () => ({ ssl: { ca }, sslnegotiation: "direct" }), TLS],
    ["channel binding without TLS", () => ({ enableChannelBinding: true }), PLAIN],
    [
      "parameters that pg ignores",
      () => url("schema=a&search_path=b&channel_binding=require"),
      PLAIN,
    ],
    ["a Unix socket", () => ({ host: cluster.primary.data }), { port: null }],
    ["a missing Unix socket", () => ({ host: cluster.folder }), { code: "ENOENT" }],
    ["settings", () => ({
      fallback_application_name: "app",
      options: "-c search_path=a",
      statement_timeout: "9000",
      lock_timeout: 8000,
      idle_in_transaction_session_timeout: 7000,
      keepAlive: true,
    }), { settings: ["app", "a", "9s", "8s", "7s"] }],
    [
      "numbers as texts",
      () => ({
        port: String(fields.port),
        max: "20",
        idleTimeoutMillis: "500",
        connectionTimeoutMillis: "9000",
      }),
      PLAIN,
    ],
    ["types", () => ({ types: { getTypeParser: () => String } }), { ssl: "f" }],
    [
      "a password function",
      () => ({ password: ({ user }: pg.ClientConfig) => Promise.resolve(user && password) }),
      PLAIN,
    ],
    [
      "a failing password function",
      () => ({ password: () => Promise.reject(new RangeError("none")) }),
      { name: "RangeError" },
    ],
    ["a wrong password", () => ({ password: "wrong" }), { code: "28P01" }],
    ["an unknown database", () => ({ database: "none" }), { code: "3D000" }],
    ["a stopped server", () => ({ port: cluster.replicas[0]?.port }), { code: "ECONNREFUSED" }],
    ["replication", () => url("replication=database"), { code: "42501" }],
    ["stream", () => ({
      port: cluster.replicas[0]?.port,
      ssl: { ca },
      stream() {
        const socket = new Socket().connect(cluster.primary.port, "127.0.0.1");
        return Object.assign(socket, { connect: () => socket });
      },
    }), TLS],
  ])("%s", async (_, config, expected) => {
    expect(await compared({ ...fields, ...config() })).toMatchObject(expected);
  });

  test("enableChannelBinding binds the login to the certificate", async () => {
    using sent = vi.spyOn(MessageWriter.prototype, "saslInitialResponse");
    expect(await compared({ ...fields, ssl: { ca }, enableChannelBinding: true })).toMatchObject(
      TLS,
    );
    expect(new Set(sent.mock.calls.map(([mechanism]) => mechanism))).toEqual(
      new Set(["SCRAM-SHA-256-PLUS"]),
    );
  });

  test("variables and pg.defaults apply, also if they are set after the pool is created", async () => {
    const early = new pg.Pool();
    for (const [name, value] of Object.entries({ ...fields, sslmode: "no-verify" })) {
      vi.stubEnv(`PG${name.toUpperCase()}`, value as string);
    }
    using _ = vi.spyOn(pg.defaults, "application_name", "get").mockReturnValue("default");
    expect(await compared()).toMatchObject(TLS);
    expect(await valueOf(early, "show application_name")).toBe("default");
    await early.end();
  });

  test("the password file", async () => {
    writeFileSync(file("pgpass"), `127.0.0.1:${fields.port}:*:*:${password}\n`, { mode: 0o600 });
    vi.stubEnv("PGPASSFILE", file("pgpass"));
    vi.stubEnv("PGPASSWORD", undefined);
    expect(await compared({ ...fields, password: undefined })).toMatchObject(PLAIN);
  });

  test.each<[string, (socket: Socket) => void, pg.PoolConfig]>([
    ["is silent", () => {}, { connectionTimeoutMillis: 50 }],
    ["closes the connection", (socket) => socket.end(), {}],
    ["has no TLS", (socket) => socket.write("N"), { ssl: true }],
  ])("a server that %s", async (_, answer, config) => {
    await using server = createServer((socket) =>
      socket.on("error", () => {}).once("data", () => answer(socket))
    );
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    expect(await compared({ ...fields, ...config, port })).toMatchObject({ name: "Error" });
  });

  test("a pool that has failed many times connects as soon as its database exists", async () => {
    const pool = new pg.Pool({ ...fields, database: "late" });
    for (let i = 0; i < 10; i++) {
      await expect(pool.query("select")).rejects.toThrow(/^database "late"/);
    }
    await cluster.createDatabase("late");
    expect(await valueOf(pool, "select 1")).toBe(1);
    await pool.end();
  });

  test("a password may come from pool.options, or from the class of the clients", async () => {
    const assigned = new pg.Pool({ ...fields, password: "old" });
    await expect(assigned.query("select")).rejects.toMatchObject({ code: "28P01" });
    assigned.options.password = password;
    class Own extends pg.Client {
      constructor(config?: pg.ClientConfig) {
        super({ ...config, password, ssl: { ca } });
      }
    }
    const subclassed = new pg.Pool({ ...fields, password: "old", Client: Own });
    expect([await valueOf(assigned, SESSION), await valueOf(subclassed, SESSION)]).toEqual([
      false,
      true,
    ]);
    await Promise.all([assigned.end(), subclassed.end()]);
  });

  test("a client with another password gets no connection of a connected one", async () => {
    const client = await new pg.Client(fields).connect();
    expect(await compared({ ...fields, password: "wrong" })).toMatchObject({ code: "28P01" });
    expect(await compared({ ...fields, ssl: true })).toMatchObject(UNTRUSTED);
    await client.end();
  });

  test("query_timeout of the URL", async () => {
    const client = await new pg.Client(url("query_timeout=100")).connect();
    await expect(client.query("select pg_sleep(60)")).rejects.toThrow("Query read timeout");
    await client.end();
  });
});
