/** An invocation in Vercel's edge runtime: Neon over HTTP, the Upstash store, and one request. */

import { Redis } from "@upstash/redis";
import { connect } from "../../../adapters/connectors/neon/mod.ts";
import { redisStore, viaUpstash } from "../../../adapters/stores/redis/mod.ts";
import { callThrough, optionsOf } from "./client.ts";
import type { Invocation } from "./invocation.ts";

const invocation: Invocation = JSON.parse(process.env["INVOCATION"] ?? "");
const redis = new Redis({ url: "https://shop.upstash.io", token: invocation.upstashToken });
const store = redisStore({ client: viaUpstash(redis), key: "edge" });
const db = connect(invocation.urls, optionsOf(invocation, store));

export async function route(waitUntil: (work: Promise<unknown>) => void): Promise<Response> {
  return Response.json(await callThrough(db, invocation, db.session({ waitUntil })));
}
