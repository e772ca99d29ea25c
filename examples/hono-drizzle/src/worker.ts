/**
 * A notes application on Cloudflare Workers, with Hono, Drizzle and the dashboard, over a primary and a replica.
 *
 * @module
 */

import { DurableObject, env } from "cloudflare:workers";
import { desc } from "drizzle-orm";
import { findHoldfastError, sessionPerRequest } from "holdfast";
import { coordinator, durableObject } from "holdfast/cloudflare";
import { drizzle } from "holdfast/drizzle";
import { holdfastApp } from "holdfast/hono";
import { connect } from "holdfast/postgres";
import { Hono } from "hono";
import { bearerAuth } from "hono/bearer-auth";
import { HTTPException } from "hono/http-exception";
import { notes } from "./schema";

const WHERE = "in .dev.vars, or with `npx wrangler secret put`";
if (!env.API_TOKEN) throw new Error(`Set API_TOKEN ${WHERE}. Make one: openssl rand -hex 32`);
if (!env.DASHBOARD_TOKEN_HASH) {
  throw new Error(`Set DASHBOARD_TOKEN_HASH ${WHERE}. Make one: npx holdfast token`);
}

const db = connect([env.DATABASE_URL, env.REPLICA_URL].filter(Boolean), {
  readPreference: "secondaryPreferred",
  store: durableObject(env.HOLDFAST),
});
const orm = drizzle(db);

/** The Durable Object that shares the servers' health between isolates. */
export class HoldfastCoordinator extends coordinator(db, DurableObject) {}

const app = new Hono();

// The scope `stats` only shows. `admin` could also isolate servers, fail over and run SQL.
const dashboard = holdfastApp(db, {
  tokens: [{ name: "operator", hash: env.DASHBOARD_TOKEN_HASH, scopes: ["stats"] }],
});
app.route("/db", dashboard);

app.use("/notes", bearerAuth({ token: env.API_TOKEN }));

app.get("/notes", async (c) => {
  return c.json(await orm.select().from(notes).orderBy(desc(notes.id)).limit(100));
});

app.post("/notes", async (c) => {
  const text = (await c.req.text()).slice(0, 1_000);
  const [note] = await orm.insert(notes).values({ text }).returning();
  return c.json(note, 201);
});

app.onError((thrown, c) => {
  if (thrown instanceof HTTPException) return thrown.getResponse();
  const error = findHoldfastError(thrown);
  // Drizzle's own message contains the query's parameters.
  console.error(error ?? thrown);
  // Each route makes one call, so `retryLater` means that the request wrote nothing.
  if (error?.retryLater) return c.json({ error: "Try again later" }, 503);
  return c.json({ error: "The request failed" }, 500);
});

// Each request gets a session. A bookmark cookie lets the next request read this request's writes despite replica lag.
export default sessionPerRequest(db, app);
