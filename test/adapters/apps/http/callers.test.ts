/** The HTTP API with unusual requests, and with faulty `authorize` and `audit` callbacks. */

import { afterAll, describe, expect, test } from "vitest";
import { rows, scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import {
  type Caller,
  hashToken,
  holdfastApp,
  newToken,
} from "../../../../adapters/apps/http/mod.ts";
import type { HttpApiOptions } from "../../../../adapters/apps/http/mod.ts";
import { memoryStore } from "../../../../adapters/stores/memory/mod.ts";
import { createHoldfast, type Holdfast, QueryError } from "../../../../mod.ts";
import { readEvents } from "./events.ts";

describe("the HTTP API", () => {
  const db = createHoldfast({
    endpoints: [{
      id: "a",
      role: "primary",
      connector: scripted({ answer: () => rows({ x: 1 }) }),
    }],
    alerts: false,
  });
  afterAll(() => db.close());
  const admin = (): Caller => ({ name: "me", scopes: ["admin"] });

  async function send(
    path: string,
    options: HttpApiOptions,
    init: RequestInit = {},
  ): Promise<Response> {
    return await holdfastApp(db, { authorize: admin, ...options }).request(path, init);
  }

  test("an NDJSON response needs only one concurrency slot", async () => {
    const response = await send("/query", { limits: { maxConcurrent: 1 } }, {
      method: "POST",
      headers: { accept: "application/x-ndjson" },
      body: JSON.stringify({ statement: "show x" }),
    });
    expect(await response.text()).toMatch(/"done":true/);
  });

  test("an error from authorize is reported, and the caller gets a 500 without its message", async () => {
    const reported: unknown[] = [];
    const thrown = new QueryError('no table "secret"', "42P01", {}, {
      executed: "no",
      attempts: 1,
    });
    const response = await send("/query", {
      authorize: () => Promise.reject(thrown),
      report: (error) => reported.push(error),
    }, { method: "POST" });
    const text = await response.text();
    expect(response.status).toBe(500);
    expect(text).not.toContain("secret");
    expect(JSON.parse(text)).toMatchObject({ error: { code: "INTERNAL", executed: "no" } });
    expect(reported).toMatchObject([{ cause: thrown }]);
  });

  test("scopes that authorize returns as a string cause a 500 and grant nothing", async () => {
    // JWTs carry scopes as a string, and this string contains "admin".
    const authorize = () => ({ name: "me", scopes: "list:administrators" }) as never;
    const response = await send("/endpoints/a/isolate", { authorize, report: () => {} }, {
      method: "POST",
    });
    expect(response.status).toBe(500);
    expect(db.stats().endpoints[0]?.circuit).toBe("closed");
  });

  test("an audit callback that throws is reported and does not change the response", async () => {
    const reported: unknown[] = [];
    const failure = new Error("The disk is full");
    const audit = (): never => {
      throw failure;
    };
    const report = (error: unknown): void => void reported.push(error);
    const isolated = await send("/endpoints/a/isolate", { audit, report }, { method: "POST" });
    expect(isolated.status).toBe(200);
    const missing = await send("/endpoints/b/isolate", { audit, report }, { method: "POST" });
    expect(missing.status).toBe(404);
    expect(reported).toEqual([failure, failure]);
    db.release("a");
  });

  test("isolate and release apply to all clients that share the store", async () => {
    const store = memoryStore();
    const endpoints = ["a", "b"].map((id) => ({
      id,
      connector: scripted({ answer: () => rows({ x: 1 }) }),
    }));
    await using one = createHoldfast({ endpoints, store, alerts: false });
    await using other = createHoldfast({ endpoints, store, alerts: false });
    const runAction = async (by: Holdfast, action: string): Promise<unknown> => {
      const app = holdfastApp(by, { authorize: admin });
      return await (await app.request(`/endpoints/b/${action}`, { method: "POST" })).json();
    };
    expect(await runAction(one, "drain")).toMatchObject({
      endpoint: { circuit: "isolated" },
      reach: "all",
    });
    // Isolating an isolated endpoint changes nothing.
    expect(await runAction(other, "isolate")).toMatchObject({ endpoint: { circuit: "isolated" } });
    expect(await runAction(other, "release")).toMatchObject({
      endpoint: { circuit: "closed" },
      reach: "all",
    });
    expect(await runAction(one, "release")).toMatchObject({ endpoint: { circuit: "closed" } });
    expect((await store.command({ type: "release", endpoint: "b" })).endpoints)
      .toContainEqual(expect.objectContaining({ id: "b", phase: "closed" }));
  });

  test("an event stream ends when its token expires", async () => {
    const token = newToken();
    const expiresAt = Date.now() + 500;
    const tokens = [{
      name: "guest",
      hash: await hashToken(token),
      scopes: ["stats"],
      expiresAt,
    }] as const;
    const response = await send("/events?stats=250", { tokens }, {
      headers: { authorization: `Bearer ${token}` },
    });
    expect(response.status).toBe(200);
    expect(await response.text()).toContain("event: stats");
  });

  test("a Last-Event-ID above all local ids replays the buffered events", async () => {
    const app = holdfastApp(db, { authorize: admin });
    await app.request("/endpoints/a/release", { method: "POST" });
    const response = await app.request("/events", {
      headers: { "last-event-id": "9999999999999" },
    });
    await using events = readEvents(response);
    expect(await events.next(({ event }) => event === "audit")).toBeDefined();
  }, 5_000);

  test.each(["", "/", "/db", "/db/"])("serves the dashboard at %j", async (path) => {
    const { Hono } = await import("hono");
    const app = holdfastApp(db, {});
    const server = path.startsWith("/db") ? new Hono().route("/db", app) : app;
    const response = await server.request(`http://localhost${path}`);
    expect(response.status).toBe(200);
    expect(response.headers.get("content-security-policy")).toContain("script-src");
    expect((await server.request("http://localhost/db/nothing")).status).toBe(404);
  });
});
