/**
 * Forked by hostile.test.ts: serves the HTTP API on Node, and reports its heap size on request.
 *
 * @module
 */

import { serve } from "@hono/node-server";
import process from "node:process";
import { createHoldfast } from "../../../../mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { holdfastApp, type HttpApiOptions } from "../../../../adapters/apps/http/mod.ts";

/** The server's configuration, passed as JSON in the first argument. */
export interface ForkedServerConfig {
  readonly url: string;
  readonly options: HttpApiOptions;
}

const { url, options } = JSON.parse(process.argv[2] ?? "") as ForkedServerConfig;
const db = createHoldfast({
  endpoints: [{ id: "a", role: "primary", connector: postgres(url) }],
  alerts: false,
});
const { fetch } = holdfastApp(db, options);
serve({ fetch, port: 0, hostname: "127.0.0.1" }, ({ port }) => process.send?.({ port }));
process.on("message", () => {
  (globalThis as { gc?: () => void }).gc?.();
  process.send?.({ heap: process.memoryUsage().heapUsed });
});
