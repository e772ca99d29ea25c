/** Forked by lines.test.ts: serves the HTTP API, and reports its memory use on request. */

import { serve } from "@hono/node-server";
import process from "node:process";
import { createHoldfast } from "../../../../../mod.ts";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { holdfastApp } from "../../../../../adapters/apps/http/mod.ts";
import type { SqlServerConfig } from "../sql/config.ts";

const { servers, options } = JSON.parse(process.argv[2] ?? "") as SqlServerConfig;
const db = createHoldfast({
  endpoints: servers.map(({ id, url, role }) => ({ id, role, connector: postgres(url) })),
  alerts: false,
});
const { fetch } = holdfastApp(db, options);
serve({ fetch, port: 0, hostname: "127.0.0.1" }, ({ port }) => process.send?.({ port }));
process.on("message", () => {
  (globalThis as { gc?: () => void }).gc?.();
  process.send?.({ heap: process.memoryUsage().heapUsed + process.memoryUsage().external });
});
