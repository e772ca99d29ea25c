import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { postgres, type PostgresOptions } from "../../../../../adapters/connectors/postgres/mod.ts";
import { atBinding } from "../../../../../adapters/shared/postgres/config/at-binding.ts";
import { readOptions } from "../../../../../adapters/shared/postgres/config/options.ts";

function paths(options: unknown): string[] {
  return postgres(options as PostgresOptions).problems.map(({ path }) => path);
}

describe("readOptions()", () => {
  test("readOptions() reads a URL", () => {
    const url =
      "postgres://ann:p%40ss%2Fword@[2001:db8::1]:6543/my%20db?application_name=app&options=-c%20a%3Db";
    const { target, problems } = readOptions(url);
    expect(problems).toEqual([]);
    expect(target).toMatchObject({
      address: { host: "2001:db8::1", port: 6543, tls: { on: true } },
      user: "ann",
      password: "p@ss/word",
      database: "my db",
      startup: { application_name: "app", options: "-c a=b" },
    });
  });

  test("readOptions() lets explicit options override the URL", () => {
    const { target } = readOptions({
      url: "postgres://ann:secret@one:1/first?sslmode=disable",
      host: "two",
      port: 2,
      user: "bob",
      password: "other",
      database: "second",
      tls: "require",
    });
    expect(target).toMatchObject({
      address: { host: "two", port: 2, tls: { on: true } },
      user: "bob",
      password: "other",
      database: "second",
    });
  });

  test("readOptions() defaults to localhost:5432", () => {
    expect(readOptions({}).target.address).toEqual({
      host: "localhost",
      port: 5432,
      keepAliveMs: 60_000,
      tls: { on: false },
    });
  });

  test("readOptions() reports an undefined url or hyperdrive instead of using localhost", () => {
    // `{ url: process.env.DATABASE_URL }` where nobody set it.
    expect(paths({ url: undefined, prepare: false })).toEqual(["url"]);
    expect(paths({ hyperdrive: undefined })).toEqual(["hyperdrive"]);
    expect(paths({ url: undefined, host: "db-a" })).toEqual([]);
    expect(paths({ url: "postgres://db-a/shop", hyperdrive: undefined })).toEqual([]);
  });

  test("readOptions() honours sslmode, and treats sslrootcert=system as verify-full", () => {
    const tls = (query: string) =>
      readOptions(`postgres://db.example/?${query}`).target.address.tls;
    expect(tls("sslmode=disable")).toEqual({ on: false });
    expect(tls("sslmode=require")).toMatchObject({ options: { rejectUnauthorized: false } });
    const proof = { on: true, options: { rejectUnauthorized: true } };
    for (const query of ["", "sslmode=verify-ca", "sslmode=verify-full"]) {
      expect(tls(query)).toMatchObject(proof);
    }
    expect(tls("sslmode=require&channel_binding=require")).toMatchObject(proof);
    expect(tls("sslrootcert=system&sslmode=require")).toMatchObject(proof);
    expect(tls("sslmode=verify-full&sslnegotiation=direct")).toMatchObject({ direct: true });
  });

  test.each([
    ["channelBinding=require", "channel_binding=require"],
    ["sslNegotiation=direct", "sslnegotiation=direct"],
    ["ApplicationName=shop", "application_name=shop"],
    ["application_name=shop&ApplicationName=other", "application_name=shop"],
    ["targetServerType=secondary", "target_session_attrs=standby"],
    ["targetServerType=primary", "target_session_attrs=primary"],
    ["readOnly=true", "default_transaction_read_only=true"],
    ["targetServerType=any&gssEncMode=allow&readOnly=false&tcpKeepAlive=false", ""],
  ])("readOptions() reads pgjdbc's %s as %j", (ofJdbc, ofLibpq) => {
    const read = (query: string) =>
      readOptions(`jdbc:postgresql://db.example/shop?user=ann&password=a&sslmode=require&${query}`);
    const { target: { address, startup, bindsChannel, sessionType }, problems } = read(ofJdbc);
    expect(problems).toEqual([]);
    expect(read(ofLibpq).target).toMatchObject({ startup, bindsChannel, sessionType });
    expect(JSON.stringify(address)).toBe(JSON.stringify(read(ofLibpq).target.address));
  });

  test("readOptions() does not let one spelling of channel binding weaken the other", () => {
    expect(paths("postgres://h/db?channelBinding=require&channel_binding=disable")).toEqual([
      "url?…",
    ]);
  });

  test("readOptions() accepts a Unix socket directory as the host", () => {
    expect(readOptions("postgres:///db?host=/var/run/postgresql").target.address).toMatchObject({
      host: "/var/run/postgresql",
      tls: { on: false },
    });
  });

  test.each<[string, unknown, string[]]>([
    ["a string that is not a URL", "not a url", ["url"]],
    ["another database's URL", "mysql://root@db/x", ["url"]],
    ["a broken escape", "postgres://u:%zz@h/db", ["url"]],
    ["a URL parameter that may be part of a password", "postgres://u:1?hunter2@h/db", ["url?…"]],
    ["an unknown sslmode", "postgres://h/db?sslmode=yes", ["url?sslmode"]],
    ["a file that is not there", "postgres://h/db?sslrootcert=/ca.pem", ["url?sslrootcert"]],
    ["a misspelt parameter", "postgres://h/db?sslmdoe=verify-full&serach_path=a", [
      "url?…",
      "url?…",
    ]],
    ["more ports than hosts", "postgres://one:1,two:2/db?host=three", ["port"]],
    ["an empty host", { host: "" }, ["host"]],
    ["an unknown option", { hots: "x" }, ["hots"]],
    ["inherited names", { toString: () => "" }, ["toString"]],
    ["wrong types", { port: "5432", tls: 1, onNotice: {}, types: null, scalesToZero: 1 }, [
      "port",
      "tls",
      "scalesToZero",
      "types",
      "onNotice",
    ]],
    ["wrong numbers", { port: 0, keepAliveMs: -1, statementTimeoutMs: 1.5 }, [
      "statementTimeoutMs",
      "keepAliveMs",
      "port",
    ]],
    ["invalid TLS modes", { tls: "maybe", tlsNegotiation: "later" }, ["tls", "tlsNegotiation"]],
    ["null", null, [""]],
    ["a number", 5, [""]],
  ])("postgres() reports problems for %s", (_, options, expected) => {
    expect(paths(options)).toEqual(expected);
  });

  test.each([true, false])("postgres() suggests valid modes for tls: %s", (tls) => {
    const [problem] = postgres({ tls: tls as never }).problems;
    expect(problem).toEqual({
      path: "tls",
      value: String(tls),
      allowed: expect.stringContaining("verify-full"),
    });
  });

  test("postgres() exposes scalesToZero, and renew() preserves it", () => {
    expect(postgres({}).scalesToZero).toBe(false);
    expect(postgres({ scalesToZero: true }).scalesToZero).toBe(true);
    expect(postgres({ scalesToZero: true }).renew().scalesToZero).toBe(true);
  });

  test.each([
    ["ep-cool-darkness-1.eu-central-1.aws.neon.tech", true],
    ["ep-cool-darkness-1-pooler.eu-central-1.aws.neon.tech", true],
    ["EP-COOL-1.GWC.AZURE.NEON.TECH.", true],
    ["ep-cool-1-pooler.us-east-1.postgres.vercel-storage.com", true],
    ["ep-cool-1.eu-central-1.pg.koyeb.app", true],
    ["ep-cool-1.database.eu-west-1.cloud.databricks.com", true],
    ["instance-1.database.cloud.databricks.com", false],
    ["branch1.us-east-1.xata.tech", true],
    ["db.prisma.io", true],
    ["pooled.db.prisma.io", true],
    ["db.abc.supabase.co", false],
    ["neon.tech.example.com", false],
    ["shop.cluster-abc.eu-central-1.rds.amazonaws.com", false],
  ])("postgres() infers scalesToZero from the host name %s", (host, sleeps) => {
    const url = `postgres://app:secret@${host}/shop?sslmode=require`;
    expect(postgres(url).scalesToZero).toBe(sleeps);
    expect(postgres({ host, user: "app" }).scalesToZero).toBe(sleeps);
    expect(postgres({ url, scalesToZero: !sleeps }).scalesToZero).toBe(!sleeps);
    expect(postgres(`postgres://app@127.0.0.1,${host}/shop`).scalesToZero).toBe(sleeps);
  });

  test("renew() preserves a connector's option problems", async () => {
    const renewed = postgres({ port: 0 }).renew();
    expect(renewed.problems.map(({ path }) => path)).toEqual(["port"]);
    await expect(renewed.connect({ timeoutMs: 1 })).rejects.toMatchObject({ code: "OPTION" });
  });

  test("connect() rejects with an OPTION Failure if the options are invalid", async () => {
    const connector = postgres({ port: 0, tls: "maybe" as never });
    await expect(connector.connect({ timeoutMs: 1 })).rejects.toMatchObject({
      name: "Failure",
      origin: "client",
      phase: "connecting",
      code: "OPTION",
    });
  });

  test("postgres() never throws, and its problems never contain the input strings", async () => {
    const secret = fc.string({ minLength: 12 }).filter((text) => /[^a-z ,]/.test(text));
    await fc.assert(
      fc.property(
        secret,
        fc.constantFrom(
          "",
          "postgres://u:",
          "postgres://",
          "x://",
          "postgres://h/?",
          "postgres://h/d?a=",
        ),
        (
          text,
          before,
        ) => {
          const said = JSON.stringify([
            postgres(before + text).problems,
            postgres({ url: before + text, password: text, tls: text as never }).problems,
          ]);
          expect(said.includes(JSON.stringify(text).slice(1, -1))).toBe(false);
        },
      ),
    );
  });
});

