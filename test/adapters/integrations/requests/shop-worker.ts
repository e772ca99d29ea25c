/** The shop as a Worker, and a Durable Object on the same client. */

import { DurableObject, env } from "cloudflare:workers";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { shop } from "./shop.ts";

const db = connect([String(env["PRIMARY"]), String(env["REPLICA"])], {
  readPreference: "secondary",
});
const handler = shop(db);

async function pid(on: Pick<typeof db, "execute">): Promise<unknown> {
  return (await on.execute("select pg_backend_pid() as pid")).rows[0]?.["pid"];
}

/** Uses the client in every way there is, and returns the server processes that answered. */
async function pids(ctx: { waitUntil(work: Promise<unknown>): void }): Promise<unknown[]> {
  return [
    await pid(db),
    await pid(db.session({ ctx })),
    await pid(db.session()),
    await db.withSession(() => pid(db)),
    await db.withSession(() => db.transaction(pid), { ctx }),
  ];
}

export class Room extends DurableObject {
  pids(): Promise<unknown[]> {
    return pids(this.ctx);
  }
}

export default {
  async fetch(request: Request, _env: unknown, ctx: ExecutionContext): Promise<Response> {
    const [, place, name = ""] = new URL(request.url).pathname.split("/");
    if (place === "request") return Response.json(await pids(ctx));
    if (place !== "object") return await handler(request);
    const rooms = env["Room"] as { getByName(name: string): Room };
    return Response.json(await rooms.getByName(name).pids());
  },
};
