/** A request that has written gets its bookmark, or the application gets one warning. */

import type { IncomingMessage, ServerResponse } from "node:http";
import * as h3 from "h3-1";
import { Hono } from "hono";
import { afterEach, beforeEach, describe, expect, type MockInstance, test, vi } from "vitest";
import { holdfastMiddleware } from "../../../../adapters/apps/http/middleware.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { type Holdfast, sessionPerRequest } from "../../../../mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { listen } from "./framework-apps.ts";
import { pausedReplica } from "./paused-replica.ts";

const COOKIE = { bookmark: "cookie" } as const;
const WARNING = [[expect.stringContaining("outermost")]];
const post = (headers = {}) => new Request("https://shop.example/", { method: "POST", headers });
const redirect = () => Response.redirect("https://shop.example/next", 303);
const data = () => ({ saved: true });
const throwing = (thrown: unknown) => () => {
  throw thrown;
};

describe.skipIf(whyNoCluster())("the bookmark of a request", () => {
  const urls = pausedReplica();
  let db: Holdfast;
  let warn: MockInstance;
  beforeEach(() => {
    db = connect(urls());
    warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  });
  afterEach(async () => {
    warn.mockRestore();
    await db.close();
  });
  const write = () => db.query("insert into orders values (1)");
  /** Writes, and resolves to what the wrapper returns or throws. */
  const act = (argument: unknown, end: () => unknown, options: object = COOKIE) =>
    sessionPerRequest(db, (_request: unknown) => write().then(end), options)(argument).catch((
      thrown: unknown,
    ) => thrown);

  test.each([["cookie", "set-cookie"], ["header", "holdfast-bookmark"]] as const)(
    "is a %s of a thrown Response",
    async (bookmark, name) => {
      const action = sessionPerRequest(
        db,
        (_request: object) => write().then(throwing(redirect())),
        {
          bookmark,
        },
      );
      const thrown = await action({ request: post() }).then(
        () => undefined,
        (one: Response) => one,
      );
      expect([thrown?.status, thrown?.headers.has(name), warn.mock.calls]).toEqual([303, true, []]);
    },
  );

  test.each<[string, () => unknown, unknown?]>([
    ["data", data],
    ["data with a statusCode", () => ({ statusCode: 1 })],
    ["nothing", () => {}],
    ["data, in Elysia", data, { headers: {}, request: post() }],
    ["data, in a server action", data, new FormData()],
    ["data, in Lambda's format 1.0", data, { httpMethod: "POST", headers: {} }],
    ["a Response without a request", redirect, {}],
    ["SvelteKit's redirect", throwing({ status: 303, location: "/" })],
    ["Next's redirect", throwing(Object.assign(new Error(), { digest: "NEXT_REDIRECT;push;/" }))],
    [
      "a thrown Response that a copy would change",
      throwing(Object.assign(redirect(), { options: {} })),
    ],
  ])("warns once after %s", async (_, end, argument = { request: post() }) => {
    await act(argument, end);
    await act(argument, end);
    expect(warn.mock.calls).toEqual(WARNING);
  });

  test("does not warn if warnings are off", async () => {
    await db.close();
    db = connect(urls(), { warnings: false });
    await act(post(), data);
    expect(warn.mock.calls).toEqual([]);
  });

  test("does not warn if none is needed, or it is set", async () => {
    await sessionPerRequest(db, (_request: Request) => db.query("select 1"), COOKIE)(post());
    await act(post(), data, { bookmark: "none" });
    await act(post(), redirect);
    await act(post(), throwing(new Error("failed")));
    await act(post({ upgrade: "websocket" }), () => {});
    await act({ httpMethod: "POST", headers: {} }, () => ({ statusCode: 200 }));
    await act({ version: "2.0", headers: {} }, data);
    for (
      const event of [{ cron: "* * * * *" }, { messages: [] }, {
        from: "a",
        headers: new Headers(),
      }]
    ) await act(event, () => {});
    expect(warn.mock.calls).toEqual([]);
  });

  test("is left to an outer wrapper, if that has a carrier", async () => {
    const route = async (request: Request) => {
      await sessionPerRequest(db, (_request: Request) => data(), COOKIE)(request);
      return Response.json(await act({ request }, data));
    };
    const app = new Hono().use(holdfastMiddleware(db)).post("/", (c) => route(c.req.raw));
    for (const outer of [sessionPerRequest(db, route, COOKIE), app.fetch]) {
      expect((await outer(post())).headers.getSetCookie()).toHaveLength(1);
    }
    expect(warn.mock.calls).toEqual([]);
    await sessionPerRequest(db, route, { bookmark: "none" })(post());
    expect(warn.mock.calls).toEqual(WARNING);
  });

  test.each(["node:http", "h3"])(
    "warns if %s has sent the headers before the write",
    async (server) => {
      const handler = async (request: IncomingMessage, response: ServerResponse) => {
        if (request.method === "PUT") response.flushHeaders();
        if (request.method !== "GET") await write();
        response.write("saved");
        if (server !== "h3") response.end();
      };
      const inH3 = sessionPerRequest(
        db,
        ({ node }: h3.H3Event) => handler(node.req, node.res),
        COOKIE,
      );
      const app = h3.createApp().use(
        h3.defineEventHandler((event) => inH3(event).then(() => void event.node.res.end())),
      );
      const url = await listen(
        server === "h3" ? h3.toNodeListener(app) : sessionPerRequest(db, handler, COOKIE),
      );
      for (const method of ["GET", "POST", "PUT"]) {
        await (await fetch(url, { method })).text();
        expect(warn.mock.calls).toEqual(method === "PUT" ? WARNING : []);
      }
    },
  );
});
