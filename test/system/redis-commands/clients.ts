/** The kinds of clients whose commands are counted. They have the names of the simulated ones. */

import { Redis } from "ioredis";
import { viaIoredis } from "../../../adapters/stores/redis/mod.ts";
import { startUpstash } from "../../adapters/stores/redis/upstash-server.ts";
import { startWorkerd } from "../workerd/workerd.ts";
import { createClient, serve, type Visit } from "./application.ts";

export const CLIENT_NAMES = ["fresh", "warm", "fresh-process", "process"] as const;
export type ClientName = (typeof CLIENT_NAMES)[number];

/** As docs/sharing.md advises: Upstash may bill `CLIENT SETINFO`. */
const OPTIONS = { disableClientInfo: true };

export interface Clients extends AsyncDisposable {
  /** Returns the cookie that the response sets. */
  visit(visit: Visit): Promise<string>;
  cron?(): Promise<void>;
}

export async function startClients(
  name: ClientName,
  urls: readonly string[],
  redisUrl: string,
): Promise<Clients> {
  if (name === "process") return inProcess(urls, redisUrl);
  if (name !== "fresh-process") return await inWorkerd(urls, redisUrl, name === "fresh");
  return {
    async visit(visit) {
      await using client = inProcess(urls, redisUrl);
      return await client.visit(visit);
    },
    [Symbol.asyncDispose]: () => Promise.resolve(),
  };
}

function inProcess(urls: readonly string[], redisUrl: string): Clients {
  const redis = new Redis(redisUrl, OPTIONS);
  const db = createClient(urls, viaIoredis(redis));
  return {
    visit: (visit) => serve(db, visit),
    [Symbol.asyncDispose]: () => db.close().finally(() => redis.disconnect()),
  };
}

async function inWorkerd(
  urls: readonly string[],
  redisUrl: string,
  isFresh: boolean,
): Promise<Clients> {
  const redis = new Redis(redisUrl, OPTIONS);
  const { url, token, stop } = await startUpstash(([name = "", ...args]) =>
    redis.call(name, ...args)
  );
  const workerd = await startWorkerd({
    entry: new URL("notes-worker.ts", import.meta.url),
    bindings: { urls, upstash: { url, token }, isFresh },
  });
  return {
    async visit(visit) {
      const response = await workerd.fetch("/", { method: "POST", body: JSON.stringify(visit) });
      if (!response.ok) throw new Error(await response.text());
      return await response.text();
    },
    cron: () => workerd.scheduled("*/5 * * * *"),
    async [Symbol.asyncDispose]() {
      await workerd.dispose();
      await stop();
      redis.disconnect();
    },
  };
}
