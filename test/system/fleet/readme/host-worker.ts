/** Passes each request to the isolate that it names, and starts that isolate if it is new. Without a name it is a fresh one. */

import { env as bindings, WorkerEntrypoint } from "cloudflare:workers";
import type { CoordinatorNamespace } from "../../../../adapters/integrations/cloudflare/mod.ts";
import type { WorkerLoader } from "../clients/host-worker.ts";

/** How a region reaches the servers and the Durable Object. */
export type Routes = {
  /** For the port of a distant server, that of its proxy. */
  readonly ports: Readonly<Record<number, number>>;
  readonly objectMs: number;
};

const env = bindings as {
  DATABASE_URL: string;
  REPLICA_URL: string;
  HOLDFAST: CoordinatorNamespace;
  LOADER: WorkerLoader;
  Objects: Objects;
  code: object;
  /** The same Worker with the HTTP API at `/db`. */
  operatorCode: object;
  regions: Record<string, Routes>;
};

const NEAR: Routes = { ports: {}, objectMs: 0 };

let answers = 0;

/** A loaded isolate can be given a service binding, but no namespace. */
export class Objects extends WorkerEntrypoint {
  async forward(name: string, method: string, args: unknown[]): Promise<unknown> {
    const stub = env.HOLDFAST.getByName(name);
    const answer: unknown = await Reflect.apply(Reflect.get(stub, method), stub, args);
    answers++;
    return answer;
  }
}

export default {
  async fetch({ url, method, headers, body }: Request): Promise<Response> {
    if (url.endsWith("/answers")) return Response.json(answers);
    const { DATABASE_URL, REPLICA_URL, Objects: objects } = env;
    const region = headers.get("region") ?? "";
    const isolate = headers.get("isolate") ?? crypto.randomUUID();
    const { pathname, search } = new URL(url);
    const code = {
      ...pathname.startsWith("/db") ? env.operatorCode : env.code,
      env: { DATABASE_URL, REPLICA_URL, objects, routes: env.regions[region] ?? NEAR },
    };
    return await env.LOADER.get(`${region} ${isolate}`, () => code).getEntrypoint()
      .fetch(`https://shop.example${pathname}${search}`, { method, headers, body })
      .catch((error: unknown) => new Response(String(error), { status: 500 }));
  },
};
