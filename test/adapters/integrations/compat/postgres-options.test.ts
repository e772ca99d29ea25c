/** The options that postgres.js 4 adds, and the option `socket`, in `holdfast/compat/postgres`. */

import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Duplex } from "node:stream";
import postgres4 from "postgres-4";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import postgres from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { TestServer } from "./postgres-server.ts";

afterEach(() => void vi.unstubAllEnvs());

const SHOWN =
  "host port user pass database max min cancel_timeout max_pipeline target_session_attrs slot"
    .split(" ");

test.each<[string, object?, Record<string, string>?]>([
  ["postgres://a:b@[::1]:1,[::2]:2/c"],
  ["postgres://a@db/c", { host: "[::1]:1,[::2]" }],
  ["postgres://a:b@db/c?user=d&password=e&dbname=f"],
  ["postgres://a:b@db/c?user=d&password=e&dbname=f", { user: "g", pass: "h", db: "i" }],
  ["postgres://a@db-a,db-b/c?port=1,2"],
  ["postgres://a@db-a,db-b/c", {}, { PGPORT: "1,2" }],
  ["postgres://a@db/c?min=2&cancel_timeout=1&max_pipeline=0&slot=s"],
  ["postgres://a@db/c", {}, { PGMIN: "2", PGCANCEL_TIMEOUT: "1" }],
  ["postgres://a@db/c?target_session_attrs=any", {}, { PGTARGETSESSIONATTRS: "standby" }],
])("reads %s with %j and %j as postgres.js 4 does", (url, options = {}, variables = {}) => {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const pick = (all: object) => SHOWN.map((name) => [name, Reflect.get(all, name) ?? null]);
  expect(pick(postgres(url, options).options)).toEqual(pick(postgres4(url, options).options));
});

test("takes one host of a URL that has a port for each", () => {
  expect(postgres("postgres://a@db-a:1,db-b:2/c", { host: "db-a" }).options.port).toEqual([1]);
});

describe.skipIf(whyNoCluster())("holdfast/compat/postgres", () => {
  const server = new TestServer(0);
  const open = (options: object, url = server.url) => server.open(options, url);
  const withoutPassword = (): { url: string; user: string; password: string; port: number } => {
    const url = new URL(server.url), { username: user, password, port } = url;
    url.password = "";
    return { url: url.href, user, password: decodeURIComponent(password), port: Number(port) };
  };

  test("takes the options that only tune postgres.js, also in the URL", async () => {
    const url = `${server.url}?scheduler=false&backoff=1&publications=p&slot=s&infer=true&min=0`;
    const sql = open({ onread: false, eager_types: true, unref_sockets: true }, url);
    expect(await sql`select 1 a`).toEqual([{ a: 1 }]);
  });

  test("opens min connections once it is used", async () => {
    expect(await open({ ...server.named(), min: 3 })`select 1`).toHaveLength(1);
    await until(async () => await server.connections() >= 3, { what: "three are open" });
  });

  test("asks a function for the user, whose name is the default database", async () => {
    const { user, password, port } = withoutPassword();
    const sql = postgres(
      { host: "127.0.0.1", port, password, user: () => Promise.resolve(user) } as object,
    );
    onTestFinished(() => sql.end());
    const outcome = await sql`select current_database() a`.then(([row]) => row?.["a"], String);
    expect(outcome).toContain(user);
    expect(await open({ user: () => user })`select current_user a`).toEqual([{ a: user }]);
  });

  describe("with a password file", () => {
    function passwordFile(lines: readonly string[], mode = 0o600): string {
      const folder = mkdtempSync(join(tmpdir(), "holdfast-pgpass-")), path = join(folder, "pgpass");
      onTestFinished(() => rmSync(folder, { recursive: true }));
      writeFileSync(path, lines.join("\r\n"));
      chmodSync(path, mode);
      vi.stubEnv("PGPASSFILE", path);
      return path;
    }
    const logIn = (url: string, options = {}) =>
      open(options, url)`select 1`.then(() => "ok", (error) => error.code as string);

    test("takes the first line that matches, also for a user that a function names", async () => {
      const { url, user, password, port } = withoutPassword();
      const escaped = password.replace(/./g, "\\$&");
      passwordFile([
        "#*:*:*:*:a",
        "other:*:*:*:b",
        "*:1:*:*:c",
        `*:${port}:*:${user}:${escaped}`,
        "*:*:*:*:d",
      ]);
      expect(await logIn(url)).toBe("ok");
      expect(await logIn(url, { user: () => user })).toBe("ok");
    });

    test("reads it again for each login", async () => {
      const { url, password } = withoutPassword(),
        path = passwordFile(["*:*:*:*:old"]),
        sql = open({}, url);
      await expect(sql`select 1`).rejects.toMatchObject({ code: "28P01" });
      writeFileSync(path, `*:*:*:*:${password}`);
      await until(() => sql`select 1`.then(() => true, () => false), { what: "it logs in" });
    });

    test("prefers a password that is given", async () => {
      passwordFile(["*:*:*:*:wrong"]);
      expect(await logIn(server.url)).toBe("ok");
    });

    test("ignores a file that others may read", async () => {
      const { url, password } = withoutPassword();
      passwordFile([`*:*:*:*:${password}`], 0o644);
      expect(await logIn(url)).not.toBe("ok");
    });
  });

  describe("with the option socket", () => {
    const dial = (): Socket => connect(server.cluster.primary.port, "127.0.0.1");

    test.each<[string, () => unknown]>([
      ["a socket that is connecting", dial],
      ["the promise of a plain stream", () => {
        const socket = dial();
        return Promise.resolve(Duplex.from({ readable: socket, writable: socket } as never));
      }],
    ])("sends and reads large values over %s", async (_, socket) => {
      const sql = open({ socket, port: 1 }), text = "x".repeat(3_000_000);
      const results = await Promise.all([1, 2, 3].map(() => sql`select ${text}::text a`));
      expect(results.every(([row]) => row?.["a"] === text)).toBe(true);
    });

    test("passes the options, the host and the port, and connects again after a loss", async () => {
      const socket = vi.fn<typeof dial>(dial),
        sql = open({ ...server.named(), socket, port: 1, max: 1 });
      await sql`select 1`;
      expect(socket).toHaveBeenCalledWith(
        expect.objectContaining({ port: [1], max: 1 }),
        "127.0.0.1",
        1,
      );
      await server.terminate();
      expect(await sql`select 1 a`).toEqual([{ a: 1 }]);
      await sql.end();
      await until(() => socket.mock.results.every(({ value }) => value.destroyed), {
        what: "all are closed",
      });
    });

    test("closes a socket that arrives after the end", async () => {
      const asked = Promise.withResolvers<void>(), late = Promise.withResolvers<Socket>();
      const sql = open({ socket: () => (asked.resolve(), late.promise) });
      const failed = sql`select 1`.catch(() => "failed");
      await asked.promise;
      await sql.end({ timeout: 0 });
      const socket = dial();
      late.resolve(socket);
      expect(await failed).toBe("failed");
      await until(() => socket.destroyed, { what: "it is closed" });
    });

    test("says that the function has returned no stream", async () => {
      await expect(open({ socket: () => {} })`select 1`).rejects.toThrow("no duplex stream");
    });
  });
});
