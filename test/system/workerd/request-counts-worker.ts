/** One read of a new client, outside a session. It responds with the hosts that got a request until the client closed. */

import { env } from "cloudflare:workers";
import { connect, type NeonOptions } from "../../../adapters/connectors/neon/mod.ts";

export default {
  async fetch(request: Request): Promise<Response> {
    const names = new URL(request.url).searchParams.getAll("at");
    const asked: string[] = [];
    const db = connect(
      names.map((name): NeonOptions => ({
        ...env[name] as NeonOptions,
        fetch(url, init) {
          asked.push(name);
          return fetch(url, init);
        },
      })),
      { probe: { doubtAfterMs: 20_000 } },
    );
    const { servedBy } = await db.query("select 1");
    await db.close();
    return Response.json({ servedBy, asked });
  },
};
