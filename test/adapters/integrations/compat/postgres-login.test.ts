/** The drop-in and the connector of postgres.js give a login the encryption and the settings that were asked for. */

import { connect as connectTcp } from "node:net";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import postgres3 from "postgres";
import postgres4 from "postgres-4";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { postgresJs } from "../../../../adapters/connectors/postgres-js/mod.ts";
import { connect, postgres as own } from "../../../../adapters/connectors/postgres/mod.ts";
import postgres from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { sql as tag } from "../../../../mod.ts";
import { startCluster, until, whyNoCluster, writeOwned } from "../../../support/cluster/mod.ts";
import { VERSIONS } from "../../connectors/postgres-js/versions.ts";
import { AUTHORITY, issuerIn, revoke } from "../../connectors/postgres/connection/chains.ts";
import { TestServer } from "./postgres-server.ts";

type Run = (url: string, options: object, text: string) => Promise<unknown>;
const ENTRIES: [string, Run][] = [
  ["the drop-in", async (url, options, text) => {
    const sql = postgres(url, options);
    return (await sql.unsafe(text).finally(() => sql.end()))[0]?.["a"];
  }],
  ...VERSIONS.map(({ version, postgresJs: over }): [string, Run] => [
    `the connector over postgres.js ${version}`,
    async (url, options, text) => {
      await using db = connect(over(url, options), { warnings: false });
      return (await db.query(text)).rows[0]?.["a"];
    },
  ]),
];
const STATE =
  `select case when client_dn is not null then 'certified' when ssl then 'encrypted' else 'clear' end a
  from pg_stat_ssl where pid = pg_backend_pid()`;

