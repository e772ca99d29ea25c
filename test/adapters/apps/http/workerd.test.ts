import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { type Cluster, startCluster, until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { startWorkerd, type Workerd } from "../../../system/workerd/workerd.ts";
import { readEvents } from "./events.ts";
import { createTokens, type ParsedResponse, parseResponse, type Tokens } from "./fixture.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`the HTTP API in workerd ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let workerd: Workerd;
  let tokens: Tokens;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await cluster.primary.query("create table notes (text text)");
    await cluster.waitCaughtUp();
    const made = await createTokens();
    tokens = made.tokens;
    workerd = await startWorkerd({
      entry: new URL("edge-worker.ts", import.meta.url),
      bindings: {
        MAIN: cluster.primary.url(),
        COPY: cluster.replicas[0]?.url() ?? "",
        EDGE: {
          tokens: made.entries.map(({ name, hash, scopes }) => ({ name, hash, scopes })),
          limits: {
            maxEventLines: 2,
            maxConcurrent: 20,
            timeoutMs: 3_000,
            bodyTimeoutMs: 1_000,
            maxBodyMemoryBytes: 500_000,
          },
        },
      },
    });
  });
  // workerd logs an error if one request uses another request's I/O objects.
  afterEach(() => {
    const logs = workerd.takeLogs();
    if (logs.length > 0) throw new Error(`workerd said: ${logs.join("; ")}`);
  });
  afterAll(async () => {
    await workerd?.dispose();
    await cluster?.stop();
  });

  async function send(
    path: string,
    body?: object,
    as: keyof Tokens = "admin",
  ): Promise<ParsedResponse> {
    return await parseResponse(
      await workerd.fetch(`/db${path}`, {
        method: body === undefined ? "GET" : "POST",
        headers: { authorization: `Bearer ${tokens[as]}` },
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      }),
    );
  }

  test("runs statements, each request on connections of its own", async () => {
    const all = await Promise.all(
      Array.from(
        { length: 20 },
        (_, x) => send("/query", { statement: "select ?::int as x", params: [x] }),
      ),
    );
    expect(all.map(({ body }) => body["rows"])).toEqual(all.map((_, x) => [{ x }]));
  });

  test("a read token reads from the replica, and gets 403 for a write", async () => {
    const read = await send("/query", { statement: "select text from notes" }, "read");
    expect(read).toMatchObject({ status: 200, body: { rows: [], servedBy: "copy" } });
    const statement = "delete from notes";
    expect((await send("/query", { statement }, "read")).status).toBe(403);
  });

  test("/ready succeeds, and /events streams statistics and the events of other requests", async () => {
    expect((await send("/ready")).body).toMatchObject({ status: "ready" });
    const stream = await workerd.fetch("/db/events?stats=250", {
      headers: { authorization: `Bearer ${tokens.stats}` },
    });
    await using events = readEvents(stream);
    expect((await events.next(({ event }) => event === "connection")).data)
      .toMatchObject({ event: { type: "connection" } });
    for (let i = 0; i < 3; i++) await events.next(({ event }) => event === "stats");
    // The stream must also carry an event that another request causes.
    await send("/endpoints/copy/isolate", {});
    expect((await events.next(({ event }) => event === "audit")).data)
      .toMatchObject({ audit: { action: "isolate", target: "copy" } });
    await send("/endpoints/copy/release", {});
  });

  test("the concurrency slots of disconnected callers become free, although workerd runs no cleanup", async () => {
    const headers = { authorization: `Bearer ${tokens.admin}` };
    const body = JSON.stringify({ statement: "select pg_sleep(2)" });
    for (let i = 0; i < 2; i++) {
      await (await workerd.fetch("/db/events", { headers })).body?.cancel();
    }
    await Promise.all(Array.from({ length: 20 }, async () => {
      const asked = workerd.fetch("/db/query", {
        method: "POST",
        headers,
        body,
        signal: AbortSignal.timeout(300),
      });
      await expect(asked).rejects.toThrow(/abort|time/i);
    }));
    const isLetIn = (path: string, init: RequestInit) => async (): Promise<boolean> => {
      const { status, body } = await workerd.fetch(path, { headers, ...init });
      await body?.cancel();
      return status === 200;
    };
    await until(isLetIn("/db/events", {}), { what: "a slot for another event stream" });
    const one = { method: "POST", body: JSON.stringify({ statement: "select 1" }) };
    await until(isLetIn("/db/query", one), { what: "a slot for another statement" });
    workerd.takeLogs();
  });

  test("a large body is refused while another's stream is open, and served after that caller has disconnected", async () => {
    const params = ["x".repeat(200_000)], large = { statement: "select length(?)", params };
    const stream = await workerd.fetch("/db/query", {
      method: "POST",
      headers: { authorization: `Bearer ${tokens.read}`, accept: "application/x-ndjson" },
      body: JSON.stringify({ statement: "select ?::text, generate_series(1, 100000)", params }),
    });
    expect((await send("/query", large)).body.error).toMatchObject({ code: "TOO_MANY" });
    await stream.body?.cancel();
    await until(async () => (await send("/query", large)).status === 200, { what: "its memory" });
    workerd.takeLogs();
  });

  test("with holdfastMiddleware, a request with the bookmark cookie sees the earlier write", async () => {
    const written = await workerd.fetch("/notes", { method: "POST", body: "first" });
    expect(written.status).toBe(201);
    const cookie = written.headers.get("set-cookie") ?? "";
    expect(cookie).toMatch(/^__Host-holdfast-bookmark=hf1\.[^;]+;.*HttpOnly; Secure; SameSite=Lax/);
    const read = await workerd.fetch("/notes", { headers: { cookie: cookie.split(";")[0] ?? "" } });
    expect(await read.json()).toEqual([{ text: "first" }]);
  });
});
