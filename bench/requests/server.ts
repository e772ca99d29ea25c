/**
 * Serves one application of `apps.ts` on Node and prints the port. Usage: `server.ts <holdfast|bare> <url>`.
 *
 * @module
 */

import process from "node:process";
import { serve } from "@hono/node-server";
import postgresJs from "postgres-4";
import { postgres } from "../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../mod.ts";
import { bareApp, edgeApp } from "./apps.ts";

/** The pool size of both applications. */
const CONNECTIONS = 10;

const [, , way, url = ""] = process.argv;

function app(): ReturnType<typeof edgeApp> {
  if (way === "holdfast") {
    return edgeApp(createHoldfast({
      endpoints: [{ id: "main", role: "primary", connector: postgres(url) }],
      pool: { max: CONNECTIONS },
    }));
  }
  const sql = postgresJs(url, { max: CONNECTIONS });
  return bareApp(() => sql, () => {});
}

serve({ fetch: app().fetch, port: 0, hostname: "127.0.0.1" }, ({ port }) => console.log(port));
