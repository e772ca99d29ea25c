/** Without the option `bookmark`, a wrapper sets the cookie where reads may go to replicas, and nowhere else. */

import type { IncomingMessage, ServerResponse } from "node:http";
import { sql as drizzleSql } from "drizzle-orm";
import * as h3 from "h3";
import { Kysely, sql as kyselySql } from "kysely";
import { describe, expect, test } from "vitest";
import { hashToken, holdfastApp, newToken } from "../../../../adapters/apps/http/mod.ts";
import { connect, postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { remote } from "../../../../adapters/connectors/remote/mod.ts";
import { drizzle } from "../../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import {
  type Holdfast,
  sessionPerRequest,
  type SessionPerRequestOptions,
} from "../../../../mod.ts";
import * as core from "../../../../src/entries/core.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { APPS, listen } from "./framework-apps.ts";
import { pausedReplica } from "./paused-replica.ts";

const REPLICAS = { readPreference: "secondaryPreferred", alerts: false } as const;
const [INSERT, SELECT] = ["insert into orders values (1)", "select from orders limit 1"];
const request = (init?: RequestInit) => new Request("https://shop.example/", init);
const cookieOf = (response: Response) =>
  response.headers.getSetCookie().map((one) => one.split(";")[0]).join("; ");

type Run = (text: string) => Promise<{ readonly rows: readonly unknown[] }>;

/** A visitor writes and comes back, and another one reads. The replica has no order. */
async function visit(db: Holdfast, run: Run = (text) => db.query(text), options = {}) {
  const handler = sessionPerRequest(db, async ({ method }: Request) => {
    return Response.json((await run(method === "POST" ? INSERT : SELECT)).rows.length);
  }, options);
  const cookie = cookieOf(await handler(request({ method: "POST" })));
  const writer: unknown = await (await handler(request({ headers: { cookie } }))).json();
  const other: unknown = await (await handler(request())).json();
  return { hasCookie: cookie !== "", writer, other };
}
const OWN_WRITE = { hasCookie: true, writer: 1, other: 0 };
const ALL_FRESH = { hasCookie: false, writer: 1, other: 1 };

