/**
 * Applications that choose the tenant by a header, and pass the request on to an inner one that has no tenant of its
 * own. The path names the way. The client has `requireTenant: []`, so that a call which has lost its tenant shows.
 */

import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";
// @ts-expect-error -- Express has no types of its own
import express from "express";
import { type Context, Hono } from "hono";
import { mount } from "hono/mount";
import { holdfastMiddleware } from "../../../../adapters/apps/http/middleware.ts";
import { type Holdfast, sessionMiddleware, sessionPerRequest } from "../../../../mod.ts";

type Handler = (request: Request) => Response | Promise<Response>;

function tenantBy<Given>(read: (given: Given) => unknown): object {
  return { role: "member", settings: (given: Given) => ({ "app.tenant": read(given) }) };
}

async function visibleTenants(db: Holdfast): Promise<Response> {
  const seen = await db.query<{ tenant: string }>("select distinct tenant from doc").then(
    ({ rows }) => rows.length === 1 ? rows[0]?.tenant : `${rows.length} tenants`,
    (error: { code: string }) => error.code,
  );
  return new Response(`<<${seen}>>`);
}

function gatewayTo(inner: Handler): Handler {
  return (request) => {
    const forwarded = new Request(request);
    forwarded.headers.set("x-forwarded-for", "192.0.2.1");
    for (const name of ["x-internal", "connection", "te"]) forwarded.headers.delete(name);
    return inner(forwarded);
  };
}

/** Makes the subrequest only when the server reads the body. */
function afterResponse(ask: () => ReturnType<Handler>): Response {
  return new Response(
    new ReadableStream({
      async pull(controller) {
        controller.enqueue(await (await ask()).bytes());
        controller.close();
      },
    }, { highWaterMark: 0 }),
  );
}

export function honoApp(db: Holdfast): Hono {
  const innerWith = (options: object) =>
    new Hono().use(holdfastMiddleware(db, options)).all("*", () => visibleTenants(db));
  const inner = innerWith({});
  const adding = innerWith({ settings: { "app.locale": "de" } });
  // Without a valid `Host`, Bun's URL is only a path.
  return new Hono({ getPath: ({ url }) => /\/hono\/\w+/.exec(url)?.[0] ?? "/" })
    .use(sessionMiddleware(db, tenantBy((c: Context) => c.req.header("x-tenant"))))
    .all("/hono/mount/*", mount((request) => inner.fetch(request)))
    .all("/hono/bare", () => inner.request("/"))
    .all("/hono/request", (c) => inner.request("/?page=2", { headers: c.req.raw.headers }))
    .all("/hono/clone", (c) => inner.fetch(c.req.raw.clone()))
    .all("/hono/lateClone", (c) => afterResponse(() => inner.fetch(c.req.raw.clone())))
    .all("/hono/lateGateway", (c) => afterResponse(() => gatewayTo(inner.fetch)(c.req.raw)))
    .all("/hono/gateway", (c) => gatewayTo(inner.fetch)(c.req.raw))
    .all("/hono/adding", (c) => gatewayTo(adding.fetch)(c.req.raw))
    .onError((error, c) => c.text(error.message, 500));
}

/** Leaves out empty headers, as the adapter of React Router does. */
function toRequest({ url, headers }: IncomingMessage): Request {
  const pairs = Object.entries(headers).flatMap(([name, values]) =>
    [values ?? []].flat().filter(Boolean).map((value): [string, string] => [name, value])
  );
  return new Request(`http://shop.example${url}`, { headers: pairs });
}

export function expressApp(db: Holdfast): RequestListener {
  const inner = sessionPerRequest(db, (_request: Request) => visibleTenants(db), {
    bookmark: "cookie",
  });
  const routeTo = (handler: Handler) => async (req: IncomingMessage, res: ServerResponse) =>
    res.end(await (await handler(toRequest(req))).text());
  return express()
    .use(sessionMiddleware(db, tenantBy(({ headers }: IncomingMessage) => headers["x-tenant"])))
    .use("/express/copy", routeTo(inner))
    .use("/express/gateway", routeTo(gatewayTo(inner)));
}
