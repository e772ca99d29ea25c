/** Each kind of body as a Worker, and a WebSocket upgrade after a write. */

import { env } from "cloudflare:workers";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { bodies } from "./bodies.ts";

declare const WebSocketPair: new () => Record<0 | 1, { accept(): void }>;

const db = connect([String(env["PRIMARY"]), String(env["REPLICA"])], {
  readPreference: "secondary",
});

const app: object = bodies(db).get("/socket", async () => {
  await db.query("insert into orders values (0)");
  const { 0: webSocket, 1: own } = new WebSocketPair();
  own.accept();
  return new Response(null, { status: 101, webSocket } as ResponseInit);
});

export default app;