/** A query, options and variables, in which `<name>` stands for a file; and the outcome. */
type Case = [string, object, Record<string, string>, string];
const WITH_TLS: Case[] = [
  ["", {}, {}, "clear"],
  ["", {}, { PGSSLROOTCERT: "<ca>" }, "clear"],
  ["sslmode=require", {}, {}, "encrypted"],
  ["sslmode=require", { ssl: undefined }, {}, "encrypted"],
  ["sslmode=require", { ssl: null }, {}, "encrypted"],
  ["sslmode=require", { ssl: "" }, {}, "encrypted"],
  ["sslrootcert=<other>", {}, { PGSSLMODE: "disable" }, "refused"],
  ["sslmode=require", {}, { PGSSLROOTCERT: "/missing" }, "encrypted"],
  ["sslmode=require", {}, { PGSSLMODE: "verify-full" }, "encrypted"],
  ["sslmode=disable", {}, { PGSSLMODE: "verify-full", PGSSLROOTCERT: "<ca>" }, "clear"],
  ["", { ssl: false }, { PGSSLMODE: "verify-full" }, "clear"],
  ["", {}, { PGSSLMODE: "disable" }, "clear"],
  ["", {}, { PGSSLMODE: "prefer" }, "encrypted"],
  ["", {}, { PGSSLMODE: "require" }, "encrypted"],
  ["", {}, { PGREQUIRESSL: "1" }, "encrypted"],
  ["", {}, { PGSSLNEGOTIATION: "direct" }, "encrypted"],
  ["", {}, { PGSSLMODE: "verify-full" }, "refused"],
  ["", {}, { PGSSLROOTCERT: "system" }, "refused"],
  ["", {}, { PGSSLMODE: "verify-ca", PGSSLROOTCERT: "<ca>" }, "encrypted"],
  ["", {}, { PGSSLMODE: "require", PGSSLROOTCERT: "<other>" }, "refused"],
  ["sslmode=require&sslrootcert=<ca>", {}, {}, "encrypted"],
  ["sslmode=require&sslrootcert=<other>", {}, {}, "refused"],
  ["sslmode=prefer&sslrootcert=<other>", {}, {}, "refused"],
  ["sslmode=require&sslaccept=strict", {}, {}, "refused"],
  // The certificate is for another name.
  ["sslmode=verify-full&sslrootcert=<ca>", {}, {}, "refused"],
  ["sslrootcert=<ca>", {}, {}, "encrypted"],
  ["sslrootcert=<other>", {}, {}, "refused"],
  ["sslrootcert=<other>", { ssl: "require" }, {}, "refused"],
  ["sslrootcert=system", { ssl: "require" }, {}, "refused"],
  ["sslrootcert=<ca>", { ssl: { servername: "db.test" } }, {}, "encrypted"],
  ["sslmode=require&sslrootcert=<ca>&sslcrl=<crl>", {}, {}, "refused"],
  ["sslmode=require&sslrootcert=<ca>", {}, { PGSSLCRL: "<crl>" }, "refused"],
  ["sslmode=require&sslrootcert=<ca>", {}, { PGSSLCRLDIR: "/tmp" }, "refused"],
  ["sslcert=<cert>&sslkey=<key>", {}, {}, "certified"],
  ["", { ssl: "require" }, { PGSSLCERT: "<cert>", PGSSLKEY: "<key>" }, "certified"],
  [
    "sslcert=<cert>&sslkey=<key>",
    { ssl: { rejectUnauthorized: false } },
    {},
    "certified",
  ],
  ["", { channel_binding: "require" }, {}, "refused"],
  ["", {}, { PGCHANNELBINDING: "require" }, "refused"],
  ["", {}, { PGGSSENCMODE: "require" }, "refused"],
  ["", { require_auth: "md5" }, {}, "refused"],
  ["require_auth=!scram-sha-256", {}, {}, "refused"],
  ["", {}, { PGREQUIREAUTH: "none" }, "refused"],
  ["", { require_auth: "scram" }, {}, "refused"],
];
/** postgres.js 3 cannot do these. */
const OF_VERSION_4: Case[] = [
  ["sslmode=require", { channel_binding: "require" }, {}, "encrypted"],
  ["", {}, { PGSSLMODE: "require", PGCHANNELBINDING: "require" }, "encrypted"],
  ["", { require_auth: "md5,scram-sha-256" }, {}, "clear"],
  ["require_auth=!password,!none", {}, {}, "clear"],
  ["", {}, { PGREQUIREAUTH: "scram-sha-256" }, "clear"],
  ["", { query_timeout: 9 }, {}, "clear"],
];
/** The server also asks for no password. */
const WITHOUT_TLS: Case[] = [
  ["", {}, { PGSSLMODE: "require" }, "refused"],
  ["", {}, { PGSSLMODE: "verify-full" }, "refused"],
  ["", {}, { PGSSLMODE: "prefer" }, "clear"],
  ["", {}, { PGSSLMODE: "allow" }, "clear"],
  ["", {}, { PGCHANNELBINDING: "prefer" }, "clear"],
  ["", { require_auth: "scram-sha-256" }, {}, "refused"],
];

afterEach(() => void vi.unstubAllEnvs());

