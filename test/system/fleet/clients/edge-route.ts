/** An invocation in Vercel's edge runtime: Neon over HTTP, the Upstash store, and one request. */

import { Redis } from "@upstash/redis";
import { connect } from "../../../../adapters/connectors/neon/mod.ts";
import { redisStore, viaUpstash } from "../../../../adapters/stores/redis/mod.ts";
import { optionsOf } from "./client.ts";
import { callOnce, type Invocation } from "./invocation.ts";

const invocation: Invocation = JSON.parse(process.env["INVOCATION"] ?? "");
const redis = new Redis({ url: "https://shop.upstash.io", token: invocation.upstashToken });
// Noted here, because reading `db.stats()` would start health checks.
let hasSharedState = false;
const send = fetch;
Object.assign(globalThis, {
  async fetch(url: string, init: RequestInit) {
    const response = await send(url, init);
    hasSharedState ||= response.ok && url.includes(".upstash.io");
    return response;
  },
});
const store = redisStore({ client: viaUpstash(redis), key: "edge" });
const db = connect(invocation.urls, optionsOf(invocation, store));

export async function route(waitUntil: (work: Promise<unknown>) => void): Promise<Response> {
  const session = db.session({ waitUntil });
  const outcome = await callOnce(invocation, (text, params) => session.query(text, params));
  return Response.json({ ...outcome, hasSharedState });
}
