/** On the runtime's own server, every request after a tenant's continues in that one's context. Prints the tenant of each. */

import { AsyncLocalStorage } from "node:async_hooks";
import { createConnection } from "node:net";
import process from "node:process";
import { text } from "node:stream/consumers";
import { Hono } from "hono";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { sessionMiddleware } from "../../../../mod.ts";
import { serveHono } from "./serve-hono.ts";

const db = connect(process.argv[2], { requireTenant: [] });
const WHO = "select coalesce(nullif(current_setting('app.tenant', true), ''), 'none') as id";
const who = async () => new Response((await db.query<{ id: string }>(WHO)).rows[0]?.id);
const tenant = sessionMiddleware(db, {
  settings: (c) => c.req.header("tenant") ? { "app.tenant": c.req.header("tenant") } : {},
});
let inFirst = <T>(work: () => T): T => work();
let headers = new Headers();

const app = new Hono().use((_c, next) => inFirst(next));
app.get("/tenant", tenant, who);
app.get("/first", tenant, async (c) => {
  inFirst = AsyncLocalStorage.snapshot();
  headers = c.req.raw.headers;
  return c.json(await look());
});
app.all("*", sessionMiddleware(db), who);

async function look(): Promise<object> {
  const bodies = (...all: (Response | Promise<Response>)[]) =>
    Promise.all(all.map(async (one) => await (await one).text()));
  const socket = createConnection(port, "127.0.0.1");
  socket.write("GET /open HTTP/1.0\r\n\r\n");
  const withoutHost = /none|t1/.exec(await text(socket))?.[0];
  const sameHeaders = fetch(`${url}/open`, { headers: { tenant: "t1" } });
  return {
    subrequests: await bodies(app.request("/open?a"), app.request("/open?a", { headers })),
    outside: [
      ...await bodies(fetch(`${url}/open`), fetch(`${url}/tenant`), sameHeaders),
      withoutHost,
    ],
  };
}

const port = await serveHono(app);
const url = `http://127.0.0.1:${port}`;
const running = await (await fetch(`${url}/first`, { headers: { tenant: "t1" } })).json();
console.log(JSON.stringify({ running, answered: await look() }));
process.exit();
