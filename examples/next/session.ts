/** Runs the queries of a page, an action or a route in a session that sees this visitor's earlier writes. */

import { sessionPerRequest } from "holdfast";
import { cookies } from "next/headers";
import { db } from "./database";

export async function inSession<T>(work: () => PromiseLike<T>): Promise<T> {
  const jar = await cookies();
  let result!: Promise<T>;
  const handler = sessionPerRequest(db, async (_request: Request) => {
    result = db.withSession(work);
    await Promise.allSettled([result]); // redirect() throws, and needs the cookie too
    return new Response();
  }, { bookmark: "cookie" });

  const request = new Request("http://localhost", { headers: { cookie: jar.toString() } });
  const cookie = (await handler(request)).headers.get("set-cookie") ?? "";
  const [, name, value, age] = /^(.+?)=(.+?); Max-Age=(\d+)/.exec(cookie) ?? [];
  if (name && value) {
    try {
      jar.set(name, value, { maxAge: Number(age), httpOnly: true, secure: true, sameSite: "lax" });
    } catch { /* A page cannot set cookies. */ }
  }
  return await result;
}
