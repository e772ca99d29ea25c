/** A Worker that runs one statement in each request, on a connection of the request's own. */

import { env } from "cloudflare:workers";
import { postgres } from "../../adapters/postgres/mod.ts";
import { workersRuntime } from "../../adapters/runtimes/workers.ts";
import { createHoldfastOn } from "../../src/create-holdfast.ts";

const db = createHoldfastOn(workersRuntime, {
  endpoints: [{ id: "main", role: "primary", connector: postgres(String(env["DATABASE_URL"])) }],
  // A liveness check on a busy machine would be counted.
  probe: { doubtAfterMs: 10_000 },
  alerts: false,
});

export default {
  async fetch(request: Request, _env: unknown, ctx: ExecutionContext): Promise<Response> {
    await using session = db.session({ ctx });
    const { rows } = await session.query(await request.text(), [1]);
    return Response.json(rows);
  },
};
