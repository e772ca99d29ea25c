/** The manual's line in each framework, before routes that answer with the tenants that they can see. */

import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { PassThrough, Readable } from "node:stream";
import { getRequestListener } from "@hono/node-server";
import { All, Controller, Module, StreamableFile } from "@nestjs/common";
import { type AbstractHttpAdapter, NestFactory } from "@nestjs/core";
import { ExpressAdapter } from "@nestjs/platform-express";
import { FastifyAdapter } from "@nestjs/platform-fastify";
import Fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from "fastify";
import { Hono } from "hono";
import { stream } from "hono/streaming";
import { defer } from "rxjs";
import { onTestFinished } from "vitest";
import {
  type Holdfast,
  sessionMiddleware,
  sessionPerRequest,
  type SessionPerRequestOptions,
} from "../../../../mod.ts";

type Listener = (req: IncomingMessage, res: ServerResponse) => unknown;
type Middleware = (req: IncomingMessage, res: ServerResponse, next: () => void) => unknown;
type Express = (() => Listener & { use(one: Middleware): void }) & { json(): Middleware };
interface KoaContext {
  readonly path: string;
  readonly req: IncomingMessage;
  body: unknown;
}

// Neither package has types of its own.
const load = createRequire(import.meta.url);
export const express = load("express") as Express;
const Koa = load("koa") as new () => {
  use(one: (ctx: KoaContext, next: () => Promise<void>) => unknown): void;
  callback(): Listener;
};

/** Serves for this test, and returns the URL. */
export async function listen(app: Listener | Server): Promise<string> {
  const server = typeof app === "function" ? createServer((req, res) => void app(req, res)) : app;
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** The one tenant whose rows are visible, or else how many there are. */
export async function visible(db: Pick<Holdfast, "query">): Promise<string> {
  const { rows } = await db.query<{ tenant: string }>("select distinct tenant from doc");
  return rows.length === 1 ? `${rows[0]?.tenant}` : `${rows.length} tenants`;
}

/** Queries only after the server has had to wait for the socket. */
export async function* chunks(db: Holdfast): AsyncGenerator<Buffer> {
  for (let n = 0; n < 4; n++) yield Buffer.alloc(70_000, " ");
  yield Buffer.from(await visible(db));
}

export const nodeStream = (db: Holdfast): Readable =>
  Readable.from(chunks(db), { objectMode: false });

export function webStream(db: Holdfast): ReadableStream<Uint8Array> {
  const source = chunks(db);
  return new ReadableStream({
    async pull(controller) {
      const next = await source.next();
      if (next.done === true) controller.close();
      else controller.enqueue(next.value);
    },
  });
}

/** The bodies that Fastify and Koa take, by path. */
const BODIES: Readonly<Record<string, (db: Holdfast) => unknown>> = {
  "/": visible,
  "/write": (db) => db.query("insert into entry default values").then(() => visible(db)),
  "/node": nodeStream,
  "/piped": (db) => nodeStream(db).pipe(new PassThrough()),
  "/web": webStream,
  "/response": (db) => new Response(webStream(db)),
};
const PATHS = Object.keys(BODIES);

type Started = readonly [app: Listener | Server, paths: readonly string[]];
type Start = (db: Holdfast, tenant: SessionPerRequestOptions) => Started | Promise<Started>;
type Route = (request: FastifyRequest, reply: FastifyReply) => unknown;

/** A wrapper that has nothing but what it inherits. */
const nested = (db: Holdfast) => sessionPerRequest(db, (_request: unknown) => visible(db));

async function fastify(
  db: Holdfast,
  app: FastifyInstance,
  wrap = (route: Route) => route,
): Promise<Started> {
  for (const path of PATHS) app.all(path, wrap(() => BODIES[path]?.(db)));
  app.all("/send", wrap((_request, reply) => void reply.send(nodeStream(db))));
  app.all("/nested", wrap((request) => nested(db)(request.raw)));
  await app.ready();
  return [app.server, [...PATHS, "/send", "/nested"]];
}

const nest = (adapter: () => AbstractHttpAdapter): Start => async (db, tenant) => {
  const routes = {
    "/": () => visible(db),
    "/write": () => BODIES["/write"]?.(db),
    "/file": () => new StreamableFile(nodeStream(db)),
    "/observable": () => defer(() => visible(db)),
  };
  // Node runs no decorator syntax, so the decorators are called.
  const [Routes, Root] = [class {}, class {}];
  for (const [path, value] of Object.entries(routes)) {
    Reflect.set(Routes.prototype, path, value);
    All(path)(Routes.prototype, path, { value });
  }
  Controller()(Routes);
  Module({ controllers: [Routes] })(Root);
  const platform = adapter();
  const app = await NestFactory.create(Root, platform, { logger: false, abortOnError: false });
  app.use(sessionMiddleware(db, tenant));
  await app.init();
  await platform.getInstance<{ ready?(): Promise<void> }>().ready?.();
  return [app.getHttpServer() as Server, Object.keys(routes)];
};

export const APPS: Readonly<Record<string, Start>> = {
  Hono(db, tenant) {
    const app = new Hono();
    app.use(sessionMiddleware(db, tenant));
    app.all("/", (c) => c.req.text().then(async () => c.text(await visible(db))));
    app.all("/write", async (c) => c.text(String(await BODIES["/write"]?.(db))));
    app.all("/web", (c) => c.body(webStream(db)));
    app.all("/stream", (c) => stream(c, (out) => out.pipe(webStream(db))));
    app.all("/raw", async (c) => c.text(await nested(db)(c.req.raw)));
    app.all(
      "/incoming",
      async (c) => c.text(await nested(db)((c.env as { incoming: object }).incoming)),
    );
    app.all(
      "/mounted",
      async (c) => c.text(await nested(db)(new Request(new URL("/", c.req.url), c.req.raw))),
    );
    const listener = getRequestListener(app.fetch);
    return [listener, ["/", "/web", "/stream", "/raw", "/incoming", "/mounted"]];
  },
  Express(db, tenant) {
    const app = express();
    app.use(sessionMiddleware(db, tenant));
    app.use(express.json());
    app.use(async (req, res) => {
      const body = await BODIES[req.url ?? ""]?.(db);
      return body instanceof Readable ? body.pipe(res) : res.end(body);
    });
    return [app, ["/", "/node", "/piped"]];
  },
  Fastify(db, tenant) {
    const app = Fastify();
    app.addHook("onRequest", sessionMiddleware(db, tenant));
    return fastify(db, app);
  },
  "Fastify with an async hook": (db, tenant) =>
    fastify(db, Fastify().addHook("preHandler", sessionPerRequest(db, async () => {}, tenant))),
  "Fastify with wrapped routes": (db, tenant) =>
    fastify(db, Fastify(), (route) => sessionPerRequest(db, route, tenant)),
  Koa(db, tenant) {
    const app = new Koa();
    app.use(sessionMiddleware(db, tenant));
    app.use((ctx, next) => new Promise((done) => ctx.req.resume().on("end", () => done(next()))));
    app.use(async (ctx) => ctx.body = await BODIES[ctx.path]?.(db) ?? await nested(db)(ctx.req));
    return [app.callback(), [...PATHS, "/nested"]];
  },
  "NestJS on Express": nest(() => new ExpressAdapter()),
  "NestJS on Fastify": nest(() => new FastifyAdapter()),
};
