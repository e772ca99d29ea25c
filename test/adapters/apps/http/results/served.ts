/** Forked by memory.test.ts with a small heap: serves the HTTP API, and reports its peak RSS on request. */

import { serve } from "@hono/node-server";
import process from "node:process";
import { holdfastApp } from "../../../../../adapters/apps/http/mod.ts";
import { connect } from "../../../../../adapters/connectors/postgres/mod.ts";
import type { SqlServerConfig } from "../sql/config.ts";

const { servers, options } = JSON.parse(process.argv[2] ?? "") as SqlServerConfig;
const { fetch } = holdfastApp(connect(servers[0]?.url), options);
serve({ fetch, port: 0, hostname: "127.0.0.1" }, ({ port }) => process.send?.(port));
process.on("message", () => process.send?.(process.resourceUsage().maxRSS * 1_024));
