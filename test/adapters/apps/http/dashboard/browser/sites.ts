/**
 * Two places that serve the dashboard of one real cluster, and share a store: two processes on a Redis, or two isolates
 * on a Durable Object.
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import process from "node:process";
import { createAdaptorServer } from "@hono/node-server";
import { newToken } from "../../../../../../adapters/apps/http/mod.ts";
import type { Stats } from "../../../../../../mod.ts";
import type { Cluster } from "../../../../../support/cluster/mod.ts";
import { startWorkerd } from "../../../../../system/workerd/workerd.ts";
import { startRedis } from "../../../../stores/redis/redis-server.ts";

const TOKEN = newToken();

/** The HTTP API of one process or isolate. */
export class Site {
  readonly url: string;
  /** The dashboard, with an admin token. */
  readonly link: string;

  constructor(port: number) {
    this.url = `http://127.0.0.1:${port}/db`;
    this.link = `${this.url}#token=${TOKEN}`;
  }

  /** What the command needs to reach it. */
  get env(): Record<string, string> {
    return { HOLDFAST_URL: this.url, HOLDFAST_TOKEN: TOKEN };
  }

  request(route: string, method = "GET", body?: unknown): Promise<Response> {
    const headers = { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" };
    return fetch(this.url + route, { method, headers, body: JSON.stringify(body) ?? null });
  }

  async stats(): Promise<Stats> {
    return await (await this.request("/stats")).json();
  }
}

export interface Sites extends AsyncDisposable {
  readonly one: Site;
  readonly other: Site;
}

export async function twoProcesses(cluster: Cluster): Promise<Sites> {
  await using resources = new AsyncDisposableStack();
  const redis = resources.adopt(await startRedis(), ({ stop }) => stop());
  const args = [TOKEN, redis.url, ...cluster.nodes.map((node) => node.url())];
  const start = async (): Promise<Site> => {
    const child = spawn(process.execPath, [join(import.meta.dirname, "api-process.ts"), ...args], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    resources.use(child);
    const [port] = await once(child.stdout, "data");
    return new Site(Number(port));
  };
  return await both(resources, start);
}

/** The connections of these isolates are in pool objects, so they can promote a replica, and not repoint one. */
export async function twoIsolates(cluster: Cluster): Promise<Sites> {
  await using resources = new AsyncDisposableStack();
  const workerd = resources.use(
    await startWorkerd({
      entry: new URL("api-worker.ts", import.meta.url),
      isolates: 2,
      objects: ["HOLDFAST", "POOL"],
      bindings: {
        DATABASE_URLS: cluster.nodes.map((node) => node.url()).join(" "),
        HOLDFAST_TOKEN: newToken(),
        HOLDFAST_ADMIN_TOKEN: TOKEN,
      },
    }),
  );
  const start = async (isolate: number): Promise<Site> => {
    const server = createAdaptorServer({
      overrideGlobalObjects: false,
      async fetch(request) {
        const { method, headers, signal } = request;
        const { pathname, search } = new URL(request.url);
        const body = await request.text() || null;
        const init = { isolate, method, headers: [...headers], body, signal };
        return await workerd.fetch(pathname + search, init);
      },
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    resources.defer(() => {
      server.close();
      if ("closeAllConnections" in server) server.closeAllConnections();
    });
    return new Site((server.address() as AddressInfo).port);
  };
  return await both(resources, start);
}

async function both(
  resources: AsyncDisposableStack,
  start: (index: number) => Promise<Site>,
): Promise<Sites> {
  const [one, other] = await Promise.all([start(0), start(1)]);
  const owned = resources.move();
  return { one, other, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}
