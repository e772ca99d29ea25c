/** Prints what Bun's server sends for responses without a content type, alone and with a bookmark's cookie. */

import process from "node:process";
import { Hono } from "hono";
import { holdfastMiddleware } from "../../../../adapters/apps/http/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { sessionPerRequest } from "../../../../mod.ts";

declare const Bun: { serve(options: object): { url: URL; stop(): unknown } };

const db = connect(process.argv[2], { requireTenant: [] });

const shared = new Response(null, { status: 202 });
const RESPONSES = [
  () => new Response("saved"),
  () => new Response("saved ✓"),
  () => new Response("é".repeat(300)),
  () => new Response(new Uint8Array(2)),
  () => new Response(new Blob(["saved"]).stream().pipeThrough(new TransformStream())),
  () => shared,
  () => shared,
];

async function bare(request: Request): Promise<Response> {
  await db.query("insert into orders values (0)");
  return RESPONSES[Number(new URL(request.url).pathname.slice(1))]?.() ?? Response.error();
}

const wrapped = sessionPerRequest(db, bare, { bookmark: "cookie" });
const app = new Hono().use(holdfastMiddleware(db)).all("*", (c) => bare(c.req.raw));

const seen = [];
for (const handler of [bare, wrapped, app.fetch]) {
  const server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: handler });
  const bodies = [];
  let cookies = 0;
  for (const index of RESPONSES.keys()) {
    const response = await fetch(new URL(`/${index}`, server.url));
    bodies.push([response.headers.get("content-type"), await response.text()]);
    cookies += response.headers.getSetCookie().length;
  }
  seen.push({ bodies, cookies });
  await server.stop();
}
process.stdout.write(JSON.stringify(seen));
await db.close();
