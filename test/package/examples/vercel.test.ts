/** `examples/vercel` as it is: Vercel's Node.js runtime calls what a file exports by the request's method. */

import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { ROOT } from "../../../scripts/step.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";
import { sessionsOn, VercelInstance } from "../../support/vercel-instance.ts";
import { type Ask, journey, readBack, stockUp, TOKEN } from "./journey.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** Short, so that the instance does not wait for the whole idle time. */
const DURATION_MS = 3_000;

type Route = Readonly<Record<string, (request: Request) => Promise<Response>>>;

describe.skipIf(missing)(`examples/vercel ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let folder = "";
  let routes: Readonly<Record<string, Route>>;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await stockUp(cluster);
    vi.stubEnv("DATABASE_URLS", cluster.nodes.map((node) => node.url()).join(" "));
    vi.stubEnv("HOLDFAST_TOKEN", TOKEN);
    folder = mkdtempSync(join(ROOT, "node_modules", ".vercel-"));
    await build({
      entryPoints: ["orders", "health"].map((name) => `examples/vercel/api/${name}.ts`),
      absWorkingDir: ROOT,
      bundle: true,
      external: ["@vercel/functions"],
      splitting: true,
      platform: "node",
      format: "esm",
      outExtension: { ".js": ".mjs" },
      outdir: folder,
    });
    const load = async (name: string): Promise<Route> =>
      await import(pathToFileURL(join(folder, `${name}.mjs`)).href) as Route; // the example's own
    routes = { "/orders": await load("orders"), "/health": await load("health") };
  });
  afterAll(async () => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true, force: true });
    await cluster?.stop();
  });

  test("serves orders, closes its connections before suspension and survives a dead replica", async () => {
    using instance = new VercelInstance();
    const ask: Ask = async (path, init) => {
      const request = new Request(`https://shop.vercel.app/api${path}`, init);
      const route = routes[path]?.[request.method] ?? routes["/orders"]?.["GET"];
      return await instance.serve(() => route?.(request), DURATION_MS) ?? Response.error();
    };
    await journey(ask);
    expect(await until(() => readBack(ask), { what: "the orders on the replica" })).toBe("db2");
    await instance.suspended();
    expect(await sessionsOn(cluster)).toEqual([0, 0]);
    await cluster.replicas[0]?.kill();
    expect(await readBack(ask)).toBe("db1");
  });
});
