import { AsyncResource } from "node:async_hooks";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { nextTick } from "node:process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { PrismaPg } from "@prisma/adapter-pg";
import { Hono } from "hono";
import Cursor from "pg-cursor";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { holdfastMiddleware } from "../../../adapters/apps/http/mod.ts";
import { Pool, prismaSessions } from "../../../adapters/integrations/pg/mod.ts";
import { type Holdfast, sessionPerRequest } from "../../../mod.ts";
import { startWorkerd } from "../workerd/workerd.ts";
import { lazyTenants, streamOf, visitAll, VISITED } from "./tenant-app.ts";
import { as, missing, NOBODY, tenants, WHO } from "./tenants.ts";
import { WORDING } from "../../support/wording.ts";

const of = (tenant: string) => [{ role: "member", tenant }];
const path = (name: string): string => fileURLToPath(new URL(name, import.meta.url));

describe.skipIf(missing)("the role and the settings of a scope", () => {
  const place = tenants();
  let db: Holdfast;
  const who = async (on: { query(text: string): Promise<{ rows: unknown }> } = db) =>
    (await on.query(WHO)).rows;
  beforeEach(() => {
    db = place.open("direct");
  });
  afterEach(() => db.close());

  test("a nested session inherits settings, but a session created outside does not", async () => {
    const outside = db.session();
    await db.withSession(async () => {
      expect(await db.withSession(() => who(), { timeoutMs: 9_000 })).toEqual(of("t1"));
      expect(await who(db.session({ settings: { "App.Tenant": 2 } }))).toEqual(of("2"));
      expect(await who(outside)).toEqual(NOBODY);
    }, as("t1"));
  });

  test("a transaction or a reserved connection refuses the statement of a later session", async () => {
    const system = db.session();
    const asOther = (on: Parameters<typeof who>[0]) => db.withSession(() => who(on), as("t2"));
    await expect(db.transaction(asOther)).rejects.toThrow(WORDING.otherSessionSettings);
    await db.withSession(async () => {
      await expect(db.reserve(asOther)).rejects.toThrow(WORDING.otherSessionSettings);
      expect(await system.transaction(who)).toEqual(NOBODY);
    }, as("t1"));
  });

  test("on node:http, late events use the inner wrapper's settings, and a bad token gets a response", async () => {
    using logged = vi.spyOn(console, "error").mockReturnValue();
    let heard: Promise<unknown> | undefined;
    const inner = sessionPerRequest(db, (request: IncomingMessage, response: ServerResponse) => {
      const closed = [request, response].map((one) =>
        new Promise((got) => one.on("close", () => got(who())))
      );
      heard = Promise.all(closed);
      response.flushHeaders();
    }, {
      settings: ({ url }: IncomingMessage) =>
        url === "/t1"
          ? { "app.tenant": "t1" }
          : Promise.reject(url === "/401" ? new Response("no", { status: 401 }) : new Error()),
    });
    const outer = sessionPerRequest(db, inner, { role: "member" });
    await using server = createServer((...args) => void outer(...args)).listen(0, "127.0.0.1");
    await once(server, "listening");
    const send = (to: string) =>
      fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/${to}`);
    expect([(await send("401")).status, (await send("500")).status]).toEqual([401, 500]);
    expect(logged).toHaveBeenCalledOnce();
    await (await send("t1")).body?.cancel();
    expect(await heard).toEqual([of("t1"), of("t1")]);
    server.closeAllConnections();
  });

  test("a Response thrown by the role function is sent to the caller", async () => {
    const options = { role: () => Promise.reject(new Response(null, { status: 401 })) };
    const app = new Hono().use(holdfastMiddleware(db, options)).get("/", (c) => c.text("ran"));
    const handler = sessionPerRequest(db, () => new Response("ran"), options);
    expect([(await app.request("/")).status, (await handler()).status]).toEqual([401, 401]);
  });

  test("a pool created in a scope does not keep the scope's settings", async () => {
    const pool = await db.withSession(() => new Pool(db, { max: 1 }), as("t1"));
    const client = await db.withSession(() => pool.connect(), as("t1"));
    await db.withSession(() => client.query("set lock_timeout = '1min'"), as("t1"));
    expect(await db.withSession(() => who(client), as("t2"))).toEqual(of("t2"));
    expect(await who(client)).toEqual(NOBODY);
    client.release();
    await pool.end();
  });

  test("a transaction that a tenant left open in the pool rejects other sessions' statements", async () => {
    const pool = new Pool(db, { max: 1 });
    for (const next of [{}, as("t2")]) {
      await db.withSession(() => pool.query("begin").then(() => who(pool)), as("t1"));
      await expect(db.withSession(() => who(pool), next)).rejects.toThrow(
        WORDING.otherSessionSettings,
      );
      expect(await who(pool)).toEqual(NOBODY);
    }
    await pool.end();
  });

  test("a placeholder without a value fails with 42P02, with or without settings", async () => {
    const pool = new Pool(db, { max: 1 });
    for (const scope of [{}, as("t1")]) {
      await expect(db.withSession(() => pool.query("select $1::int"), scope)).rejects.toMatchObject(
        { code: "42P02" },
      );
      expect(await who(pool)).toEqual(NOBODY);
    }
    await pool.end();
  });

  test("a cursor keeps its settings when read outside its scope", async () => {
    const pool = new Pool(db);
    const client = await pool.connect();
    const cursor = new Cursor("select tenant from doc");
    const read = AsyncResource.bind(() => cursor.read(1));
    await db.withSession(() => void client.query(cursor), as("t1"));
    expect([await read(), await read(), await read()]).toEqual([[{ tenant: "t1" }], [{
      tenant: "t1",
    }], []]);
    client.release();
    await pool.end();
  });

  test("Prisma's adapter can choose an isolation level", async () => {
    const pool = new Pool(db);
    const adapter = await new PrismaPg(pool).connect();
    await db.withSession(async () => {
      const tx = await adapter.startTransaction("SERIALIZABLE");
      const run = (sql: string) => tx.queryRaw({ sql, args: [], argTypes: [] });
      expect((await prismaSessions(db).query.$allOperations({ args: WHO, query: run })).rows)
        .toEqual([["member", "t1"]]);
      await run("COMMIT");
      await tx.commit();
    }, as("t1"));
    await pool.end();
  });

  // `npm run test:latest` tries it with a generated client.
  test("prismaSessions lets only calls of one session share a tick", async () => {
    const { query: hooks } = prismaSessions(db);
    const ticks: string[][] = [];
    const pending: string[] = [];
    const query = (args: string) => {
      if (pending.push(args) === 1) nextTick(() => ticks.push(pending.splice(0)));
      return who();
    };
    const twice = (args: string) =>
      Promise.all([1, 2].map(() => hooks.$allOperations({ args, query })));
    const seen = await Promise.all(
      ["t1", "t2"].map((name) => db.withSession(() => twice(name), as(name))),
    );
    expect(seen).toEqual([[of("t1"), of("t1")], [of("t2"), of("t2")]]);
    expect(ticks).toEqual([["t1", "t1"], ["t2", "t2"]]);
  });

  test("a listener inherits no settings from the caller that connected or caused the event", async () => {
    const pool = new Pool(db);
    const ofEvent = new Promise((resolve) => {
      const stop = db.on("*", () => {
        stop();
        resolve(Promise.resolve().then(() => who()));
      });
    });
    await db.withSession(
      () => Promise.all([1, 2, 3, 4].map(() => db.execute("select pg_sleep(0.05)"))),
      as("t1"),
    );
    await using connection = await db.reserve();
    const client = await pool.connect();
    const heard = [
      ofEvent,
      new Promise((resolve) => connection.on("notification", () => resolve(who()))),
      new Promise((resolve) => client.on("notification", () => resolve(who()))),
    ];
    await Promise.all([connection.query("listen news"), client.query("listen news")]);
    await db.query("notify news");
    expect(await Promise.all(heard)).toEqual([NOBODY, NOBODY, NOBODY]);
    client.release();
    await pool.end();
  });

  test("holdfastMiddleware derives settings from the request, also for a streamed body", async () => {
    const app = new Hono().get("/lazy", () => lazyTenants(db));
    app.use(
      holdfastMiddleware(db, {
        role: "member",
        settings: (c) => ({ "app.tenant": c.req.path.slice(1) }),
      }),
    );
    app.get("*", () => new Response(streamOf(db)));
    expect(await visitAll(async (to) => await app.request(to))).toEqual(VISITED);
  });

  test("a role or settings function that returns nothing fails the request before the handler", async () => {
    for (const name of ["role", "settings"]) {
      const handler = sessionPerRequest(db, () => Promise.reject(new Error("ran")), {
        [name]: () => {},
      });
      await expect(handler()).rejects.toThrow(`options.${name}`);
    }
  });

  test.each([["node", []], ["deno", ["run", "--no-prompt", "--allow-net", "--allow-env"]], [
    "bun",
    [],
  ]])(
    "on %s, a streamed response keeps its request's settings",
    async (runtime, flags) => {
      const args = [...flags, path("tenant-process.ts"), place.cluster.primary.url()];
      const { stdout } = await promisify(execFile)(
        path(`../../../node_modules/.bin/${runtime}`),
        args,
      );
      expect(JSON.parse(stdout)).toEqual(VISITED);
    },
  );

  test("in workerd, a streamed response keeps its request's settings, also through a pool object", async () => {
    const worker = await startWorkerd({
      entry: new URL("../workerd/tenant-worker.ts", import.meta.url),
      objects: ["HoldfastPool"],
      bindings: { DATABASE_URL: place.cluster.primary.url() },
    });
    try {
      for (const way of ["direct", "direct", "pooled"]) {
        expect(await visitAll((to) => worker.fetch(`${to}?${way}`))).toEqual(VISITED);
      }
      expect(worker.takeLogs()).toEqual([]);
    } finally {
      await worker.dispose();
    }
  });
});
