/**
 * Run by hostile.test.ts in a process of its own: an edge endpoint on Node, which tells how much memory it holds.
 *
 * @module
 */

import { serve } from "@hono/node-server";
import process from "node:process";
import { createHoldfast } from "../../mod.ts";
import { postgres } from "../../adapters/postgres/mod.ts";
import { type EdgeOptions, holdfastApp } from "../../adapters/http/mod.ts";

/** What it is told, as JSON in its first argument. */
export interface ServedTerms {
  readonly url: string;
  readonly options: EdgeOptions;
}

const { url, options } = JSON.parse(process.argv[2] ?? "") as ServedTerms;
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
