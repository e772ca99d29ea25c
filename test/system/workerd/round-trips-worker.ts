/** A Worker that does one job in each request. The first request with a list of addresses makes the client for it. */

import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import type { Holdfast } from "../../../mod.ts";
import { type Job, JOBS } from "./round-trips-jobs.ts";

const clients = new Map<string, Holdfast>();

export default {
  async fetch(request: Request): Promise<Response> {
    const { job, target } = await request.json() as { job: Job; target: string | string[] };
    // A liveness check on a busy machine would be counted.
    const db = clients.get(String(target)) ?? connect(target, { probe: { doubtAfterMs: 10_000 } });
    clients.set(String(target), db);
    return Response.json(await JOBS[job](db));
  },
};
