/** The application of the simulated day, with the Redis store. Runs in workerd and in Node. */

import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import { type EvalScript, redisStore } from "../../../adapters/stores/redis/mod.ts";
import { type Holdfast, sessionPerRequest } from "../../../mod.ts";

export const SCHEMA = "create table notes ()";

export interface Visit {
  readonly method: "GET" | "POST";
  readonly cookie: string;
}

export function createClient(urls: readonly string[], client: EvalScript): Holdfast {
  const store = redisStore({ client, key: "notes" });
  return connect(urls, { readPreference: "secondaryPreferred", store });
}

/** Serves one request, and returns the cookie that its response sets. */
export async function serve(
  db: Holdfast,
  { method, cookie }: Visit,
  ctx?: object,
): Promise<string> {
  const handler = sessionPerRequest<unknown[], Promise<Response>>(db, async () => {
    await db.query(method === "POST" ? "insert into notes default values" : "select * from notes");
    return new Response();
  }, { bookmark: "cookie" });
  const request = new Request("https://notes.example/", { method, headers: { cookie } });
  const { headers } = await handler(request, {}, ctx);
  return headers.get("set-cookie")?.split(";")[0] ?? "";
}
