import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import { sql } from "drizzle-orm";
import { Hono } from "hono";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { drizzle } from "../../../../adapters/integrations/drizzle/mod.ts";
import { holdfastMiddleware, type SessionEnv } from "../../../../adapters/apps/http/mod.ts";
import { connect, postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast, sessionPerRequest } from "../../../../mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { pausedReplica } from "./paused-replica.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const COOKIE = /^__Host-holdfast-bookmark=hf1\.[\w.]+; Max-Age=3600; Path=\/; HttpOnly; Secure;/;
const CARRIED = { bookmark: "cookie" } as const;

/** A promise, and what resolves it. */
function signal(): [Promise<void>, () => void] {
  let resolve = (): void => {};
  const promise = new Promise<void>((given) => resolve = given);
  return [promise, resolve];
}

describe.skipIf(missing)(`the current session ${missing ?? ""}`, () => {
  const urls = pausedReplica();
  let db: Holdfast;
  beforeAll(() => {
    db = connect(urls(), { readPreference: "secondary", alerts: false });
  });
  afterAll(() => db?.close());

  const write = (): Promise<unknown> => db.query("insert into orders values (1)");
  /** Whether it reads from the primary: the replica has no order. */
  const sees = async (): Promise<boolean> =>
    (await db.query("select from orders limit 1")).rows.length > 0;
  const cookieOf = (header: string | null | undefined): string => header?.split(";")[0] ?? "";

  /** Serves a handler of `node:http` for this test, and returns its URL. */
  async function serve(
    handler: (request: IncomingMessage, response: ServerResponse) => void,
  ): Promise<string> {
    const wrapped = sessionPerRequest(db, handler, CARRIED);
    const server = createServer((...args) => void wrapped(...args)).listen(0, "127.0.0.1");
    onTestFinished(() => void server.close());
    await once(server, "listening");
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  }

  describe("withSession", () => {
    test("reads its own write, without affecting a concurrent session or later calls", async () => {
      const [written, resolve] = signal();
      const seen = await Promise.all([
        db.withSession(() => write().then(resolve).then(sees)),
        db.withSession(() => written.then(sees)),
      ]);
      expect([...seen, await sees()]).toEqual([true, false, false]);
    });

    test("takes a bookmark, or null for none", async () => {
      const bookmark = await db.withSession((session) => write().then(() => session.bookmark()));
      expect(await db.withSession(sees, { bookmark })).toBe(true);
      expect(await db.withSession(sees, { bookmark: null })).toBe(false);
    });

    test("applies its defaults to a lazy ORM query that is returned without await", async () => {
      const orm = drizzle(db);
      const ask = () => orm.select({ is: sql`pg_is_in_recovery()` }).from(sql`(values (1)) as t`);
      expect(await db.withSession(ask)).toEqual([{ is: true }]);
      expect(await db.withSession(ask, { readPreference: "primary" })).toEqual([{ is: false }]);
    });

    test("nested sessions read each other's writes", async () => {
      expect(await db.withSession(() => db.withSession(write).then(sees))).toBe(true);
      expect(await db.withSession(() => write().then(() => db.withSession(sees)))).toBe(true);
    });

    test("its signal aborts the callback's calls, but not calls made after the callback ends", async () => {
      const abort = new AbortController();
      const [later, resolve] = signal();
      let leftBehind: Promise<boolean> | undefined;
      const working = db.withSession(async () => {
        await write();
        leftBehind = later.then(sees);
        abort.abort();
        await sees();
      }, { signal: abort.signal });
      await expect(working).rejects.toMatchObject({ code: "ABORTED" });
      resolve();
      expect(await leftBehind).toBe(true);
    });

    test("does not affect another client", async () => {
      await using other = connect(urls(), { readPreference: "secondary" });
      const ask = () => other.query("select 1");
      expect((await db.withSession(ask, { readPreference: "primary" })).servedBy).toBe("db2");
    });
  });

  describe("sessionPerRequest", () => {
    test("sets no cookie if that is turned off, or for a request that wrote nothing", async () => {
      const request = new Request("https://shop.example/");
      const answer = (work: () => Promise<unknown>) => async (_request: Request) =>
        Response.json(await work());
      const responses = [
        await sessionPerRequest(db, answer(write), { bookmark: "none" })(request),
        await sessionPerRequest(db, answer(sees), CARRIED)(request),
      ];
      expect(responses.map(({ headers }) => headers.get("set-cookie"))).toEqual([null, null]);
    });

    test("adds its cookie to a copy of an immutable, shared response", async () => {
      const shared = Response.redirect("https://shop.example/done", 303);
      const handler = sessionPerRequest(
        db,
        (_request: Request) => write().then(() => shared),
        CARRIED,
      );
      const { status, headers } = await handler(new Request("https://shop.example/"));
      expect([status, headers.get("location")]).toEqual([303, "https://shop.example/done"]);
      expect(headers.get("set-cookie")).toMatch(COOKIE);
      expect(shared.headers.has("set-cookie")).toBe(false);
    });

    test.each(["nonsense", "hf1.1.1.1", "hf9.x", "x".repeat(5_000)])(
      "ignores a corrupt cookie (%#)",
      async (value) => {
        const headers = { cookie: `__Host-holdfast-bookmark=${value}` };
        const handler = sessionPerRequest(db, (_request: Request) => sees(), CARRIED);
        expect(await handler(new Request("https://shop.example/", { headers }))).toBe(false);
      },
    );

    test("wraps each handler of a Worker and preserves `this`", async () => {
      const worker = sessionPerRequest(db, {
        port: 8080,
        fetch(_request: Request) {
          return this.port;
        },
        scheduled: () => write().then(sees),
      });
      expect(await Promise.resolve(worker.fetch(new Request("https://shop.example/")))).toBe(8080);
      expect(await worker.scheduled()).toBe(true);
    });

    test("wraps SvelteKit's handle, and carries the bookmark in a header", async () => {
      const handle = sessionPerRequest(db, async ({ event }: { event: { request: Request } }) => {
        if (event.request.method === "POST") await write();
        return Response.json(await sees());
      }, { bookmark: "header" });
      const send = (init: RequestInit) =>
        handle({ event: { request: new Request("https://shop.example/", init) } });
      const bookmark = (await send({ method: "POST" })).headers.get("holdfast-bookmark") ?? "";
      expect(await (await send({ headers: { "holdfast-bookmark": bookmark } })).json()).toBe(true);
    });

    test("on Lambda carries the cookie in both formats of payload", async () => {
      const writing = (result: object) =>
        sessionPerRequest(db, (_event: object) => write().then(() => result), CARRIED);
      const reading = sessionPerRequest(db, (_event: object) => sees(), CARRIED);
      const second = { version: "2.0", headers: {} };
      const answer = await writing({ statusCode: 201, cookies: ["a=1"] })(second);
      expect(answer).toEqual({ statusCode: 201, cookies: ["a=1", expect.stringMatching(COOKIE)] });
      expect(await writing({ id: 1 })(second)).toMatchObject({ statusCode: 200, body: '{"id":1}' });
      expect(await writing({ statusCode: 201 })({ headers: null })).toEqual({
        statusCode: 201,
        multiValueHeaders: { "set-cookie": [expect.stringMatching(COOKIE)] },
      });
      const cookie = cookieOf((answer as { cookies: string[] }).cookies[1]);
      expect(await reading({ ...second, cookies: ["a=1", cookie] })).toBe(true);
      expect(await reading({ headers: { Cookie: cookie } })).toBe(true);
    });

    test.each<[string, (response: ServerResponse) => unknown]>([
      ["end", (response) => response.setHeader("set-cookie", "a=1").end("done")],
      ["writeHead", (response) => response.writeHead(200, { "Set-Cookie": "a=1" }).end("done")],
      [
        "a list of headers",
        (response) => response.writeHead(200, ["set-cookie", "a=1"]).end("done"),
      ],
      [
        "pipe",
        (response) => Readable.from(["do", "ne"]).pipe(response.setHeader("set-cookie", "a=1")),
      ],
    ])("on node:http sets the cookie beside the handler's own: %s", async (_, answer) => {
      const handler = (request: IncomingMessage, response: ServerResponse): void => {
        // In a listener of the request, which its socket calls.
        request.resume().on("end", () => {
          if (request.method === "POST") void write().then(() => answer(response));
          else void sees().then((seen) => response.end(String(seen)));
        });
      };
      const url = await serve(handler);
      const written = await fetch(url, { method: "POST", body: "x".repeat(300_000) });
      const cookies = written.headers.getSetCookie();
      expect(await written.text()).toBe("done");
      expect(cookies).toEqual(["a=1", expect.stringMatching(COOKIE)]);
      const read = (cookie: string) => fetch(url, { headers: { cookie } }).then((r) => r.text());
      expect([await read(cookieOf(cookies[1])), await read("a=1")]).toEqual(["true", "false"]);
    });

    test("on node:http, a response delayed for its cookie behaves as if already sent", async () => {
      const seen: unknown[] = [];
      const codeOf = (call: () => unknown): unknown => {
        try {
          return call();
        } catch (error) {
          return (error as { code?: string }).code;
        }
      };
      const url = await serve((_request, response) =>
        void write().then(() => {
          seen.push(codeOf(() => response.end({})), codeOf(() => response.writeHead(0)));
          response.statusCode = 201;
          response.end("first");
          response.statusCode = 404;
          seen.push(response.headersSent, response.writableEnded);
          seen.push(
            codeOf(() => response.setHeader("a", "1")),
            codeOf(() => response.writeHead(200)),
          );
        })
      );
      const response = await fetch(url);
      expect([response.status, await response.text()]).toEqual([201, "first"]);
      expect(response.headers.get("set-cookie")).toMatch(COOKIE);
      expect(seen).toEqual([
        "ERR_INVALID_ARG_TYPE",
        "ERR_HTTP_INVALID_STATUS_CODE",
        true,
        true,
        "ERR_HTTP_HEADERS_SENT",
        "ERR_HTTP_HEADERS_SENT",
      ]);
    });

    test.each<[string, (response: ServerResponse, cookies: string[]) => ServerResponse]>([
      ["setHeader", (response, cookies) => response.setHeader("set-cookie", cookies)],
      ["writeHead", (response, cookies) => response.writeHead(200, { "set-cookie": cookies })],
      [
        "writeHead with a list",
        (response, cookies) =>
          response.writeHead(200, ["set-cookie", cookies, "set-cookie", "b=2"]),
      ],
    ])(
      "on node:http, does not mutate the cookie array passed to %s",
      async (_name, set) => {
        const cookies = ["a=1"];
        const url = await serve((_request, response) =>
          void write().then(() => set(response, cookies).end())
        );
        const sent = (await fetch(url)).headers.getSetCookie();
        expect([sent[0], sent.at(-1)]).toEqual(["a=1", expect.stringMatching(COOKIE)]);
        expect(cookies).toEqual(["a=1"]);
      },
    );

    test("throws at once for an invalid handler or invalid options", () => {
      expect(() => sessionPerRequest(db, class {})).toThrow(/in a method of a class/i);
      expect(() => sessionPerRequest(db, {})).toThrow(/object with fetch/);
      expect(() => sessionPerRequest(db, sees, { bookmark: true as never })).toThrow(
        /one of cookie/,
      );
      expect(() => sessionPerRequest(db, sees, { cookie: true } as never)).toThrow(
        /options\.cookie/,
      );
    });
  });

  type Fetch = (request: Request) => Response | Promise<Response>;
  type Wrap = (handler: Fetch, bookmark: "cookie" | "header" | "none") => Fetch;
  const wrapper: Wrap = (handler, bookmark) => sessionPerRequest(db, handler, { bookmark });
  const middleware: Wrap = (handler, bookmark) =>
    new Hono().use(holdfastMiddleware(db, { bookmark })).all("/", (c) => handler(c.req.raw)).fetch;
  const route: Fetch = async ({ method }) => {
    if (method === "POST") await write();
    return Response.json(await sees());
  };
  const ask = async (handler: Fetch, init: RequestInit = {}) =>
    await handler(new Request("https://shop.example/", init));

  describe.each([
    ["a wrapper in a wrapper", wrapper, wrapper],
    ["the middleware in a wrapper", wrapper, middleware],
    ["a wrapper in the middleware", middleware, wrapper],
  ])("%s", (_name, outer, inner) => {
    test.each(
      [
        ["cookie", "none"],
        ["none", "cookie"],
        ["cookie", "cookie"],
        ["header", "header"],
      ] as const,
    )("with %s outside and %s inside, both read the caller's writes", async (a, b) => {
      const app = outer(async (request) => {
        const response = await inner(route, b)(request);
        return Response.json([await response.json(), await sees()], response);
      }, a);
      const written = await ask(app, { method: "POST" });
      const headers = {
        cookie: cookieOf(written.headers.get("set-cookie")),
        "holdfast-bookmark": written.headers.get("holdfast-bookmark") ?? "",
      };
      const answers = [written, await ask(app, { headers }), await ask(app)];
      expect(await Promise.all(answers.map((one) => one.json())))
        .toEqual([[true, true], [true, true], [false, false]]);
    });

    test("a corrupt cookie does not hide the outer handler's write", async () => {
      const app = outer((request) => write().then(() => inner(route, "cookie")(request)), "none");
      const headers = { cookie: "__Host-holdfast-bookmark=hf1.1.1.1" };
      expect(await (await ask(app, { headers })).json()).toBe(true);
    });
  });

  test("requests to a server that was started in withSession share no session", () =>
    db.withSession(async () => {
      const app = wrapper(route, "none");
      await ask(app, { method: "POST" });
      expect(await (await ask(app)).json()).toBe(false);
    }));

  describe("holdfastMiddleware", () => {
    function appOn(client: Holdfast, options = {}): Hono<SessionEnv> {
      return new Hono<SessionEnv>().use(holdfastMiddleware(client, options)).all("/", async (c) => {
        if (c.req.method === "POST") await client.query("insert into orders values (1)");
        return c.text((await client.query("select 1")).servedBy);
      });
    }

    test("runs a client of connect() in the request's session", async () => {
      const app = appOn(db);
      const written = await app.request("/", { method: "POST" });
      const headers = { cookie: cookieOf(written.headers.get("set-cookie")) };
      const answers = [written, await app.request("/", { headers }), await app.request("/")];
      expect(await Promise.all(answers.map((one) => one.text()))).toEqual(["db1", "db1", "db2"]);
    });

    test("throws with a usage hint if it is passed to Hono without being called", () => {
      expect(() => holdfastMiddleware({} as never, (() => {}) as never)).toThrow(
        "app.use(holdfastMiddleware(db))",
      );
    });

    test("does not touch a lazily created client before the first request", () => {
      const read: unknown[] = [];
      holdfastMiddleware(new Proxy(db, { get: (_db, name) => void read.push(name) }));
      expect(read).toEqual([]);
    });

    test("scopes a client of createHoldfast() only with scope: true", async () => {
      const endpoints = urls().map((url, n) => ({ id: `n${n}`, connector: postgres(url) }));
      await using client = createHoldfast({ endpoints, readPreference: "secondary" });
      const post = async (options: object) =>
        (await appOn(client, options).request("/", { method: "POST" })).text();
      expect([await post({}), await post({ scope: true })]).toEqual(["n1", "n0"]);
    });
  });
});