describe("readOptions() of a Hyperdrive binding", () => {
  const connectionString = "postgres://ann:secret@x.hyperdrive.local:5432/shop?sslmode=disable";

  test("assumes query caching by default, and does not read the binding yet", () => {
    const binding = {
      get connectionString(): string {
        throw new Error("Disallowed in global scope");
      },
    };
    const { target, problems } = readOptions({ hyperdrive: binding });
    expect(problems).toEqual([]);
    expect(target.hyperdrive).toEqual({ binding, cached: true });
    expect(() => atBinding(target)).toThrow(/no connectionString/);
  });

  test("takes the address and credentials from the binding, and leaves TLS to Hyperdrive", () => {
    for (const query of ["", "?sslmode=disable"]) {
      const binding = { connectionString: connectionString.replace(/\?.*/, query) };
      const { target } = readOptions({ hyperdrive: binding, cached: false });
      expect(atBinding(target)).toMatchObject({
        address: { host: "x.hyperdrive.local", port: 5432, tls: { on: false } },
        user: "ann",
        password: "secret",
        database: "shop",
        hyperdrive: { cached: false },
      });
    }
  });

  test("reports conflicting options without showing secrets", () => {
    const hyperdrive = { connectionString };
    const beside = { url: "postgres://a:secret@b/c", password: "secret", statementTimeoutMs: 5 };
    expect(paths({ hyperdrive, ...beside })).toEqual(["url", "password", "statementTimeoutMs"]);
    expect(paths({ cached: true })).toEqual(["cached"]);
    expect(paths({ hyperdrive: "HYPERDRIVE" })).toEqual(["hyperdrive"]);
    expect(JSON.stringify(postgres({ hyperdrive, ...beside }).problems)).not.toContain("secret");
  });

  test("connect() rejects with OPTION if the binding has no PostgreSQL URL", async () => {
    for (const text of [undefined, "mysql://a:secret@b/c", "secret"]) {
      const connector = postgres({ hyperdrive: { connectionString: text as string } });
      const failure = await connector.connect({ timeoutMs: 1_000 }).catch((error: unknown) =>
        error
      );
      expect(failure).toMatchObject({ origin: "client", code: "OPTION", phase: "connecting" });
      expect(String((failure as Error).message)).not.toContain("secret");
    }
  });
});
