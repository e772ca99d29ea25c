/** The forwarding applications as a Worker. */

import { createServer } from "node:http";
import { handleAsNodeRequest } from "cloudflare:node";
import { env } from "cloudflare:workers";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { expressApp, honoApp } from "./forwarding-apps.ts";

/** Only a key: workerd opens no socket for it. */
const PORT = 8080;
const db = connect(String(env["URL"]), { requireTenant: [] });
const hono = honoApp(db);
createServer(expressApp(db)).listen(PORT);

export default {
  fetch: (request: Request): Response | Promise<Response> =>
    request.url.includes("/express/") ? handleAsNodeRequest(PORT, request) : hono.fetch(request),
};
