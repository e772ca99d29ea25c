/** Plays the beginning of a simulated day on real servers, and counts the commands that Upstash would bill. */

import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import { startRedis } from "../../adapters/stores/redis/redis-server.ts";
import { type ClientName, startClients } from "./clients.ts";

const EVERY_MS = 30_000;
const JITTER_MS = 10_000;
const CRON_AFTER_MS = 20_000;

/** By upstash.com/pricing/redis. Each command inside a script is billed, as well as the script. */
const NOT_BILLED = /^(auth|hello|select|command|config|info|ping|reset|quit)$/i;

/** The billed commands in each half of a run. */
export type Halves = [first: number, second: number];

/** Rejects if a request fails. */
export async function countCommands(
  name: ClientName,
  urls: readonly string[],
  forMs: number,
): Promise<Halves> {
  await using resources = new AsyncDisposableStack();
  const redis = resources.adopt(await startRedis(), ({ stop }) => stop());
  const monitor = await new Redis(redis.url, { lazyConnect: true }).monitor();
  resources.defer(() => monitor.disconnect());
  const clients = resources.use(await startClients(name, urls, redis.url));
  const began = performance.now();
  const reach = (ms: number): Promise<void> => sleep(Math.max(0, began + ms - performance.now()));
  const halves: Halves = [0, 0];
  monitor.on("monitor", (_, [command = ""]: string[]) => {
    if (!NOT_BILLED.test(command)) halves[performance.now() - began < forMs / 2 ? 0 : 1]++;
  });
  let cookie = "";
  for (let turn = 0; turn * EVERY_MS < forMs; turn++) {
    await reach(turn * EVERY_MS + Math.random() * JITTER_MS);
    cookie = await clients.visit({ method: turn % 10 === 9 ? "POST" : "GET", cookie });
    await reach(turn * EVERY_MS + CRON_AFTER_MS);
    if (turn % 10 === 0) await clients.cron?.();
  }
  await reach(forMs);
  return [...halves];
}
