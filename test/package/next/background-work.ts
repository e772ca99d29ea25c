/** Clients with Upstash and alert sinks whose first query is in a cached page, for an application of Next.js. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { Redis } from "ioredis";
import { expect } from "vitest";
import { redisStore, viaIoredis } from "../../../adapters/stores/redis/mod.ts";
import type { Stats } from "../../../mod.ts";
import type { NextApplication } from "./application.ts";

/** Both rules always fire. The application's own sink sends the same GET for each, which React would send only once. */
const CLIENT = `import { Redis } from "@upstash/redis";
import { webhook } from "holdfast/alerts";
import { redisStore, viaUpstash } from "holdfast/redis";

const rule = (name) => ({ name, says: "a test", of: "totalEndpoints", when: "above", threshold: 0, forMs: 0 });

export function clientOf(connect, url, key) {
  const redis = new Redis({ url: "https://shop.upstash.io", token: process.env.UPSTASH_TOKEN });
  const receiver = process.env.RECEIVER_URL + key;
  return globalThis["client of " + key] ??= connect(url, {
    store: redisStore({ client: viaUpstash(redis), key }),
    sharing: { quietSyncMs: 200, busySyncMs: 200, timeoutMs: 20_000 },
    alerts: {
      intervalMs: 100,
      rules: [rule("first"), rule("second")],
      deliver: [
        webhook(receiver + "/webhook", { secret: "whsec_" + btoa("x".repeat(32)) }),
        async () => void await (await fetch(receiver + "/own", { cache: "no-store" })).text(),
      ],
    },
  });
}`;

/** Only the page imports holdfast, while it is rendered. With `cacheComponents` a query has to be under `<Suspense>`. */
const PAGE = `import { Suspense } from "react";

async function Answer() {
  const [{ connect }, { clientOf }] = await Promise.all([import("holdfast/postgres"), import("../../background")]);
  const db = clientOf(connect, process.env.PRIMARY_URL, process.env.NEXT_PHASE ?? "cached-page");
  return <p>{"answer " + (await db.query("select 42 as n")).rows[0].n}</p>;
}

export default () => <Suspense><Answer /></Suspense>;`;

const PAGE_STATS = `import { revalidatePath } from "next/cache";

export function DELETE() {
  revalidatePath("/cached-page");
  return new Response();
}

export async function POST() {
  const db = globalThis["client of cached-page"];
  await db.query("select 1").catch(() => {});
  return Response.json(db.stats());
}`;

/** The edge runtime prerenders nothing, but this route caches every `fetch` that belongs to it. */
const EDGE_STATS = `import { connect } from "holdfast/neon";
import { clientOf } from "../../../background";

export const runtime = "edge";
export const fetchCache = "force-cache";

export async function POST() {
  const db = clientOf(connect, process.env.NEON_URL, "cached-edge");
  await db.query("select 1").catch(() => {});
  return Response.json(db.stats());
}`;

export const CACHED_PAGE_FILES: Readonly<Record<string, string>> = {
  "background.js": CLIENT,
  "app/layout.jsx": "export default ({ children }) => <html><body>{children}</body></html>;",
  "app/cached-page/page.jsx": PAGE,
  "app/cached-page/stats/route.js": PAGE_STATS,
};

export const CACHED_EDGE_FILES: Readonly<Record<string, string>> = {
  "app/cached-edge/stats/route.js": EDGE_STATS,
};

/** Starts the receiver of the application's alerts. Returns the paths that it was asked for, and goes on adding to them. */
export async function startReceiver(
  resources: AsyncDisposableStack,
  app: NextApplication,
): Promise<readonly string[]> {
  const paths: string[] = [];
  const server = createServer(({ url = "" }, response) => {
    paths.push(url);
    response.end();
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  resources.defer(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo; // a server on TCP
  app.setVariables({ RECEIVER_URL: `http://127.0.0.1:${port}/` });
  return paths;
}

/** Has the server prerender the page again, which creates its client and makes the first query. */
export async function prerenderCachedPage(url: string): Promise<Response> {
  await fetch(`${url}cached-page/stats`, { method: "DELETE" });
  return await fetch(`${url}cached-page`);
}

/** Waits until the client's alerts are delivered and an operator's `isolate` reaches it. Returns how many syncs failed. */
export async function awaitAlertsAndIsolate(
  key: "cached-page" | "cached-edge",
  { url, redis, received }: { url: string; redis: Redis; received: readonly string[] },
): Promise<number | undefined> {
  const stats = async (): Promise<Stats> =>
    await (await fetch(`${url}${key}/stats`, { method: "POST" })).json() as Stats;
  const patiently = { timeout: 30_000 };
  await expect.poll(async () => (await stats()).sharing?.state, patiently).toBe("fresh");
  await expect.poll(() => received.filter((path) => path.startsWith(`/${key}/`)).sort(), patiently)
    .toEqual(["own", "own", "webhook", "webhook"].map((sink) => `/${key}/${sink}`));

  const endpoint = (await stats()).endpoints[0]?.id ?? "";
  await redisStore({ client: viaIoredis(redis), key }).command({ type: "isolate", endpoint });
  await expect.poll(async () => (await stats()).endpoints[0]?.circuit, patiently).toBe("isolated");
  return (await stats()).sharing?.failures;
}
