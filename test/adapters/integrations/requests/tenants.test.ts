import { AsyncResource } from "node:async_hooks";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { Agent, get, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { StreamableFile } from "@nestjs/common";
import Fastify from "fastify";
import { type Context, Hono } from "hono";
import { Kysely, sql } from "kysely";
import { drizzle as drizzleOnPg } from "drizzle-orm/node-postgres";
import { defer, firstValueFrom } from "rxjs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { copyFrom, copyTo } from "../../../../adapters/integrations/copy/mod.ts";
import { drizzle } from "../../../../adapters/integrations/drizzle/mod.ts";
import {
  hashToken,
  holdfastApp,
  holdfastMiddleware,
  newToken,
} from "../../../../adapters/apps/http/mod.ts";
import { HoldfastDialect } from "../../../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { type Holdfast, sessionMiddleware, sessionPerRequest } from "../../../../mod.ts";
import * as core from "../../../../src/entries/core.ts";
import { TENANT_FILES } from "../../../package/examples/next-tenants.ts";
import { as, missing, tenants } from "../../../system/tenants/tenants.ts";
import { APPS, chunks, express, listen, nodeStream, visible, webStream } from "./framework-apps.ts";

const [ALL, NONE] = ["50 tenants", "0 tenants"];
const NAMES = ["t1", "t2", "t3"];

const tenant = {
  role: "member",
  settings(given: Context | Request | IncomingMessage): Record<string, string> {
    const { headers } = "finalized" in given ? given.req.raw : given;
    const name = headers instanceof Headers ? headers.get("tenant") : headers["tenant"];
    // oxlint-disable-next-line typescript/only-throw-error -- how a caller is refused
    if (name === "unknown") throw new Response("who?", { status: 401 });
    return typeof name === "string" ? { "app.tenant": name } : {};
  },
};
/** A request from outside, as a framework passes it on. */
const requestOf = (name?: string, url = "https://shop.example/"): Request =>
  new Request(url, { headers: { host: "shop.example", ...(name && { tenant: name }) } });

test("the manual's line for each framework is one that the tests run", () => {
  const read = (path: string) => readFileSync(new URL(path, import.meta.url), "utf8");
  const lines = read("../../../../docs/multi-tenancy.md").match(/(?<=\| `)[^`]*\(db, [^`]*/g);
  const tested = read("framework-apps.ts") + Object.values(TENANT_FILES).join();
  expect(lines?.filter((line) => tested.includes(line))).toHaveLength(6);
});

describe.skipIf(missing)("a tenant for each request", () => {
  const place = tenants();
  let db: Holdfast;
  beforeAll(() => void (db = place.open("direct")));
  afterAll(() => db.close());

  describe("a new request", () => {
    test.each(["before", "after"])(
      "has its own session, with a shared callback %s the middleware",
      async (where) => {
        let first: AsyncResource | undefined;
        const app = express();
        if (where === "after") app.use(sessionMiddleware(db, tenant));
        app.use((_req, _res, next) => first ? first.runInAsyncScope(next) : next());
        app.use(sessionMiddleware(db, where === "before" ? tenant : {}));
        app.use(async (_req, res) => {
          if (first) return res.end(await visible(db));
          first = new AsyncResource("socket");
          return res.flushHeaders();
        });
        const url = await listen(app);
        await fetch(requestOf("t1", url));
        expect(await (await fetch(url)).text()).toBe(NONE);
        expect(await (await fetch(requestOf("t2", url))).text()).toBe("t2");
      },
    );

    test("inherits no settings and no writes from a running one, and neither does its settings function", async () => {
      const seen: unknown[] = [];
      const options = { role: async () => (seen.push(await visible(db)), "member") };
      const look = async (_given: unknown) => {
        seen.push(await visible(db), await db.withSession((session) => session.bookmark()));
        return new Response();
      };
      await sessionPerRequest(db, async (_request: Request) => {
        await db.query("insert into entry default values");
        await sessionPerRequest(db, look, options)(requestOf());
        await new Hono().use(holdfastMiddleware(db, options)).get("/", look).fetch(requestOf());
      }, tenant)(requestOf("t1"));
      expect(seen).toEqual([ALL, NONE, undefined, ALL, NONE, undefined]);
    });

    test("to the HTTP API has the tenant of its own middleware, and not that of a running request", async () => {
      const token = newToken();
      const api = holdfastApp(db, {
        tokens: [{ name: "app", hash: await hashToken(token), scopes: ["read"] }],
      });
      const ask = async (app: Pick<Hono, "request">) =>
        await (await app.request("/query", {
          method: "POST",
          headers: { host: "shop.example", authorization: `Bearer ${token}`, tenant: "t2" },
          body: JSON.stringify({
            statement: "select nullif(current_setting('app.tenant', true), '') as id",
          }),
        })).json();
      expect(await sessionPerRequest(db, (_request: Request) => ask(api), tenant)(requestOf("t1")))
        .toMatchObject({ error: { code: "USAGE" } });
      expect(await ask(new Hono().use(sessionMiddleware(db, tenant)).route("/", api)))
        .toMatchObject({ rows: [{ id: "t2" }] });
    });

    test("is known by its wrapper, if only the path differs", async () => {
      const handler = sessionPerRequest(
        db,
        ({ url }: Request): Promise<string> =>
          url.endsWith("t1") ? handler(requestOf()) : visible(db),
        {
          role: "member",
          settings: ({ url }: Request) => url.endsWith("t1") ? { "app.tenant": "t1" } : {},
        },
      );
      expect(await handler(requestOf(undefined, "https://shop.example/t1"))).toBe(NONE);
    });

    test("inherits nothing from the session that started the server", () =>
      db.withSession(async () => {
        const app = express();
        app.use(async (_req, res) => res.end(await visible(db)));
        const url = await listen(sessionPerRequest(db, app, tenant));
        expect(await (await fetch(url)).text()).toBe(NONE);
      }, as("t1")));

    test("inherits nothing from the last one on its socket", async () => {
      const app = Fastify().get("/open", () => visible(db))
        .get("/", { onRequest: sessionMiddleware(db, tenant) }, () => nodeStream(db));
      await app.ready();
      const url = await listen(app.server);
      const agent = new Agent({ keepAlive: true, maxSockets: 1 });
      const ask = (path: string, headers = {}) =>
        new Promise<IncomingMessage>((got) => get(url + path, { agent, headers }, got))
          .then(async (response) => (await text(response)).trim());
      expect(await Promise.all([ask("/", { tenant: "t1" }), ask("/open"), ask("/")])).toEqual([
        "t1",
        ALL,
        NONE,
      ]);
    });
  });

  describe("a subrequest", () => {
    const look = async () => {
      const bookmark = await db.withSession((session) => session.bookmark());
      return `${await visible(db)}, ${bookmark ? "with" : "without"} writes`;
    };
    const write = () => db.query("insert into entry default values");
    const appWith = (options: object) =>
      new Hono().use(sessionMiddleware(db, options)).get(
        "/inner",
        async (c) => c.text(await look()),
      );
    const textOf = async (response: Response | Promise<Response>) => await (await response).text();
    const HEADERS = Object.entries<(of: Request) => Headers>({
      "no headers": () => new Headers(),
      "its caller's headers": ({ headers }) => headers,
      "more headers": ({ headers }) =>
        new Headers([...headers, ["accept", "text/csv"], ["x-more", "1"]]),
    });

    describe.each(HEADERS)("with %s", (_name, headersOf) => {
      test.each(Object.entries<(app: Hono) => Hono>({
        "its own application": (app) => app,
        "another application": () => appWith({}),
        "one that adds a setting": () => appWith({ settings: { "app.locale": "de" } }),
      }))("to %s has its caller's tenant and writes", async (_to, target) => {
        const app = appWith(tenant);
        app.get("/", async (c) => {
          await write();
          return await target(app).request("/inner?page=2", { headers: headersOf(c.req.raw) });
        });
        expect(await Promise.all(NAMES.map((name) => textOf(app.fetch(requestOf(name))))))
          .toEqual(NAMES.map((name) => `${name}, with writes`));
      });

      test("keeps the tenant after its caller was answered", async () => {
        let resume = () => {};
        const answered = new Promise<void>((resolve) => resume = resolve);
        const { late } = await sessionPerRequest(db, (request: Request) => ({
          late: answered.then(() => appWith({}).request("/inner", { headers: headersOf(request) })),
        }), tenant)(requestOf("t1"));
        resume();
        expect(await textOf(late)).toBe("t1, without writes");
      });
    });

    test("may choose another tenant, and its caller sees its writes", async () => {
      const app = appWith(tenant).post("/", async (c) => (await write(), c.text(await look())));
      app.get(
        "/",
        async (c) =>
          c.json([
            await textOf(app.request("/", { method: "POST", headers: { tenant: "t2" } })),
            await look(),
          ]),
      );
      expect(await (await app.fetch(requestOf("t1"))).json()).toEqual([
        "t2, with writes",
        "t1, with writes",
      ]);
    });

    test("by Fastify's inject has its caller's tenant and writes", async () => {
      const app = Fastify().addHook("onRequest", sessionMiddleware(db, tenant)).get("/inner", look);
      await app.get("/", () => write().then(async () => (await app.inject("/inner")).body)).ready();
      expect(await textOf(fetch(requestOf("t1", await listen(app.server))))).toBe(
        "t1, with writes",
      );
    });

    test.each([["node", []], ["deno", ["run", "-A"]], ["bun", []]])(
      "on %s is told from a request from outside in the same context",
      async (runtime, flags) => {
        const path = (name: string) => fileURLToPath(new URL(name, import.meta.url));
        const args = [...flags, path("subrequests-process.ts"), place.cluster.primary.url()];
        const { stdout } = await promisify(execFile)(
          path(`../../../../node_modules/.bin/${runtime}`),
          args,
        );
        const seen = { subrequests: ["t1", "t1"], outside: ["none", "none", "none", "none"] };
        expect(JSON.parse(stdout)).toEqual({ running: seen, answered: seen });
      },
    );
  });

  test("a wrapper inherits for a copy of the request, without a request, and from a withSession that awaits it", async () => {
    const inner = sessionPerRequest(db, (_given: unknown) => visible(db));
    const outer = sessionPerRequest(db, (request: Request) => {
      const moved = new Request("https://shop.example/moved", request);
      return Promise.all(
        [request.clone(), moved, { request }, { headers: {} }, 7].map((one) => inner(one)),
      );
    }, tenant);
    expect(new Set(await outer(requestOf("t1")))).toEqual(new Set(["t1"]));
    expect(await db.withSession(() => visible(db).then(() => inner(requestOf())), as("t2"))).toBe(
      "t2",
    );
  });

  test("a wrapper that has ended passes nothing to the next one", async () => {
    const look = (..._args: unknown[]) => visible(db);
    const url = await listen(async (req, res) => {
      await sessionPerRequest(db, look, tenant)(req, res);
      res.end(await sessionPerRequest(db, look)(req, res));
    });
    expect(await (await fetch(requestOf("t1", url))).text()).toBe(ALL);
  });

  test("behind a Fastify hook a handler runs once, and not at all if the settings fail", async () => {
    const runs: Promise<string>[] = [];
    const route = () => runs[runs.push(visible(db)) - 1];
    const failing = sessionMiddleware(db, { role: () => Promise.reject(new Error("no")) });
    const app = Fastify().addHook("onRequest", sessionMiddleware(db, tenant))
      .get("/", route).get("/fails", { preHandler: failing }, route);
    await app.inject({ url: "/", headers: { tenant: "t1" } });
    expect((await app.inject("/fails")).statusCode).toBe(500);
    expect(await Promise.all(runs)).toEqual(["t1"]);
  });

  test("a wrapped Fastify route that neither sends nor returns a body gets an empty one", async () => {
    const app = Fastify().get("/", sessionPerRequest(db, () => {}, tenant));
    expect(await app.inject("/")).toMatchObject({ statusCode: 200, body: "" });
  });

  test("a lazy result of withSession keeps its tenant, also one that tenants share", async () => {
    const iterable = { [Symbol.asyncIterator]: () => chunks(db) };
    const observable = defer(() => visible(db));
    for (const name of NAMES) {
      const made = <T>(make: () => T) => db.withSession(make, as(name));
      const seen = await Promise.all([
        made(() => chunks(db)).then(text),
        made(() => iterable).then(text),
        made(() => nodeStream(db)).then(text),
        made(() => webStream(db)).then((body) => new Response(body).text()),
        made(() => new Response(webStream(db))).then((response) => response.text()),
        made(() => new StreamableFile(nodeStream(db))).then((file) => text(file.getStream())),
        made(() => observable).then((one) => firstValueFrom(one)),
      ]);
      expect(seen.map((one) => one.trim())).toEqual(seen.map(() => name));
    }
  });

  describe("requireTenant", () => {
    let strict: Holdfast;
    let pool: Pool;
    beforeAll(() => {
      strict = place.open("direct", { requireTenant: ["role", "App.Tenant"] });
      pool = new Pool(strict, { max: 1 });
    });
    afterAll(() => pool.end().then(() => strict.close()));
    const WRITE = "insert into entry default values";
    const count = async () => (await db.query("select from entry")).rows.length;
    /** Drizzle wraps the errors of its driver. */
    const reasonOf = (error: Error) => error.cause ?? error;

    test.each(Object.entries<() => PromiseLike<unknown>>({
      query: () => strict.query(WRITE),
      session: () => strict.session().execute(WRITE),
      tag: () => strict.sql`insert into entry default values`,
      batch: () => strict.batch([WRITE]),
      transaction: () => strict.transaction((tx) => tx.query(WRITE)),
      reserve: () => strict.reserve((connection) => connection.query(WRITE)),
      stream: () => strict.stream(WRITE).next(),
      copyFrom: () => copyFrom(strict, "copy entry (data) from stdin", "1\n"),
      copyTo: () => text(copyTo(strict, `copy (${WRITE} returning 1) to stdout`)),
      pg: () => pool.query(WRITE),
      "a transaction of pg": () => drizzleOnPg(pool).transaction((tx) => tx.execute(WRITE)),
      Drizzle: () => drizzle(strict).execute(WRITE),
      Kysely: () => sql.raw(WRITE).execute(new Kysely({ dialect: new HoldfastDialect(strict) })),
    }))("%s needs every required setting, or withoutTenant", async (_name, call) => {
      const before = await count();
      const lacking = [{ role: "member", settings: { "app.other": 1 } }, {
        settings: { "app.tenant": "t1" },
      }, as("")];
      const calls = [call(), ...lacking.map((options) => strict.withSession(call, options))];
      for (const reason of await Promise.all(calls.map((one) => one.then(String, reasonOf)))) {
        expect(reason).toMatchObject({
          code: "USAGE",
          executed: "no",
          message: expect.stringContaining("requireTenant"),
        });
      }
      await strict.withSession(call, as("t1"));
      await strict.withSession(call, { withoutTenant: true });
      expect(await count()).toBe(before + 2);
    });

    test("a transaction of pg keeps its tenant outside the session", async () => {
      const client = await pool.connect();
      await strict.withSession(() => client.query("begin"), as("t1"));
      expect((await client.query("select from doc")).rowCount).toBe(2);
      await client.query("commit");
      await expect(client.query("select from doc")).rejects.toThrow("requireTenant");
      client.release();
    });

    test("withoutTenant inherits nothing, and exempts no request and no session with settings", async () => {
      const system = await strict.withSession(
        () => strict.session({ withoutTenant: true }),
        as("t1"),
      );
      expect(await visible(system)).toBe(ALL);
      const look = (_request: Request) => visible(strict);
      expect(await sessionPerRequest(strict, look, { withoutTenant: true })(requestOf())).toBe(ALL);
      await strict.withSession(async () => {
        expect(await visible(strict.session())).toBe(ALL);
        await expect(visible(strict.session({ settings: {} }))).rejects.toThrow("requireTenant");
        await expect(sessionPerRequest(strict, look)(requestOf())).rejects.toThrow("requireTenant");
      }, { withoutTenant: true });
    });

    test("withoutTenant does not exempt the requests of a server that its function has started", async () => {
      const app = express();
      app.use(async (_req, res) => res.end(await visible(strict).catch(String)));
      const url = await strict.withSession(() => listen(app), { withoutTenant: true });
      expect(await (await fetch(url)).text()).toContain("requireTenant");
    });

    test("holdfast's own statements need no tenant", async () => {
      await strict.discover();
      await strict.tokens.prepare();
      await using _subscription = await strict.listen("news", () => {});
      expect(await strict.tokens.prune({ olderThanMs: 0 })).toBe(0);
    });

    test("is never ignored", async () => {
      const options = {
        endpoints: [{ id: "a", connector: place.connector("direct") }],
        requireTenant: "role",
      };
      expect(() => core.createHoldfast(options)).toThrow("{ sessionSettings }");
      await using small = core.createHoldfast(options, { sessionSettings: core.sessionSettings });
      await expect(visible(small)).rejects.toThrow("requireTenant");
      for (const requireTenant of [[""], "", true as never]) {
        expect(() => place.open("direct", { requireTenant })).toThrow("the name of a setting");
      }
    });
  });

  // Hono comes last, because its server replaces the global `Request` and `Response`.
  describe.each(Object.entries(APPS).reverse())("%s", (_name, start) => {
    test("keeps concurrent tenants apart in every kind of body, also behind a body parser", async () => {
      const [app, paths] = await start(db, tenant);
      const url = await listen(app);
      const seen: Record<string, string[]> = {};
      for (const path of paths) {
        seen[path] = await Promise.all(NAMES.map(async (name, at) => {
          const headers = { tenant: name, "content-type": "application/json" };
          const post = { method: "POST", body: JSON.stringify(["x".repeat(90_000)]) };
          return (await (await fetch(url + path, { headers, ...(at > 0 && post) })).text()).trim();
        }));
      }
      expect(seen).toEqual(Object.fromEntries(paths.map((path) => [path, NAMES])));
    });

    test("sends a thrown Response, and the bookmark", async () => {
      const [app] = await start(db, { ...tenant, bookmark: "cookie" });
      const url = `${await listen(app)}/write`;
      const refused = await fetch(url, { headers: { tenant: "unknown" } });
      expect([refused.status, await refused.text()]).toEqual([401, "who?"]);
      const written = await fetch(url, { headers: { tenant: "t1" } });
      expect(await written.text()).toBe("t1");
      expect(written.headers.get("set-cookie")).toContain("holdfast-bookmark");
    });
  });
});
