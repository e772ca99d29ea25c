/** A Worker with the HTTP API at `/db`, and application routes that use the session middleware. */

import { env } from "cloudflare:workers";
import { Hono } from "hono";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import {
  holdfastApp,
  holdfastMiddleware,
  type HttpApiOptions,
  type SessionEnv,
} from "../../../../adapters/apps/http/mod.ts";
import { createHoldfast } from "../../../../mod.ts";

const db = createHoldfast({
  endpoints: [
    { id: "main", role: "primary", connector: postgres(String(env["MAIN"])) },
    { id: "copy", role: "replica", connector: postgres(String(env["COPY"])) },
  ],
  readPreference: "secondaryPreferred",
  alerts: false,
});
const app: Hono<SessionEnv> = new Hono();
app.route("/db", holdfastApp(db, env["EDGE"] as HttpApiOptions));
app.use(holdfastMiddleware(db));
app.post("/notes", async (c) => {
  await c.var.db.query("insert into notes values (?)", [await c.req.text()]);
  return c.text("kept", 201);
});
app.get("/notes", async (c) => {
  return c.json((await c.var.db.query("select text from notes order by text")).rows);
});

export { app as default };
