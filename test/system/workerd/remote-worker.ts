/** A Worker without TCP and without Node's modules, on another holdfast: one in global scope, a session in each request. */

import { env } from "cloudflare:workers";
import { workersRuntime } from "../../../adapters/shared/runtimes/workers.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import { journey, type JourneyTask } from "../../adapters/connectors/remote/journey.ts";

const task = JSON.parse(String(env["TASK"])) as JourneyTask; // the test's own

export default {
  async fetch(request: Request, _: unknown, ctx: ExecutionContext): Promise<Response> {
    const name = new URL(request.url).pathname;
    try {
      return Response.json(
        await journey(
          { ...task, name },
          (options) => createHoldfastOn(workersRuntime, options).session({ ctx }),
        ),
      );
    } catch (error) {
      return Response.json({ error: String(error) });
    }
  },
};
