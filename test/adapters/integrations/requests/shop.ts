/**
 * An application as its user writes it, for every runtime: a client and an ORM at module scope, and one wrapper.
 */

import { eq } from "drizzle-orm";
import { integer, pgTable } from "drizzle-orm/pg-core";
import { drizzle } from "../../../../adapters/integrations/drizzle/mod.ts";
import { type Holdfast, sessionPerRequest } from "../../../../mod.ts";

const orders = pgTable("orders", { id: integer() });

/** `POST /7` writes order 7; every request then says whether it sees that order, and who answered. */
export function shop(db: Holdfast): (request: Request) => Promise<Response> {
  const orm = drizzle(db);
  return sessionPerRequest(db, async (request: Request) => {
    const id = Number(new URL(request.url).pathname.slice(1));
    if (request.method === "POST") await orm.insert(orders).values({ id });
    const { rows } = await db.query("select id from orders where id = $1", [id]);
    const found = await orm.select().from(orders).where(eq(orders.id, id));
    await db.close();
    // The server calls `pull`, outside of the request's asynchronous context.
    return new Response(
      new ReadableStream({
        async pull(controller) {
          const byStream = await orm.$count(orders, eq(orders.id, id));
          const seen = { byClient: rows.length, byOrm: found.length, byStream };
          controller.enqueue(new TextEncoder().encode(JSON.stringify(seen)));
          controller.close();
        },
      }, { highWaterMark: 0 }),
    );
  });
}

type Send = (path: string, init?: RequestInit) => Promise<Response>;

/** What a writer sees, its next request, and somebody else meanwhile. The replica has to be paused. */
export async function visit(send: Send, id: number): Promise<unknown[]> {
  const written = await send(`/${id}`, { method: "POST" });
  const [cookie = ""] = (written.headers.get("set-cookie") ?? "").split(";");
  const later = await Promise.all([
    send(`/${id}`, { headers: { cookie: `theme=dark; ${cookie}` } }),
    send(`/${id}`),
  ]);
  return await Promise.all([written, ...later].map((response) => response.json()));
}

/** What {@link visit} returns: only the one without the cookie is served by the paused replica. */
export const SEEN: readonly unknown[] = [
  { byClient: 1, byOrm: 1, byStream: 1 },
  { byClient: 1, byOrm: 1, byStream: 1 },
  { byClient: 0, byOrm: 0, byStream: 0 },
];
