/** A Worker that runs the `?workload=` on one connection for each request. */

import { DRIVERS, HOLDFAST, type WorkloadDriver } from "./drivers.ts";
import type { WorkloadSetup } from "./turn.ts";
import { entryOf, REQUESTS } from "./workloads.ts";

/** holdfast's client, which is reused across requests. The other drivers' clients cannot be reused in a Worker. */
let kept: WorkloadDriver | undefined;

export default {
  async fetch(
    request: Request,
    { name, target }: WorkloadSetup,
    ctx: ExecutionContext,
  ): Promise<Response> {
    const db = kept ?? await entryOf(DRIVERS, name)(target);
    await entryOf(REQUESTS, new URL(request.url).searchParams.get("workload") ?? "").run(db);
    if (name === HOLDFAST) kept = db;
    else ctx.waitUntil(db.end());
    return new Response("read");
  },
};
