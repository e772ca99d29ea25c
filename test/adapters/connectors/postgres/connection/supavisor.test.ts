/** A login's settings behind poolers that drop them: a stand-in for Supavisor, and PgBouncer. */

import { Buffer } from "node:buffer";
import { type AddressInfo, connect as connectTo, createServer, type Server } from "node:net";
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { connect, type PostgresOptions } from "../../../../../adapters/connectors/postgres/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { startPooler, whyNoPooler } from "../../../../support/cluster/pooler.ts";
import { connect as connectToNeon } from "../../../../../adapters/connectors/neon/mod.ts";
import postgres from "../../../../../adapters/integrations/compat/postgres/mod.ts";
import { Pool } from "../../../../../adapters/integrations/pg/mod.ts";
import { startDouble } from "../../neon/double.ts";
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
    await cluster.primary.query(`alter role all set app.region = 'eu';
      alter role all set row_security = off; alter role all set intervalstyle = iso_8601`);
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
    "?timezone=Etc/UTC&datestyle=ISO",
    "?app.region=eu&row_security=false&options=-c IntervalStyle=ISO_8601",
    "?options=-c app.region=us&app.region=eu",
    "?default_transaction_read_only=off&role=none",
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
      connection: { log_statement: "hunter2" },
    });
    expect(text).toContain(": work_mem, jit, lock_timeout, log_statement. ");
    expect(text).not.toContain("hunter2");
  });

  const refusalOf = (names: string) => ({
    code: "UNAVAILABLE",
    kind: "misconfigured",
    networkCode: "SETTING_DROPPED",
    executed: "no",
    message: expect.stringMatching(`login \\(${names}\\).*alter role`) as string,
  });

  test.each([
    ["default_transaction_read_only=on", "default_transaction_read_only"],
    ["readOnly=true", "default_transaction_read_only"],
    ["role=nobody", "role"],
    ["options=-c role=pg_monitor -c app.tenant=hunter2&lock_timeout=1s", "role, app.tenant"],
    ["app.region=EU&timezone=Asia/Tokyo", "app.region, timezone"],
    ["row_security=on&synchronous_commit=hunter2", "row_security, synchronous_commit"],
  ])("%s refuses the login, also where calls wait for an outage", async (query, names) => {
    await using db = connect(`${url}?${query}`, { buffer: {} });
    for (
      const call of [
        () => db.execute("select 1"),
        () => db.transaction((tx) => tx.query("select 1")),
      ]
    ) {
      const error: unknown = await call().catch((thrown: unknown) => thrown);
      expect(error).toMatchObject(refusalOf(names));
      expect(String(error)).not.toContain("hunter2");
    }
  });

  test("the role that has logged in is accepted", async () => {
    expect(await warningsOf({ url: `${url}?role=${new URL(url).username}` })).toEqual([]);
  });

  test("holdfast/pg and the drop-in for postgres.js refuse too", async () => {
    const pool = new Pool({ connectionString: url, options: "-c app.tenant=1" });
    await expect(pool.query("select 1")).rejects.toThrow("login (app.tenant)");
    await pool.end();
    const sql = postgres(url, { connection: { default_transaction_read_only: true } });
    await expect(sql`select 1`).rejects.toThrow("login (default_transaction_read_only)");
    await sql.end();
  });

  test.each(VERSIONS)("postgres.js $version refuses the same", async ({ postgresJs }) => {
    const open = (connection: Record<string, string>) =>
      connect(postgresJs(`${url}?supa=base-pooler.x`, { connection }));
    await using dropped = open({ "app.tenant": "1" });
    await expect(dropped.query("select 1")).rejects.toMatchObject(refusalOf("app.tenant"));
    await using same = open({ "app.region": "eu", row_security: "0" });
    await same.query("select 1");
  });

  test.skipIf(whyNoPooler())(
    "PgBouncer may ignore only what decides nothing, or is in effect",
    async () => {
      const settings = { ignore_startup_parameters: "options, search_path, statement_timeout" };
      await using pooler = await startPooler(cluster, { mode: "transaction", settings });
      const run = async (options: PostgresOptions): Promise<unknown> => {
        await using db = connect({ url: pooler.url(), ...options });
        return await db.query("select 1");
      };
      await run({ statementTimeoutMs: 1_000, connection: { search_path: "public" } });
      await run({ connection: { search_path: '"$user",PUBLIC', timezone: "Asia/Tokyo" } });
      await run({ connection: { default_transaction_read_only: false } });
      for (const connection of [{ search_path: "app, public" }, { "app.tenant": 0 }]) {
        await expect(run({ connection })).rejects.toMatchObject(
          refusalOf(Object.keys(connection).join()),
        );
      }
      await using double = await startDouble(pooler.port);
      const transact = async (setting: string): Promise<unknown> => {
        const address = new URL(double.options().url);
        address.searchParams.set("options", `-c ${setting}`);
        await using db = connectToNeon({ ...double.options(), url: address.href });
        return await db.transaction((tx) => tx.query("select 1"));
      };
      await transact("row_security=false");
      await expect(transact("app.tenant=1")).rejects.toMatchObject(refusalOf("app.tenant"));
    },
  );
});
