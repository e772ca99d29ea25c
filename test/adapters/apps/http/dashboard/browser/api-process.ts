/**
 * One process of a Node API with a store in Redis: `node api-process.ts <token> <Redis URL> <database URLs>`. Prints its
 * port, and ends with its input.
 */

import type { AddressInfo } from "node:net";
import process from "node:process";
import { serve } from "@hono/node-server";
import { Hono } from "hono";
import { Redis } from "ioredis";
import { hashToken, holdfastApp } from "../../../../../../adapters/apps/http/mod.ts";
import { connect } from "../../../../../../adapters/connectors/postgres/mod.ts";
import { redisStore, viaIoredis } from "../../../../../../adapters/stores/redis/mod.ts";

const [token = "", redisUrl = "", ...urls] = process.argv.slice(2);
const db = connect(urls, {
  readPreference: "secondaryPreferred",
  store: redisStore({ client: viaIoredis(new Redis(redisUrl)), key: "shop" }),
  warnings: false,
});
const app = new Hono()
  .route(
    "/db",
    holdfastApp(db, {
      tokens: [{ name: "operator", hash: await hashToken(token), scopes: ["admin"] }],
    }),
  );
serve(
  { fetch: app.fetch, hostname: "127.0.0.1", port: 0 },
  ({ port }: AddressInfo) => console.log(port),
);
process.stdin.on("end", () => process.exit()).resume();