describe.skipIf(whyNoCluster())(`a login ${whyNoCluster() ?? ""}`, () => {
  const server = new TestServer(0), files: Record<string, string> = {};
  const folder = mkdtempSync(join(tmpdir(), "holdfast-login-"));
  afterAll(() => rmSync(folder, { recursive: true }));
  let plain: Awaited<ReturnType<typeof startCluster>>;
  afterAll(() => plain?.stop());

  beforeAll(async () => {
    plain = await startCluster({ replicas: 0 });
    const issue = issuerIn(folder), { primary } = server.cluster;
    const ca = issue({ name: "ca", extensions: AUTHORITY });
    const leaf = issue({ by: ca, name: "db.test", extensions: "subjectAltName=DNS:db.test" });
    const client = issue({ by: ca, name: "client", extensions: "extendedKeyUsage=clientAuth" });
    Object.assign(files, {
      ca: `${ca.path}.crt`,
      other: `${issue({ name: "other", extensions: AUTHORITY }).path}.crt`,
      crl: revoke(leaf, ca),
      cert: `${client.path}.crt`,
      key: `${client.path}.key`,
    });
    writeOwned(join(primary.data, "server.crt"), leaf.cert);
    writeOwned(join(primary.data, "server.key"), leaf.key);
    writeOwned(join(primary.data, "ca.crt"), ca.cert);
    await primary.query("alter system set ssl_ca_file = 'ca.crt'");
    await primary.query("alter system set ssl = on");
    await primary.query("select pg_reload_conf()");
    await until(async () => (await primary.query("show ssl"))[0]?.["ssl"] === "on", {
      what: "the server has TLS",
    });
  });

  const withFiles = (text: string) =>
    text.replace(/<(\w+)>/g, (_, name: string) => `${files[name]}`);
  function outcomeOf(run: Run, url: string, [query, options, variables]: Case): Promise<unknown> {
    for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, withFiles(value));
    return run(`${url}?${withFiles(query)}`, options, STATE).catch(() => "refused");
  }

  describe.each(ENTRIES)("of %s", (name, run) => {
    test.each(WITH_TLS)("?%s with %j and %j is %s", async (...one) => {
      expect(await outcomeOf(run, server.url, one)).toBe(one[3]);
    });

    test.each(OF_VERSION_4)("?%s with %j and %j is applied or refused", async (...one) => {
      expect(await outcomeOf(run, server.url, one)).toBe(name.endsWith("3") ? "refused" : one[3]);
    });

    test.each(WITHOUT_TLS)("at a server without TLS, ?%s with %j and %j is %s", async (...one) => {
      expect(await outcomeOf(run, plain.primary.url(), one)).toBe(one[3]);
    });

    test("names a root certificate that cannot be read, if it has to verify", async () => {
      vi.stubEnv("PGSSLROOTCERT", "/missing");
      await expect(run(server.url, { ssl: true }, STATE)).rejects.toThrow("PGSSLROOTCERT");
    });

    test("has the settings of PGOPTIONS, and those that are 0 or false", async () => {
      const text = `select concat_ws(' ', current_setting('search_path'), current_setting('app.id'),
        current_setting('row_security')) a`;
      const options = { connection: { "app.id": 0, row_security: false } };
      for (const path of ["acme", "other"]) {
        vi.stubEnv("PGOPTIONS", `-c search_path=${path}`);
        expect(await run(server.url, options, text)).toBe(`${path} 0 off`);
      }
    });

    test("goes to the database of the parameter database", async () => {
      expect(await run(`${server.url}?database=template1`, {}, "select current_database() a"))
        .toBe("template1");
    });

    test("does not drop the search_path of the option for that of the URL", async () => {
      const outcome = await run(`${server.url}?search_path=public`, {
        connection: { search_path: "acme" },
      }, "select current_setting('search_path') a").catch(String);
      expect(outcome).toMatch(/^acme$|connection\.search_path/);
    });

    test.each([
      { sslmode: "verify-full" },
      { tls: {} },
      { sslrootcert: "ca.pem" },
      { schema: "acme" },
      { role: "reader" },
      { options: "-c search_path=acme" },
      { readOnly: true },
      { requireTenant: "role" },
      { dbname: "shop" },
      { transform: { value: { to: String } } },
      { transform: { row: { to: String } } },
    ])("refuses the option %j by name", async (options) => {
      await expect(run(server.url, options, STATE)).rejects.toMatchObject({
        problems: [{ path: expect.stringContaining(String(Object.keys(options)[0])) }],
      });
    });

    test("takes the options that libraries pass along, and those without a value", async () => {
      const options = { schema: { users: {} }, sslmode: undefined, readOnly: false, logger: true };
      expect(await run(server.url, options, STATE)).toBe("clear");
    });
  });

  describe("of the drop-in", () => {
    const [[, run]] = ENTRIES as [[string, Run]];

    test("with PGSSLMODE=prefer, accepts a server without TLS that is not named as loopback", async () => {
      vi.stubEnv("PGSSLMODE", "prefer");
      expect(await run(plain.primary.url(), { host: "127.1" }, STATE)).toBe("clear");
    });

    test("encrypts the stream of the option socket", async () => {
      const socket = () => connectTcp(server.cluster.primary.port, "127.0.0.1");
      expect(await run(server.url, { socket, port: 1, ssl: "require" }, STATE)).toBe("encrypted");
    });

    test("reads a URL object, and the getters of a configuration", async () => {
      const url = new URL(`${server.url}?sslmode=require`);
      expect(await run(url as never, {}, STATE)).toBe("encrypted");
      class Address {
        get host(): string {
          return "db-a";
        }
      }
      expect(postgres(new Address()).options.host).toEqual(["db-a"]);
    });

    test("gives directUrl the encryption that it names, else that of the pooler's URL", async () => {
      const listen = (url: string, directUrl: string) => {
        const sql = postgres(url, { directUrl, connect_timeout: 1 });
        return sql.listen("news", () => {}).then(() => "listens", () => "refused").finally(() =>
          sql.end()
        );
      };
      const clear = plain.primary.url();
      expect(await listen(clear, clear)).toBe("listens");
      expect(await listen(clear, `${clear}?sslmode=require`)).toBe("refused");
      expect(await listen(`${server.url}?sslmode=require`, clear)).toBe("refused");
    });

    test.each([
      { socket: "/tmp" },
      { port: "1,2,3", host: "db-a,db-b" },
      { connectionString: "postgres://db-a/shop" },
    ])("refuses the option %j by name", (options) => {
      expect(() => postgres(options as never)).toThrow(`Invalid ${Object.keys(options)[0]}`);
    });
  });

  test("of holdfast/postgres applies require_auth", async () => {
    const query = async (list: string) => {
      await using db = connect(`${server.url}?require_auth=${list}`, { warnings: false });
      return await db.query("select 1").then(() => "ok", String);
    };
    expect(await query("scram-sha-256")).toBe("ok");
    expect(await query("password")).toContain("require_auth does not allow");
  });

  test("of postgresJs() has the options of both arguments", async () => {
    const { primary: { port }, user } = plain;
    const address = { host: "127.0.0.1", port, user, database: "postgres" };
    await using db = connect(postgresJs(address, { connection: { search_path: "acme" } }));
    expect((await db.query("show search_path")).rows).toEqual([{ search_path: "acme" }]);
  });

  describe.each([
    ["holdfast/postgres", (transform: object) => own(server.url, { transform })],
    ["postgresJs", (transform: object) => VERSIONS[1]?.postgresJs(server.url, { transform })],
  ])("the transform of %s", (_, connector) => {
    const client = (transform: object, options?: object) =>
      connect(connector(transform) as never, options);

    test("is refused with json: true", () => {
      expect(() => client({ ...postgres4.camel, json: true })).toThrow("transform.json");
    });

    test("is refused with undefined", () => {
      expect(() => client({ undefined: null })).toThrow(/transform\.undefined.*\?\? null/);
    });

    test("converts keys by column.to, unless the client has columnCase", async () => {
      const insert = async (...given: Parameters<typeof client>) => {
        await using db = client(...given);
        return await db.transaction(async (tx) => {
          await tx.query(`create temp table t (user_id int, "userId" int) on commit drop`);
          await tx.query(tag`insert into t ${tag.insert({ userId: 1 })}`);
          return (await tx.query("select * from t", [], { rowMode: "array" })).rows[0];
        });
      };
      expect(await insert(postgres3.camel)).toEqual([1, null]);
      expect(await insert({ column: { to: () => "user_id" } })).toEqual([1, null]);
      expect(await insert(postgres3.camel, { columnCase: String })).toEqual([null, 1]);
    });

    test("leaves the keys of JSON with json: false", async () => {
      await using db = client({ ...postgres4.camel, json: false });
      expect((await db.query(`select '{"a_b": 1}'::json c_d`)).rows).toEqual([{ cD: { a_b: 1 } }]);
    });
  });
});
