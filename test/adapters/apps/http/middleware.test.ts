import { Hono } from "hono";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import {
  holdfastMiddleware,
  type MiddlewareOptions,
  type SessionEnv,
} from "../../../../adapters/apps/http/mod.ts";
import { createHoldfast, type Holdfast, isHoldfastError } from "../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { soloStage } from "../../../support/stage/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

function appOn(db: Holdfast, options?: MiddlewareOptions): Hono<SessionEnv> {
  const app = new Hono<SessionEnv>();
  app.use(holdfastMiddleware(db, options));
  app.post("/", async (c) => {
    await c.var.db.execute("update counter set n = n + 1");
    return c.text("done");
  });
  app.get("/", async (c) => {
    const { rows, servedBy } = await c.var.db.query("select n from counter");
    return c.json({ rows, servedBy });
  });
  app.get("/slow", async (c) => c.json((await c.var.db.query("select pg_sleep(30)")).rows));
  app.onError((error, c) => c.text(isHoldfastError(error) ? error.code : "?", 500));
  return app;
}

test.each([[{}, "DEADLINE"], [{ timeoutMs: 30_000 }, "done"]])(
  "with %j, a transaction that outlasts the client's limit ends as %s",
  async (options, outcome) => {
    const { db, a, clock } = soloStage({ execution: { timeout: { transactionMs: 1_000 } } });
    a.latencyMs = 700;
    const app = new Hono<SessionEnv>().use(
      holdfastMiddleware(db, { ...options, bookmark: "none" }),
    );
    app.get("/", async (c) => {
      const work = c.var.db.transaction((tx) => tx.query("select 1"));
      return c.text(await clock.runUntil(work.then(() => "done", (error) => error.code)));
    });
    expect(await (await app.request("/")).text()).toBe(outcome);
  },
);

describe.skipIf(missing)(`holdfastMiddleware ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let db: Holdfast;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await cluster.primary.query("create table counter as select 0 as n");
    await cluster.waitCaughtUp();
    db = createHoldfast({
      endpoints: cluster.nodes.map((node) => ({
        id: node.name,
        connector: postgres(node.url()),
      })),
      readPreference: "secondaryPreferred",
      alerts: false,
    });
  });
  afterAll(async () => {
    await db?.close();
    await cluster?.stop();
  });

  test("only a write sets the bookmark cookie, and the next request with it sees the write", async () => {
    const app = appOn(db);
    expect((await app.request("/")).headers.has("set-cookie")).toBe(false);
    for (let n = 1; n <= 20; n++) {
      const written = await app.request("/", { method: "POST" });
      const [cookie = "", ...attributes] = (written.headers.get("set-cookie") ?? "").split("; ");
      expect(attributes).toEqual(["Max-Age=3600", "Path=/", "HttpOnly", "Secure", "SameSite=Lax"]);
      const read = await app.request("/", { headers: { cookie } });
      expect(await read.json()).toMatchObject({ rows: [{ n }] });
      expect(read.headers.has("set-cookie")).toBe(false);
    }
  });

  test("a bookmark in a header lets the next request see the write, without a cookie", async () => {
    const app = appOn(db, { bookmark: "header" });
    const written = await app.request("/", { method: "POST" });
    expect(written.headers.has("set-cookie")).toBe(false);
    const bookmark = written.headers.get("holdfast-bookmark") ?? "";
    const read = await app.request("/", { headers: { "holdfast-bookmark": bookmark } });
    expect(await read.json()).toMatchObject({ rows: [{ n: 21 }] });
  });

  test("an invalid bookmark, or another database's, is ignored", async () => {
    const app = appOn(db);
    for (const bookmark of ["x", "hf1.1.1.1", "hf9.x", "%00", "hf1.t.AAAA"]) {
      const headers = { cookie: `__Host-holdfast-bookmark=${bookmark}` };
      const { status } = await app.request("/", { headers });
      expect(`${bookmark}: ${status}`).toBe(`${bookmark}: 200`);
    }
  });

  test("a query fails when the request's timeoutMs has passed", async () => {
    const response = await appOn(db, { timeoutMs: 300 }).request("/slow");
    expect(response.status).toBe(500);
    expect(["DEADLINE", "ABORTED"]).toContain(await response.text());
  });
});
