import { describe, expect, test } from "vitest";
import { neon, type NeonOptions } from "../../../../adapters/connectors/neon/mod.ts";

const URL = "postgres://app:s3cret@ep-main.eu.neon.tech/shop";

/** What the connector sends with a first statement. */
async function sentBy(options: NeonOptions): Promise<{ url: string; connection: string }> {
  let sent: { url: string; connection: string } | undefined;
  const connector = neon({
    ...options,
    fetch: (url, { headers }) => {
      const connection = new Headers(headers).get("Neon-Connection-String") ?? "";
      sent = { url, connection };
      return Promise.resolve(new Response('{"fields":[],"rows":[]}'));
    },
  });
  const connection = await connector.connect({ timeoutMs: 1_000 });
  await connection.run("select 1", [], { prepare: true });
  if (sent === undefined) throw new Error("Nothing was sent");
  return sent;
}

describe("neon()", () => {
  test("accepts a connection string from Neon's console unchanged", async () => {
    const url = `${URL}?sslmode=require&channel_binding=require&pgbouncer=true&connection_limit=1`;
    expect(neon(url).problems).toEqual([]);
    expect(await sentBy({ url })).toEqual({
      url: "https://api.eu.neon.tech/sql",
      connection: "postgresql://app:s3cret@ep-main.eu.neon.tech/shop?application_name=holdfast",
    });
  });

  test("each endpoint has its own settings", async () => {
    const own = { url: URL, sqlUrl: "https://proxy.example/sql", applicationName: "shop é" };
    const [first, second] = await Promise.all([sentBy(own), sentBy({ url: URL })]);
    expect(first.url).toBe("https://proxy.example/sql");
    expect(first.connection).toContain("application_name=shop+%C3%A9");
    expect(second.url).toBe("https://api.eu.neon.tech/sql");
  });

  test("calls the password function for each connection, and URL-encodes the result", async () => {
    let asked = 0;
    const password = (): Promise<string> => Promise.resolve(`p@ss/${++asked}:é`);
    const { connection } = await sentBy({ url: URL, password });
    expect(connection).toContain("app:p%40ss%2F1%3A%C3%A9@ep-main");
    expect((await sentBy({ url: URL, password })).connection).toContain("p%40ss%2F2");
  });

  test("fails as not sent if the password function hangs or rejects", async () => {
    for (
      const password of [
        () => new Promise<string>(() => {}),
        () => Promise.reject(new Error("no token")),
      ]
    ) {
      const connection = await neon({ url: URL, password }).connect({ timeoutMs: 20 });
      await expect(connection.run("select 1", [], { prepare: true })).rejects.toMatchObject({
        phase: "connecting",
        connection: "broken",
      });
    }
  });

  test.each<readonly [string, unknown, string[]]>([
    ["nothing", undefined, [""]],
    ["no URL", {}, ["url"]],
    ["a string that is not a URL", "s3cret", ["url"]],
    ["a MySQL URL", "mysql://app:s3cret@host/shop", ["url"]],
    ["a URL without user and host", "postgres:///shop", ["url"]],
    // A password would go to `api.com`, or to `api.` of whoever it is.
    ["a host outside Neon", "postgres://app:s3cret@mycompany.com/shop", ["url"]],
    ["a host that ends like Neon's", "postgres://app:s3cret@not-neon.tech/shop", ["url"]],
    ["a broken escape", "postgres://app:%E0%A4%A@ep-main.eu.neon.tech/shop", ["url"]],
    ["a misspelt parameter", `${URL}?application_names3cret=1&sslmods3cret=1`, ["url?…"]],
    ["a session setting as a URL parameter", `${URL}?search_path=s3cret`, ["url?…"]],
    ["several hosts", `${URL.replace("@", "@ep-s3cret.eu.neon.tech,")}`, ["url"]],
    [
      "several bad options at once",
      {
        url: URL,
        sqlUrl: "http://proxy.example/s3cret",
        webSocketUrl: "s3cret",
        scalesToZero: 1,
        fetch: "s3cret",
        s3cret: undefined,
        other: true,
      },
      ["other", "scalesToZero", "fetch", "sqlUrl", "webSocketUrl"],
    ],
    ["an unencrypted URL for a remote host", { url: URL, webSocketUrl: "ws://proxy.example/" }, [
      "webSocketUrl",
    ]],
    ["another scheme", { url: URL, sqlUrl: "ftp://proxy.example/" }, ["sqlUrl"]],
  ])("reports %s as invalid without showing secrets", async (_, options, paths) => {
    const connector = neon(options as NeonOptions);
    expect(connector.problems.map(({ path }) => path)).toEqual(paths);
    expect(JSON.stringify(connector.problems)).not.toContain("s3cret");
    await expect(connector.connect({ timeoutMs: 1_000 })).rejects.toMatchObject({
      origin: "client",
      code: "OPTION",
      phase: "connecting",
    });
  });

  test("allows unencrypted URLs for localhost", () => {
    const options = { url: URL, sqlUrl: "http://db.localhost/sql", webSocketUrl: "ws://[::1]:1/" };
    expect(neon(options).problems).toEqual([]);
  });

  test.each([
    "db.localtest.me",
    "neon-proxy",
    "neon_local",
    "host.docker.internal",
    "172.17.0.2",
    "[fd00::2]",
  ])(
    "sends statements and transactions to the local proxy %s",
    async (host) => {
      const asked: string[] = [];
      function refuse(url: string): never {
        asked.push(url.split("?")[0] ?? "");
        throw new Error("refused");
      }
      const connector = neon({
        url: "postgres://app:pw@db.localtest.me/shop",
        sqlUrl: `http://${host}:4444/sql`,
        fetch: refuse,
        webSocket: refuse as never,
      });
      for (const text of ["select 1", "begin"]) {
        const connection = await connector.connect({ timeoutMs: 20_000 });
        await expect(connection.run(text, [], { prepare: true })).rejects.toThrow("refused");
      }
      expect(asked).toEqual([`http://${host}:4444/sql`, `ws://${host}:4444/v2`]);
    },
  );

  test.each([
    "api.eu.neon.tech",
    "notlocaltest.me",
    "10.0.0.1.example.com",
    "172.32.0.1",
    "3221225985",
    "[2001:db8::1]",
  ])(
    "refuses to send the password unencrypted to %s",
    (host) => {
      expect(neon({ url: URL, sqlUrl: `http://${host}/sql` }).problems).toMatchObject([{
        path: "sqlUrl",
      }]);
    },
  );

  test("destroy() aborts a custom fetch, and rejects even if the fetch ignores the signal", async () => {
    const signals: (AbortSignal | null | undefined)[] = [];
    const connector = neon({
      url: URL,
      fetch: (_, { signal }) => {
        signals.push(signal);
        return new Promise(() => {});
      },
    });
    const connection = await connector.connect({ timeoutMs: 1_000 });
    const running = connection.run("select 1", [], { prepare: true });
    connection.destroy();
    await expect(running).rejects.toMatchObject({ code: "CONNECTION_DESTROYED", phase: "sent" });
    expect(signals.map((signal) => signal?.aborted)).toEqual([true]);
  });
});
