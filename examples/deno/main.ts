/**
 * The orders application on Deno and Deno Deploy: PostgreSQL over TCP, with the shared state in Deno KV.
 *
 * @module
 */

import { sessionPerRequest } from "holdfast";
import { denoKvStore } from "holdfast/deno";
import { connect } from "holdfast/postgres";
import { orders } from "../orders.ts";

/** One or more URLs, separated by spaces: the primary, then its replicas. */
const urls = (Deno.env.get("DATABASE_URLS") ?? "").split(/\s+/).filter((url) => url !== "");
const token = Deno.env.get("HOLDFAST_TOKEN") ?? "";
if (urls.length === 0 || token === "") {
  throw new Error("Set DATABASE_URLS and HOLDFAST_TOKEN. Make a token: openssl rand -hex 32");
}

const db = connect(urls, {
  readPreference: "secondaryPreferred",
  store: denoKvStore(),
});

// The port matters only locally: Deno Deploy assigns its own.
const port = Number(Deno.env.get("PORT") ?? 8_000);
const handler = sessionPerRequest(db, orders(db, token));
const server = Deno.serve({ port }, handler);

for (const signal of ["SIGINT", "SIGTERM"] as const) {
  Deno.addSignalListener(signal, () => void server.shutdown());
}
await server.finished;
await db.close();
