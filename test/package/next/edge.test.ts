/** Edge routes and middleware under `next build` and `next start`, against the stand-ins for Neon, PlanetScale and Upstash. */

import { Redis } from "ioredis";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { startDouble } from "../../adapters/connectors/neon/double.ts";
import { planetscaleGround } from "../../adapters/connectors/planetscale/ground.ts";
import { whyNoMysql } from "../../adapters/connectors/planetscale/mysql.ts";
import { startFar } from "../../adapters/connectors/remote/far.ts";
import { startRedis, whyNoRedis } from "../../adapters/stores/redis/redis-server.ts";
import { startUpstash } from "../../adapters/stores/redis/upstash-server.ts";
import { startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { blocksIn } from "../docs/blocks.ts";
import { NextApplication, whyNoNext } from "./application.ts";
import { EDGE_FILES, HANDLERS, redirectingTls } from "./edge-files.ts";

const missing = whyNoCluster() ?? whyNoNext() ?? whyNoMysql() ?? whyNoRedis();
if (missing) console.error(missing);

const NEON_HOST = "ep-main.eu-central-1.aws.neon.tech";

function schemaOf(page: string): string {
  return blocksIn(`docs/${page}.md`).find(({ language }) => language === "sql")?.text ?? "";
}

describe.skipIf(missing)(`the edge runtime of Next.js ${missing ?? ""}`, () => {
  const planetscale = planetscaleGround(schemaOf("planetscale").trim().split("\n"));
  const resources = new AsyncDisposableStack();
  let app: NextApplication;
  let redis: Redis;
  let url = "";
  beforeAll(async () => {
    const cluster = resources.use(
      await startCluster({ replicas: 0, auth: "scram-sha-256", password: "pw" }),
    );
    await cluster.primary.migrate(schemaOf("neon"));
    const neon = resources.use(await startDouble(cluster.primary.port));
    neon.login = "neon";
    const far = resources.use(await startFar(cluster));
    const redisServer = resources.adopt(await startRedis(), ({ stop }) => stop());
    redis = resources.adopt(new Redis(redisServer.url), (client) => client.disconnect());
    const upstash = await startUpstash(([command = "", ...args]) => redis.call(command, ...args));
    resources.defer(upstash.stop);
    const { username, password, port } = new URL(planetscale.double.url());

    app = resources.use(new NextApplication());
    await app.install(
      ["node_modules", "package.json", "tsconfig.json"],
      ["@neondatabase/serverless", "@upstash/redis", "uncrypto", "drizzle-orm"],
    );
    app.write({
      ...EDGE_FILES,
      "hosts.cjs": redirectingTls({
        [NEON_HOST]: neon.port,
        [NEON_HOST.replace("ep-main", "api")]: neon.port,
        "aws.connect.psdb.cloud": Number(port),
        "db.example.com": far.port,
        "shop.upstash.io": Number(new URL(upstash.url).port),
      }),
    });
    app.setVariables({
      NEON_URL: `postgresql://${cluster.user}:pw@${NEON_HOST}/postgres?sslmode=require`,
      PLANETSCALE_URL: `mysql://${username}:${password}@aws.connect.psdb.cloud/app`,
      UPSTASH_TOKEN: upstash.token,
    });
    await app.build();
    url = await app.start(["--require", "./hosts.cjs"]);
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

  test("neither the build nor the server reports a Node.js API or an error", () => {
    expect(app.output).not.toMatch(/Node\.js (?:API|module)|Error/);
  });
});