describe.skipIf(whyNoCluster())("the default cookie", () => {
  const urls = pausedReplica({
    // The routes of `APPS` write to `entry`, and name the tenants in `doc`.
    before: "create table entry (); create table doc (tenant text)",
    after: "insert into doc values ('new')",
  });
  async function open(options: object = REPLICAS): Promise<Holdfast> {
    const db = connect(urls(), options);
    await db.discover();
    return db;
  }

  describe("shows a visitor's write", () => {
    test.each<[string, (db: Holdfast) => Run]>([
      ["the client", (db) => (text) => db.query(text)],
      ["Drizzle", (db) => (text) => drizzle(db).execute(drizzleSql.raw(text))],
      [
        "Kysely",
        (db) => (text) =>
          kyselySql.raw(text).execute(new Kysely({ dialect: new HoldfastDialect(db) })),
      ],
      ["holdfast/pg", (db) => (text) => new Pool(db).query(text)],
    ])("through %s", async (_, runOf) => {
      await using db = await open();
      expect(await visit(db, runOf(db))).toEqual(OWN_WRITE);
    });

    test("if only the wrapper, a session or a call reads from replicas", async () => {
      await using db = await open({ alerts: false });
      const own = { readPreference: "secondary" } as const;
      expect(await visit(db, undefined, own)).toEqual(OWN_WRITE);
      expect(await visit(db, (text) => db.withSession(() => db.query(text), own))).toEqual(
        OWN_WRITE,
      );
      expect(await visit(db, (text) => db.query(text, [], own))).toEqual(OWN_WRITE);
    });

    test("with a replica that was added after the wrapper", async () => {
      await using db = connect(urls()[0], REPLICAS);
      const handler = sessionPerRequest(
        db,
        async (_request: Request) => Response.json(await db.query(INSERT)),
      );
      expect(cookieOf(await handler(request())), "before").toBe("");
      db.addEndpoint({ id: "added", connector: postgres(urls()[1] ?? "") });
      expect(cookieOf(await handler(request())), "after").toContain("=hf1.");
    });

    test("with one URL of several hosts", async () => {
      const [primary, replica] = urls().map((url) => new URL(url)) as [URL, URL];
      const url = primary.href.replace(primary.host, `${primary.host},${replica.host}`);
      await using db = connect(url, REPLICAS);
      await db.discover();
      expect(await visit(db)).toEqual(OWN_WRITE);
    });

    test("with replicas behind an HTTP API", async () => {
      await using behind = await open();
      const token = newToken();
      const api = holdfastApp(behind, {
        tokens: [{ name: "app", hash: await hashToken(token), scopes: ["read", "write"] }],
      });
      const fetch = async (url: string | URL | Request, init?: RequestInit) =>
        await api.request(url, init);
      await using db = connect(remote({ url: "https://api.example", token, fetch }), REPLICAS);
      expect(await visit(db)).toEqual(OWN_WRITE);
    });

    test.each([
      [{ cached: true }, REPLICAS, true],
      [{ cached: true }, {}, false],
      [{ cached: false }, REPLICAS, false],
    ])("past Hyperdrive's cache: %o with %o has it: %s", async (cache, options, hasCookie) => {
      const hyperdrive = { connectionString: urls()[0] ?? "" };
      await using db = connect({ hyperdrive, ...cache }, options);
      expect((await visit(db)).hasCookie).toBe(hasCookie);
    });

    test.each(Object.entries(APPS))("in %s, also to a streamed body", async (_, start) => {
      await using db = await open();
      const [app, paths] = await start(db, {});
      const url = await listen(app);
      const cookie = cookieOf(await fetch(`${url}/write`));
      for (const path of paths) {
        const read = async (headers = {}) =>
          (await (await fetch(url + path, { headers })).text()).trim();
        expect([await read({ cookie }), await read()], `at ${path}`).toEqual([
          "new",
          path === "/write" ? "new" : "0 tenants",
        ]);
      }
    });
  });

  describe("is not set", () => {
    test.each([{}, REPLICAS])(
      "with one URL, which keeps the response and asks for no position (%o)",
      async (options) => {
        await using db = connect(urls()[0], options);
        expect(await visit(db)).toEqual(ALL_FRESH);
        const body = new ReadableStream(), response = new Response(body);
        const handler = sessionPerRequest(
          db,
          (_request: Request) => db.query(INSERT).then(() => response),
        );
        expect(await handler(request())).toBe(response);
        expect(Object.hasOwn(body, "getReader"), "a method of the body is replaced").toBe(false);
      },
    );

    test("if the option, or the client's pinAfterWriteMs, turns it off", async () => {
      const stale = { hasCookie: false, writer: 0, other: 0 };
      await using db = await open();
      expect(await visit(db, undefined, { bookmark: "none" })).toEqual(stale);
      await using untracked = await open({ ...REPLICAS, session: { pinAfterWriteMs: 0 } });
      expect(await visit(untracked)).toEqual(stale);
    });

    test("or read, by a client without the capability", async () => {
      const endpoints = urls().map((url, at) => ({ id: `db${at}`, connector: postgres(url) }));
      await using db = core.createHoldfast({ endpoints }, {});
      const handler = sessionPerRequest(
        db,
        async (_request: Request) => Response.json(await db.query(INSERT)),
      );
      const headers = { cookie: "__Host-holdfast-bookmark=hf1.t" };
      expect(cookieOf(await handler(request({ headers })))).toBe("");
    });

    test.each<[SessionPerRequestOptions, number]>([[{}, 1], [{ bookmark: "none" }, 0], [{
      bookmark: "header",
    }, 0]])(
      "by an inner wrapper, if the outer one has %o",
      async (options, cookies) => {
        await using db = await open();
        const inner = sessionPerRequest(
          db,
          async (_request: Request) => Response.json(await db.query(INSERT)),
        );
        const response = await sessionPerRequest(db, inner, options)(request());
        expect(response.headers.getSetCookie()).toHaveLength(cookies);
      },
    );

    test("on the result of a Worker's other handlers, or of a Lambda authorizer", async () => {
      await using db = await open();
      const result = { isAuthorized: true };
      const handle = (_event: object) => db.query(INSERT).then(() => result);
      const worker = sessionPerRequest(db, { scheduled: handle, queue: handle, email: handle });
      expect(await worker.scheduled({ cron: "* * * * *" })).toBe(result);
      expect(await worker.queue({ messages: [] })).toBe(result);
      expect(await worker.email({ headers: new Headers() })).toBe(result);
      const event = { version: "2.0", routeArn: "arn", headers: {} };
      expect(await sessionPerRequest(db, handle)(event)).toBe(result);
    });

    test.each([
      ["GET", "public, max-age=60", false],
      ["HEAD", "s-maxage=60", false],
      ["GET", "public, max-age=0, must-revalidate", true],
      ["GET", "private, max-age=60", true],
      ["POST", "public, max-age=60", true],
    ])(
      "if a CDN may cache the response: %s with %s has it: %s",
      async (method, control, hasCookie) => {
        await using db = await open();
        const headers = { "Cache-Control": control };
        const after = <Args extends unknown[]>(respond: (...args: Args) => unknown, options = {}) =>
          sessionPerRequest(
            db,
            (...args: Args) => db.query(INSERT).then(() => respond(...args)),
            options,
          );
        const onNode = async (respond: (response: ServerResponse) => unknown) =>
          await fetch(
            await listen(
              after((_: IncomingMessage, response: ServerResponse) => respond(response)),
            ),
            { method },
          );
        const inH3 = new h3.H3().all(
          "/",
          after((event: h3.H3Event) => event.res.headers.set("cache-control", control) ?? ""),
        );
        const page = (_request: Request) => new Response("", { headers });
        const responses = [
          await after(page)(request({ method })) as Response,
          await onNode((response) => response.setHeader("cache-control", control).end()),
          await onNode((response) => response.writeHead(200, headers).end()),
          await onNode((response) =>
            response.writeHead(200, "OK", ["Cache-Control", control]).end()
          ),
          await inH3.request("/", { method }),
        ];
        expect(responses.map((one) => cookieOf(one) !== "")).toEqual(
          responses.map(() => hasCookie),
        );
        const chosen = await after(page, { bookmark: "cookie" })(request({ method })) as Response;
        expect(cookieOf(chosen), "with the option").not.toBe("");
      },
    );
  });

  test.each([
    ["a later timeline", "$1.9.1"],
    ["a position that was never reached", "$1.1.zzzzzzzzzz"],
    ["another database", "zz.1.1"],
    ["no bookmark's form", "%00"],
  ])("fails no call if a visitor sends one of %s", async (_, forged) => {
    const send = async (method: string, cookie: string) => {
      await using db = connect(urls(), REPLICAS);
      return await sessionPerRequest(db, async (_request: Request) => {
        return Response.json(await db.query(method === "POST" ? INSERT : SELECT));
      })(request({ method, headers: { cookie } }));
    };
    const cookie = cookieOf(await send("POST", "")).replace(/(?<=hf1\.)(\w+).*/, forged);
    expect(cookie).not.toBe("");
    expect((await send("GET", cookie)).status).toBe(200);
    expect((await send("POST", cookie)).status).toBe(200);
  });
});
