/**
 * The orders application on Vercel's edge runtime: Neon over `fetch`, with the shared state in Upstash Redis. This
 * runtime has no TCP, so `holdfast/postgres` is not imported.
 *
 * @module
 */

import { Redis } from "@upstash/redis";
import { sessionPerRequest } from "holdfast";
import { connect } from "holdfast/neon";
import { redisStore, viaUpstash } from "holdfast/redis";
import { type Handler, orders } from "../../orders.ts";

export const config = { runtime: "edge" } as const;

const { DATABASE_URL = "", DATABASE_REPLICA_URL, HOLDFAST_TOKEN: token = "" } = process.env;
const { UPSTASH_REDIS_REST_URL: url, UPSTASH_REDIS_REST_TOKEN } = process.env;
if (DATABASE_URL === "" || token === "") {
  throw new Error("Set DATABASE_URL and HOLDFAST_TOKEN. Make a token: openssl rand -hex 32");
}

// Without Redis, each instance tracks the endpoints' health on its own.
const redis = url && UPSTASH_REDIS_REST_TOKEN &&
  new Redis({ url, token: UPSTASH_REDIS_REST_TOKEN });
const store = redis && redisStore({ client: viaUpstash(redis), key: "orders" });
const db = connect(DATABASE_REPLICA_URL ? [DATABASE_URL, DATABASE_REPLICA_URL] : DATABASE_URL, {
  readPreference: "secondaryPreferred",
  ...(store && { store }),
});

/**
 * Handles `GET` and `POST /api/orders`. `health.ts` re-exports it for `GET /api/health`. The session uses the
 * `waitUntil` that Vercel passes in the second argument.
 */
const route: Handler = sessionPerRequest(db, orders(db, token));

export default route;
