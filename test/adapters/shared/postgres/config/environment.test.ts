/** libpq's environment variables: what they fill in, and what they must leave alone. */

import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { readOptions } from "../../../../../adapters/shared/postgres/config/options.ts";
import { postgres, type PostgresOptions } from "../../../../../adapters/connectors/postgres/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { CERTIFICATE } from "../../../connectors/postgres/tls-server.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

type Variables = Readonly<Record<string, string>>;

function set(variables: Variables): void {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
}

afterEach(() => void vi.unstubAllEnvs());

describe("readOptions() and the environment", () => {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-environment-"));
  const authority = join(folder, "ca.pem");
  writeFileSync(authority, CERTIFICATE);
  afterAll(() => rmSync(folder, { recursive: true }));

  function tlsOf(given: string | PostgresOptions, variables: Variables) {
    set(variables);
    const { target, problems } = readOptions(given);
    expect(problems).toEqual([]);
    return target.address.tls;
  }

  test.each([{}, "postgres:///shop", "dbname=shop"])(
    "%j takes the hosts, ports and TLS settings from the PG* variables",
    (given) => {
      set({ PGHOST: "a.example,b.example", PGPORT: "1,2", PGSSLMODE: "require" });
      set({ PGTARGETSESSIONATTRS: "standby", PGSSLNEGOTIATION: "direct" });
      const tls = { direct: true, options: { rejectUnauthorized: false } };
      expect(readOptions(given).target).toMatchObject({
        address: { host: "a.example", port: 1, tls },
        others: [{ host: "b.example", port: 2 }],
        sessionType: "standby",
      });
    },
  );

  test.each<string | PostgresOptions>([
    "postgres://db.example/shop",
    "hostaddr=192.0.2.1",
    { host: "db.example" },
    { url: "postgres:///shop", host: "db.example" },
    { hyperdrive: { connectionString: "" }, cached: false },
  ])("%j keeps its address and TLS settings despite the PG* variables", (given) => {
    const before = readOptions(given);
    set({ PGHOST: "other.example", PGHOSTADDR: "192.0.2.2", PGPORT: "1", PGSERVICE: "other" });
    set({ PGTARGETSESSIONATTRS: "standby", PGAPPNAME: "psql", PGTZ: "Asia/Tokyo" });
    for (const PGSSLMODE of ["disable", "prefer", "require", "verify-ca"]) {
      set({ PGSSLMODE });
      expect(readOptions(given)).toEqual(before);
    }
  });

  test("PGSSLMODE enables TLS for localhost, unless the URL or an option sets a mode", () => {
    const url = "postgres://localhost/shop";
    const strict = { PGSSLMODE: "verify-full", PGSSLROOTCERT: "system" };
    expect(tlsOf(url, { PGSSLMODE: "require" })).toMatchObject({ on: true });
    expect(tlsOf(`${url}?ssl=true`, { PGSSLMODE: "disable" })).toMatchObject({ on: true });
    expect(tlsOf(`${url}?sslmode=disable`, strict)).toEqual({ on: false });
    expect(tlsOf({ url, tls: "disable" }, strict)).toEqual({ on: false });
  });

  test("PGSSLROOTCERT sets the CA, and a missing PGSSLCERT file is ignored", () => {
    const variables = { PGSSLROOTCERT: authority, PGSSLCERT: join(folder, "none") };
    expect(tlsOf("postgres://db.example/shop", variables)).toMatchObject({
      options: { ca: CERTIFICATE, rejectUnauthorized: true },
    });
  });

  test.each(["PGSSLMODE", "PGTARGETSESSIONATTRS", "PGCHANNELBINDING", "PGSERVICE"])(
    "an invalid %s is reported by name, without its value",
    (path) => {
      set({ [path]: "hunter2" });
      const { problems } = readOptions({});
      expect(problems).toMatchObject([{ path }]);
      expect(JSON.stringify(problems)).not.toContain("hunter2");
    },
  );
});

describe.skipIf(missing)(`a login from the environment ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let variables: Variables;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, auth: "scram-sha-256" });
    await cluster.primary.query("create role ann login password 'pw'");
    const place = { PGHOST: "127.0.0.1", PGPORT: String(cluster.primary.port) };
    variables = { ...place, PGUSER: "ann", PGPASSWORD: "pw", PGDATABASE: "postgres" };
  });
  afterAll(() => cluster?.stop());

  async function settings(given: string | PostgresOptions): Promise<unknown> {
    const connection = await postgres(given).connect({ timeoutMs: 10_000 });
    const text = `select current_user, current_setting('search_path'),
      current_setting('application_name'), current_setting('TimeZone')`;
    const { rows } = await connection.run(text, [], { prepare: false, raw: true });
    await connection.close();
    return rows[0];
  }

  test("needs no option", async () => {
    set({ ...variables, PGOPTIONS: "-c search_path=env", PGAPPNAME: "till", PGTZ: "Asia/Tokyo" });
    expect(await settings({})).toEqual(["ann", "env", "till", "Asia/Tokyo"]);
  });

  test("PGOPTIONS applies to settings that the URL does not set", async () => {
    set({ PGOPTIONS: "-c search_path=env" });
    const url = cluster.primary.url();
    expect(await settings(url)).toContain("env");
    expect(await settings(`${url}?search_path=own`)).toContain("own");
    expect(await settings(`${url}?options=-csearch_path%3Down`)).toContain("own");
  });

  async function inDeno(url: string, ...flags: string[]): Promise<string> {
    const file = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
    const { stdout } = await promisify(execFile)(
      file("../../../../../node_modules/.bin/deno"),
      [
        "run",
        "--no-prompt",
        "--allow-net=127.0.0.1",
        ...flags,
        file("../../../connectors/postgres/login-child.ts"),
        url,
      ],
      { env: { ...process.env, ...variables } },
    );
    return stdout.trim();
  }

  test("Deno needs only --allow-net, and reads the variables that --allow-env permits", async () => {
    const bare = `postgres://127.0.0.1:${cluster.primary.port}/postgres`;
    expect(await inDeno(cluster.primary.url())).toBe(cluster.user);
    expect(await inDeno(bare, "--allow-env=PGUSER,PGPASSWORD")).toBe("ann");
    expect(await inDeno("postgres://", "--allow-env")).toBe("ann");
    expect(await inDeno(bare)).toContain("There is no user to log in as");
    expect(await inDeno(bare, "--allow-sys")).toContain(`user "${userInfo().username}"`);
  });
});
