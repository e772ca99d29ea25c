/** Serves the forwarding applications on Node, Deno or Bun, and prints their ports. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import process from "node:process";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { expressApp, honoApp } from "./forwarding-apps.ts";
import { serveHono } from "./serve-hono.ts";

const db = connect(process.argv[2], { requireTenant: [] });
const server = createServer(expressApp(db)).listen(0, "127.0.0.1");
await once(server, "listening");
const { port } = server.address() as AddressInfo;
console.log(JSON.stringify({ express: port, hono: await serveHono(honoApp(db)) }));
