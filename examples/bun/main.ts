/**
 * The orders application on Bun: PostgreSQL over TCP, with the shared state in Redis.
 *
 * @module
 */

import { RedisClient, serve } from "bun";
import { sessionPerRequest } from "holdfast";
import { connect } from "holdfast/postgres";
import { redisStore, viaBun } from "holdfast/redis";
import { orders } from "../orders.ts";

const { DATABASE_URLS = "", HOLDFAST_TOKEN: token = "", REDIS_URL } = process.env;
/** One or more URLs, separated by spaces: the primary, then its replicas. */
const urls = DATABASE_URLS.split(/\s+/).filter((url) => url !== "");
if (urls.length === 0 || token === "") {
  throw new Error("Set DATABASE_URLS and HOLDFAST_TOKEN. Make a token: openssl rand -hex 32");
}

const redis = REDIS_URL === undefined ? undefined : new RedisClient(REDIS_URL);
// Without Redis, each process tracks the endpoints' health on its own.
const store = redis && redisStore({ client: viaBun(redis), key: "orders" });
const db = connect(urls, {
  readPreference: "secondaryPreferred",
  ...(store && { store }),
});

// Bun reads the PORT environment variable itself.
const server = serve({
  fetch: sessionPerRequest(db, orders(db, token)),
  // In seconds. By default Bun drops a request after 10 s, and a call may wait for 29 s.
  idleTimeout: 40,
});
console.log(`Listening on ${server.url}`);

async function stop(): Promise<void> {
  await server.stop();
  await db.close();
  redis?.close();
}
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => void stop());
