/** The application in a Worker, with Upstash's client. A new client for each invocation stands for a fresh isolate. */

import { Redis } from "@upstash/redis/cloudflare";
import { env } from "cloudflare:workers";
import { watchdog } from "../../../adapters/integrations/cloudflare/mod.ts";
import { viaUpstash } from "../../../adapters/stores/redis/mod.ts";
import { type Holdfast, sessionPerRequest } from "../../../mod.ts";
import { createClient, serve } from "./application.ts";

const { urls, upstash, isFresh } = env as {
  urls: string[];
  upstash: { url: string; token: string };
  isFresh: boolean;
};

const fresh = (): Holdfast => createClient(urls, viaUpstash(new Redis(upstash)));
const warm = isFresh ? undefined : fresh();

export default {
  async fetch(request: Request, _env: unknown, ctx: object): Promise<Response> {
    return new Response(await serve(warm ?? fresh(), await request.json(), ctx));
  },
  async scheduled(...args: unknown[]): Promise<void> {
    const db = warm ?? fresh();
    await sessionPerRequest<unknown[]>(db, watchdog(db))(...args);
  },
};
