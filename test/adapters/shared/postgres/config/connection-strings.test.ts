/** Connection strings as people have them, on a real server, beside the bare drivers. */

import { tmpdir } from "node:os";
import pg from "pg";
import postgresjs from "postgres";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { meaningOf } from "../../../../../adapters/shared/postgres/config/connection-string.ts";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { readOptions } from "../../../../../adapters/shared/postgres/config/options.ts";
import { createHoldfast } from "../../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const QUESTION = `select current_database() as database, current_user as user,
  current_setting('search_path') as path, pg_is_in_recovery() as standby`;

interface Told {
  readonly database: string;
  readonly user: string;
  readonly path: string;
  readonly standby: boolean;
}

async function byHoldfast(url: string): Promise<Told> {
  const connection = await postgres(url).connect({ timeoutMs: 5_000 });
  try {
    const { rows } = await connection.run<Told>(QUESTION, [], { prepare: true });
    return rows[0] as Told; // it has one row
  } finally {
    connection.destroy();
  }
}

async function byPostgresjs(url: string): Promise<Told> {
  const sql = postgresjs(url, { max: 1, connect_timeout: 5, fetch_types: false });
  try {
    const [row] = await sql.unsafe<Told[]>(QUESTION);
    return row as Told; // it has one row
  } finally {
    await sql.end({ timeout: 0 });
  }
}

async function byPg(url: string): Promise<Told> {
  const client = new pg.Client({ connectionString: url, connectionTimeoutMillis: 5_000 });
  client.on("error", () => {});
  try {
    await client.connect();
    const { rows } = await client.query<Told>(QUESTION);
    return rows[0] as Told; // it has one row
  } finally {
    await client.end().catch(() => {});
  }
}

const failed = (): undefined => undefined;

describe.skipIf(missing)(`Connection strings ${missing ?? ""}`, () => {
  let cluster: Cluster;
  // The server runs as another user where the tests run as root.
  const sockets = tmpdir();
  let port: number;
  let standbyPort: number;
  beforeAll(async () => {
    const settings = { unix_socket_directories: sockets };
    cluster = await startCluster({ replicas: 1, settings, auth: "scram-sha-256" });
    port = cluster.primary.port;
    standbyPort = cluster.replicas[0]?.port ?? 0;
    await cluster.primary.query("create role ann login password 'p@ss/w?r#d%'");
    await cluster.primary.query("create database shop owner ann");
    await cluster.waitCaughtUp();
  });
  afterAll(() => cluster?.stop());

  const PASSWORD = encodeURIComponent("p@ss/w?r#d%");

  const FORMS: readonly (readonly [string, Partial<Told>?])[] = [
    // The manual's forms (34.1.1.2).
    ["postgresql://ann:PASSWORD@localhost:PORT/shop"],
    ["postgresql://ann:PASSWORD@localhost:PORT/shop?connect_timeout=10&application_name=myapp"],
    ["postgresql://ann:PASSWORD@127.0.0.1:PORT,127.0.0.1:1/shop?target_session_attrs=any"],
    ["postgresql://ann:PASSWORD@127.0.0.1:1,127.0.0.1:PORT/shop"],
    ["postgresql://ann:PASSWORD@localhost:PORT/shop?options=-c%20search_path%3Dapp", {
      path: "app",
    }],
    ["postgresql:///shop?host=localhost&port=PORT&user=ann&password=PASSWORD"],
    ["postgresql:///?host=localhost&port=PORT&user=ann&password=PASSWORD&dbname=shop"],
    ["postgresql://ann:PASSWORD@SOCKETS:PORT/shop"],
    ["postgresql://name.invalid:PORT/shop?hostaddr=127.0.0.1&user=ann&password=PASSWORD&sslmode=disable"],
    ["host=localhost port=PORT dbname=shop user=ann password='p@ss/w?r#d%' connect_timeout=10"],
    // Cloud SQL's, with no host before the path.
    ["postgres://ann:PASSWORD@/shop?host=SOCKETS&port=PORT"],
    ["postgres://ann:PASSWORD@localhost/shop?host=SOCKETS&port=PORT"],
    // Prisma's.
    ["postgresql://ann:PASSWORD@localhost:PORT/shop?schema=public&connection_limit=5&pool_timeout=9"],
    ["postgresql://ann:PASSWORD@localhost:PORT/shop?schema=App&pgbouncer=true", { path: '"App"' }],
    // JDBC's.
    ["jdbc:postgresql://localhost:PORT/shop?user=ann&password=PASSWORD&currentSchema=app,public", {
      path: "app,public",
    }],
    // What Vercel makes of Supabase's.
    ["postgres://ann:PASSWORD@localhost:PORT/shop?supa=base-pooler.x&workaround=supabase-pooler"],
    // Settings, as postgres.js sends them.
    ["postgres://ann:PASSWORD@localhost:PORT/shop?search_path=app&statement_timeout=5000", {
      path: "app",
    }],
    // Copied from HTML or XML.
    ["postgres://ann:PASSWORD@localhost:PORT/shop?connect_timeout=5&amp;search_path=app", {
      path: "app",
    }],
    // Other ways to write the scheme.
    ["pg://ann:PASSWORD@localhost:PORT/shop"],
    ["postgresql+asyncpg://ann:PASSWORD@localhost:PORT/shop"],
    ["jdbc:postgresql://localhost:PORT/shop?user=ann&password=PASSWORD"],
    // An @ in a password needs no escape, and a file ends in a line's end.
    ["postgres://ann:p@ss%2Fw%3Fr%23d%25@localhost:PORT/shop\n"],
    ["postgres://ann:PASSWORD@localhost:PORT/shop?ssl=false"],
  ];
  test.each(FORMS.map(([form, said = {}]) => ({ form, said })))(
    "$form connects with the same database and user as other drivers",
    async ({ form, said }) => {
      const url = form.replaceAll("PASSWORD", PASSWORD).replaceAll("PORT", String(port))
        .replace("@SOCKETS", `@${encodeURIComponent(sockets)}`).replace("SOCKETS", sockets);
      expect(postgres(url).problems).toEqual([]);
      const here = await byHoldfast(url);
      expect(here).toEqual({
        database: "shop",
        user: "ann",
        path: '"$user", public',
        standby: false,
        ...said,
      });
      for (const bare of [await byPostgresjs(url).catch(failed), await byPg(url).catch(failed)]) {
        // Where it takes the string at all; pg drops the settings.
        if (bare !== undefined) {
          expect(here).toMatchObject({ database: bare.database, user: bare.user });
        }
      }
    },
  );

  test("a multi-host URL selects the primary unless target_session_attrs asks otherwise", async () => {
    const url = `postgres://ann:${PASSWORD}@127.0.0.1:${standbyPort},127.0.0.1:${port}/shop`;
    const isStandby = async (kind: string): Promise<boolean> =>
      (await byHoldfast(`${url}${kind === "" ? "" : `?target_session_attrs=${kind}`}`)).standby;
    expect(await isStandby("")).toBe(false);
    expect(await isStandby("any")).toBe(true);
    expect(await isStandby("read-write")).toBe(false);
    expect(await isStandby("primary")).toBe(false);
    expect(await isStandby("standby")).toBe(true);
    expect(await isStandby("read-only")).toBe(true);
    expect(await isStandby("prefer-standby")).toBe(true);
    const alone = `postgres://ann:${PASSWORD}@127.0.0.1:${standbyPort},127.0.0.1:1/shop`;
    expect((await byHoldfast(alone)).standby).toBe(true);
    await expect(byHoldfast(`${alone}?target_session_attrs=primary`)).rejects.toMatchObject({
      phase: "connecting",
      code: "ECONNREFUSED",
    });
  });

  test("a multi-host endpoint can write when the standby is listed first", async () => {
    const [first, second] = [standbyPort, port].map((one) => `127.0.0.1:${one}`);
    const url = `postgres://ann:${PASSWORD}@${first},${second}/shop`;
    await using db = createHoldfast({ endpoints: [{ id: "a", connector: postgres(url) }] });
    await db.execute("create table if not exists written (n int)");
    const { rowsAffected } = await db.execute("insert into written values (1)");
    expect(rowsAffected).toBe(1);
  });

  test("server settings in a URL are distinguished from other libraries' parameters", async () => {
    const settings = await cluster.primary.query<{ name: string }>(
      `select name from pg_settings where context = 'user' and category <> 'Developer Options'`,
    );
    const missed = settings.map(({ name }) => name).filter((name) => meaningOf(name) !== "setting");
    // These two are read by name.
    expect(missed.sort()).toEqual(["application_name", "client_encoding"]);
    const foreign = "connection_limit pool_timeout socket_timeout statement_cache_size max pool " +
      "pool_max_conns supa workaround idle_timeout max_lifetime single_use_connections " +
      "default_query_exec_mode statement_cache_capacity pool_health_check_period max_pipeline";
    expect(foreign.split(" ").filter((name) => meaningOf(name) !== "foreign")).toEqual([]);
  });
});

