/**
 * Edge routes, middleware and a static page under `next build` and `next start`, without `cacheComponents`, against the
 * stand-ins for Neon, PlanetScale and Upstash.
 */

import type { Redis } from "ioredis";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { planetscaleGround } from "../../adapters/connectors/planetscale/ground.ts";
import { whyNoMysql } from "../../adapters/connectors/planetscale/mysql.ts";
import { whyNoRedis } from "../../adapters/stores/redis/redis-server.ts";
import { startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { blocksIn } from "../docs/blocks.ts";
import { NextApplication, whyNoNext } from "./application.ts";
import {
  awaitAlertsAndIsolate,
  CACHED_EDGE_FILES,
  CACHED_PAGE_FILES,
  prerenderCachedPage,
  startReceiver,
} from "./background-work.ts";
import { EDGE_FILES, HANDLERS } from "./edge-files.ts";
import { startStandIns, TO_STAND_INS } from "./stand-ins.ts";

const missing = whyNoCluster() ?? whyNoNext() ?? whyNoMysql() ?? whyNoRedis();
if (missing) console.error(missing);

function schemaOf(page: string): string {
  return blocksIn(`docs/${page}.md`).find(({ language }) => language === "sql")?.text ?? "";
}

describe.skipIf(missing)(`the edge runtime of Next.js ${missing ?? ""}`, () => {
  const planetscale = planetscaleGround(schemaOf("planetscale").trim().split("\n"));
  const resources = new AsyncDisposableStack();
  let app: NextApplication;
  let redis: Redis;
  let received: readonly string[];
  let url = "";
  beforeAll(async () => {
    const cluster = resources.use(
      await startCluster({ replicas: 0, auth: "scram-sha-256", password: "pw" }),
    );
    await cluster.primary.migrate(schemaOf("neon"));
    app = resources.use(new NextApplication());
    await app.install(
      ["node_modules", "package.json", "tsconfig.json"],
      ["@neondatabase/serverless", "@upstash/redis", "uncrypto", "drizzle-orm"],
    );
    app.write({ ...EDGE_FILES, ...CACHED_PAGE_FILES, ...CACHED_EDGE_FILES });
    app.setVariables({ PRIMARY_URL: cluster.primary.url() });
    received = await startReceiver(resources, app);
    redis = await startStandIns(resources, app, cluster, planetscale.double.url());
    await app.build(TO_STAND_INS);
    url = await app.start(TO_STAND_INS);
  }, 900_000);
  afterAll(() => resources.disposeAsync());

  async function send(path: string, init?: RequestInit): Promise<Response> {
    const response = await fetch(new URL(path, url), init);
    if (!response.ok) throw new Error(`${path}: ${response.status}\n${app.output}`);
    return response;
  }

  test.each([["neon", "neon"], ["neon", "vercel"], ["planetscale", "planetscale"]])(
    "the route of docs/%s.md writes in a transaction, and that of docs/%s.md reads",
    async (writer, reader) => {
      const body = `it's é, for ${reader}`;
      expect((await send(`/manual/${writer}`, { method: "POST", body })).status).toBe(201);
      expect(await (await send(`/manual/${reader}`)).json())
        .toContainEqual({ id: expect.any(Number), body });
    },
  );

  describe.each(["route", "middleware"])("a %s in sessionPerRequest", (kind) => {
    test.each([...HANDLERS.keys()])("writes and reads with %s", async (name) => {
      const path = `/${kind}/${name}`;
      const first = await send(path, { method: "POST" });
      expect(await first.json()).toEqual([{ body: path }]);
      const cookie = first.headers.get("set-cookie")?.split(";")[0] ?? "";
      expect(cookie).toContain("holdfast-bookmark=hf1.");
      expect(await (await send(path, { method: "POST", headers: { cookie } })).json())
        .toEqual([{ body: path }, { body: path }]);
      if (!name.includes("store")) return;
      await expect.poll(() => redis.keys(`*${name}*`), { timeout: 30_000 }).not.toEqual([]);
    });
  });

  test("a page with the first query stays static, and syncs and alerts go on", async () => {
    expect(app.output).toMatch(/○ \/cached-page\s/);
    expect(await (await prerenderCachedPage(url)).text()).toContain("answer 42");
    expect((await send("/cached-page")).headers.get("x-nextjs-cache")).toBe("HIT");
    expect(await awaitAlertsAndIsolate("cached-page", { url, redis, received })).toBe(0);
  });

  test("an edge route that caches every fetch caches no sync and no alert", async () => {
    expect(await awaitAlertsAndIsolate("cached-edge", { url, redis, received })).toBe(0);
  });

  test("neither the build nor the server reports a Node.js API, an error or a failed store", () => {
    expect(app.output).not.toMatch(/Node\.js (?:API|module)|Error/);
    // On a busy machine the routes with default options may meet their timeout.
    expect(app.output).not.toMatch(/store fails(?!.*within 500 ms)/);
  });
});