describe("Connection string validation", () => {
  test.each([
    ["postgres://ann:hunt/er2@db.example/shop", "an unescaped /", "%2F"],
    ["postgres://ann:12/er2@db.example/shop", "an unescaped /", "%2F"],
    ["postgres://ann:hu@nt/er2@db.example/shop", "an unescaped /", "%2F"],
    ["postgres://ann:hunt?er2@db.example/shop", "an unescaped ?", "%3F"],
    ["postgres://ann:12?er=2@db.example/shop", "an unescaped ?", "%3F"],
    ["postgres://ann:hunt?er2@db.example/shop?sslmode=require", "an unescaped ?", "%3F"],
    ["postgres://ann:hunt#er2@db.example/shop", "an unescaped #", "%23"],
    ["postgres://ann:hunt%er2@db.example/shop", "a URL with a broken %-escape", "%25"],
    ["'postgres://ann:hunter2@db.example/shop'", "a string in quotation marks", "Remove them"],
    ["“postgres://ann:hunter2@db.example/shop”", "a string in quotation marks", "Remove them"],
    ["psql 'postgres://ann:hunter2@db.example/shop'", "a psql command", "only the URL"],
    ["DATABASE_URL=postgres://ann:hunter2@db.example/shop", "sets a variable", "only the URL"],
    ['export PG_URL="postgres://ann:hunter2@db.example/shop"', "sets a variable", "only the URL"],
    ['$ psql "postgres://ann:hunter2@db.example/shop"', "a psql command", "only the URL"],
    ["database_url=postgres://ann:hunter2@db.example/shop", "sets a variable", "only the URL"],
    ["DATABASE_URL: postgres://ann:hunter2@db.example/shop", "sets a variable", "only the URL"],
    ["DATABASE_URL=host=db.example user=ann", "sets a variable", "only the URL"],
    ["${DATABASE_URL}", "the name of a variable", "not expanded"],
    ["", "an empty string", "postgres://"],
    [" \r\n", "an empty string", "postgres://"],
    ["undefined", "is its environment variable set?", "postgres://"],
    ["postgres://ann:hunter2@db.example/shop?gssencmode=require", "require", "verify-full"],
    ["prisma+postgres://accelerate.example/?api_key=hunter2", "Prisma's own proxy", "postgres://"],
    ["postgres://ann:hunter2@db.example:port/shop", "a host or a port", "host:port"],
  ])("%s: the problem suggests a fix and hides the credentials", (url, value, allowed) => {
    const { problems } = postgres(url);
    expect(problems).toHaveLength(1);
    expect(problems[0]?.value).toContain(value);
    expect(problems[0]?.allowed).toContain(allowed);
    expect(JSON.stringify(problems)).not.toMatch(/hunt|er2|ann/);
  });

  test("a promise is reported with a hint to await it", () => {
    expect(postgres(Promise.resolve("postgres://db.example/shop") as never).problems)
      .toMatchObject([{ value: "a promise", allowed: expect.stringContaining("await") }]);
  });

  test.each([undefined, { url: undefined }])(
    "%j is reported with a hint about an unset environment variable",
    (given) => {
      expect(postgres(given as never).problems[0]?.value).toContain("environment variable");
    },
  );

  test.each([
    "\ufeffpostgres://ann@db.example/shop\r\n",
    "\u00a0postgres://ann@db.example/shop\u200b",
    "\ufeffhost=db.example\r\nuser=ann\tdbname=shop\r\n",
  ])("a byte order mark and whitespace are ignored in %j", (text) => {
    expect(readOptions(text)).toEqual(readOptions("postgres://ann@db.example/shop"));
  });

  test.each(["sslmdoe=verify-full", "ssl_mode=verify-full", "tls=on", "sslmode=ture"])(
    "%s is refused: it must not weaken TLS",
    (query) => {
      expect(readOptions(`postgres://db.example/?${query}`).problems).toHaveLength(1);
    },
  );

  test.each([
    ["max=5", true],
    ["ssl=true", true],
    ["sslmode=require&sslaccept=strict", true],
    ["ssl=require", false],
    ["sslmode=no-verify", false],
    ["sslaccept=accept_invalid_certs", false],
    ["uselibpqcompat=true&sslmode=require", false],
  ])("%s means TLS; the certificate is checked: %s", (query, rejectUnauthorized) => {
    expect(readOptions(`postgres://db.example/?${query}`)).toMatchObject({
      problems: [],
      target: { address: { tls: { on: true, options: { rejectUnauthorized } } } },
    });
  });
});
